namespace Quorate.Kernel.Storage;

/// <summary>The header of a backup file. It records where the backup came from, and summarizes its contents.</summary>
/// <remarks>
/// The header is a checksummed block of <see cref="Bytes"/> bytes. It is followed by a snapshot in the same format as in a data directory.
/// The block's padding may end with a second checksummed block, which holds <see cref="MaxSessionTimeout"/>. It is optional, so it needs no
/// format version: a reader that does not know it ignores the padding.
/// </remarks>
internal sealed record BackupHeader
{
    public const int Bytes = 4096;

    private const ulong Magic = 0x5055_4B42_524F_5551;   // "QUORBKUP"
    private const ulong TimeoutMagic = 0x454D_4954_524F_5551;   // "QUORTIME"
    private const int FixedBytes = 94;
    private const int TimeoutAt = Bytes - SealedBlock.PrefixBytes - sizeof(uint);
    private const byte ConfirmedFlag = 1, LacksAcknowledgedFlag = 2, EarlierFlag = 4;

    public required ulong Ensemble { get; init; }

    /// <summary>The format version of the ensemble.</summary>
    public required uint Format { get; init; }

    /// <summary>The id of the member whose state was saved; 0 if it could not be determined from the data directory.</summary>
    public required ServerId Member { get; init; }

    /// <summary>The highest term that the member had seen when the backup was taken.</summary>
    public required Term Term { get; init; }

    public required WallTime Taken { get; init; }

    /// <summary>
    /// Whether a majority confirmed that the backup holds every acknowledged write. If false, it holds only one member's local state, which
    /// may lack acknowledged writes and contain uncommitted ones.
    /// </summary>
    public bool IsConfirmed { get; init; }

    /// <summary>Whether the member knew that it had lost acknowledged entries.</summary>
    public bool LacksAcknowledged { get; init; }

    /// <summary>
    /// Whether this is a point-in-time backup at a zxid chosen by the operator. It omits later writes, so <c>IsConfirmed</c> is always
    /// false.
    /// </summary>
    public bool IsEarlier { get; init; }

    public required SnapshotPointer Snapshot { get; init; }

    public required long SnapshotBytes { get; init; }

    /// <summary>The last zxid in the snapshot.</summary>
    public required Zxid Zxid { get; init; }

    public required Digest Digest { get; init; }

    /// <summary>The number of znodes, including system znodes such as /zookeeper.</summary>
    public required int Znodes { get; init; }

    public required int Ephemerals { get; init; }

    public required int Sessions { get; init; }

    /// <summary>The cluster membership, in the consensus layer's encoding.</summary>
    public required byte[] Membership { get; init; }

    /// <summary>The longest timeout that the member granted to a session; null if it is not known.</summary>
    public TimeSpan? MaxSessionTimeout { get; init; }

    private byte Flags =>
        (byte)((IsConfirmed ? ConfirmedFlag : 0) | (LacksAcknowledged ? LacksAcknowledgedFlag : 0) | (IsEarlier ? EarlierFlag : 0));

    public byte[] Write()
    {
        var block = new byte[Bytes];
        var fields = new FieldWriter(SealedBlock.Payload(block));
        fields.ULong(Ensemble);
        fields.Byte(Member.Value);
        fields.Byte(Flags);
        fields.UInt(Term.Value);
        fields.ULong((ulong)Taken.Milliseconds);
        fields.ULong(Snapshot.Number);
        fields.Position(Snapshot.Position);
        fields.ULong((ulong)SnapshotBytes);
        fields.ULong((ulong)Zxid.Value);
        fields.ULong((ulong)(Digest.Value >> 64));
        fields.ULong((ulong)Digest.Value);
        fields.UInt((uint)Znodes);
        fields.UInt((uint)Ephemerals);
        fields.UInt((uint)Sessions);
        Invariant.Holds(fields.Length == FixedBytes);
        fields.Bytes(Membership);
        SealedBlock.Seal(block, Magic, fields.Length, Format);
        if (MaxSessionTimeout is { } timeout && LeavesRoomForTimeout(fields.Length))
        {
            BinaryPrimitives.WriteUInt32LittleEndian(SealedBlock.Payload(block.AsSpan(TimeoutAt)), (uint)timeout.TotalMilliseconds);
            SealedBlock.Seal(block.AsSpan(TimeoutAt), TimeoutMagic, sizeof(uint));
        }
        return block;
    }

    /// <summary>Reads the header of an untrusted file.</summary>
    public static BlockCondition Read(ReadOnlySpan<byte> block, uint newestFormat, out BackupHeader? header)
    {
        header = null;
        var condition = SealedBlock.Read(block, Magic, out var payload, FixedBytes, newestFormat);
        if (condition != BlockCondition.Valid)
            return condition;
        var timeoutBlock = LeavesRoomForTimeout(payload.Length) ? SealedBlock.At(block, TimeoutAt, Bytes - TimeoutAt) : default;
        var ofTimeout = SealedBlock.Read(timeoutBlock, TimeoutMagic, out var timeout, sizeof(uint));
        if (ofTimeout is not (BlockCondition.Valid or BlockCondition.Blank))
            return BlockCondition.Corrupt;
        var fields = new FieldReader(payload);
        var (ensemble, member, flags) = (fields.ULong(), new ServerId(fields.Byte()), fields.Byte());
        header = new()
        {
            Ensemble = ensemble,
            Format = Math.Max(SealedBlock.VersionOf(block), FormatVersion.First),
            Member = member,
            IsConfirmed = (flags & ConfirmedFlag) != 0,
            LacksAcknowledged = (flags & LacksAcknowledgedFlag) != 0,
            IsEarlier = (flags & EarlierFlag) != 0,
            Term = new(fields.UInt()),
            Taken = new((long)fields.ULong()),
            Snapshot = new(fields.ULong(), fields.Position()),
            SnapshotBytes = (long)fields.ULong(),
            Zxid = new((long)fields.ULong()),
            Digest = new(new(fields.ULong(), fields.ULong())),
            Znodes = (int)fields.UInt(),
            Ephemerals = (int)fields.UInt(),
            Sessions = (int)fields.UInt(),
            Membership = payload[FixedBytes..].ToArray(),
            MaxSessionTimeout = timeout.IsEmpty ? null : TimeSpan.FromMilliseconds(BinaryPrimitives.ReadUInt32LittleEndian(timeout)),
        };
        return BlockCondition.Valid;
    }

    private static bool LeavesRoomForTimeout(int payloadBytes) => SealedBlock.PrefixBytes + payloadBytes <= TimeoutAt;
}
