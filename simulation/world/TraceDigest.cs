namespace Quorate.Simulation;

/// <summary>
/// A running hash of every input and effect of every server, in order and including payloads. If two runs of the same seed have different
/// digests, the kernel or the simulator is nondeterministic.
/// </summary>
/// <remarks>
/// For speed, long payloads are hashed in four independent lanes, which are seeded from the current state and then folded back into it.
/// </remarks>
internal sealed class TraceDigest
{
    private const ulong First = 0xA0761D6478BD642F, Second = 0xE7037ED1A0B428DB, Third = 0x8EBC6AF09C88C6E3, Fourth = 0x589965CC75374CC3;

    private ulong _a = 0x243F6A8885A308D3, _b = 0x13198A2E03707344;

    /// <summary>Adds one event.</summary>
    public void Add(int member, int kind, ulong subject, long place, ReadOnlySpan<byte> bytes)
    {
        var head = ((ulong)(uint)member << 40) | ((ulong)(uint)kind << 32) | (uint)bytes.Length;
        Fold(head ^ (ulong)place * 0x9E3779B97F4A7C15, subject);
        var blocks = MemoryMarshal.Cast<byte, Block>(bytes);
        if (blocks.Length > 0)
            Add(blocks);
        var rest = bytes[(blocks.Length * Unsafe.SizeOf<Block>())..];
        foreach (var pair in MemoryMarshal.Cast<byte, (ulong Low, ulong High)>(rest))
            Fold(pair.Low, pair.High);
        var tail = rest[(rest.Length & ~15)..];
        if (tail.IsEmpty)
            return;
        Span<ulong> padded = [0, 0];
        tail.CopyTo(MemoryMarshal.AsBytes(padded));
        Fold(padded[0], padded[1]);
    }

    /// <summary>Returns the digest as 32 hexadecimal digits.</summary>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{_a:x16}{_b:x16}");

    private void Add(ReadOnlySpan<Block> blocks)
    {
        var (a, b, c, d) = (_a, _b, _a ^ Third, _b ^ Fourth);
        foreach (ref readonly var block in blocks)
        {
            a = Hash64.Fold(block.A0 ^ First, block.A1 ^ a);
            b = Hash64.Fold(block.B0 ^ Second, block.B1 ^ b);
            c = Hash64.Fold(block.C0 ^ Third, block.C1 ^ c);
            d = Hash64.Fold(block.D0 ^ Fourth, block.D1 ^ d);
        }
        Fold(a, b);
        Fold(c, d);
    }

    private void Fold(ulong low, ulong high)
    {
        var (top, bottom) = (Math.BigMul(_a ^ low, First ^ high, out _), (_a ^ low) * (First ^ high));
        (_a, _b) = (_b + (top ^ bottom), ulong.RotateLeft(_a, 23) ^ top + low);
    }

    /// <summary>A 64-byte block of input: two 64-bit words for each of the four hash lanes.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly struct Block
    {
        public readonly ulong A0, A1, B0, B1, C0, C1, D0, D1;
    }
}
