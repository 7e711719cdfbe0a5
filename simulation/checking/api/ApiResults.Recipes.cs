namespace Quorate.Simulation.Checking;

// The checks of the counter, queue and barrier recipes. A test program cannot see which requests a recipe sends, so calls are matched with
// log entries by the name of their effect, such as "dequeue".
internal sealed partial class ApiResults
{
    public const string Dequeue = "dequeue", Raise = "raise the barrier", Lift = "lift the barrier";

    /// <summary>How long a consumer may keep its receipt after its last call.</summary>
    private static readonly TimeSpan ReceiptLifetime = TimeSpan.FromSeconds(1);

    /// <summary>The queue items whose znodes a client has deleted, but which no dequeue call has returned yet.</summary>
    private readonly List<(int Client, string Item, SessionId Session)> _taken = [];

    /// <summary>For each client, the number of its dequeue calls in progress, and when the last one ended.</summary>
    private readonly Dictionary<int, (int Calls, TrueTime EndedAt)> _consumers = [];

    public static string Add(long difference) => $"add {difference} to the counter";

    public static string Enqueue(string item) => $"enqueue '{item}'";

    /// <summary>Checks that the counter had the given value at some point during a call.</summary>
    public void CounterWas(ApiCall call, long value) => Require(call, $"the counter was {value}", at => CounterAt(at) == value);

    /// <summary>Checks that the counter differed from the given value at some point during a call.</summary>
    public void CounterWasNot(ApiCall call, long value) => Require(call, $"the counter was not {value}", at => CounterAt(at) != value);

    /// <summary>Checks that the queue had the given length at some point during a call.</summary>
    public void QueueHad(ApiCall call, int items) =>
        Require(call, $"the queue had {items} items", at => ItemsAt(at).Count() == items);

    /// <summary>
    /// Checks a call that found the queue empty. It may miss only items that are newer than its session's last seen zxid.
    /// </summary>
    public void FoundNoItem(ApiCall call)
    {
        if (ItemsAt(Model.Zxid).Any(item => item.Czxid <= call.Seen))
            Report($"{call} found no item, although one has been in the queue all the time.");
    }

    /// <summary>Checks that a dequeue call returned an item that this client deleted from the queue and has not returned before.</summary>
    public void Dequeued(ApiCall call, byte[] item)
    {
        if (_taken.RemoveAll(taken => taken.Client == call.Client && taken.Item == Text(item)) == 0)
            Report($"{call} returned '{Text(item)}', which the client has not deleted, or has returned before.");
    }

    public void DequeueBegan(ApiCall call) => CollectionsMarshal.GetValueRefOrAddDefault(_consumers, call.Client, out _).Calls++;

    public void DequeueEnded(ApiCall call) => _consumers[call.Client] = (_consumers[call.Client].Calls - 1, World.Now);

    /// <summary>
    /// Checks that a client without a dequeue call in progress has returned every item that its current session took, unless that session
    /// has ended. The program must not be closing its connection.
    /// </summary>
    /// <remarks>The session of an earlier program can be alive too, if that program closed its connection while it was cut off.</remarks>
    public void CheckNoItemLost(int client, SessionId session)
    {
        if (_consumers.GetValueOrDefault(client).Calls > 0)
            return;
        foreach (var (_, item, taker) in _taken)
            if (taker == session && sessions.IsOpen(session))
                Report($"Client {client} took '{item}' and has not returned it, although its session {session} is alive.");
    }

    /// <summary>Checks that a session with no requests in flight keeps at most one receipt, and none long after its last call.</summary>
    public void CheckReceipts(int client, SessionId session)
    {
        var (calls, endedAt) = _consumers.GetValueOrDefault(client);
        var allowed = calls > 0 || World.Now - endedAt <= ReceiptLifetime ? 1 : 0;
        var receipts = ChildrenOf(ApiPaths.QueueItems, Model.Zxid).Count(it => it.Znode.Owner == session);
        if (receipts > allowed)
            Report($"Session {session} of client {client} keeps {receipts} receipts of the queue, but needs {allowed}.");
    }

    /// <summary>
    /// Checks that the given znode existed (or was absent, if <paramref name="exists"/> is false) at some point during the call.
    /// </summary>
    public void Existed(ApiCall call, string path, bool exists) =>
        Require(call, $"{path} {(exists ? "existed" : "did not exist")}", at => Model.Find(path, at) is not null == exists);

    /// <summary>Checks that a call to enter the double barrier returned only after all participants had arrived.</summary>
    public void Entered(ApiCall call, string party, int participants)
    {
        Require(call, $"{participants} parties had entered", at => Parties(at).Contains(party) && Parties(at).Count() >= participants);
        Require(call, "its round had begun", at => Parties(at).Contains(party) && RoundAt(at) is not null);
    }

    /// <summary>
    /// Checks that the given participant still has its znode in the double barrier, so that the others wait for it. The participant must
    /// have entered, and must have neither left nor lost its session.
    /// </summary>
    public void IsInside(ApiCall call, string party)
    {
        if (!Parties(Model.Zxid).Contains(party))
            Report($"{call} has succeeded, but the znode of {party} is gone, so the others do not wait for it.");
    }

    /// <summary>
    /// Checks that a call to leave the double barrier returned only after the participant's znode was gone and its round had ended.
    /// </summary>
    /// <param name="call">The call to leave the barrier.</param>
    /// <param name="party">The name of the participant.</param>
    public void Left(ApiCall call, string party)
    {
        var round = RoundAt(call.Seen);
        Require(call, "its round was over", at => !Parties(at).Contains(party) && (round is null || RoundAt(at) != round));
    }

    private void Require(ApiCall call, string claim, Func<Zxid, bool> holds)
    {
        if (FirstState(call.Seen, holds) is null)
            Report($"{call} reported that {claim}, but no state from zxid {call.Seen} on agrees.");
    }

    private long CounterAt(Zxid at) =>
        Model.Find(ApiPaths.Counter, at) is { } counter ? long.Parse(counter.Data, CultureInfo.InvariantCulture) : 0;

    private IEnumerable<string> Parties(Zxid at) =>
        (Model.Find(ApiPaths.DoubleBarrier, at)?.Children ?? Znode.NoNames).Where(static name => name != "ready");

    private Zxid? RoundAt(Zxid at) => Model.Find(ApiPaths.DoubleBarrier + "/ready", at)?.Czxid;

    /// <summary>
    /// Returns the name of the counter, enqueue or barrier call that the given entry carries out, or null if there is none.
    /// </summary>
    private string? RecipeEffectOf(CommittedEntry entry, int client) => (entry.Request, PathRules.Parent(entry.Request!.Path)) switch
    {
        ({ Path: ApiPaths.Counter }, _) => Add(CounterAt(entry.Zxid) - CounterAt(Before(entry))),
        (Request.Create create, ApiPaths.QueueItems) => Enqueue(Text(create.Data)),
        (Request.Create, ApiPaths.Barriers) => Raise,
        (Request.Delete, ApiPaths.Barriers) => Lift,
        _ => null,
    };

    private IEnumerable<Znode> ItemsAt(Zxid at) =>
        ChildrenOf(ApiPaths.QueueItems, at).Select(static it => it.Znode).Where(static znode => znode.Owner == SessionId.None);

    /// <summary>Returns the queue items that the given entry has removed. One transaction may serve several dequeue calls.</summary>
    private IEnumerable<Znode> ItemsTakenBy(CommittedEntry entry) =>
        from part in entry.Request is Request.Multi multi ? multi.Parts : [entry.Request!]
        where part is Request.Delete && PathRules.Parent(part.Path) == ApiPaths.QueueItems
        let item = Model.Find(part.Path, Before(entry))
        where item is not null && item.Owner == SessionId.None
        select item;

    private void Take(Znode item, CommittedEntry entry, int client)
    {
        if (ItemsAt(entry.Zxid).Any(other => other.Czxid < item.Czxid))
            Report($"Client {client} took '{Text(item.Data)}' with {entry}, although the queue has an older item.");
        _taken.Add((client, Text(item.Data), entry.Session));
        Apply(entry, client, TallyOf(client, Dequeue));
    }
}
