using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The body of a heartbeat.</summary>
/// <param name="Commit">The commit index, but at most the last entry that the follower is known to hold.</param>
/// <param name="Round">The current confirmation round.</param>
/// <param name="WantsResponse">
/// Whether the follower must respond. It need not if the heartbeat only reports a new commit index or round.
/// </param>
/// <param name="RepairedToken">
/// The follower's <see cref="AppendResponse.RepairToken"/> once it holds everything that it ever acknowledged; otherwise 0.
/// </param>
internal readonly record struct Heartbeat(LogIndex Commit, ulong Round, bool WantsResponse, ulong RepairedToken)
{
    public const int Bytes = 29 + AcknowledgedEntry.Bytes;

    /// <summary>
    /// The leader's current election timeout, sent in whole milliseconds. Followers adopt it, so that they wait as long for the leader as
    /// the leader waits for a majority.
    /// </summary>
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>
    /// The last committed entry that the leader has flushed. Followers remember it to detect a later rollback of the leader's disk.
    /// </summary>
    public AcknowledgedEntry LeaderFlushed { get; init; }

    public void Write(Span<byte> body)
    {
        var fields = new FieldWriter(body);
        fields.ULong(Commit.Value);
        fields.ULong(Round);
        fields.Byte(WantsResponse ? (byte)1 : (byte)0);
        fields.ULong(RepairedToken);
        fields.UInt((uint)(ElectionTimeout.Ticks / TimeSpan.TicksPerMillisecond));
        LeaderFlushed.Write(ref fields);
    }

    public static Heartbeat Read(ReadOnlySpan<byte> body)
    {
        var fields = new FieldReader(body);
        return new(new(fields.ULong()), fields.ULong(), fields.Byte() != 0, fields.ULong())
        {
            ElectionTimeout = new(fields.UInt() * TimeSpan.TicksPerMillisecond),
            LeaderFlushed = AcknowledgedEntry.Read(ref fields),
        };
    }
}
