namespace Quorate.Kernel;

/// <summary>
/// A 128-bit digest of a set of items. It is the sum of the items' hashes, so it does not depend on their order and is updated with
/// <c>+=</c> and <c>-=</c>.
/// </summary>
/// <remarks>Equal sets have equal digests, however they were built. The server compares trees and checks snapshots with it.</remarks>
internal readonly record struct Digest(UInt128 Value)
{
    /// <summary>The length of an encoded digest in bytes.</summary>
    public const int Bytes = 16;

    public static readonly Digest Empty;

    public static Digest Read(ReadOnlySpan<byte> bytes) => new(BinaryPrimitives.ReadUInt128LittleEndian(bytes));

    public void Write(Span<byte> bytes) => BinaryPrimitives.WriteUInt128LittleEndian(bytes, Value);

    /// <summary>Computes the digest of a single item, given as bytes.</summary>
    internal static Digest Of(ReadOnlySpan<byte> bytes, ulong salt = 0)
    {
        var (upper, lower) = Hash64.Pair(bytes, 0x51AFD7ED558CCD25 ^ salt, 0xC4CEB9FE1A85EC53 ^ salt);
        return new(new UInt128(upper, lower));
    }

    /// <summary>Adds an item.</summary>
    public static Digest operator +(Digest a, Digest b) => new(unchecked(a.Value + b.Value));

    /// <summary>Removes an item.</summary>
    public static Digest operator -(Digest a, Digest b) => new(unchecked(a.Value - b.Value));

    /// <summary>Returns 32 hexadecimal digits.</summary>
    public override string ToString() => Value.ToString("x32", CultureInfo.InvariantCulture);
}
