namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks the leases that the .NET client grants for locks and elections. A lease's session must own the lease's znode, the fencing token
/// must be that znode's czxid, and no earlier znode in the queue may block it. When a lease ends, its cancellation token must fire with the
/// correct reason. An election observer must report the first candidate in the queue as the leader. A contender must not keep waiting once
/// nothing blocks it.
/// </summary>
/// <remarks>
/// The data of a contender's znode is its <see cref="LockSharing"/>. <see cref="LockHistory"/> checks for overlapping holders.
/// </remarks>
internal sealed class ApiLeases : ApiChecker
{
    private readonly HashSet<string> _evicted = [];
    private readonly HashSet<Zxid> _grantedTokens = [];

    public ApiLeases(World world)
        : base(world)
    {
        foreach (var queue in (string[])[ApiPaths.Lock, ApiPaths.ReadWriteLock, ApiPaths.Election])
            world.HistoryCheckers.Guarded.Watch(ApiPaths.GuardedBy(queue), isOrdered: true);
    }

    /// <summary>Records that a test program is about to evict a contender by deleting its znode, so that the loss is expected.</summary>
    public void Evicting(string znode)
    {
        _evicted.Add(znode);
        World.LockHistory.Evicting(znode);
    }

    /// <summary>
    /// Checks that the holder of a newly acquired lease created its znode, and is not blocked by earlier contenders. The lease may already
    /// have ended.
    /// </summary>
    public void Acquired(HeldLock held, SessionId session)
    {
        _grantedTokens.Add(held.Token);
        if (Model.Find(held.Znode, held.Token) is not { } own || own.Czxid != held.Token || own.Owner != session)
            Report($"{held} has a lease, but session {session} has not created {held.Znode} at that zxid.");
        var isVisibleToKazoo = ChildrenOf(held.Queue, held.Token).Any(it => it.Znode.Czxid == held.Token && IsKazooName(it.Path));
        if (held.Queue == ApiPaths.Lock && !isVisibleToKazoo)
            Report($"{held} has a lease, but has created no znode that kazoo waits for.");
        // Checking the current tree is valid: new contenders join at the end of the queue, so any predecessor that exists now also existed
        // when the lease was granted.
        var ahead = Blockers(held.Queue, held.Token, held.Sharing == LockSharing.Shared, Model.Zxid);
        if (ahead.Count >= held.Places)
            Report($"{held} has a lease, although it is behind {string.Join(" and ", ahead)}.");
    }

    /// <summary>
    /// Checks for lost wake-ups: each contender of the given session that still waits for the lock must be blocked by earlier contenders at
    /// zxid <paramref name="seen"/>. No twin may outlive its first znode, because kazoo would wait for it. The session must have no
    /// requests in flight.
    /// </summary>
    public void CheckWaiters(string queue, SessionId session, Zxid seen)
    {
        foreach (var (path, znode) in Contenders(queue, seen))
        {
            var isWaiter = znode.Owner == session && !_grantedTokens.Contains(znode.Czxid);
            if (isWaiter && Blockers(queue, znode.Czxid, IsReader(znode), seen).Count < ApiPaths.PermitsOf(queue))
                Report($"It is the turn of {path} at zxid {seen}, which its session has seen, but the contender keeps waiting.");
        }
        foreach (var (path, znode) in ChildrenOf(queue, seen))
            if (znode.Owner == session && !Contenders(queue, seen).Any(it => it.Znode.Czxid == znode.Czxid))
                Report($"The first znode of {path} is gone at zxid {seen}, which its session has seen, but the twin remains.");
    }

    /// <summary>Checks that a call did not give up before its timeout, as measured by the program's clock.</summary>
    public void TimedOut(ApiCall call, TimeSpan duration, TimeSpan? timeout)
    {
        if (timeout is null || duration < timeout)
            Report($"{call} gave up after {ScenarioValueText.Span(duration)}, before its timeout.");
    }

    /// <summary>Reports a violation because an election loop has returned normally. The loop may exit only with an exception.</summary>
    public void StoppedRunning(int client, string queue) => Report($"Client {client} no longer runs for {queue}, and was not told why.");

    /// <summary>
    /// Checks that an active lease still holds its lock, and that an ended lease has fired its cancellation token with the correct reason.
    /// The test program must be idle.
    /// </summary>
    /// <param name="held">The lock.</param>
    /// <param name="lease">The lease.</param>
    /// <param name="seen">The newest zxid in a reply to its session.</param>
    /// <param name="isClosing">Whether the program has begun to dispose of its connection.</param>
    public void Check(HeldLock held, Lease lease, Zxid seen, bool isClosing)
    {
        var session = lease.Handle.Client;
        var exists = Model.Find(held.Znode, Model.Zxid) is not null;
        if (lease.MayAct)
        {
            World.LockHistory.Exclusion.CheckOverlaps();
            World.LockHistory.Revocation.Acts(held, seen, session.SessionTimeout, World.Now);
            if (!exists && !_evicted.Contains(held.Znode) && World.Scenario.IsWithinBound)
                Report($"{held} may act, although its session or its client has deleted {held.Znode}.");
        }
        else if (!lease.CancellationToken.IsCancellationRequested)
            Report($"{held} may no longer act, but its cancellation token has not fired.");
        else if (lease.EndReason == LeaseEndReason.Deleted && exists)
            Report($"{held} is told that {held.Znode} was deleted, but it exists.");
        else if (lease.EndReason == LeaseEndReason.SessionOver && exists && !isClosing)
            Report($"{held} is told that its session is over, but {held.Znode} exists.");
    }

    /// <summary>Checks that a lease stops allowing its holder to act as soon as the program begins to dispose of it.</summary>
    public void Released(HeldLock held, Lease lease)
    {
        if (lease.MayAct || !lease.CancellationToken.IsCancellationRequested)
            Report($"{held} was released, but is not told to stop.");
    }

    /// <summary>
    /// Checks the result of a majority-confirmed query for an election's leader: the candidate with the given fencing token must have been
    /// first in the queue at some point during the call.
    /// </summary>
    public void Confirmed(ApiCall call, Zxid? token)
    {
        if (FirstState(call.Committed, at => LeaderAt(at) == token) is null)
            Report($"{call} reported the leader {token?.ToString() ?? "none"}, but no state from zxid {call.Committed} on agrees.");
    }

    /// <summary>
    /// Checks that an election observer with no requests in flight reports the leader as of its session's last seen zxid.
    /// </summary>
    public void CheckObserver(ApiCall call, Zxid? token, Zxid seen)
    {
        if (LeaderAt(seen) != token)
            Report($"{call} still shows the leader {token?.ToString() ?? "none"} at zxid {seen}, where the queue has another.");
    }

    /// <summary>
    /// Checks that the given session has leaked no ephemeral znodes: it may own at most one for each recipe in use, and its twin. The
    /// session must have no requests in flight.
    /// </summary>
    /// <param name="client">The number of the client.</param>
    /// <param name="session">The session.</param>
    /// <param name="inUse">The number of recipes that may have an ephemeral znode.</param>
    public void CheckOrphans(int client, SessionId session, int inUse)
    {
        var ephemerals = Model.FindSession(session, Model.Zxid)?.Ephemerals ?? Znode.NoNames;
        var owned = ephemerals.Where(static path => !ApiPaths.IsWithin(path, ApiPaths.Data) && !IsCheckedElsewhere(path)).ToList();
        if (owned.Count > inUse)
            Report($"Client {client} uses {inUse} recipes, but session {session} keeps {string.Join(", ", owned)}.");
    }

    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (entry.Request is Request.Multi { Parts: [Request.Delete delete] } && _evicted.Contains(delete.Path) && HasChangedTree(entry))
            World.LockHistory.Revocation.Evicted(delete.Path, entry.Zxid);
    }

    /// <summary>Whether a znode is a twin or a queue's receipt: see CheckWaiters and <see cref="ApiResults.CheckReceipts"/>.</summary>
    private static bool IsCheckedElsewhere(string path) => IsTwin(path) || ApiPaths.IsWithin(path, ApiPaths.QueueItems);

    private static bool IsKazooName(string path) => path.Contains("__lock__", StringComparison.Ordinal);

    private static bool IsTwin(string path) => PathRules.Name(path).StartsWith("twin_", StringComparison.Ordinal);

    private IEnumerable<(string Path, Znode Znode)> Contenders(string queue, Zxid at) =>
        ChildrenOf(queue, at).Where(static it => !IsTwin(it.Path));

    private static bool IsReader(Znode contender) => contender.Data is [(byte)LockSharing.Shared];

    /// <summary>
    /// Returns the paths of the earlier znodes in a lock queue that block the contender with the given fencing token. Readers do not block
    /// other readers.
    /// </summary>
    private List<string> Blockers(string queue, Zxid token, bool isReader, Zxid at) =>
        [.. Contenders(queue, at).Where(it => it.Znode.Czxid < token && !(isReader && IsReader(it.Znode))).Select(static it => it.Path)];

    private Zxid? LeaderAt(Zxid at) =>
        ChildrenOf(ApiPaths.Election, at).Select(static it => (Zxid?)it.Znode.Czxid).MinBy(static czxid => czxid!.Value.Value);
}
