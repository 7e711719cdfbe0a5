namespace Quorate.Kernel.Consensus;

/// <summary>What this member knows about another member, or about a non-member that follows it.</summary>
internal sealed class Peer(Member member, Settings settings, Limits limits)
{
    /// <summary>The peer's id, addresses and disk id.</summary>
    public Member Member { get; set; } = member;

    public ServerId Id => Member.Id;

    /// <summary>The peer's vote or pre-vote in the current election.</summary>
    public Vote Vote { get; set; }

    /// <summary>The time of the peer's last response to this leader.</summary>
    public Instant HeardAt { get; set; }

    /// <summary>The newest confirmation round to which the peer has responded in this term.</summary>
    public ulong Round { get; set; }

    /// <summary>Whether the connected server has responded with a different disk id than the membership lists.</summary>
    public bool HasOtherDisk { get; set; }

    /// <summary>The index at which the peer's log contradicts this leader's; 0 if it does not.</summary>
    public LogIndex ContradictsAt { get; set; }

    /// <summary>The state of replication. It is valid only while this member leads.</summary>
    public Progress Progress { get; } = new(settings, limits);

    public SyncState Sync { get; } = new();

    public RepairState Repair { get; } = new();

    public PlacementState Placement { get; } = new();

    /// <summary>The wish in the peer's last response to this leader on the current link.</summary>
    public AccessWish Wish { get; set; }

    public LinkQuality Link { get; set; } = new();

    public AcknowledgedEntries Acknowledged { get; } = new();

    /// <summary>
    /// Whether the peer counts towards quorums. It does not while it is under repair, or while its disk is known to be rolled back.
    /// </summary>
    public bool Counts => !Repair.IsUnderWay && !Acknowledged.IsDiskOutdated;

    /// <summary><see cref="Progress.Match"/> if the peer counts towards a quorum; otherwise 0.</summary>
    public LogIndex CountedMatch => Counts ? Progress.Match : LogIndex.Zero;

    /// <summary>Resets the per-term state. <paramref name="last"/> is the end of the leader's log.</summary>
    public void BeginTerm(LogIndex last, Instant now)
    {
        HeardAt = now;
        Round = 0;
        ContradictsAt = LogIndex.Zero;
        Progress.Begin(last);
        Repair.End();
        Acknowledged.ForgetPending();
        ForgetSync();
    }

    /// <summary>Forgets that the peer had caught up, since its link or the term has changed.</summary>
    public void ForgetSync()
    {
        Sync.Reset();
        Placement.RestartStabilization();
        Wish = AccessWish.None;
    }
}
