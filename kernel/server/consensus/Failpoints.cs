namespace Quorate.Kernel.Consensus;

/// <summary>
/// A named hook for the simulator. There are two kinds: a "branch" forces the server down a correct but rarely taken code path, and a
/// "moment" signals an event at which the simulator can inject a fault. The server's guarantees do not depend on either
/// (simulation/docs/failpoints.md).
/// </summary>
internal enum Failpoint : byte
{
    // Failpoints that force a rare code path for as long as they are enabled.

    /// <summary>The leader treats its log as full, and accepts no proposals until its existing entries are applied.</summary>
    LogFull,
    /// <summary>The leader treats its log as too full even for its own housekeeping entries, such as session expiries.</summary>
    UpkeepFull,
    /// <summary>A follower reports a full log until its earlier entries are flushed.</summary>
    FollowerFull,
    /// <summary>The leader refuses forwarded proposals.</summary>
    ForwardRefused,
    /// <summary>The leader sends only half of a follower's missing entries in each append message.</summary>
    SplitAppend,
    /// <summary>The member applies only one committed entry per batch.</summary>
    SlowApply,
    /// <summary>The member writes only a few znodes of a snapshot per batch.</summary>
    SlowSnapshot,
    /// <summary>A snapshot is sent in small portions.</summary>
    SmallPortions,
    /// <summary>Applied entries are evicted from memory immediately.</summary>
    EvictEntries,
    /// <summary>The leader stays in joint consensus instead of appending the final configuration.</summary>
    StayJoint,
    /// <summary>A follower writes its own snapshot while it is receiving one from the leader.</summary>
    TwoSnapshots,

    // One-shot failpoints, which force a rare code path once and then disable themselves.

    /// <summary>The leader acts as if its process had paused repeatedly.</summary>
    LateAgain,
    /// <summary>The leader transfers leadership.</summary>
    TransferNow,
    /// <summary>A follower starts an election without a pre-vote, as if it had received a delayed leadership transfer request.</summary>
    CampaignNow,
    /// <summary>A follower resends its forwarded proposals to the leader without waiting for the retry timeout.</summary>
    ResendNow,
    /// <summary>A follower treats its in-flight session activity report as lost, as if its connection to the leader had broken.</summary>
    ReportLost,

    // Moments: events at which the simulator can inject a fault.

    /// <summary>The member has finished recovering its state from disk.</summary>
    Recovered,
    /// <summary>The member has sent its vote.</summary>
    Voted,
    /// <summary>The member has won an election.</summary>
    Elected,
    /// <summary>The leader has started a leadership transfer.</summary>
    TransferBegun,
    /// <summary>A follower has truncated its log.</summary>
    Truncated,
    /// <summary>The member has appended a membership change to its log.</summary>
    MembershipAppended,
    /// <summary>The leader has appended the configuration entry that ends joint consensus.</summary>
    JointLeft,
    /// <summary>The member has begun a snapshot.</summary>
    SnapshotBegun,
    /// <summary>The member has received a snapshot, and is about to record it in its superblock (its durable metadata file).</summary>
    SnapshotReceived,
    /// <summary>The leader has appended an entry that marks a session as silent.</summary>
    SilenceAppended,
    /// <summary>The leader has appended an entry that marks a silent session as active again.</summary>
    SilenceEnded,
    /// <summary>The leader has appended the expiry of a session.</summary>
    ExpiryAppended,
    /// <summary>The member has installed a snapshot from the leader, and has not started a new journal yet.</summary>
    SnapshotInstalled,
}

/// <summary>A server's failpoints, as bit sets. Only the simulator creates them.</summary>
internal sealed class Failpoints
{
    /// <summary>
    /// The boundaries within the <c>Failpoint</c> enum: the first one-shot failpoint, and the first one that only signals an event.
    /// </summary>
    public const Failpoint FirstSingle = Failpoint.LateAgain, FirstMoment = Failpoint.Recovered;

    /// <summary>A bit mask of the enabled failpoints. Change it only between batches.</summary>
    public uint Enabled { get; set; }

    /// <summary>A bit mask of the failpoints that have fired since the simulator last cleared it.</summary>
    public uint Fired { get; set; }

    /// <summary>Whether the term that this server leads ignores a lowered <c>Limits.ZxidCounter</c>.</summary>
    public bool HasRealCounter { get; set; }

    /// <summary>
    /// Returns whether the given failpoint is enabled. If so, records that it fired, and disables it if it is a one-shot failpoint.
    /// </summary>
    public bool TryConsume(Failpoint branch)
    {
        var taken = Enabled & (1u << (int)branch);
        Fired |= taken;
        if (branch >= FirstSingle)
            Enabled &= ~taken;
        return taken != 0;
    }

    public void Pass(Failpoint moment) => Fired |= 1u << (int)moment;
}
