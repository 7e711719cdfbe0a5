namespace Quorate.Simulation.Live;

/// <summary>
/// Builds the <c>WorldSnapshot</c> views that <c>quorate play</c> displays, and tracks the recent messages and work items that they need.
/// </summary>
internal sealed class WorldObserver
{
    private const int CallsShown = 10, PingXid = -2;

    private readonly Queue<RecordedMessage> _messages = new();
    private readonly Ledger[] _ledgers;
    private (Zxid At, ZnodeView[] Znodes) _tree = (default, []);

    public WorldObserver(Scenario scenario)
    {
        World = new(scenario, diagramData: new(from: TrueTime.Never, isNewest: false) { MessageSent = Keep });
        _ledgers = [.. World.LockHistory.Resources.Select(resource => new Ledger(World, resource))];
    }

    public World World { get; }

    private ZnodeModel Model => World.HistoryCheckers.CommittedHistory.Model;

    /// <summary>Converts ticks to whole milliseconds, the time unit of <c>WorldSnapshot</c>.</summary>
    public static int Milliseconds(long ticks) => (int)(ticks / TimeSpan.TicksPerMillisecond);

    public WorldSnapshot Read()
    {
        DropOldMessages();
        if (_tree.At != Model.Zxid)
            _tree = (Model.Zxid, [.. ZnodesBelow("")]);
        return new(
            Milliseconds(World.Now.Ticks), [.. World.Computers.Select(ViewOf)], _tree.Znodes, Sessions(), [.. _messages.Select(ViewOf)],
            [.. _ledgers.Where(static ledger => !ledger.IsEmpty).Select(static ledger => ledger.Read())],
            World.Checkers.Violation is { } violation ? $"{violation.Checker}: {violation.Text}" : null);
    }

    private void Keep(RecordedMessage message)
    {
        DropOldMessages();
        _messages.Enqueue(message);
    }

    private void DropOldMessages()
    {
        while (_messages.TryPeek(out var oldest) && oldest.Sent + WorldSnapshot.MessageWindow <= World.Now)
            _messages.Dequeue();
    }

    private MachineView ViewOf(Computer computer)
    {
        var node = computer.Node;
        int[] cutFrom = [.. Enumerable.Range(0, World.Computers.Count).Where(other => World.Network.IsCutEitherWay(node, other))];
        Activity? stopped = !computer.IsUp ? Activity.Down : computer.PausedUntil > World.Now ? Activity.Paused : null;
        if (computer is MemberComputer member)
        {
            var role = member.Leads ? Activity.Leading : member.KnownLeader == default ? Activity.Leaderless : Activity.Following;
            return new(node, MachineView.Member, stopped ?? role, cutFrom)
            {
                Applied = (int)member.AppliedIndex.Value,
                IsDiskFull = member.Disk.IsFull,
            };
        }
        var client = (ActorComputer)computer;
        var status = client.Status ?? new(Activity.Working);
        var reachesNoInstance = status is { Activity: Activity.Working } and ({ Instances: [] } or { Calls: [.., { IsAnswered: false }] });
        var activity = reachesNoInstance ? Activity.Stalled : status.Activity;
        return new(node, World.Scenario.Clients[node - World.Members.Length].Workload, stopped ?? activity, cutFrom)
        {
            Server = (client.Server ?? client.Witness?.Server)?.Node,
            IsWitnessClosing = client.Witness?.Server is not null,
            Place = status.Place,
            Lease = status.Lease is { } lease ? Milliseconds(lease.Ticks) : null,
            Token = status.Token?.Value,
            Confirmed = status.Confirmed,
            Instances = status.Instances?.Select(NodeOfClient).ToArray(),
            Ejected = status.Ejected?.Select(NodeOfClient).ToArray(),
            Calls = status.Calls?.TakeLast(CallsShown).Select(ViewOf).ToArray(),
        };
    }

    private CallView ViewOf(PastCall call) => new(Milliseconds(call.At.Ticks), NodeOfClient(call.Callee), call.IsAnswered);

    private int NodeOfClient(int number) => World.Actors[number - 1].Node;

    private IEnumerable<ZnodeView> ZnodesBelow(string parent)
    {
        var paths = Find(parent).Children.Select(name => $"{parent}/{name}").Where(static path => path != PathRules.System);
        foreach (var path in paths.OrderBy(path => Find(path).Czxid.Value))
        {
            var znode = Find(path);
            yield return new(path, znode.Version, znode.Owner == SessionId.None ? null : znode.Owner.Value);
            foreach (var below in ZnodesBelow(path))
                yield return below;
        }

        Znode Find(string path) => Model.Find(path, Model.Zxid)!;
    }

    private SessionView[] Sessions()
    {
        var timers = new SessionDeadlines();
        var leader = World.Leader;
        leader?.Server!.Admin.ListSessions(timers);
        var sessions = new List<SessionView>();
        foreach (var seen in World.HistoryCheckers.History.Sessions)
        {
            var id = seen.Session.Value;
            if (seen.What != SessionChange.Connected || Model.FindSession(seen.Session, Model.Zxid) is null
                || sessions.Exists(session => session.Id == id))
                continue;
            int? remaining = timers.Deadlines.TryGetValue(id, out var deadline)
                ? Math.Max(0, Milliseconds((deadline - leader!.Clock.Read(World.Now).Instant).Ticks))
                : null;
            sessions.Add(new(id, NodeOfClient(seen.Client), Milliseconds(seen.Timeout.Ticks), remaining));
        }
        return [.. sessions];
    }

    private static MessageView ViewOf(RecordedMessage message) => new(
        message.From, message.To, KindOf(message), Milliseconds(message.Sent.Ticks),
        message.Arrives == TrueTime.Never || message.Loss is not null ? null : Milliseconds(message.Arrives.Ticks));

    private static MessageKind KindOf(RecordedMessage message)
    {
        if (message.Connection == 0)
            return PeerCodec.KindOf(message.Frames) switch
            {
                PeerKind.PreVote or PeerKind.PreVoteResponse or PeerKind.Vote or PeerKind.VoteResponse => MessageKind.Vote,
                PeerKind.Append or PeerKind.AppendResponse or PeerKind.Forward or PeerKind.SnapshotChunk => MessageKind.Data,
                _ => MessageKind.Heartbeat,
            };
        var xid = message.Frames.Length < 2 * sizeof(int) ? 0 : BinaryPrimitives.ReadInt32BigEndian(message.Frames.AsSpan(sizeof(int)));
        return xid == PingXid ? MessageKind.Heartbeat : xid == Notification.Xid ? MessageKind.Notification : MessageKind.Data;
    }

    /// <summary>Collects each session's expiry deadline from the leader's admin listing of sessions.</summary>
    private sealed class SessionDeadlines : IAdminListing
    {
        public Dictionary<long, Instant> Deadlines { get; } = [];

        public bool IsFull => false;

        public void Session(SessionId session, Instant deadline) => Deadlines[session.Value] = deadline;
    }
}
