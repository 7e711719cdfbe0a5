namespace Quorate.Kernel.StateMachine;

/// <summary>
/// Encodes the header and trailer of a state machine snapshot. The header holds the log's chained checksum at the snapshot's last entry,
/// and the trailer holds the state digest.
/// </summary>
internal static class SnapshotFraming
{
    public const int HeaderLength = sizeof(ulong), TrailerLength = 16;

    public static void WriteHeader(Span<byte> header, ulong chain) => BinaryPrimitives.WriteUInt64LittleEndian(header, chain);

    public static void WriteTrailer(Span<byte> trailer, Digest digest) => BinaryPrimitives.WriteUInt128LittleEndian(trailer, digest.Value);

    /// <summary>Returns the digest in a trailer; null if the trailer is too short.</summary>
    public static Digest? ReadTrailer(ReadOnlySpan<byte> trailer) =>
        trailer.Length >= TrailerLength ? new(BinaryPrimitives.ReadUInt128LittleEndian(trailer)) : null;
}
