namespace Quorate.Hosts.Tcp;

/// <summary>Cryptographically random numbers. The seed for session passwords must be unpredictable.</summary>
internal static class SecureRandom
{
    public static ulong Next() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));
}
