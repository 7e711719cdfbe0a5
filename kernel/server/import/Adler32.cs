namespace Quorate.Kernel.Importing;

/// <summary>The Adler-32 checksum (RFC 1950) of ZooKeeper's log entries and snapshots, computed over consecutive spans.</summary>
internal struct Adler32()
{
    private const uint Modulus = 65521;

    /// <summary>The number of bytes that can be added before the second sum could overflow 32 bits.</summary>
    private const int Stretch = 5552;

    private uint _sum = 1;
    private uint _sumOfSums;

    /// <summary>The checksum of everything appended so far.</summary>
    public readonly uint Value => (_sumOfSums << 16) | _sum;

    public static uint Of(ReadOnlySpan<byte> bytes)
    {
        var adler = new Adler32();
        adler.Append(bytes);
        return adler.Value;
    }

    /// <summary>Adds <paramref name="bytes"/> to the checksum.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            var part = bytes[..Math.Min(Stretch, bytes.Length)];
            foreach (var value in part)
            {
                _sum += value;
                _sumOfSums += _sum;
            }
            _sum %= Modulus;
            _sumOfSums %= Modulus;
            bytes = bytes[part.Length..];
        }
    }
}
