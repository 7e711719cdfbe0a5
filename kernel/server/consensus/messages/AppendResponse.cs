using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Flags of a follower's response.</summary>
[Flags]
internal enum ResponseFlags : byte
{
    None = 0,
    /// <summary>
    /// The log has no entry, or a different one, at <see cref="AppendResponse.Rejected"/>. The leader should try
    /// <see cref="AppendResponse.Hint"/>.
    /// </summary>
    Rejected = 1,
    /// <summary>The log has no room for more entries. The leader should try again later.</summary>
    Full = 2,
    /// <summary>
    /// The follower's entry at <see cref="AppendResponse.Hint"/> differs from the leader's in a way that Raft rules out: it has the same
    /// term but a different chained checksum, or it is committed but has a different term. One of the two logs is corrupt
    /// (docs/design/consensus.md#contradicting-members).
    /// </summary>
    Contradicts = 4,
    /// <summary>The follower's process has recently paused repeatedly, so it should not become the leader.</summary>
    Unreliable = 8,
    /// <summary>The follower is disconnected from at least one voter.</summary>
    LacksVoters = 16,
    /// <summary>The member should not become the leader: it cannot apply entries, or its <see cref="Candidacy"/> is not normal.</summary>
    CannotLead = 32,
    /// <summary>The member has quorate.closed=true.</summary>
    WantsClosed = 64,
    /// <summary>The member has quorate.closed=false.</summary>
    WantsOpen = 128,
}

/// <summary>The body of a follower's response to appends and heartbeats. It is cumulative, so one response covers a whole batch.</summary>
internal readonly record struct AppendResponse
{
    public const int Bytes = 1 + 1 + AcknowledgedEntry.Bytes + 8 + 8 + 8 + 20 + 8 + 16 + 8;

    public ResponseFlags Flags { get; init; }
    public AccessWish Wish => (AccessWish)(Flags & (ResponseFlags.WantsClosed | ResponseFlags.WantsOpen));
    /// <summary>The member's advertised leadership priority.</summary>
    public int Priority { get; init; }
    /// <summary>The last entry up to which the log agrees with the leader's and is flushed.</summary>
    public AcknowledgedEntry Acknowledged { get; init; }
    /// <summary>The index of <see cref="Acknowledged"/>.</summary>
    public LogIndex Matched => Acknowledged.Index;
    /// <summary>The last entry up to which the log agrees with the leader's. It may not be flushed yet.</summary>
    public LogIndex Received { get; init; }
    /// <summary>The newest confirmation round that the follower has received.</summary>
    public ulong Round { get; init; }
    /// <summary>If an append was rejected, the index of the entry that preceded its entries (Raft's prevLogIndex).</summary>
    public LogIndex Rejected { get; init; }
    /// <summary>
    /// With the <c>Rejected</c> flag, the last position at which the follower's log may match the leader's. With the <c>Contradicts</c>
    /// flag, the position at which their checksums differ.
    /// </summary>
    public LogPosition Hint { get; init; }
    /// <summary>The follower's applied index if this response reports a state digest; otherwise 0, as in most responses.</summary>
    public LogIndex Applied { get; init; }
    /// <summary>The digest of the follower's state at <see cref="Applied"/>.</summary>
    public Digest Digest { get; init; }
    /// <summary>
    /// A random number chosen at startup by a member that may have lost acknowledged entries and cannot tell which; otherwise 0. Such a
    /// member must not count toward a quorum. The leader echoes the token in a heartbeat once the member has caught up. Each data loss gets
    /// a new token, so a delayed echo cannot end a later repair.
    /// </summary>
    public ulong RepairToken { get; init; }

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.Byte((byte)Flags);
        fields.Byte((byte)Priority);
        Acknowledged.Write(ref fields);
        fields.ULong(Received.Value);
        fields.ULong(Round);
        fields.ULong(Rejected.Value);
        fields.Position(Hint);
        fields.ULong(Applied.Value);
        fields.ULong((ulong)(Digest.Value >> 64));
        fields.ULong((ulong)Digest.Value);
        fields.ULong(RepairToken);
    }

    public static AppendResponse Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new()
        {
            Flags = (ResponseFlags)fields.Byte(),
            Priority = fields.Byte(),
            Acknowledged = AcknowledgedEntry.Read(ref fields),
            Received = new(fields.ULong()),
            Round = fields.ULong(),
            Rejected = new(fields.ULong()),
            Hint = fields.Position(),
            Applied = new(fields.ULong()),
            Digest = new(new UInt128(fields.ULong(), fields.ULong())),
            RepairToken = fields.ULong(),
        };
    }
}
