namespace Quorate.Simulation.Checking;

/// <summary>
/// How much work the clients of a run completed during the storm (fault injection) phase. A run in which they complete nothing gives the
/// checkers little to verify.
/// </summary>
/// <param name="Writes">The number of successful writes. A multi counts once.</param>
/// <param name="IsStalled">Whether no write succeeded in the second half of the storm.</param>
/// <param name="Acquisitions">The number of locks acquired and elections won, or null if no client contends.</param>
/// <param name="HasCompacted">Whether a member has compacted the memory of its tree, in any phase.</param>
internal readonly record struct UsefulWork(int Writes, bool IsStalled, long? Acquisitions, bool HasCompacted);

/// <summary>Measures the <see cref="UsefulWork"/> of a run. It reports no violation.</summary>
internal sealed class UsefulWorkMeter(World world) : Checker
{
    /// <summary>
    /// The drop in tree memory between two inspections that indicates a compaction. Deleting an ACL frees less than this.
    /// </summary>
    private const int CompactedBytesMin = 64 << 10;

    private readonly long[] _retainedBytes = new long[world.Scenario.Servers];
    private long _acquisitionsBeforeStorm, _stormAcquisitions;
    private bool _hasCompacted;

    /// <inheritdoc/>
    public override void Entered(Phase phase, TrueTime now)
    {
        if (phase == Phase.Storm)
            _acquisitionsBeforeStorm = world.LockHistory.Acquisitions;
        else if (phase == Phase.Calm)
            _stormAcquisitions = world.LockHistory.Acquisitions - _acquisitionsBeforeStorm;
    }

    /// <inheritdoc/>
    public override void Started(ServerId member) => _retainedBytes[world.NodeOf(member)] = 0;

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest) => _retainedBytes[world.NodeOf(member)] = 0;

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        foreach (var member in world.Members)
        {
            if (member.Server is not { HasReleasedState: false } server)
                continue;
            var retained = server.Machine.Tree.RetainedBytes;
            _hasCompacted |= retained <= _retainedBytes[member.Node] - CompactedBytesMin;
            _retainedBytes[member.Node] = retained;
        }
    }

    public UsefulWork Measure()
    {
        var begin = TrueTime.Start + world.Scenario.WarmUp;
        var (middle, end) = (begin + world.Scenario.Storm / 2, begin + world.Scenario.Storm);
        var writes = world.HistoryCheckers.History.Operations
            .Where(operation => operation.Returned >= begin && operation.Returned < end && IsSuccessfulWrite(operation)).ToList();
        var isStalled = !writes.Exists(write => write.Returned >= middle);
        return new(writes.Count, isStalled, world.Scenario.HasQueues ? _stormAcquisitions : null, _hasCompacted);
    }

    private static bool IsSuccessfulWrite(Operation operation) =>
        operation is { Request: { IsWrite: true, Op: not OpCode.CloseSession }, Answer: { Error: ErrorCode.Ok } answer }
        && (answer.Parts ?? []).All(static part => part.Error == ErrorCode.Ok);
}

/// <summary>The <see cref="UsefulWork"/> of many runs.</summary>
internal sealed class UsefulWorkSummary
{
    private readonly List<UsefulWork> _runs = [];

    public int Runs => _runs.Count;

    /// <summary>The median number of successful writes per run. At least one run must have been added.</summary>
    public int MedianWrites => _runs.Select(static run => run.Writes).Order().ElementAt(Runs / 2);

    public int Stalled => _runs.Count(static run => run.IsStalled);

    public void Add(UsefulWork run) => _runs.Add(run);

    /// <summary>Returns these statistics as several lines for the final report of a multi-seed campaign.</summary>
    public override string ToString()
    {
        var withLocks = _runs.Count(static run => run.Acquisitions is not null);
        var acquired = _runs.Count(static run => run.Acquisitions > 0);
        var compacted = _runs.Count(static run => run.HasCompacted);
        return string.Create(CultureInfo.InvariantCulture, $"""
            {Runs:N0}, with a median of {MedianWrites:N0} successful writes in the storm
            {Stalled:N0} stalled ({(double)Stalled / Runs:P0}): no write succeeded in the second half of the storm
            {acquired:N0} of {withLocks:N0} with locks acquired one in the storm
            {compacted:N0} compacted memory
            """);
    }
}
