namespace Quorate.Kernel.Consensus;

/// <summary>
/// A named hook for the simulator. At a branch failpoint, it can force a correct but rarely taken path. At a moment failpoint, it can
/// inject a fault. No guarantee depends on either (simulation/docs/failpoints.md).
/// </summary>
internal enum Failpoint : byte
{
    // Branches that are taken for as long as they are enabled.

    /// <summary>The leader has no room for proposals until its entries are applied.</summary>
    LogFull,
    /// <summary>The leader's log has no space even for housekeeping entries.</summary>
    UpkeepFull,
    /// <summary>A follower reports a full log until its earlier entries are flushed.</summary>
    FollowerFull,
    /// <summary>The leader refuses forwarded proposals.</summary>
    ForwardRefused,
    /// <summary>A frame holds only half of the entries that the follower lacks.</summary>
    SplitAppend,
    /// <summary>A batch applies a single entry.</summary>
    SlowApply,
    /// <summary>A batch writes only a few znodes of a snapshot.</summary>
    SlowSnapshot,
    /// <summary>A snapshot is sent in small portions.</summary>
    SmallPortions,
    /// <summary>Applied entries are evicted from memory immediately.</summary>
    EvictEntries,
    /// <summary>The leader does not end a joint membership yet.</summary>
    StayJoint,
    /// <summary>A follower writes a snapshot of its own while it receives another.</summary>
    TwoSnapshots,

    // Branches that are taken once for each time that they are enabled.

    /// <summary>The leader acts as if its process had paused repeatedly.</summary>
    LateAgain,
    /// <summary>The leader transfers leadership.</summary>
    TransferNow,
    /// <summary>A follower starts an election without a pre-vote, as after a delayed transfer.</summary>
    CampaignNow,
    /// <summary>A follower forwards its proposals again before their timeout.</summary>
    ResendNow,
    /// <summary>A follower gives up its touch report, as when its link breaks.</summary>
    ReportLost,

    // Moments: events at which the simulator can inject a fault.

    /// <summary>The member has read its disk.</summary>
    Recovered,
    /// <summary>The member has sent its vote.</summary>
    Voted,
    /// <summary>The member has won an election.</summary>
    Elected,
    /// <summary>The leader has begun a transfer.</summary>
    TransferBegun,
    /// <summary>A follower has truncated its log.</summary>
    Truncated,
    /// <summary>The member has appended a membership.</summary>
    MembershipAppended,
    /// <summary>The leader has appended the end of a joint membership.</summary>
    JointLeft,
    /// <summary>The member has begun a snapshot.</summary>
    SnapshotBegun,
    /// <summary>The member is about to name a received snapshot in its superblock.</summary>
    SnapshotReceived,
    /// <summary>The leader has appended an entry that marks a session as silent.</summary>
    SilenceAppended,
    /// <summary>The leader has appended an entry that marks a silent session as active again.</summary>
    SilenceEnded,
    /// <summary>The leader has appended the expiry of a session.</summary>
    ExpiryAppended,
    /// <summary>The member has installed a received snapshot, and has no journal.</summary>
    SnapshotInstalled,
}

/// <summary>A server's failpoints, as bit sets. Only the simulator creates them.</summary>
internal sealed class Failpoints
{
    /// <summary>The first branch that is taken only once, and the first moment.</summary>
    public const Failpoint FirstSingle = Failpoint.LateAgain, FirstMoment = Failpoint.Recovered;

    /// <summary>The branches to take. Change them only between batches.</summary>
    public uint Enabled { get; set; }

    /// <summary>The branches that were taken and the moments that were passed, until you clear the set.</summary>
    public uint Fired { get; set; }

    /// <summary>Returns whether a branch is enabled, and records it as fired. A single-shot branch is then disabled.</summary>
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
