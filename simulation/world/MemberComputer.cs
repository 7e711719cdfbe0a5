namespace Quorate.Simulation;

/// <summary>
/// A simulated machine that runs one cluster member. Its process runs the real server and driver, and its disk survives restarts.
/// </summary>
/// <remarks>
/// This file starts and stops the process. The other parts of the class simulate the host: input batches, I/O and trace callbacks.
/// </remarks>
internal sealed partial class MemberComputer : Computer, IDiskOwner
{
    private const int RestartEvent = 1;

    private readonly Dictionary<ulong, ClientLink> _connections = [];
    private Driver<SimPorts>? _driver;
    private ClientScheduler<SimPorts>? _scheduler;
    private MembersFirst _membersFirst;
    private RandomStream _seeds;
    private RandomStream _crashChance;
    private TrueTime _snapshotUntil;  // until this time, the member is considered to be receiving a snapshot
    private int _downgrades;          // the number of active downgrade faults; if positive, the previous release is installed
    private int _failedStarts;     // consecutive failed starts
    private bool _hasServed;     // whether the member has served clients since its disk was last wiped
    // The disk has lost data in a way that no server can detect. That is outside the fault model, so the member must stay down.
    private bool _hasUndetectableLoss;
    private bool _hasRecovered;  // the current server has finished recovery

    public MemberComputer(World world, ServerId id, int node, DriftingClock clock) : base(world, $"member {id}", node, clock)
    {
        Id = id;
        Processor = new(world.Scenario);
        Settings = world.Scenario.SettingsOf(id);
        Limits = world.Scenario.Limits;
        Switches = new(this);
        ClientMemory = new(this);
        _seeds = new(world.Seed, $"server {id}");
        _crashChance = new(world.Seed, $"fate {id}");
        var corruption = new DiskCorruption(world.Events, world.Counts, new(world.Seed, $"damage {id}"));
        Disk = new(
            world.Events, world.Pool, world.Scenario.Disk, world.Counts, corruption, new(world.Seed, $"disk {id}"),
            new(world.Seed, $"disk fate {id}"), this);
        Follower = world.ZooKeeper?.ServerAt(node) is { } source ? new(this, world.ZooKeeper, source) : null;
    }

    public ServerId Id { get; }

    public SimDisk Disk { get; }

    public Processor Processor { get; }

    /// <summary>The admission control for new client connections, or null while the process is down.</summary>
    public SimGate? Gate { get; private set; }

    /// <summary>Tracks and limits the memory that the simulated host uses for client buffers.</summary>
    public SimClientMemory ClientMemory { get; }

    /// <summary>
    /// Simulates the command that tails ZooKeeper's logs before a takeover. Null after the takeover, or if there is none.
    /// </summary>
    public ZooKeeperFollower? Follower { get; private set; }

    /// <summary>Whether the process is running and listening on its ports.</summary>
    public bool IsListening => IsUp && Follower is null;

    /// <summary>
    /// Whether the client port accepts connections. A first start is not simulated with closed ports, so that clients can arrive early.
    /// </summary>
    public bool AcceptsClients => IsListening && !((IsWiped || HasNewDisk) && Server!.HoldsClientPorts);

    /// <summary>Whether the server has recovered, and belongs to no cluster.</summary>
    public bool IsEmpty => IsUp && _hasRecovered && Server!.Identity.Ensemble == 0;

    /// <summary>Whether a server has found the disk empty since the last wipe or revert. A wipe may also put an old disk back.</summary>
    public bool HasNewDisk { get; private set; }

    /// <summary>The disk id that the member had when it took over from ZooKeeper, or 0 if it has not taken over.</summary>
    public ulong TakeoverDiskId { get; private set; }

    /// <summary>
    /// Whether a takeover is in progress: the member is still tailing ZooKeeper's logs, or has taken over but not yet served clients.
    /// </summary>
    public bool IsTakingOver => Follower is not null || (TakeoverDiskId != 0 && !_hasServed && !IsWiped);

    /// <summary>The settings of the current server.</summary>
    public Settings Settings { get; private set; }

    /// <summary>The limits of the current server.</summary>
    public Limits Limits { get; private set; }

    /// <summary>Whether the running server plays the previous release. It is the same code, limited to an older format version.</summary>
    public bool RunsPreviousRelease { get; private set; }

    public FailpointSwitches Switches { get; }

    /// <summary>The server that currently runs, or null.</summary>
    public Server? Server => _driver?.Server;

    public Role Role { get; private set; }

    public Term Term { get; private set; }

    /// <summary>The leader of the member's term as far as the member knows, or none.</summary>
    public ServerId KnownLeader { get; private set; }

    /// <summary>The last entry that the server is known to have applied.</summary>
    public LogIndex AppliedIndex { get; private set; }

    /// <summary>When the server last started, ended, applied an entry or installed a snapshot.</summary>
    public TrueTime ProgressedAt { get; private set; }

    /// <summary>Whether the member believes that it leads.</summary>
    public bool Leads => IsUp && Role == Role.Leader;

    /// <summary>
    /// Whether the member is running and free of process and disk faults; network faults are ignored. A member that is still recovering is
    /// not healthy, because recovery time depends on the amount of data.
    /// </summary>
    public bool IsHealthy => IsUp && _hasRecovered && PausedUntil <= World.Now && Disk.IsHealthy && !IsWiped
        && !(RunsPreviousRelease && World.FormatRule.IsUpgraded);

    /// <summary>
    /// Whether this member is receiving a snapshot, or lags behind another member by more entries than fit in the in-memory log.
    /// </summary>
    public bool IsFarBehind => World.Now < _snapshotUntil
        || World.Members.Any(other => other.AppliedIndex.Value > AppliedIndex.Value + (ulong)other.Limits.LogRingEntries);

    /// <summary>
    /// The end time of the latest disk stall that lasts at least an election timeout, and so may force a leader to step down.
    /// </summary>
    public TrueTime DiskStalledUntil { get; private set; }

    /// <summary>When the overloaded host began to keep new connections waiting, or <c>TrueTime.Never</c> if it is not overloaded.</summary>
    public TrueTime ClientsWaitSince { get; private set; } = TrueTime.Never;

    /// <summary>
    /// Whether this member is the leader, and is required to process a session keep-alive that arrives now before it expires that session.
    /// This is not required during a pause that the server cannot distinguish from a late timer: one that begins within a fifth of a
    /// heartbeat interval before the server's deadline, and ends within a tenth of an interval after it.
    /// </summary>
    public bool ReadsBeforeExpiry => Server is { Leads: true }
        && (!IsInboxUnseen || Clock.Read(World.Now).Instant + Settings.HeartbeatInterval / 5 < NextDeadline
            || ResumesAt < Clock.When(NextDeadline) || ResumesAt > Clock.When(NextDeadline + Settings.HeartbeatInterval / 10));

    /// <summary>When the process resumes from its latest pause. All pauses end early when the storm phase ends.</summary>
    private TrueTime ResumesAt
    {
        get
        {
            var stormEnd = TrueTime.Start + World.Scenario.WarmUp + World.Scenario.Storm;
            return World.Now <= stormEnd ? TrueTime.Earlier(PausedUntil, stormEnd) : PausedUntil;
        }
    }

    /// <summary>Whether the server is still recovering from its disk, or still importing ZooKeeper's logs.</summary>
    public bool IsReading => IsUp && !_hasRecovered;

    /// <summary>
    /// Whether the server is still importing from ZooKeeper. Its disk is then only a copy of ZooKeeper's data, so the contents need not
    /// survive a crash, and the log may have gaps.
    /// </summary>
    public bool IsImporting => Server!.Raft.IsImporting;

    /// <summary>
    /// Whether the disk has been wiped, which makes the member count as unhealthy. Reset when the cluster has accepted the new disk, or
    /// when the member applies an entry in a new cluster that a restore or import has created.
    /// </summary>
    public bool IsWiped { get; private set; }

    /// <summary>Whether the member will not start again, because its disk is too badly corrupted or the scenario keeps it down.</summary>
    public bool IsGivenUp { get; private set; }

    /// <summary>How many times the server on this computer has stopped because of an error.</summary>
    public int Failures { get; private set; }

    /// <summary>The error of the last server that failed, or null.</summary>
    public string? Failure { get; private set; }

    /// <summary>The server's requested deadline, zxid and applied index before the current batch.</summary>
    public (Instant Deadline, Zxid Zxid, LogIndex Applied) BeforeBatch { get; private set; }

    private bool KnowsAllDisks => _hasServed && !IsReading && !Server!.Raft.AppliedMembership.HasAnyDiskId;

    /// <summary>
    /// Starts a server on the current disk. Does nothing if a fault keeps the computer down, or if the member is downgraded and the
    /// previous release cannot read the disk's format.
    /// </summary>
    public override void Start()
    {
        if (IsUp || DownFaults > 0 || IsGivenUp)
            return;
        if (_downgrades > 0 && FormatRule.KeepsPreviousOut(this, isDurable: false))
            return;
        if (World.Orchestrator?.TryFindOwnLine(this) == false)
            return;
        (Role, Term, KnownLeader, _hasRecovered) = (Role.Follower, default, default, false);
        World.FaultAtlas.Starting(this);
        if (ProcessNumber == 1)
            (Settings, Limits) = (World.Scenario.SettingsOf(Id, World.Scenario.NextSettings), World.Scenario.NextLimits ?? Limits);
        RunsPreviousRelease = _downgrades > 0;
        Settings = Settings with { NewestFormat = RunsPreviousRelease ? FormatVersion.Newest : World.Scenario.NewestFormat };
        Settings = World.Orchestrator?.Configure(this) ?? World.AddressBook.Configure(this);
        var limits = Limits with { FirstSequenceNumber = World.Scenario.FirstSequenceNumber };
        Follower?.Import();
        _driver = new(new(Settings with { FollowsZooKeeper = Follower is not null }, limits, _seeds.Next(), this), new(this));
        _scheduler = new(Settings, limits, new(this));
        Gate = new(this);
        _membersFirst = default;
        World.Checkers.Started(Id);
        ClientsWaitSince = TrueTime.Never;
        ProgressedAt = World.Now;
        Begin();
        World.Network.Began(this);
        World.QuorumHealth.Update();
    }

    /// <summary>Takes the computer down until <see cref="Computer.AllowUp"/>.</summary>
    /// <param name="mode">What happens to unflushed writes, or null if only the process is killed.</param>
    public void ForceDown(CrashMode? mode)
    {
        DownFaults++;
        if (!IsUp)
            return;
        if (mode is { } crash)
        {
            World.Counts.Fired(FaultClass.Crash);
            LosePower(crash);
        }
        else
        {
            World.Counts.Fired(FaultClass.Kill);
            EndProcess();
        }
    }

    /// <summary>
    /// Begins or ends a downgrade to the previous release. If that changes the installed release, restarts the server gracefully.
    /// </summary>
    public void Downgrade(bool isOn)
    {
        _downgrades += isOn ? 1 : -1;
        if (RunsPreviousRelease != _downgrades > 0)
            Ask(OperatorRequest.Stop);
        Start();
    }

    /// <summary>Takes the member down until <see cref="BecomeHealthy"/>.</summary>
    public void GiveUp()
    {
        IsGivenUp = true;
        if (IsUp)
            LosePower(CrashMode.Tear);
    }

    /// <summary>
    /// Starts the member, even if the simulator had stopped restarting it. The member stays down if its disk has undetectable data loss,
    /// which is outside the fault model.
    /// </summary>
    public void BecomeHealthy()
    {
        IsGivenUp = _hasUndetectableLoss || Disk.Corruption.IsUndetectable;
        _failedStarts = 0;
        Start();
    }

    /// <summary>Takes the computer down and empties its disk.</summary>
    public void Wipe()
    {
        ForceDown(CrashMode.Lose);
        Disk.Wipe();
        World.Counts.Fired(FaultClass.Wipe);
        World.Checkers.Wiped(Id);
        IsWiped = true;
        HasNewDisk = false;
        _hasServed = false;
        Follower = null;
        IsGivenUp = _hasUndetectableLoss = false;
    }

    /// <summary>Cuts the power, rolls the disk back to the copy that was saved earlier, and restarts the computer.</summary>
    public void Revert()
    {
        ForceDown(CrashMode.Lose);
        Disk.Revert();
        HasNewDisk = false;
        World.Counts.Fired(FaultClass.Wipe);
        World.Checkers.Wiped(Id);
        if (_failedStarts > World.Scenario.FailedStartsMax)
            BecomeHealthy();   // the failed starts happened before the disk was rolled back, so try again
        AllowUp();
    }

    /// <summary>
    /// Returns whether this running member is required to reject <paramref name="stranger"/>, a member of another cluster. Until this
    /// member has served clients, it cannot always distinguish its own cluster from another one that is still waiting for a member
    /// (kernel/docs/design/takeover.md#identity-after-a-takeover).
    /// </summary>
    public bool MustRefuse(MemberComputer stranger) => _hasServed || (Server!.Raft.IsProvisional && stranger.KnowsAllDisks);

    void IDiskOwner.DiskDone(DiskTicket ticket, DiskOutcome outcome, PooledBytes found)
    {
        World.MemberCheckers.DiskDone(this, ticket, outcome);
        Post(new((int)InputKind.DiskDone, ticket.Value, outcome, found));
        Wake();
    }

    void IDiskOwner.DiskStalls(TimeSpan duration)
    {
        if (duration < Settings.ElectionTimeout)
            return;
        World.Checkers.Write($"the disk of member {Id} stalls for {(int)duration.TotalMilliseconds} ms.");
        DiskStalledUntil = TrueTime.Later(DiskStalledUntil, World.Now + duration);
    }

    /// <inheritdoc/>
    public override void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what == RestartEvent)
            AllowUp();
        else
            base.HandleEvent(what, subject, bytes);
    }

    private void TakePart()
    {
        _failedStarts = 0;
        _hasRecovered = true;
        HasNewDisk |= IsWiped && IsEmpty;
        if (Follower is not null)
        {
            (Follower, TakeoverDiskId) = (null, Server!.Identity.DiskId);
            World.Counts.Fired(FaultClass.Takeover);
            World.Checkers.Write($"member {Id} has taken over from ZooKeeper, with a log up to entry {Server.LogEnd}.", Id);
            World.Network.Began(this);
        }
        World.MemberCheckers.Recovered(this);
        World.QuorumHealth.Update();
    }

    /// <summary>Counts a wiped member as healthy again once it and the leader have applied a membership with its new disk.</summary>
    private void NoticeReadmission()
    {
        if (!IsWiped || !HasNewDisk || IsReading || !Server!.Raft.IsMember || !World.AddressBook.Listed.Includes(Id, Server.DiskId))
            return;
        IsWiped = false;
        World.QuorumHealth.Update();
    }

    /// <summary>
    /// Handles a server that stopped, on request or on an error. Schedules a restart, unless too many consecutive starts have failed.
    /// </summary>
    private void ServerEnded(Server server)
    {
        Failure = server.Failure;
        var failed = server.State == ServerState.Failed;
        Failures += failed ? 1 : 0;
        var refusesDisk = failed && IsReading && Disk.IsHealthy;
        var former = World.Scenario.Limits;
        if (refusesDisk && (Limits.LogRingEntries < former.LogRingEntries || Limits.LogRingBytes < former.LogRingBytes))
            Limits = former;   // the log may not fit the smaller limits, so the operator reverts them
        else if (failed)
            World.Checkers.Failed(Id, Failure!);
        // Decide whether unflushed data in the page cache is lost. After a failed flush it always is, because the real host evicts its
        // files from the cache. After other errors, the machine reboots half of the time.
        var losesCache = failed && (Disk.HasFailedFlush || _crashChance.Below(2) == 0);
        if (losesCache)
            LosePower(CrashMode.Tear);
        else
            EndProcess();
        if (refusesDisk && Disk.Corruption.HasHappened)
            // Delete the corrupt files that an earlier repair saved in the set-aside directory, because they may block the next repair.
            Disk.RemoveSetAside();
        if (failed && ++_failedStarts > World.Scenario.FailedStartsMax)
        {
            IsGivenUp = true;
            return;
        }
        DownFaults++;
        World.Events.Add(World.Now + _crashChance.Between(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2)), this, RestartEvent);
    }

    /// <summary>Kills the server process. Unflushed writes survive in the page cache.</summary>
    private void EndProcess()
    {
        var isLastBatchAtRisk = _hasRecovered && Disk.Corruption.HasRecentMisdirection;
        LogPosition? flushed = isLastBatchAtRisk ? Server!.Flushed : null;
        Stop(powered: true);
        Disk.Kill();
        Disk.DropGivenUp();

        // If a misdirected write destroyed flushed entries that no flush mark covers yet, recovery would mistake the loss for a torn tail.
        // That is outside the fault model (kernel/docs/design/storage.md#fault-model), so the member stays down.
        if (flushed is { } last && DurableLog.AsCached(Disk).IsLostWithoutFlushMark(last))
            IsGivenUp = _hasUndetectableLoss = true;
    }

    private void LosePower(CrashMode mode)
    {
        Stop(powered: false);
        _hasUndetectableLoss |= Disk.Corruption.IsUndetectable;
        Disk.Crash(mode);
        _hasUndetectableLoss |= Disk.Corruption.IsUndetectable;
        IsGivenUp |= _hasUndetectableLoss;
    }

    private void Stop(bool powered)
    {
        End(powered);
        ProgressedAt = World.Now;
        (_driver, _scheduler, Gate) = (null, null, null);
        World.Checkers.Ended(Id);
        World.Network.Ended(this);
        World.QuorumHealth.Update();
        _connections.Clear();
    }
}
