using Kinds = Quorate.Simulation.Checking.WatchModel.Kinds;

namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the watches and caches of the .NET client. A watch must deliver, in order, exactly the matching events that its session receives
/// after the watch is set, and may end only with its session or on request. A cache must show a state that the tree really had, and must
/// eventually catch up.
/// </summary>
internal sealed class ApiEvents(World world) : ApiChecker(world)
{
    private readonly Dictionary<SessionId, List<ObservedEvent>> _events = [];
    private readonly List<ApiWatch> _watches = [];
    private readonly List<WatchRemoval> _removals = [];

    /// <summary>Records a one-shot watch that a call has returned.</summary>
    public void Set(ApiWatch watch)
    {
        watch.Next = EventsOf(watch).FindLastIndex(seen => seen.At < watch.Call.At) + 1;
        _watches.Add(watch);
    }

    /// <summary>Records a persistent watch that a call has returned, and checks the events that it has queued already.</summary>
    /// <remarks>If the session already had an identical watch, the queue may also hold events from before the addWatch reply.</remarks>
    public void Set(ApiWatch watch, List<ZnodeEvent> queued, bool mayOverflow)
    {
        Set(watch);
        var received = Pending(watch).ToList();
        var due = received.Where(seen => IsAfter(seen, watch.Replies[^1])).Select(AsDelivered).ToList();
        var mayBeIncomplete = mayOverflow || MayBeRemoved(watch);
        if (queued.Except(received.Select(AsDelivered)).Any() || !(mayBeIncomplete || queued.TakeLast(due.Count).SequenceEqual(due)))
            Report($"{watch} began with [{string.Join("; ", queued)}], but its session has received [{string.Join("; ", received)}].");
        watch.Next = EventsOf(watch).Count;
        watch.HasGap = queued.Count < due.Count || (mayOverflow && queued.Count < received.Count);
    }

    /// <summary>Checks that a persistent watch delivered the next matching event that its session received.</summary>
    public void Delivered(ApiWatch watch, ZnodeEvent delivered)
    {
        var events = EventsOf(watch);
        var next = events.FindIndex(watch.Next, watch.Matches);
        if (next < 0)
            Report($"{watch} delivered {delivered}, which its session has not received.");
        else if (AsDelivered(events[next]) != delivered)
            Report($"{watch} delivered {delivered} instead of {events[next]}.");
        watch.Next = next + 1;
    }

    /// <summary>Checks that the event stream of a persistent watch ended for a valid reason: removal, overflow or session expiry.</summary>
    /// <param name="watch">The watch.</param>
    /// <param name="problem">The exception that ended it, or null if it has completed.</param>
    public void Ended(ApiWatch watch, Exception? problem)
    {
        _watches.Remove(watch);
        var undelivered = Pending(watch).FirstOrDefault();
        switch (problem)
        {
            case null when !MayBeRemoved(watch):
                Report($"{watch} has ended, although its program has not removed it.");
                break;
            case TooManyRequestsException when undelivered is null && !watch.HasGap:
                Report($"{watch} has overflowed, although it has delivered all events.");
                break;
            case SessionExpiredException when undelivered is not null:
                Report($"{watch} has ended with its session, without delivering {undelivered}.");
                break;
        }
    }

    /// <summary>Records that a program asks to remove watches. Set <see cref="WatchRemoval.EndedAt"/> when the call has ended.</summary>
    public void Removing(WatchRemoval removal) => _removals.Add(removal);

    /// <summary>Checks that the given session's watches have delivered all events received so far. The test program must be idle.</summary>
    public void CheckWatches(QuorateSession session) => _watches.RemoveAll(watch => watch.Session == session && CheckIsOver(watch));

    /// <summary>Checks that a cache snapshot that claims to be consistent equals the tree at some zxid, and returns that zxid.</summary>
    /// <param name="client">The number of the client.</param>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="from">The zxid of the previous snapshot.</param>
    public Zxid CheckSnapshot(int client, CachedTree snapshot, Zxid from)
    {
        var newest = snapshot.Znodes.Values.Select(static znode => znode.Stat.Mzxid).Append(from).MaxBy(static zxid => zxid.Value);
        if (FirstState(newest, at => Difference(snapshot, at) is null) is { } state)
            return state;
        Report($"The cache of client {client} shows no state from zxid {newest} on. At that zxid, {Difference(snapshot, newest)}.");
        return from;
    }

    /// <summary>Checks that the cache of a session with no requests in flight matches the tree at the session's last seen zxid.</summary>
    public void CheckCache(int client, CachedTree snapshot, bool isCurrent, Zxid seen)
    {
        if (Difference(snapshot, seen) is { } difference)
            Report($"The cache of client {client} has stopped reading at zxid {seen}, but {difference}.");
        else if (!isCurrent)
            Report($"The cache of client {client} has stopped reading at zxid {seen}, but is not current or not consistent.");
    }

    /// <summary>Checks that a cache claims to be current only while its session is connected. The program must be idle.</summary>
    public void CheckCurrent(int client, SessionState state)
    {
        if (state != SessionState.Connected)
            Report($"The cache of client {client} claims to be current, although its session is {state}.");
    }

    /// <summary>
    /// Checks that an async enumeration that is waiting for the next change has already yielded the latest value. The test program must be
    /// idle, so that no delivery is still in progress.
    /// </summary>
    public void CheckYielded(int client, string what, bool isLatest)
    {
        if (!isLatest)
            Report($"Client {client} waits for a change of {what}, although there is one.");
    }

    /// <inheritdoc/>
    public override void Observed(ObservedEvent seen) => EventsOf(seen.Session).Add(seen);

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        if (operation is not { Request: Request.Watches { Op: OpCode.RemoveWatches } removal, Answer.Error: ErrorCode.Ok })
            return;
        foreach (var watch in _watches)
        {
            var isRemoved = watch.Changed is null && watch.IsNamedBy(operation.Session, removal.Path, WatchModel.KindsOf(removal.Type));
            if (isRemoved && !MayBeRemoved(watch))
                Report($"{watch} is in use, but {operation} has removed it from the server.");
        }
    }

    private static ZnodeEvent AsDelivered(ObservedEvent seen) => new(seen.What, seen.Path, seen.Zxid);

    /// <summary>
    /// Returns whether the given watch event arrived after the given reply. The catch-up events that a new connection receives for missed
    /// changes count as earlier than all of that connection's replies to API calls.
    /// </summary>
    private static bool IsAfter(ObservedEvent seen, Operation reply) =>
        seen.Connection == reply.Connection ? seen.Zxid > reply.Answer!.Zxid : seen.Connection > reply.Connection;

    private List<ObservedEvent> EventsOf(SessionId session) => CollectionsMarshal.GetValueRefOrAddDefault(_events, session, out _) ??= [];

    private List<ObservedEvent> EventsOf(ApiWatch watch) => EventsOf(watch.SessionId);

    private IEnumerable<ObservedEvent> Pending(ApiWatch watch) => EventsOf(watch).Skip(watch.Next).Where(watch.Matches);

    private bool MayBeRemoved(ApiWatch watch) =>
        _removals.Exists(removal => removal.EndedAt >= watch.Call.At && watch.IsNamedBy(removal.Session, removal.Path, removal.Kinds));

    /// <summary>
    /// Checks that the given watch has missed no event. Returns true if it is a completed one-shot watch, which needs no more checks.
    /// </summary>
    private bool CheckIsOver(ApiWatch watch)
    {
        var events = EventsOf(watch);
        while (watch.Next < events.Count && !watch.Matches(events[watch.Next]))
            watch.Next++;
        var isWaiting = watch.Changed is not { IsCompleted: true };
        if (isWaiting && watch.Session.Ended.IsCompleted)
            Report($"{watch} still waits, although its session has ended.");
        if (isWaiting && watch.Next == events.Count)
            return false;
        if (watch.Changed is null)
        {
            Report($"{watch} has not delivered {events[watch.Next]}.");
            return false;
        }
        CheckOneShot(watch, watch.Changed);
        return !isWaiting;
    }

    private void CheckOneShot(ApiWatch watch, Task<ZnodeEvent> changed)
    {
        // Identical calls may overlap, so any of their replies may have set this watch. Accept the first event after any of them.
        var triggers = watch.Replies.ConvertAll(reply => Pending(watch).FirstOrDefault(seen => IsAfter(seen, reply)));
        if (changed.IsCompletedSuccessfully)
        {
            var delivered = changed.Result with { Path = watch.Absolute(changed.Result.Path) };
            if (!triggers.OfType<ObservedEvent>().Select(AsDelivered).Contains(delivered))
                Report($"{watch} delivered {delivered}, but the first event after its reply was {triggers[^1]?.ToString() ?? "none"}.");
        }
        else if (changed.IsCanceled)
        {
            if (!MayBeRemoved(watch))
                Report($"{watch} was cancelled, although its program has not removed it.");
        }
        else if (triggers[^1] is { } missed)
            Report($"{watch} has not delivered {missed}.");
        else if (changed.IsFaulted && !watch.Session.Ended.IsCompleted)
            Report($"{watch} has failed, although its session has not ended: {changed.Exception.InnerException?.Message}");
    }

    /// <summary>
    /// Describes how a cache snapshot differs from the tree at a zxid; null if they match. Compares the set of paths, and each znode's data
    /// and mzxid. The rest of the Stat is ignored, because some of its fields change without a watch event for that znode.
    /// </summary>
    private string? Difference(CachedTree snapshot, Zxid at)
    {
        var count = 0;
        foreach (var (path, znode) in Subtree(snapshot.Root, snapshot.Depth, at))
        {
            if (!snapshot.Znodes.TryGetValue(path, out var cached))
                return $"it lacks {path}";
            if (cached.Stat.Mzxid != znode.Mzxid || !cached.Data.AsSpan().SequenceEqual(znode.Data))
                return $"it has {path} of zxid {cached.Stat.Mzxid} instead of {znode.Mzxid}";
            count++;
        }
        return count == snapshot.Znodes.Count ? null : $"it has {snapshot.Znodes.Count} znodes instead of {count}";
    }

    private List<(string Path, Znode Znode)> Subtree(string root, int depth, Zxid at)
    {
        if (Model.Find(root, at) is not { } znode)
            return [];
        return depth == 0 ? [(root, znode)] : [(root, znode), .. ChildrenOf(root, at).SelectMany(it => Subtree(it.Path, depth - 1, at))];
    }
}

/// <summary>The checker's record of a watch that the .NET client has returned to a test program.</summary>
/// <param name="call">The API call that set the watch.</param>
/// <param name="session">The session that owns the watch.</param>
/// <param name="kinds">The kind of watch.</param>
/// <param name="replies">The answered operations that may have set the watch, oldest first.</param>
/// <param name="absolute">Adds the chroot to a path.</param>
internal sealed class ApiWatch(ApiCall call, QuorateSession session, Kinds kinds, List<Operation> replies, Func<string, string> absolute)
{
    public ApiCall Call => call;

    public QuorateSession Session => session;

    public SessionId SessionId { get; } = session.Id;

    public List<Operation> Replies => replies;

    public Func<string, string> Absolute => absolute;

    /// <summary>The task of a one-shot watch; null for a persistent watch.</summary>
    public Task<ZnodeEvent>? Changed { get; init; }

    /// <summary>The index of the first session event that has not been checked against this watch.</summary>
    public int Next { get; set; }

    /// <summary>Whether the event queue may have overflowed before the call returned the watch.</summary>
    public bool HasGap { get; set; }

    private string Path => call.Request!.Path;

    public bool Matches(ObservedEvent seen) => kinds switch
    {
        Kinds.Recursive => seen.What != WatchEvent.NodeChildrenChanged && ApiPaths.IsWithin(seen.Path, Path),
        Kinds.Persistent => seen.Path == Path,
        Kinds.Child => seen.Path == Path && seen.What is WatchEvent.NodeChildrenChanged or WatchEvent.NodeDeleted,
        _ => seen.Path == Path && seen.What != WatchEvent.NodeChildrenChanged,
    };

    /// <summary>Returns whether a removeWatches request with the given session, path and watch kinds applies to this watch.</summary>
    public bool IsNamedBy(SessionId id, string path, Kinds removed) => id == SessionId && path == Path && (removed & kinds) != 0;

    /// <inheritdoc/>
    public override string ToString() => $"The watch of {call}";
}

/// <summary>A call that removes watches.</summary>
internal sealed record WatchRemoval(SessionId Session, string Path, Kinds Kinds)
{
    public TrueTime EndedAt { get; set; } = TrueTime.Never;
}

/// <summary>A cache snapshot, with absolute server paths.</summary>
internal sealed record CachedTree(string Root, int Depth, Dictionary<string, ZnodeData> Znodes);
