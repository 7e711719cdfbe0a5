namespace Quorate.Simulation.Checking;

/// <summary>
/// Computes all liveness deadlines (docs/liveness.md), and checks the properties that need nothing but these deadlines. The deadlines and
/// their preconditions come from the scenario and the simulator's own observations. A server's self-reported state can only shorten a
/// deadline, so a buggy server cannot excuse itself.
/// </summary>
internal sealed class Liveness(World world) : MemberChecker
{
    /// <summary>
    /// Bounds on the adaptive election timeout: how long it may stay raised after a delay (in configured election timeouts), and how many
    /// times it may double.
    /// </summary>
    private const int MemoryTimeouts = 66, Doublings = 3;

    /// <summary>
    /// The time allowed for electing a leader, in election timeouts: three until a member starts the election, and three for a retry.
    /// </summary>
    private const int ElectionTimeouts = 6;

    /// <summary>
    /// How many configured election timeouts a leader may wait for absent voters, if the states imported from ZooKeeper differ
    /// (kernel/docs/design/takeover.md#imports-that-differ).
    /// </summary>
    private const int ComparisonTimeouts = 10;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    /// <summary>The last times at which a member had a leader, was not stopping, and heard from its leader or a follower.</summary>
    private record struct LastSeen(TrueTime Led, TrueTime NotStopping, TrueTime Heard, bool HadLeader = false, bool MustStop = false);

    private readonly List<TouchReport> _touches = [];
    private readonly Settings _settings = world.Scenario.Settings;
    // when a replication message was last read, indexed by receiver and sender
    private readonly TrueTime[,] _heard = new TrueTime[world.Scenario.Servers, world.Scenario.Servers];
    private readonly TrueTime[] _leftOutAt = new TrueTime[world.Scenario.Servers];
    private readonly LastSeen[] _last = new LastSeen[world.Scenario.Servers];
    private readonly TrueTime[] _raisedUntil = new TrueTime[Doublings];
    private (Term Term, TrueTime At) _firstElection;
    private TrueTime _roleChangedAt, _installedAt, _disturbedAt, _obstructedAt, _ledAt, _normalAt, _stalledSince = TrueTime.Never;
    private TrueTime _incompleteAt;      // when a member was last unhealthy, or cut off from the healthy majority
    private TimeSpan _electionTimeout;   // the longest election timeout in the healthy majority since it last had a leader
    private LogIndex _committed;
    private long _lostFrames, _load, _demand;

    /// <summary>Whether the calm phase must continue because some required progress is still outstanding.</summary>
    public bool IsPending { get; private set; }

    /// <summary>
    /// The worst-case latency of one message hop: the sum of the longest network transit, the longest wait for a busy member, and the
    /// longest disk request observed so far.
    /// </summary>
    public TimeSpan Hop => world.Network.LongestTransit + world.Members.Max(static it => it.LongestWait + it.Disk.LongestRequest);

    /// <summary>
    /// The time within which the core (the majority that is healthy in the calm phase) must converge. It is extended while election
    /// timeouts may be raised, because each election can then wait for two raised timeouts.
    /// </summary>
    public TimeSpan RestLimit => world.Scenario.Calm + 6 * (AllowedTimeout - _settings.ElectionTimeout);

    /// <summary>The minimum length of the calm phase. A long calm allows raised election timeouts to return to normal.</summary>
    public TimeSpan CalmMin => world.Scenario.HasLongCalm && world.Scenario.Members > 1 ? 1.3 * Memory : TimeSpan.Zero;

    /// <summary>The time limit for replacing a leader that cannot apply entries. It allows for one failed leadership transfer.</summary>
    public TimeSpan HandoverLimit => OnAnyClock(6 * AllowedTimeout) + Slack;

    private TimeSpan Slack => Second + 20 * Hop;

    private TimeSpan LeaderlessLimit => OnAnyClock(_settings.LeaderlessTimeout * 5 / 3) + 2 * Second + Slack;

    private TimeSpan Memory => OnAnyClock(MemoryTimeouts * _settings.ElectionTimeout) + Second;

    /// <summary>The longest election timeout that a member may currently use, given the recent delays and elections.</summary>
    private TimeSpan AllowedTimeout => _settings.ElectionTimeout * (1 << _raisedUntil.Count(until => until > world.Now));

    /// <summary>
    /// Returns the time within which the leader must expire a session whose expiry timer is set to the given span. Only time with a working
    /// leader counts toward the limit.
    /// </summary>
    /// <remarks>
    /// The margin allows for a leader that drains its sockets after a pause (twice, for up to a second each), and for a leadership transfer
    /// that delays the expiry entry.
    /// </remarks>
    public TimeSpan ExpiryLimit(TimeSpan span) => OnAnyClock(span + 2 * Second + 2 * _settings.ElectionTimeout) + Slack;

    /// <summary>
    /// Returns the time since which the given member has been settled: connected to a working leader, with no change of roles or
    /// connectivity, no lost frame and no failpoint. Returns <c>TrueTime.Never</c> if the member is not settled, or if the scenario changes
    /// the membership.
    /// </summary>
    public TrueTime SettledSince(MemberComputer member)
    {
        var counts = world.Counts;
        var lost = counts[FaultClass.Loss] + counts[FaultClass.Break] + counts[FaultClass.Overflow] + counts[FaultClass.Reorder];
        if (lost > _lostFrames)
            (_lostFrames, _disturbedAt) = (lost, world.Now);
        return world.QuorumHealth.IsLed(member) && !world.Scenario.ChangesMembers
            ? TrueTime.Later(_disturbedAt, TrueTime.Later(_roleChangedAt, world.QuorumHealth.ChangedAt)) : TrueTime.Never;
    }

    /// <summary>
    /// Returns whether the given member has been connected to a working leader for so long that its touch reports must have been answered.
    /// It then may not close client connections for lack of a leader.
    /// </summary>
    public bool MustKeepConnections(MemberComputer member) =>
        SettledSince(member) + OnAnyClock(_settings.MinSessionTimeout / 3 + _settings.ElectionTimeout) + 20 * Hop < world.Now;

    /// <summary>
    /// Returns whether it is too early for the given member, which still had a working leader at <paramref name="settledAt"/>, to
    /// disconnect its clients for lack of a leader.
    /// </summary>
    /// <remarks>
    /// A member must wait at least two election timeouts for a leader, or for the response to a touch report. The six hops allow for a
    /// report that was already in flight, for its own round trip and two confirmation rounds.
    /// </remarks>
    public bool MustAwaitLeader(MemberComputer member, TrueTime settledAt) =>
        OnAnyClock(world.Now - settledAt + 6 * Hop) < 2 * member.Settings.ElectionTimeout;

    /// <summary>
    /// Returns whether a server may still keep the session of the given throttled connection alive on the client's behalf. It may not if
    /// the throttling has lasted too long, or if the client has stopped reading its replies.
    /// </summary>
    public bool MayKeepAlive(ClientLink link) =>
        link.IsKeptAlive && link.UnreadFor <= OnAnyClock(link.UnreadForMax)
        && world.Now - TrueTime.Later(link.ThrottledSince, link.ServedAt) <= OnAnyClock(link.Member.Settings.MaxSessionTimeout);

    /// <summary>Records a ping in the inbox of a member. The ping must keep its session alive if it can reach the leader in time.</summary>
    public void PingArrived(ClientLink link)
    {
        var (member, at, term) = (link.Member, world.Now, link.Member.Term);
        if (member.ReadsBeforeExpiry)
        {
            world.HistoryCheckers.Expiry.TouchArrived(link.Session, member.Id, member.Posted);
            world.HistoryCheckers.Expiry.PingArrived(link, () => at, leader => leader == member.Id && member.Term == term);
        }
        else if (!member.Leads)
            world.HistoryCheckers.Expiry.PingArrived(link, ReportedBy, leader =>
                leader == world.Leader?.Id && SettledSince(member) + Slack <= at && link.ClosedAt > ReportedBy());

        // A follower's touch report may have to wait for its previous report, which is retransmitted after a third of the minimum session
        // timeout.
        TrueTime ReportedBy() => at + OnAnyClock(_settings.MinSessionTimeout / 3 + _settings.HeartbeatInterval) + 10 * Hop;
    }

    public override void Receives(MemberComputer member, ServerId from, ReadOnlySpan<byte> frame)
    {
        if (!member.Leads || PeerCodec.KindOf(frame) != PeerKind.TouchReport)
            return;
        if (!TouchReports.TryRead(frame[PeerCodec.HeaderBytes..], out _, _touches))
            return;
        foreach (var touch in _touches)
            TouchReported(touch.Session, member, world.Members[world.NodeOf(from)]);
    }

    public override void InputRead(MemberComputer member, in Input input)
    {
        switch (input.Kind)
        {
            case InputKind.Operator when input.Subject == (ulong)OperatorRequest.Stop:
                _last[member.Node].MustStop = true;
                break;
            case InputKind.ClientsWait:
                world.HistoryCheckers.Expiry.ClientsWait();
                break;
            case InputKind.PeerFrame:
                var from = new ServerId((byte)input.Subject);
                if (!world.Network.IsDiverted(member.Node, world.NodeOf(from)))
                    FrameRead(member, from, PeerCodec.KindOf(input.Bytes));
                break;
        }
    }

    public override void Replies(MemberComputer member, ClientLink? link, ReadOnlySpan<byte> frames)
    {
        if (link is not null)
            CountDemand(frames.Length);
    }

    /// <summary>
    /// Counts a disk request as load. A member deletes files one by one, and an inspection may find its disk idle between two of them, so
    /// each deletion gives a stopping member one more hop.
    /// </summary>
    public override void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        CountLoad();
        ref var last = ref _last[member.Node];
        if (last.MustStop && request.Kind == EffectKind.DiskDrop)
            last.NotStopping += Hop;
    }

    /// <summary>Records that a follower's touch report for the given session has arrived in the leader's inbox.</summary>
    private void TouchReported(SessionId session, MemberComputer leader, MemberComputer from)
    {
        world.HistoryCheckers.Expiry.TouchReported(session, mayBeLate: SettledSince(from) + Second > world.Now);
        if (leader.ReadsBeforeExpiry)
            world.HistoryCheckers.Expiry.TouchArrived(session, leader.Id, leader.Posted);
    }

    /// <summary>
    /// Records that a member read a peer frame. After a long silence between leader and follower, members are allowed to raise their
    /// election timeouts.
    /// </summary>
    private void FrameRead(MemberComputer member, ServerId from, PeerKind kind)
    {
        if (kind == PeerKind.ClientsWait && SettledSince(world.Members[world.NodeOf(from)]) + Second > world.Now)
            world.HistoryCheckers.Expiry.ClientsWait();
        if (kind is not (PeerKind.Append or PeerKind.Heartbeat or PeerKind.AppendResponse or PeerKind.HeartbeatResponse))
            return;
        // While a member of the healthy majority still hears a leader outside that majority, no new leader can be elected, so restart the
        // election deadline.
        if (kind is PeerKind.Append or PeerKind.Heartbeat && !world.QuorumHealth.IsInMajority(world.Members[world.NodeOf(from)]))
            _obstructedAt = world.QuorumHealth.IsInMajority(member) ? world.Now : _obstructedAt;
        ref var heard = ref _heard[member.Node, world.NodeOf(from)];
        var silence = world.Now - TrueTime.Later(heard, _firstElection.At + -_settings.HeartbeatInterval);
        heard = _last[member.Node].Heard = world.Now;
        if (silence > member.Settings.HeartbeatInterval)
            Justify(OnAnyClock(4 * silence) - 3 * member.Settings.HeartbeatInterval);
    }

    /// <summary>Checks that a server that is still serving replies to a successful closeSession before it closes the connection.</summary>
    public override void Closes(MemberComputer member, ClientLink link)
    {
        world.HistoryCheckers.Expiry.ClosedByServer(link.Session, link.Id);
        if (link.AwaitsOnlyClose && world.HistoryCheckers.Expiry.IsClosedByClient(link.Session) && !world.Scenario.ChangesMembers
            && member is { Server.State: ServerState.Serving, Disk.HasFailed: false }
            && TrueTime.Later(_roleChangedAt, _installedAt) < world.Now
            && !SpuriousClose.AreLow(member.Limits))
            world.Checkers.Report("CloseReply", $"Member {member.Id} drops {link.Client.Name} without the reply to its closeSession.");
    }

    /// <summary>Checks that a leader's decision to expire the given session is not premature.</summary>
    public override void SessionTimedOut(MemberComputer leader, SessionId session)
    {
        var expiry = world.HistoryCheckers.Expiry;
        expiry.TimedOut(session, leader.Id, leader.Taken);
        if (leader == world.Leader && world.Members.Any(HasReportedWaitingClients))
            expiry.TimedOutWhileClientsWait(session, leader.Id, world.QuorumHealth.ElectedAt);

        bool HasReportedWaitingClients(MemberComputer member) =>
            TrueTime.Later(member.ClientsWaitSince, SettledSince(member)) + Slack <= world.Now;
    }

    /// <summary>
    /// Records whether the member is keeping clients waiting, and starts the commit stall timer if it leads with uncommitted entries.
    /// </summary>
    public override void BatchEnded(MemberComputer member)
    {
        if (member.ClientsWaitSince != TrueTime.Never)
            world.HistoryCheckers.Expiry.ClientsWait();
        if (member.Leads && member.Server!.LogEnd > _committed)
            _stalledSince = TrueTime.Earlier(_stalledSince, world.Now);
    }

    /// <summary>
    /// Counts a peer frame as load. A pre-vote sent in the term of the first election means that this election has failed, so members are
    /// then allowed to raise their election timeouts.
    /// </summary>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        _load += 1 + frame.Length / 1024;
        if (_firstElection != default && member.Term == _firstElection.Term && PeerCodec.KindOf(frame) == PeerKind.PreVote)
            Justify(_settings.ElectionTimeoutMax);
    }

    /// <summary>Adds one unit of load for a disk request. A peer frame also counts as one unit, plus one per kilobyte.</summary>
    public void CountLoad() => _load++;

    /// <summary>Counts a client request or reply. Client traffic raises the load that members are allowed to generate.</summary>
    public void CountDemand(int bytes) => _demand += 1 + bytes / 1024;

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        ref var last = ref _last[world.NodeOf(member)];
        // Update only if the member had or now has a leader, so that a failed election does not restart the leaderless period.
        last.Led = last.HadLeader || leader != default ? world.Now : last.Led;
        (_roleChangedAt, last.HadLeader) = (world.Now, leader != default);
        if (_firstElection == default && role == Role.Candidate)
            _firstElection = (term, world.Now);
        if (_firstElection != default && (term > _firstElection.Term || (role == Role.Candidate && term < _firstElection.Term)))
            Justify(_settings.ElectionTimeoutMax);
    }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _committed = start;

    /// <inheritdoc/>
    public override void Started(ServerId member) => _last[world.NodeOf(member)] = new(world.Now, world.Now, world.Now);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        _installedAt = world.Now;
        Justify(_settings.ElectionTimeoutMax);
    }

    /// <inheritdoc/>
    public override void Committed(ServerId member, LogIndex index, Term term, ulong chain)
    {
        if (index <= _committed)
            return;
        if (_stalledSince < world.Now)
            Justify(OnAnyClock(2 * (world.Now - _stalledSince)));
        (_committed, _stalledSince) = (index, TrueTime.Never);
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        IsPending = false;
        InspectMajority(now);
        foreach (var member in world.Members)
            InspectMember(member, now);
        var (recovery, slack, leaderless) = (OnAnyClock(2 * AllowedTimeout), Slack, LeaderlessLimit);
        var turns = Second + 4 * _settings.HeartbeatInterval + (10 + world.Actors.Count) * Hop;
        foreach (var link in world.Network.Clients.Where(static link => link.IsOpenAtMember))
        {
            var (member, settled) = (link.Member, SettledSince(link.Member));
            var waitsSince = TrueTime.Later(link.WaitsSince, member.ClientMemory.RepliesPiledUpAt);
            Demand("Starvation", TrueTime.Later(settled + recovery, waitsSince), turns, member, "has not served", link);
            if (link.IsReadOnly)
                IsPending |= Demand("ReadOnlyEnds", settled, recovery + slack, member, "has had a leader, but serves only reads to", link);
            else if (!_settings.ReadOnlyMode || link.WaitsSince != TrueTime.Never)
                Demand("LeaderlessClients", TrueTime.Later(link.AskedAt, _last[member.Node].Led), leaderless, member,
                    "has had no leader, but keeps the connection of", link);
        }
        InspectLoad(now, recovery + slack + 10 * Second);
    }

    private void InspectMajority(TrueTime now)
    {
        var health = world.QuorumHealth;
        var majority = Array.FindAll(world.Members, health.IsInMajority);
        _ledAt = majority.Any(static member => member.Leads) ? now : _ledAt;
        TrackElectionTimeout(majority, hasLeader: _ledAt == now && !majority.Any(static member => member.Server!.RefusesClients));
        var reachable = ReachableFrom(majority);
        if (reachable.Count < world.Members.Length)
            _incompleteAt = now;
        if (_ledAt != now && world.FaultAtlas.FindUndecided(reachable) is not null)
            _obstructedAt = now;
        var since = TrueTime.Later(health.Since, _obstructedAt);
        foreach (var member in majority)
            since = TrueTime.Later(since, TrueTime.Later(member.DiskStalledUntil, member.Switches.ForcedElectionAt));
        foreach (var member in majority)
        {
            // A leader accepts no non-members during a reconfig, so a removed observer has no leader until the reconfig completes. Its
            // election deadline starts only then.
            if (world.Leader?.Server!.Membership is { IsJoint: true } joint && joint.Find(member.Id) is null)
                _leftOutAt[member.Node] = now;
            var due = TrueTime.Later(since, _leftOutAt[member.Node]);
            var limit = OnAnyClock(ElectionTimeouts * _electionTimeout) + Slack;
            Demand("Election", TrueTime.Later(due, _ledAt), limit, member, "has been in a healthy majority, but has no leader");
            if (world.TakeoverRule?.IsUndecidedAt(due) == true && _incompleteAt >= due)
                limit += OnAnyClock(ComparisonTimeouts * _settings.ElectionTimeout);
            if (member.Server!.RefusesClients)
                Demand("Election", due, limit, member, "has been in a healthy majority, but refuses clients");
        }
        if (world.Leader is { } leader && leader.Server!.LogEnd > _committed
            && majority.All(member => (member.Term, member.KnownLeader) == (leader.Term, leader.Id)))
            Demand("LeaderProgress", TrueTime.Later(_stalledSince, TrueTime.Later(health.Since, _roleChangedAt)),
                OnAnyClock(3 * AllowedTimeout) + Slack, leader, "has led a healthy majority, but has committed nothing");
    }

    /// <summary>Returns the healthy members that are connected to all of the given ones, including those themselves.</summary>
    private List<MemberComputer> ReachableFrom(MemberComputer[] majority) =>
    [
        .. world.Members.Where(member =>
            member.IsHealthy && majority.All(other => other == member || world.Network.IsClear(other.Node, member.Node))),
    ];

    /// <summary>
    /// Updates the election timeout on which the deadline for electing a leader is based: the longest of any member of the healthy
    /// majority, capped at <c>AllowedTimeout</c>. It never shrinks while there is no leader.
    /// </summary>
    private void TrackElectionTimeout(MemberComputer[] majority, bool hasLeader)
    {
        var claimed = majority.Select(static member => member.Server!.ElectionTimeout).DefaultIfEmpty().Max();
        var current = claimed < AllowedTimeout ? claimed : AllowedTimeout;
        if (hasLeader || current > _electionTimeout)
            _electionTimeout = current;
    }

    private void InspectMember(MemberComputer member, TrueTime now)
    {
        ref var last = ref _last[member.Node];
        var hearsNobody = world.Scenario is { Members: > 1, ChangesMembers: false }
            && now - last.Heard > OnAnyClock(3 * _settings.ElectionTimeoutMax);
        if (!member.IsHealthy || !(hearsNobody || member.Server!.State == ServerState.Looking))
            last.Led = now;
        if (!last.MustStop || member is not { IsHealthy: true, Disk.Waiting: 0 })
            last.NotStopping = now;
        var hinderedUntil = TrueTime.Later(member.PausedUntil, member.Switches.SlowedAt);
        Demand("OrderlyStop", TrueTime.Later(last.NotStopping, hinderedUntil), 2 * _settings.ElectionTimeout + Second + Slack, member,
            "has had to stop, and its disk is idle");
        if (world.Scenario.Members > 1 && SettledSince(member) < last.Heard && member.Server!.ElectionTimeout > AllowedTimeout)
            Demand("RaisedTimeout", SettledSince(member), Slack, member, "keeps a raised election timeout, but has seen no such delay");
    }

    /// <summary>
    /// Checks that the members' network and disk load does not stay above what heartbeats, client requests and open sessions explain. Each
    /// call covers the last second.
    /// </summary>
    private void InspectLoad(TrueTime now, TimeSpan limit)
    {
        var heartbeats = world.Members.Max(static member => Second / member.Settings.HeartbeatInterval);
        if (_load <= world.Scenario.Servers * (3 * heartbeats + 10 * (1 + _demand + world.HistoryCheckers.Expiry.OpenCount)))
            _normalAt = now;
        else if (world.Leader is { } leader)
            IsPending |= Demand("NormalLoad", TrueTime.Later(_normalAt, SettledSince(leader)), limit, leader,
                "has led without a disturbance, but the members send and write more than their clients cause");
        _load = _demand = 0;
    }

    /// <summary>
    /// Reports a violation of the given property if more than <paramref name="limit"/> has passed after <paramref name="since"/>. Returns
    /// whether the deadline is running, which it is unless <paramref name="since"/> is <c>TrueTime.Never</c>.
    /// </summary>
    private bool Demand(string property, TrueTime since, TimeSpan limit, MemberComputer member, string what, ClientLink? link = null)
    {
        if (since + limit < world.Now)
        {
            var wait = new Wait($"member {member.Id} {what}{(link is null ? "" : $" {link.Client.Name}")}", since);
            world.Checkers.Report(property, Waits.WithVotingState($"Since {since} {wait.Text}.", world), wait);
        }
        return since != TrueTime.Never;
    }

    private void Justify(TimeSpan timeout)
    {
        for (var doublings = 0; doublings < Doublings && timeout > _settings.ElectionTimeout * (1 << doublings); doublings++)
            _raisedUntil[doublings] = world.Now + Memory;
    }

    /// <summary>Lengthens the given duration to allow for the largest drift that any member's clock has had.</summary>
    private TimeSpan OnAnyClock(TimeSpan span) => span / (1 - world.Members.Max(static member => member.Clock.LargestDrift) / 1e6);
}
