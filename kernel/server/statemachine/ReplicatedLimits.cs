namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The limits that determine whether a log entry succeeds or fails when it is applied. They are replicated through the log, so that all
/// members reach the same result (docs/design.md#settings-in-the-log).
/// </summary>
internal readonly record struct ReplicatedLimits(int Sessions, int EphemeralsPerSession, int Znodes, int MultiOperations, long DataBytes,
    int PathDepth, int AclEntries, long StateBytes, int BytesPerAcl)
{
    public const int Length = 44;

    /// <summary>Extracts the replicated subset of a server's configured limits.</summary>
    public static ReplicatedLimits Of(Limits limits) =>
        new(limits.Sessions, limits.EphemeralsPerSession, limits.Znodes, limits.MultiOperations, limits.DataBytes,
            limits.PathDepth, limits.AclEntries, limits.StateBytes, limits.BytesPerAcl);

    public Digest Digest
    {
        get
        {
            Span<byte> bytes = stackalloc byte[Length];
            Write(bytes);
            return Digest.Of(bytes, salt: 0x1E7E1);
        }
    }

    public void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteInt32LittleEndian(bytes, Sessions);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[4..], EphemeralsPerSession);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[8..], Znodes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[12..], MultiOperations);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[16..], DataBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[24..], PathDepth);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[28..], AclEntries);
        BinaryPrimitives.WriteInt64LittleEndian(bytes[32..], StateBytes);
        BinaryPrimitives.WriteInt32LittleEndian(bytes[40..], BytesPerAcl);
    }

    public static ReplicatedLimits Read(ReadOnlySpan<byte> bytes) => new(
        BinaryPrimitives.ReadInt32LittleEndian(bytes),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[4..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[12..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[24..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[28..]),
        BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
        BinaryPrimitives.ReadInt32LittleEndian(bytes[40..]));
}
