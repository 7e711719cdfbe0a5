namespace Quorate.Simulation.Checking;

/// <summary>
/// An independent checker of linearizability. It ignores zxids and uses only calls, returns and values. It searches for an order of the
/// operations that explains all replies and respects real time, with <see cref="LinearizationSearch{TModel, TOperation}"/>.
/// </summary>
/// <remarks>
/// <para>
/// Clients use several subtrees, and no operation touches two of them. So the history splits into small independent ones. It could not be
/// split by path, since create and delete also change the parent. A subtree with an ephemeral znode, a container or a TTL znode is
/// excluded, since other parties than clients delete these.
/// </para>
/// <para>
/// Writes are linearizable. Reads are linearizable if the servers guarantee it, or if they directly follow a sync. Such a read may take
/// effect from the call of the sync on. An operation with an unknown outcome can have any position after its call. At the end of the order
/// it has no visible effect, as if it had never been executed.
/// </para>
/// </remarks>
/// <param name="prefix">The prefix of the subtrees, as in /isle1, /isle2.</param>
/// <param name="readsAreLinearizable">Whether all reads are linearizable, as if each followed a sync.</param>
/// <param name="stepsMax">The number of steps after which the search of a subtree gives up.</param>
internal sealed class WingGong(string prefix = "/isle", bool readsAreLinearizable = false, int stepsMax = 1_000_000) : HistoryChecker
{
    private readonly SortedDictionary<string, Island> _islands = new(StringComparer.Ordinal);
    private readonly Dictionary<Operation, (string Island, int Call, Operation? Behind)> _calls = [];
    private readonly Dictionary<int, (Operation Operation, int Call)> _last = [];
    private int _clock;

    private sealed class Island
    {
        public List<Candidate<Operation>> Tries { get; } = [];
        public bool IsLeftOut { get; set; }
    }

    /// <summary>
    /// The number of subtrees whose linearizability search reached a verdict, and the number whose search hit the step limit.
    /// </summary>
    public (int Decided, int Undecided) Count { get; private set; }

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites)
    {
        foreach (var island in _islands.Values)
            island.IsLeftOut |= losesWrites;
    }

    /// <inheritdoc/>
    public override void Called(Operation operation)
    {
        var call = _clock++;
        if (operation.Request is not Request.Check && IslandOf(operation.Request) is { } island
            && IslandNamed(island) is { IsLeftOut: false })
        {
            if (operation.Request.IsWrite || readsAreLinearizable)
                _calls[operation] = (island, call, null);
            else if (_last.TryGetValue(operation.Client, out var before) && before.Operation.Request is Request.Sync)
                _calls[operation] = (island, before.Call, before.Operation);
        }
        _last[operation.Client] = (operation, call);
    }

    /// <inheritdoc/>
    public override void Returned(Operation operation)
    {
        var at = _clock++;
        if (!_calls.Remove(operation, out var call) || (operation.Answer is null && !(operation.Request.IsWrite && operation.WasSent)))
            return;
        if (call.Behind is { } sync && (sync.Connection != operation.Connection || sync.Answer is not { Error: ErrorCode.Ok }))
            return;
        IslandNamed(call.Island).Tries.Add(new(operation, call.Call, operation.Answer is null ? int.MaxValue : at));
    }

    /// <inheritdoc/>
    public override void RunEnding(TrueTime now)
    {
        // A write that is still unanswered at the end of the run may or may not have taken effect, so it gets no return time.
        foreach (var (operation, call) in _calls.OrderBy(pair => pair.Value.Call))
            if (operation.Request.IsWrite)
                IslandNamed(call.Island).Tries.Add(new(operation, call.Call, int.MaxValue));
        foreach (var (name, island) in _islands)
            if (!island.IsLeftOut && island.Tries.Count > 0)
                Check(name, island);
    }

    private void Check(string name, Island island)
    {
        var search = new LinearizationSearch<IslandModel, Operation>(island.Tries, stepsMax);
        var verdict = search.Run(IslandModel.Empty);
        Count = (Count.Decided + (verdict is null ? 0 : 1), Count.Undecided + (verdict is null ? 1 : 0));
        if (verdict == false)
            Report($"No order explains the {island.Tries.Count} operations on {name}; the longest valid order has {search.Longest}, "
                + $"and fails at {search.Stuck}.");
    }

    private Island IslandNamed(string name)
    {
        if (!_islands.TryGetValue(name, out var island))
            _islands[name] = island = new();
        return island;
    }

    /// <summary>
    /// Returns the subtree that the given request belongs to, or null if the request is not checked. A write that <c>IslandModel</c> does
    /// not support excludes its whole subtree from the check.
    /// </summary>
    private string? IslandOf(Request request)
    {
        if (request is Request.Multi multi)
        {
            var all = multi.Parts.Select(IslandOf).ToList();
            if (all.TrueForAll(island => island == all[0]))
                return all.Count == 0 ? null : all[0];
            foreach (var crossed in all.OfType<string>())
                IslandNamed(crossed).IsLeftOut = true;
            return null;
        }
        if (!request.Path.StartsWith(prefix, StringComparison.Ordinal))
            return null;
        var end = request.Path.IndexOf('/', 1);
        var name = end < 0 ? request.Path : request.Path[..end];
        var isKnown = request switch
        {
            Request.Create create =>
                create.Op is OpCode.Create or OpCode.Create2 && create.Flags is 0 or 2 && (create.Flags == 0 || end >= 0)
                && create.Acl == Acl.Open && PathRules.IsValid(create.Path),
            Request.Delete or Request.SetData or Request.Check => true,
            Request.SetAcl or Request.DeleteContainer => false,
            Request.Read { Op: OpCode.Exists or OpCode.GetData or OpCode.GetChildren or OpCode.GetChildren2 } => true,
            _ => (bool?)null,
        };
        IslandNamed(name).IsLeftOut |= isKnown == false;
        return isKnown == true ? name : null;
    }
}
