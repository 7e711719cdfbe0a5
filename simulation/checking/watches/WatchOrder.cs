namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of watch events. Each watch yields exactly one event, for the first matching change in the committed history. On the same
/// connection the event precedes all replies at or after that change, and an orderly close by the member. Watches survive the connection
/// and move to the next one of the session.
/// </summary>
/// <remarks>
/// The watch table of a server depends only on the committed history and the requests of a connection. So the checker keeps a table for
/// each connection and applies the history to it: before the reply at a zxid, all events up to this zxid must have been sent
/// (kernel/docs/protocol.md#watch-events). A setWatches must name exactly the watches of the earlier connections. The events that it
/// returns are checked against the replies that the session received, not against the zxid that the client sends. Events of
/// /zookeeper/config are not checked. A client that does not restore its watches may name any watches and any zxid.
/// </remarks>
internal sealed class WatchOrder(CommittedHistory history, ServiceRules rules) : CommittedHistoryChecker(history)
{
    /// <summary>
    /// An event that must be sent, and the one-shot watches that it removes. It is optional if the permission to read depends on an
    /// identity that was added in between. The reply to an auth packet has no zxid, so it is unknown whether the identity was added before
    /// or after the change.
    /// </summary>
    private readonly record struct DueEvent(Zxid Zxid, WatchEvent What, string Path, WatchModel.Kinds Used, bool IsOptional = false);

    private sealed class WatchingConnection
    {
        public required SessionId Session { get; init; }
        public required int Ordinal { get; init; }
        public WatchModel Table { get; } = new();
        /// <summary>One-shot watches removed by events that were not sent, so that the client still assumes them to be set.</summary>
        public WatchModel FiredUnsent { get; } = new();
        /// <summary>
        /// One-shot watches that the client no longer assumes to be set, although the server may have them. An event in reply to a
        /// setWatches removes all watches of its path in the client, but the same setWatches may have set another of them again.
        /// </summary>
        public WatchModel Forgotten { get; } = new();
        public List<DueEvent> DueEvents { get; } = [];
        public List<ObservedEvent> CaughtUp { get; } = [];
        /// <summary>The number of changes applied to the table.</summary>
        public int ChangesSeen { get; set; }
        /// <summary>The number of identities when changes were last applied.</summary>
        public int IdentitiesSeen { get; set; }
        /// <summary>Watches of the session's earlier connections that no setWatches has named yet.</summary>
        public WatchModel Inherited { get; } = new();
        /// <summary>The zxid of the last reply after all watches had been restored.</summary>
        public Zxid Seen { get; set; }
    }

    private readonly Dictionary<int, WatchingConnection> _connections = [];   // the current connection of each client
    private readonly ConnectionIdentities _identities = new(rules);

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation.Answer is not { } answer)
            return;
        if (_identities.Apply(operation) is not null || answer.Zxid < Zxid.Zero)
            return;
        var connection = ConnectionOf(operation.Client, operation.Session, operation.Connection);
        if (FindMissing(operation.Client, connection, answer.Zxid) is { } due)
            Report($"The reply to {operation} at zxid {answer.Zxid} came before the event {due.What} {due.Path} at {due.Zxid}.");
        if (operation.Request is Request.SetWatches replay && answer.Error == ErrorCode.Ok)
            Replay(connection, operation, replay, answer.Zxid);
        else if (!connection.Inherited.IsEmpty && operation.Request.Op is not OpCode.Ping)
            Report($"{operation} was answered, but no setWatches contained {Text(connection.Inherited)}, armed on an earlier connection.");
        if (connection.CaughtUp.Count > 0)
            Report($"{connection.CaughtUp[0]} is not an event that a setWatches had to deliver.");
        if (connection.Inherited.IsEmpty)
            connection.Seen = answer.Zxid;
        Arm(connection, operation, answer);
    }

    /// <inheritdoc/>
    public override void Observed(ObservedEvent seen)
    {
        if (seen.Path == PathRules.Config)
            return;
        var connection = ConnectionOf(seen.Client, seen.Session, seen.Connection);
        if (seen.Zxid == ObservedEvent.CaughtUp)
        {
            connection.CaughtUp.Add(seen);
            connection.Forgotten.Add(seen.Path, EndedBy(seen.What));
            return;
        }
        Advance(seen.Client, connection, seen.Zxid);
        // All events arrive in the order of the changes, except that the ephemeral znodes of a closed session have no defined order.
        var anyOrder = CommittedHistory.Find(seen.Zxid)?.Kind is CommandKind.CloseSession or CommandKind.ExpireSession;
        var at = connection.DueEvents.FindIndex(due => due.Zxid == seen.Zxid && due.What == seen.What && due.Path == seen.Path);
        at -= DropOptional(connection, at);
        if (at < 0)
            Report($"{seen} belongs to no watch, or is a duplicate.");
        else if (at > 0 && !(anyOrder && connection.DueEvents[0].Zxid == seen.Zxid))
            Report($"{seen} came before {connection.DueEvents[0].What} {connection.DueEvents[0].Path} at {connection.DueEvents[0].Zxid}.");
        else
            connection.DueEvents.RemoveAt(at);
        connection.FiredUnsent.Remove(seen.Path, EndedBy(seen.What));
    }

    /// <summary>Returns the one-shot watches of a path that the client removes when it receives an event.</summary>
    private static WatchModel.Kinds EndedBy(WatchEvent what) => what switch
    {
        WatchEvent.NodeChildrenChanged => WatchModel.Kinds.Child,
        WatchEvent.NodeDeleted => WatchModel.Kinds.OneShot,
        _ => WatchModel.Kinds.Data | WatchModel.Kinds.Exist,
    };

    /// <inheritdoc/>
    public override void Observed(ObservedSession seen)
    {
        if (seen.What == SessionChange.Connected)
            ConnectionOf(seen.Client, seen.Session, seen.Connection);
        else if (seen.CompleteThrough != default
            && FindMissing(seen.Client, ConnectionOf(seen.Client, seen.Session, seen.Connection), seen.CompleteThrough) is { } due
            && due.Zxid <= seen.CompleteThrough)
            Report($"{seen}: the member closed it without the event {due.What} {due.Path} at {due.Zxid}.");
    }

    /// <summary>Returns the first event that is still due when the changes up to a zxid are applied, or null.</summary>
    private DueEvent? FindMissing(int client, WatchingConnection connection, Zxid through)
    {
        Advance(client, connection, through);
        DropOptional(connection, connection.DueEvents.Count);
        return connection.DueEvents.Count > 0 ? connection.DueEvents[0] : null;
    }

    /// <summary>Returns the current connection of a client. A new connection inherits the untriggered watches of its session.</summary>
    private WatchingConnection ConnectionOf(int client, SessionId session, int ordinal)
    {
        if (_connections.TryGetValue(client, out var connection) && connection.Ordinal == ordinal)
            return connection;
        var old = connection;
        _connections[client] = connection = new() { Session = session, Ordinal = ordinal };
        if (old?.Session != session || !rules.RestoresWatches(client))
            return connection;
        connection.Seen = old.Seen;
        connection.Inherited.AddAll(old.Inherited);
        connection.Inherited.AddAll(old.Table);
        connection.Inherited.AddAll(old.FiredUnsent);
        foreach (var due in old.DueEvents)   // the connection broke between the events of a transaction; the rest must still be sent
            connection.Inherited.Add(due.Path, due.Used);
        foreach (var (path, kinds) in old.Forgotten.InOrder)
            connection.Inherited.Remove(path, kinds);
        return connection;
    }

    /// <summary>Applies the changes up to a zxid to the table.</summary>
    private void Advance(int client, WatchingConnection connection, Zxid through)
    {
        var model = CommittedHistory.Model;
        var facts = model.Changes;
        var end = model.ChangesThrough(through);
        // Each fleet process has one watch. Skip changes to other znodes, or the cost would be processes times changes.
        if (connection.ChangesSeen is var next && next < end && connection.Table.OnlyPath is { } path)
            connection.ChangesSeen = Math.Clamp(model.ChangesThrough(model.UnchangedThrough(path, facts[next].Zxid)), next, end);
        for (; connection.ChangesSeen < end && !connection.Table.IsEmpty; connection.ChangesSeen++)
        {
            ref readonly var fact = ref facts[connection.ChangesSeen];
            if (fact.Path == PathRules.Config)
                continue;
            var (what, kinds) = fact.Kind switch
            {
                ZnodeChangeKind.Created => (WatchEvent.NodeCreated, WatchModel.Kinds.ForData),
                ZnodeChangeKind.DataSet => (WatchEvent.NodeDataChanged, WatchModel.Kinds.ForData),
                _ => (WatchEvent.NodeDeleted, WatchModel.Kinds.ForData | WatchModel.Kinds.ForChildren),
            };
            AddDueEvents(client, connection, new(fact.Zxid, what, fact.Path, default), kinds, fact.Acl);
            if (fact.Kind != ZnodeChangeKind.DataSet)
                AddDueEvents(client, connection, new(fact.Zxid, WatchEvent.NodeChildrenChanged, PathRules.Parent(fact.Path), default),
                    WatchModel.Kinds.ForChildren, fact.ParentAcl);
        }
        if (connection.Table.IsEmpty)
            connection.ChangesSeen = end;   // an empty table triggers nothing, and the next watch is set at this zxid
        connection.IdentitiesSeen = _identities.Of(client, connection.Ordinal).Length;
    }

    /// <summary>
    /// Drops the optional events among the first <paramref name="first"/> due events. Their watches count as triggered but not delivered,
    /// for lack of read permission.
    /// </summary>
    /// <returns>The number of dropped events.</returns>
    private static int DropOptional(WatchingConnection connection, int first)
    {
        var unsent = 0;
        for (var i = 0; i < first - unsent;)
            if (connection.DueEvents[i].IsOptional)
            {
                connection.FiredUnsent.Add(connection.DueEvents[i].Path, connection.DueEvents[i].Used);
                connection.DueEvents.RemoveAt(i);
                unsent++;
            }
            else
                i++;
        return unsent;
    }

    /// <summary>Adds the event that a change triggers. A client that may not read gets none, but loses its one-shot watches.</summary>
    private void AddDueEvents(int client, WatchingConnection connection, in DueEvent due, WatchModel.Kinds kinds, Acl acl)
    {
        if (!connection.Table.TryFire(due.Path, kinds, out var used))
            return;
        var proofs = _identities.Of(client, connection.Ordinal);
        if (AccessRules.Allows(acl, Permissions.Read, proofs, rules.Settings.SkipAcl))
            connection.DueEvents.Add(due with
            {
                Used = used,
                IsOptional = !AccessRules.Allows(acl, Permissions.Read, proofs[..connection.IdentitiesSeen], rules.Settings.SkipAcl),
            });
        else
            connection.FiredUnsent.Add(due.Path, used);
    }

    /// <summary>Compares a setWatches with the inherited watches, and its events with the missed changes.</summary>
    private void Replay(WatchingConnection connection, Operation operation, Request.SetWatches replay, Zxid at)
    {
        if (!rules.RestoresWatches(operation.Client))
            connection.Seen = replay.Seen;
        foreach (var path in replay.Data)
            if (operation.Request.Op == OpCode.SetWatches && rules.RestoresWatches(operation.Client)
                && !rules.UsesOlderSetWatches(operation.Client))
                Query(connection, operation, path, MissedData(path, replay.Seen, at));
            else
                Replay(connection, operation, path, WatchModel.Kinds.Data, MissedData(path, connection.Seen, at));
        foreach (var path in replay.Exist)
            Replay(connection, operation, path, WatchModel.Kinds.Exist,
                CommittedHistory.Model.Find(path, at) is null ? null : WatchEvent.NodeCreated);
        foreach (var path in replay.Child)
            Replay(connection, operation, path, WatchModel.Kinds.Child, MissedChildren(path, connection.Seen, at));
        foreach (var path in replay.Persistent)
            Replay(connection, operation, path, WatchModel.Kinds.Persistent, null);
        foreach (var path in replay.Recursive)
            Replay(connection, operation, path, WatchModel.Kinds.Recursive, null);
    }

    private void Replay(WatchingConnection connection, Operation operation, string path, WatchModel.Kinds kind, WatchEvent? missed)
    {
        if ((connection.Inherited.On(path) & kind) == 0 && rules.RestoresWatches(operation.Client))
            Report($"{operation} contains {kind} {path}, which was not armed.");
        connection.Inherited.Remove(path, kind);
        CatchUp(connection, operation, path, kind, missed);
    }

    /// <summary>
    /// Checks one path of a legacy setWatches. Quorate's client does not use that opcode to restore watches: a view uses it to ask which
    /// znodes have changed since a chosen zxid, and does not keep the watches.
    /// </summary>
    private void Query(WatchingConnection connection, Operation operation, string path, WatchEvent? missed)
    {
        if ((connection.Table.On(path) & (WatchModel.Kinds.Data | WatchModel.Kinds.Exist)) == 0)
            connection.Forgotten.Add(path, WatchModel.Kinds.Data);
        CatchUp(connection, operation, path, WatchModel.Kinds.Data, missed);
    }

    private void CatchUp(WatchingConnection connection, Operation operation, string path, WatchModel.Kinds kind, WatchEvent? missed)
    {
        if (missed is null || path == PathRules.Config || IsHidden(operation, path))
            connection.Table.Add(path, kind);
        else if (connection.CaughtUp.FirstOrDefault() is { } seen && seen.What == missed && seen.Path == path)
            connection.CaughtUp.RemoveAt(0);
        else
            Report($"{operation} was answered, but {missed} {path}, missed since zxid {connection.Seen}, was not delivered.");
    }

    /// <summary>Returns whether a znode exists when a request is answered, and its client may not read it.</summary>
    private bool IsHidden(Operation operation, string path) =>
        CommittedHistory.Model.Find(path, operation.Answer!.Zxid) is { } znode
        && !AccessRules.Allows(znode.Acl, Permissions.Read, _identities.Of(operation.Client, operation.Connection), rules.Settings.SkipAcl);

    private WatchEvent? MissedData(string path, Zxid seen, Zxid at) => CommittedHistory.Model.Find(path, at) switch
    {
        null => WatchEvent.NodeDeleted,
        var znode => znode.Mzxid > seen ? WatchEvent.NodeDataChanged : null,
    };

    private WatchEvent? MissedChildren(string path, Zxid seen, Zxid at) => CommittedHistory.Model.Find(path, at) switch
    {
        null => WatchEvent.NodeDeleted,
        var znode => znode.Pzxid > seen ? WatchEvent.NodeChildrenChanged : null,
    };

    /// <summary>Applies an answered request to the table, and checks what the reply says about the table.</summary>
    private void Arm(WatchingConnection connection, Operation operation, Answer answer)
    {
        var table = connection.Table;
        var isThere = answer.Error == ErrorCode.Ok;
        switch (operation.Request)
        {
            case Request.Read { Watch: true, Op: OpCode.Exists } exists when isThere || answer.Error == ErrorCode.NoNode:
                Set(exists.Path, isThere ? WatchModel.Kinds.Data : WatchModel.Kinds.Exist);
                break;
            case Request.Read { Watch: true, Op: OpCode.GetData } read when isThere:
                Set(read.Path, WatchModel.Kinds.Data);
                break;
            case Request.Read { Watch: true, Op: OpCode.GetChildren or OpCode.GetChildren2 } read when isThere:
                Set(read.Path, WatchModel.Kinds.Child);
                break;
            case Request.AddWatch add when isThere:
                Set(add.Path, add.Recursive ? WatchModel.Kinds.Recursive : WatchModel.Kinds.Persistent);
                break;
            case Request.Watches watches when WatchModel.KindsOf(watches.Type) is var kinds and not WatchModel.Kinds.None:
                var visible = IsHidden(operation, watches.Path) ? kinds & ~WatchModel.Kinds.OneShot : kinds;
                if (isThere != ((table.On(watches.Path) & visible) != 0))
                    Report($"{operation} returned {answer.Error}, but {table.On(watches.Path)} is armed there.");
                if (watches.Op == OpCode.RemoveWatches)
                {
                    table.Remove(watches.Path, kinds);
                    connection.FiredUnsent.Remove(watches.Path, kinds);
                }
                break;
        }

        void Set(string path, WatchModel.Kinds kind)
        {
            table.Add(path, kind);
            connection.Forgotten.Remove(path, kind);
        }
    }

    private static string Text(WatchModel table) => string.Join(", ", table.InOrder.Select(watch => $"{watch.Value} {watch.Key}"));
}
