namespace Quorate.Kernel.StateMachine;

/// <summary>The password that ZooKeeper gives to a session: a function of the session's id.</summary>
/// <remarks>
/// It protects nothing, since every client can compute it. It exists only so that sessions can move from ZooKeeper and back. Quorate's own
/// passwords are random (docs/protocol.md#session-passwords).
/// </remarks>
internal static class ZooKeeperPassword
{
    private const ulong Multiplier = 0x5DEECE66D;
    private const ulong Increment = 0xB;
    private const ulong Mask = (1UL << 48) - 1;

    /// <summary>Returns the 16-byte password that ZooKeeper assigns to <paramref name="session"/>, as a big-endian number.</summary>
    public static UInt128 Of(SessionId session)
    {
        var password = UInt128.Zero;
        var state = ((ulong)session.Value ^ 0xB3415C00 ^ Multiplier) & Mask;
        for (var word = 0; word < 4; word++)
        {
            state = (state * Multiplier + Increment) & Mask;
            password = password << 32 | BinaryPrimitives.ReverseEndianness((uint)(state >> 16));
        }
        return password;
    }
}
