namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks watch events. A one-shot watch must yield exactly one event, for the first matching change in the committed history. On its
/// connection, an event must arrive before any reply with the same or a later zxid, and before the member closes the connection gracefully.
/// Watches carry over to the session's next connection.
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
    /// A watch event that the server must send, and the one-shot watches that it consumes. The event is optional if the client's read
    /// permission depends on a newly authenticated identity: an auth reply has no zxid, so the checker cannot tell whether the identity was
    /// added before or after the change.
    /// </summary>
    private readonly record struct DueEvent(Zxid Zxid, WatchEvent What, string Path, WatchModel.Kinds Used, bool IsOptional = false);

    private sealed class WatchingConnection
    {
        public required SessionId Session { get; init; }
        public required int Ordinal { get; init; }
        public WatchModel Table { get; } = new();
        /// <summary>
        /// One-shot watches that fired without an event being sent, because the client lacked read permission. The client still believes
        /// that they are set.
        /// </summary>
        public WatchModel FiredUnsent { get; } = new();
        /// <summary>
        /// One-shot watches that the client has dropped, although the server may still have them. An event triggered by a setWatches makes
        /// the client drop all matching watches on that path, but the same setWatches may have restored one of them on the server.
        /// </summary>
        public WatchModel Forgotten { get; } = new();
        public List<DueEvent> DueEvents { get; } = [];
        public List<ObservedEvent> CaughtUp { get; } = [];
        /// <summary>How many of the model's changes have been applied to this connection's watch table.</summary>
        public int ChangesSeen { get; set; }
        /// <summary>How many authenticated identities the connection had when its watch table was last brought up to date.</summary>
        public int IdentitiesSeen { get; set; }
        /// <summary>Watches from the session's earlier connections that the client has not yet restored with a setWatches.</summary>
        public WatchModel Inherited { get; } = new();
        /// <summary>
        /// The zxid of the last reply received while all of the session's watches were set. After a reconnect, later changes count as
        /// missed.
        /// </summary>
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

    /// <summary>
    /// Advances the connection's watch table to the given zxid, and returns the first required event that has not arrived, or null.
    /// </summary>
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
        // The old connection broke between the events of one transaction, so the watches of the undelivered events carry over.
        foreach (var due in old.DueEvents)
            connection.Inherited.Add(due.Path, due.Used);
        foreach (var (path, kinds) in old.Forgotten.InOrder)
            connection.Inherited.Remove(path, kinds);
        return connection;
    }

    /// <summary>
    /// Applies the committed changes up to the given zxid to the connection's watch table, and queues the events that they trigger.
    /// </summary>
    private void Advance(int client, WatchingConnection connection, Zxid through)
    {
        var model = CommittedHistory.Model;
        var facts = model.Changes;
        var end = model.ChangesThrough(through);
        // Fast path for a connection that watches a single path, as each process of a large client fleet does: skip changes to other
        // znodes. Otherwise the cost would be O(processes * changes).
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
            connection.ChangesSeen = end;   // no watches are left to trigger, so skip the remaining changes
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

    /// <summary>
    /// Queues the given event as expected if it matches one of the connection's watches. A client without read permission gets no event,
    /// but its one-shot watches are still consumed.
    /// </summary>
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

    /// <summary>
    /// Checks that a setWatches restores only watches of the session's earlier connections, and that it triggered an event for each change
    /// that the client missed.
    /// </summary>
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
    /// Checks one path of a legacy setWatches that is used as a query. Quorate's client restores watches with setWatches2. Its cached views
    /// send the legacy opcode only to learn which znodes have changed since a chosen zxid, and ignore the resulting watches.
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

    /// <summary>
    /// Returns whether the given znode exists at the zxid of the operation's reply, but its ACL denies the client read access.
    /// </summary>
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

    /// <summary>
    /// Adds or removes the watches of an answered request in the connection's watch table. For checkWatches and removeWatches, also checks
    /// the reply against the table.
    /// </summary>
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
