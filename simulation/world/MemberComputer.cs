namespace Quorate.Simulation;

/// <summary>The computer of a member: the real server and driver as its process, a disk that survives it, and the work of a host.</summary>
internal sealed class MemberComputer : Computer, IDiskOwner, ITrace
{
    private readonly Dictionary<ulong, ClientLink> _connections = [];
    private readonly Arena _origin = new();
    private readonly List<TouchReport> _reported = [];
    private Driver<SimPorts>? _driver;
    private ClientScheduler<SimPorts>? _scheduler;
    private MembersFirst _membersFirst;
    private RandomStream _seeds;
    private RandomStream _crashChance;
    private TrueTime _snapshotUntil;  // how long it counts as receiving a snapshot
    private int _downgrades;          // active faults that install the previous release
    private int _failedStarts;     // consecutive failed starts
    private int _idleCalls;    // consecutive calls for a deadline that was due again at once
    private bool _hasServed;     // a server has served clients on the present disk
    private bool _hasRecovered;  // its server has read its disk and takes part

    public MemberComputer(World world, ServerId id, int node, DriftingClock clock) : base(world, $"member {id}", node, clock)
    {
        (Id, Processor) = (id, new(world.Scenario));
        (Settings, Limits, Switches) = (world.Scenario.SettingsOf(id), world.Scenario.Limits, new(this));
        ClientMemory = new(this);
        _seeds = new(world.Seed, $"server {id}");
        _crashChance = new(world.Seed, $"fate {id}");
        var damage = new DiskDamage(world.Events, world.Counts, new(world.Seed, $"damage {id}"));
        Disk = new(
            world.Events, world.Pool, world.Scenario.Disk, world.Counts, damage, new(world.Seed, $"disk {id}"),
            new(world.Seed, $"disk fate {id}"), this);
        Follower = world.ZooKeeper?.ServerAt(node) is { } source ? new(this, world.ZooKeeper, source) : null;
    }

    public ServerId Id { get; }

    public SimDisk Disk { get; }

    public Processor Processor { get; }

    /// <summary>The admission gate of the current process, or null.</summary>
    public SimGate? Gate { get; private set; }

    /// <summary>The count of what the host holds for clients.</summary>
    public SimClientMemory ClientMemory { get; }

    /// <summary>The command that follows ZooKeeper; null once the member has taken over, or if it never had to.</summary>
    public ZooKeeperFollower? Follower { get; private set; }

    /// <summary>Whether the process runs and has its ports.</summary>
    public bool IsListening => IsUp && Follower is null;

    /// <summary>The disk id with which the member has taken over from ZooKeeper; 0 if it has not.</summary>
    public ulong TakeoverDiskId { get; private set; }

    /// <summary>Whether the member follows ZooKeeper, or has taken over and has not served yet.</summary>
    public bool IsTakingOver => Follower is not null || (TakeoverDiskId != 0 && !_hasServed && !IsWiped);

    /// <summary>The settings of the current server.</summary>
    public Settings Settings { get; private set; }

    /// <summary>The limits of the current server.</summary>
    public Limits Limits { get; private set; }

    /// <summary>Whether the current server is the previous release. It differs only in the newest format version that it knows.</summary>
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

    /// <summary>Whether the member believes that it leads.</summary>
    public bool Leads => IsUp && Role == Role.Leader;

    /// <summary>
    /// Whether the member works without faults, apart from its links. The time that a server reads before it takes part depends on the
    /// amount of data.
    /// </summary>
    public bool IsHealthy => IsUp && _hasRecovered && PausedUntil <= World.Now && Disk.IsHealthy && !IsWiped
        && !(RunsPreviousRelease && World.FormatRule.IsUpgraded);

    /// <summary>Whether the member is behind another by more entries than a leader keeps in memory, or receives a snapshot.</summary>
    public bool IsFarBehind => World.Now < _snapshotUntil
        || World.Members.Any(other => other.AppliedIndex.Value > AppliedIndex.Value + (ulong)other.Limits.LogRingEntries);

    /// <summary>The end of the last stall of the disk that is long enough to cost a leader its majority.</summary>
    public TrueTime DiskStalledUntil { get; private set; }

    /// <summary>Since when the host has kept new connections waiting; never if it does not.</summary>
    public TrueTime ClientsWaitSince { get; private set; } = TrueTime.Never;

    /// <summary>
    /// Whether a touch that arrives now must count. It need not in a pause that no server can tell from a late timer: one that begins
    /// within a fifth of a heartbeat interval before its deadline, and ends within a tenth of an interval after it.
    /// </summary>
    public bool ReadsBeforeExpiry => Server is { Leads: true }
        && (!IsInboxUnseen || Clock.Read(World.Now).Instant + Settings.HeartbeatInterval / 5 < NextDeadline
            || ResumesAt < Clock.When(NextDeadline) || ResumesAt > Clock.When(NextDeadline + Settings.HeartbeatInterval / 10));

    /// <summary>When the last pause ends. The end of the storm cuts it short.</summary>
    private TrueTime ResumesAt => TrueTime.Start + World.Scenario.WarmUp + World.Scenario.Storm is var calm && World.Now <= calm
        ? TrueTime.Earlier(PausedUntil, calm) : PausedUntil;

    /// <summary>Whether the server still reads its disk, or the logs of ZooKeeper.</summary>
    public bool IsReading => IsUp && !_hasRecovered;

    /// <summary>Whether the disk has been emptied. Such a member is not healthy, unless a new ensemble has begun.</summary>
    public bool IsWiped { get; private set; }

    /// <summary>Whether the member will not start again, because its disk is too badly damaged or the scenario keeps it down.</summary>
    public bool IsGivenUp { get; private set; }

    /// <summary>The number of servers on this computer that stopped because of an error.</summary>
    public int Failures { get; private set; }

    /// <summary>The error of the last server that failed, or null.</summary>
    public string? Failure { get; private set; }

    /// <summary>The deadline that the server had asked for before the present batch, and what it had applied.</summary>
    public (Instant Deadline, Zxid Zxid, LogIndex Applied) BeforeBatch { get; private set; }

    protected override bool HasWork => base.HasWork || _scheduler!.HasWork;

    protected override Instant NextDeadline => Instant.Earlier(_driver!.Server.NextDeadline, ClientMemory.NextDeadline);

    /// <summary>Starts a server on the current disk, unless a fault keeps the computer down, or its release refuses the disk.</summary>
    public override void Start()
    {
        if (IsUp || DownFaults > 0 || IsGivenUp || (_downgrades > 0 && FormatRule.KeepsPreviousOut(this, isDurable: false)))
            return;
        if (World.Orchestrator?.TryFindOwnLine(this) == false)
            return;
        (Role, Term, KnownLeader, _hasRecovered) = (Role.Follower, default, default, false);
        World.FaultAtlas.Starting(this);
        if (ProcessNumber == 1)
            (Settings, Limits) = (World.Scenario.SettingsOf(Id, World.Scenario.NextSettings), World.Scenario.NextLimits ?? Limits);
        RunsPreviousRelease = _downgrades > 0;
        Settings = Settings with { NewestFormat = RunsPreviousRelease ? FormatVersion.Newest : World.Scenario.NewestFormat };
        Settings = World.Orchestrator?.Configure(this) ?? Settings;
        var limits = Limits with { FirstSequenceNumber = World.Scenario.FirstSequenceNumber };
        Follower?.Import();
        _driver = new(new(Settings with { FollowsZooKeeper = Follower is not null }, limits, _seeds.Next(), this), new(this));
        _scheduler = new(Settings, limits, new(this));
        Gate = new(this);
        _membersFirst = default;
        World.Checkers.Started(Id);
        ClientsWaitSince = TrueTime.Never;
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
            Stop(powered: false);
            LosePower(crash);
        }
        else
        {
            World.Counts.Fired(FaultClass.Kill);
            Stop(powered: true);
            Disk.Kill();
        }
    }

    /// <summary>Begins or ends a fault that installs the previous release, and restarts the server in order.</summary>
    public void Downgrade(bool isOn)
    {
        _downgrades += isOn ? 1 : -1;
        if (RunsPreviousRelease != _downgrades > 0)
            Ask(OperatorRequest.Stop);
        Start();
    }

    /// <summary>Takes the member down for good.</summary>
    public void GiveUp()
    {
        IsGivenUp = true;
        if (!IsUp)
            return;
        Stop(powered: false);
        Disk.Crash(CrashMode.Tear);
    }

    /// <summary>Ends all faults of the member, and starts it again even if it had been given up.</summary>
    public void BecomeHealthy()
    {
        IsGivenUp = Disk.Damage.IsUndetectable;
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
        (IsWiped, _hasServed, Follower) = (true, false, null);
        IsGivenUp = false;
    }

    /// <summary>Cuts the power, and starts the computer again on the copy of its disk.</summary>
    public void Revert()
    {
        ForceDown(CrashMode.Lose);
        Disk.Revert();
        World.Counts.Fired(FaultClass.Wipe);
        World.Checkers.Wiped(Id);
        if (_failedStarts > World.Scenario.FailedStartsMax)
            BecomeHealthy();   // the starts that failed were those of the disk before
        AllowUp();
    }

    /// <summary>
    /// Returns whether this running member must know that another is a stranger. Before it has served, it can take each ensemble for its
    /// own that still waits for a member (kernel/docs/design.md#identity-after-a-takeover).
    /// </summary>
    public bool MustRefuse(MemberComputer stranger) => _hasServed || (Server!.Raft.IsProvisional && stranger.KnowsAllDisks);

    /// <summary>Passes on a request of an operator, who cannot reach a member that follows ZooKeeper.</summary>
    public void Ask(OperatorRequest request, params ReadOnlySpan<byte> argument)
    {
        if (Follower is null)
            Request(request, argument);
    }

    /// <summary>Passes on a request of the host.</summary>
    public void Request(OperatorRequest request, ReadOnlySpan<byte> argument)
    {
        Post(new((int)InputKind.Operator, (ulong)request, default, argument.IsEmpty ? default : World.Pool.Copy(argument)));
        Wake();
    }

    void IDiskOwner.DiskDone(DiskTicket ticket, DiskOutcome outcome, PooledBytes found)
    {
        World.DiagramData?.Done(Node, ticket, outcome);
        World.DiskFirst?.Done(Id, ticket, outcome);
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

    public void Opened(ClientLink link)
    {
        _connections.Add(link.Id.Value, link);
        _origin.Clear();
        var (address, verified) = World.Scenario.OriginOf(link.Client.Node);
        ClientOrigin.Write(_origin, Encoding.ASCII.GetBytes($"{address}:{link.Id}"), Encoding.ASCII.GetBytes(address));
        foreach (var identity in verified)
            ClientOrigin.WriteIdentity(_origin, Encoding.UTF8.GetBytes(identity.Scheme), Encoding.UTF8.GetBytes(identity.Id));
        Post(new((int)InputKind.ClientOpened, link.Id.Value, default, World.Pool.Copy(_origin.Written)));
    }

    /// <summary>Adds a frame of another member to the inbox.</summary>
    public void Receive(ServerId from, PooledBytes frame)
    {
        if (PeerCodec.KindOf(frame.Span) == PeerKind.SnapshotChunk)
            _snapshotUntil = World.Now + Settings.ElectionTimeoutMax;
        if (Leads && PeerCodec.KindOf(frame.Span) == PeerKind.TouchReport
            && TouchReports.TryRead(frame.Span[PeerCodec.HeaderBytes..], out _, _reported))
            foreach (var touch in _reported)
                World.Liveness.TouchReported(touch.Session, this, World.Members[World.NodeOf(from)]);
        _membersFirst.FrameArrived();
        Post(new((int)InputKind.PeerFrame, from.Value, default, frame));
    }

    /// <inheritdoc/>
    public override void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (what == RestartEvent)
            AllowUp();
        else
            base.HandleEvent(what, subject, bytes);
    }

    protected override bool HasPriority(in Message message) => ((InputKind)message.Kind).HasPriority();

    protected override TimeSpan Process(in ClockReading now)
    {
        var server = _driver!.Server;
        Processor.BeginBatch(server);
        Switches.Apply(server.Raft);
        BeforeBatch = (server.NextDeadline, server.Machine.Zxid, server.Machine.AppliedIndex);
        // Deadlines come first: one that passed while the process was busy is handled before the inbox.
        var isDue = server.NextDeadline <= now.Instant;
        if (InboxCount == 0 || isDue)
            Deliver(new() { Now = now, Kind = InputKind.Tick });
        var knowsThatClientsWait = ClientsWaitSince != TrueTime.Never;
        if (Gate!.Rules.IsOverloaded != knowsThatClientsWait)
            Deliver(new() { Now = now, Kind = InputKind.ClientsWait, Subject = knowsThatClientsWait ? 0 : 1u });
        var buffers = ClientMemory.Measure(_scheduler!.QueuedBytes);
        if (server.ClientBudget is { } budget && budget.Host != buffers)
            Deliver(new() { Now = now, Kind = InputKind.HostBuffers, Bytes = MemoryMarshal.AsBytes([buffers]) });
        _scheduler.BeginBatch(now);
        // After a pause, a timer can wake the server before the host has polled its sockets.
        var hasPolled = !isDue || !IsInboxUnseen;
        var takenBefore = TakenInOrder;
        var inputs = hasPolled ? DeliverInbox(now) : 0;
        var frames = _scheduler.Serve((int)(TakenInOrder - takenBefore), hasPolled ? InboxCount : 0);
        IsInboxUnseen = false;
        Switches.Collect(server.Raft);
        var work = new StepWork(server, inputBytes: 0);
        _driver.EndBatch();
        Switches.Collect(server.Raft);
        ClientMemory.Enforce(server, _connections.Values, now.Instant);
        var time = Processor.EndBatch();
        time += Gate.ShareProcessor(time);
        Check(work, input: null);
        CheckIdling(server, now, inputs + frames);
        World.FormatRule.Check(this);
        World.Cutovers.Collect(this, server);
        World.Liveness.Ran(this);
        World.HandoverRule?.Ran(this);
        World.TakeoverRule?.Ran(this);
        _hasServed |= server.State == ServerState.Serving;
        if (server.State is ServerState.Failed or ServerState.Stopped)
            ServerEnded(server);
        else if (server.State is not ServerState.Recovering && !server.Raft.IsImporting && !_hasRecovered)
            TakePart();
        return time;
    }

    private void TakePart()
    {
        (_failedStarts, _hasRecovered) = (0, true);
        if (Follower is not null)
        {
            (Follower, TakeoverDiskId) = (null, Server!.Identity.DiskId);
            World.Counts.Fired(FaultClass.Takeover);
            World.Checkers.Write($"member {Id} has taken over from ZooKeeper, with a log up to entry {Server.LogEnd}.", Id);
            World.Network.Began(this);
        }
        World.LastCopy?.Recovered(this);
        World.RecoveryRule?.Recovered(this);
        World.QuorumHealth.Update();
    }

    /// <summary>Passes the messages of one batch to the server or the scheduler, and returns their number.</summary>
    private int DeliverInbox(in ClockReading now)
    {
        var inputs = 0;
        for (; inputs < World.Scenario.BatchInputs && TryDequeue(out var message); inputs++)
        {
            var (kind, bytes) = ((InputKind)message.Kind, message.Bytes);
            if (!_membersFirst.MayTake(kind))
                World.Checkers.Report(nameof(MembersFirst), $"A frame of another member waits behind the clients of member {Id}.");
            switch (kind)
            {
                case InputKind.ClientFrame or InputKind.ClientFourLetterWord or InputKind.ClientClosed:
                    _scheduler!.Received(_connections[message.Subject], kind, bytes.Array, bytes.Length);
                    continue;
                case InputKind.ClientDrained when _connections.TryGetValue(message.Subject, out var link):
                    _scheduler!.Drained(link);
                    break;
                case InputKind.ClientSasl when _connections.TryGetValue(message.Subject, out var link):
                    _scheduler!.SaslEvaluated(link, bytes.Span);
                    break;
                case not (InputKind.ClientDrained or InputKind.ClientSasl):
                    Deliver(new() { Now = now, Kind = kind, Subject = message.Subject, Outcome = message.Outcome, Bytes = bytes.Span });
                    break;
            }
            if (kind == InputKind.PeerFrame && !World.Network.IsDiverted(Node, World.NodeOf(new((byte)message.Subject))))
                World.Liveness.Read(this, new((byte)message.Subject), PeerCodec.KindOf(bytes.Span));
            World.Pool.Return(bytes);
            if (kind == InputKind.PeerFrame)
                World.Network.Between(Node, World.NodeOf(new((byte)message.Subject))).Processed(Node, bytes.Length);
        }
        return inputs;
    }

    private void Deliver(in Input input)
    {
        World.Digest.Add(Node, 0x100 + (int)input.Kind, input.Subject, input.Now.Instant.Ticks, input.Bytes);
        var work = new StepWork(_driver!.Server, input.Bytes.Length);
        Processor.CountInput();
        World.Inputs[(int)input.Kind]++;
        World.PriorityRule?.Reads(this, input);
        World.HandoverRule?.Reads(this, input);
        World.AutopilotRule?.Reads(this, input);
        _driver.Deliver(in input);
        Check(work, input.Kind);
        if (input is { Kind: InputKind.Operator, Subject: (ulong)OperatorRequest.Stop })
            World.Liveness.MustStop(this);
        if (input.Kind == InputKind.ClientsWait)
        {
            ClientsWaitSince = input.Subject == 0 ? TrueTime.Never : World.Now;
            World.HistoryCheckers.Expiry.ClientsWait();
        }
    }

    private void Check(in StepWork work, InputKind? input)
    {
        World.Load.Work += work.Done;
        World.QuorumRule?.Stepped(this);
        World.AutopilotRule?.Stepped(this);
        World.Orchestrator?.Stepped(this);
        if (work.Check() is { } finding)
            World.Checkers.Report(
                nameof(StepWork), $"{(input is null ? "The end of a batch" : $"A step ({input})")} of member {Id} {finding}");
    }

    /// <summary>Detects a server that keeps a core busy, since it asks repeatedly to be called at once.</summary>
    private void CheckIdling(Server server, in ClockReading now, int inputs)
    {
        _idleCalls = inputs == 0 && server.NextDeadline <= now.Instant ? _idleCalls + 1 : 0;
        if (_idleCalls > IdleCallsMax)
            World.Checkers.Report("Spinning", $"Member {Id} requested an immediate step {_idleCalls} times in a row.");
    }

    /// <summary>Handles a server that stopped, on request or on an error. The computer starts again unless that is pointless.</summary>
    private void ServerEnded(Server server)
    {
        Failure = server.Failure;
        var failed = server.State == ServerState.Failed;
        Failures += failed ? 1 : 0;
        var (refusesDisk, former) = (failed && IsReading && Disk.IsHealthy, World.Scenario.Limits);
        if (refusesDisk && (Limits.LogRingEntries < former.LogRingEntries || Limits.LogRingBytes < former.LogRingBytes))
            Limits = former;   // the log may not fit the smaller limits, so the operator takes them back
        else if (failed)
            World.Checkers.Failed(Id, Failure!);
        // After a failed flush the host drops the cache of the files. After other errors the computer may or may not restart.
        var losesCache = failed && (Disk.HasFailedFlush || _crashChance.Below(2) == 0);
        Stop(powered: !losesCache);
        if (losesCache)
            LosePower(CrashMode.Tear);
        else
            Disk.Kill();
        if (refusesDisk && Disk.Damage.HasHappened)
            Disk.RemoveSetAside();   // the files of an earlier repair may be in the way of the next
        if (failed && ++_failedStarts > World.Scenario.FailedStartsMax)
        {
            IsGivenUp = true;
            return;
        }
        DownFaults++;
        World.Events.Add(World.Now + _crashChance.Between(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2)), this, RestartEvent);
    }

    private void LosePower(CrashMode mode)
    {
        IsGivenUp |= Disk.Damage.IsUndetectable;
        Disk.Crash(mode);
        IsGivenUp |= Disk.Damage.IsUndetectable;
    }

    private void Stop(bool powered)
    {
        End(powered);
        (_driver, _scheduler, Gate) = (null, null, null);
        World.Checkers.Ended(Id);
        World.Network.Ended(this);
        World.QuorumHealth.Update();
        _connections.Clear();
    }

    /// <summary>Whether the disk is only a copy of ZooKeeper's data. It need not survive a crash, and its log has gaps.</summary>
    private bool IsCopy => Server!.Raft.IsImporting;

    private bool KnowsAllDisks => _hasServed && !IsReading && !Server!.Raft.AppliedMembership.HasAnyDiskId;

    private const int RestartEvent = 1;
    private const int IdleCallsMax = 1000;

    bool ITrace.SeesEntries => true;

    bool ITrace.SeesCommits => true;

    bool ITrace.SeesRequests => World.Seed % 4 == 1;

    void ITrace.Requested(in AuditedRequest request)
    {
        if (AccessRules.PasswordOrHash().IsMatch(request.User))
            World.Checkers.Report("AuditSecrecy", $"Member {Id} reports a password or its hash for the audit log: {request.User}");
    }

    void ITrace.Log(LogSeverity level, ulong subject, string text) => World.Checkers.Noted(Id, level, text);

    void ITrace.RoleChanged(Role role, Term term, ServerId leader)
    {
        var isElected = role == Role.Leader && (Role, Term) != (role, term);
        (Role, Term, KnownLeader) = (role, term, leader);
        World.Checkers.Became(Id, role, term, leader);
        if (isElected)
            World.Elected(this);
        World.QuorumHealth.Update();
    }

    void ITrace.Committed(LogIndex index, Term term, ulong chain)
    {
        if (!IsCopy)
            World.Checkers.Committed(Id, index, term, chain);
    }

    void ITrace.Installed(LogIndex index, Zxid zxid, Digest digest)
    {
        (AppliedIndex, _snapshotUntil) = (index, default);
        World.Checkers.Installed(Id, index, zxid, digest);
    }

    void ITrace.Truncated(LogIndex keep) => World.Checkers.Truncated(Id, keep);

    void ITrace.HandsOver(ServerId successor) => World.PriorityRule?.HandsOver(Id, successor);

    void ITrace.SessionTimedOut(SessionId session) => World.Liveness.TimedOut(session, this);

    void ITrace.Applied(in AppliedEntry entry)
    {
        (AppliedIndex, _idleCalls) = (entry.Index, 0);
        IsWiped &= World.Cutovers.Count == 0;
        if (entry.Command.Kind == CommandKind.Imported)
            World.Checkers.Imported(Id, entry.Index, entry.Zxid, entry.Digest);
        else
            World.Checkers.Applied(Id, entry);
    }

    /// <summary>The host functions that a simulated server and its scheduler call. The calls of the server only schedule events.</summary>
    private readonly struct SimPorts(MemberComputer member) : IPorts, IClientPorts
    {
        private World World => member.World;

        public void Send(ServerId to, ReadOnlySpan<byte> frame)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Send, to.Value, 0, frame);
            if (to.Value > World.Members.Length)
                return;   // a reconfig may name a server that does not exist
            World.Load.Sent(frame.Length);
            World.Liveness.Sends(member, frame);
            World.DiskFirst?.Sends(member.Id, to, frame);
            World.QuorumRule?.Sends(member, to, frame);
            World.RecoveryRule?.Sends(member, frame);
            World.AutopilotRule?.Sends(member, frame);
            member.Processor.CountSend(ulong.MaxValue - to.Value);
            World.Network.Between(member.Node, World.NodeOf(to)).Send(member.Node, frame);
        }

        public void Reply(ConnectionId to, ReadOnlySpan<byte> frames)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Reply, to.Value, 0, frames);
            World.EventDelay?.Sends(member, member._connections.GetValueOrDefault(to.Value)?.Session, frames);
            if (!member._connections.TryGetValue(to.Value, out var link))
                return;
            World.StoppedWrites.Replies(member);
            member.Processor.CountSend(to.Value);
            World.Liveness.CountDemand(frames.Length);
            link.Reply(frames);
            member._scheduler!.Replied(link);
        }

        public void Close(ConnectionId connection)
        {
            World.Digest.Add(member.Node, (int)EffectKind.Close, connection.Value, 0, default);
            if (!member._connections.TryGetValue(connection.Value, out var link))
                return;
            World.HistoryCheckers.Expiry.ClosedByServer(link.Session, connection);
            World.Liveness.ServerCloses(link);
            link.CloseByServer(member.BeforeBatch.Zxid);
            member._scheduler!.ClosedByServer(link);
        }

        public void Throttle(ConnectionId connection, bool isThrottled)
        {
            World.Digest.Add(member.Node, (int)(isThrottled ? EffectKind.Throttle : EffectKind.Unthrottle), connection.Value, 0, default);
            if (!member._connections.TryGetValue(connection.Value, out var link))
                return;
            link.RecordThrottle();
            member._scheduler!.Throttle(link, isThrottled);
        }

        /// <summary>Delivers an input from the scheduler.</summary>
        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            member.Deliver(in input);
            if (input.Kind is InputKind.ClientFrame or InputKind.ClientAuth or InputKind.ClientFourLetterWord)
                ((ClientLink)connection!).RecordServed();
            else if (input.Kind == InputKind.ClientClosed)
                member._connections.Remove(input.Subject);
        }

        /// <summary>Evaluates a sasl packet. The result goes through the inbox, as that of another thread does.</summary>
        public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame)
        {
            if (!World.Scenario.Settings.SaslEnabled || SimSasl.Evaluate(frame) is not { } step)
                return false;
            ((ClientLink)connection).RecordServed();
            member.Post(new((int)InputKind.ClientSasl, connection.Id.Value, default, World.Pool.Copy(step.Written)));
            return true;
        }

        public void Disk(in Effect request, ReadOnlySpan<byte> bytes)
        {
            World.Digest.Add(member.Node, (int)request.Kind, request.Ticket.Value, request.Place.Offset, bytes);
            World.Load.Flushes += request.Kind == EffectKind.DiskFlush ? 1 : 0;
            World.DiagramData?.Asked(member.Node, request);
            if (!member.IsCopy)
                World.DiskFirst?.Asked(member.Id, request, bytes);
            World.FormatRule.Check(member, request);
            World.LastCopy?.Asked(member, request);
            World.Liveness.CountLoad();
            member.Disk.Take(request, bytes, after: member.Processor.Spent);
        }
    }
}
