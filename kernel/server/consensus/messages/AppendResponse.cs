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
    /// The log has the same index and term as the leader's at <see cref="AppendResponse.Hint"/>, but another chain value
    /// (docs/design/consensus.md#contradicting-members).
    /// </summary>
    Contradicts = 4,
    /// <summary>The member pauses repeatedly, or did so recently. It should not lead.</summary>
    Unreliable = 8,
    /// <summary>The member has no link with some voter.</summary>
    LacksVoters = 16,
    /// <summary>The member cannot apply entries, and would refuse the leadership.</summary>
    CannotApply = 32,
}

/// <summary>The body of a follower's response to appends and heartbeats. It is cumulative, so one response covers a whole batch.</summary>
internal readonly record struct AppendResponse
{
    public const int Bytes = 1 + 1 + AcknowledgedEntry.Bytes + 8 + 8 + 8 + 20 + 8 + 16 + 8;

    public ResponseFlags Flags { get; init; }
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
    /// <summary>The index before the entries of a rejected append.</summary>
    public LogIndex Rejected { get; init; }
    /// <summary>The position at which the logs may agree, or at which they contradict each other.</summary>
    public LogPosition Hint { get; init; }
    /// <summary>The follower's applied index; 0 in most responses.</summary>
    public LogIndex Applied { get; init; }
    /// <summary>The digest of the follower's state at <see cref="Applied"/>.</summary>
    public Digest Digest { get; init; }
    /// <summary>
    /// A random number chosen at startup by a member whose repair target is unknown; otherwise 0. The member may have lost acknowledged
    /// entries, and must not count toward a quorum. The leader echoes the token once the repair is complete. A later data loss produces a
    /// new token, so a stale echo cannot end that repair.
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
