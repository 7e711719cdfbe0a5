using Quorate.Simulation;
using Quorate.Simulation.Checking;

namespace Quorate.Cli;

/// <summary>
/// Runs many simulation seeds on several threads. Stops when a seed violates a property, the time limit expires, or all seeds have run.
/// </summary>
internal sealed class Campaign(CampaignPlan plan, CancellationToken cancellation)
{
    private const ulong LongCampaignSeeds = 1000;

    private readonly Lock _gate = new();
    private readonly List<(ExcuseReason Reason, ulong Seed)> _excused = [];
    private readonly Stopwatch _clock = new();
    private ulong _handedOut;
    private TimeSpan _simulated;

    /// <summary>The number of injected faults in all simulations together.</summary>
    public FaultCounts Faults { get; } = new();

    /// <summary>
    /// The outcome of the lowest failing seed; null if no seed has failed. Repeats is false if a second run of that seed had a different
    /// digest, which is a failure in itself.
    /// </summary>
    public (Outcome Outcome, bool Repeats)? Found { get; private set; }

    /// <summary>The number of seeds that have run.</summary>
    public ulong Done { get; private set; }

    /// <summary>The worlds (scenario families) in which at least one seed has run.</summary>
    public HashSet<WorldKind> Worlds { get; } = [];

    /// <summary>The sum of the digests of all runs, which does not depend on their order.</summary>
    public UInt128 Digest { get; private set; }

    /// <summary>
    /// How much useful work clients completed in runs of the world (scenario family) named ordinary. Other worlds are left out, because
    /// many deliberately have few writes.
    /// </summary>
    public UsefulWorkSummary OrdinaryWork { get; } = new();

    /// <summary>
    /// The seeds of the runs that were excused from a check because it did not apply, grouped by reason and in ascending order.
    /// </summary>
    public ILookup<ExcuseReason, ulong> ExcusedSeeds =>
        _excused.OrderBy(static run => run.Seed).ToLookup(static run => run.Reason, static run => run.Seed);

    /// <summary>Whether <see cref="Outcome.HasTestedLocks"/> is true for any run.</summary>
    public bool HasTestedLocks { get; private set; }

    /// <summary>The number of runs whose clocks drift more than clients assume.</summary>
    public ulong RunsBeyondDriftBound { get; private set; }

    /// <summary>Whether the campaign, across all shards, has too few seeds for meaningful coverage figures.</summary>
    public bool IsShort => (plan.Minutes is null ? plan.Count : Done * plan.Shard.Of) < LongCampaignSeeds;

    /// <summary>Whether all seeds have run, or the time is over.</summary>
    public bool IsComplete => _handedOut == plan.SeedCount || plan.Limit <= _clock.Elapsed;

    /// <summary>Runs the campaign, and passes a progress line to <paramref name="report"/> once per <paramref name="interval"/>.</summary>
    public void Run(TimeSpan interval, Action<string> report)
    {
        _clock.Start();
        var workers = Enumerable.Range(0, plan.Jobs).Select(_ => new Thread(Work) { IsBackground = true }).ToList();
        workers.ForEach(static worker => worker.Start());
        foreach (var worker in workers)
            while (!worker.Join(interval))
                report(Progress());
    }

    public string Progress()
    {
        lock (_gate)
        {
            var seconds = Math.Max(_clock.Elapsed.TotalSeconds, 0.001);
            return $"{Done:N0} seeds, {Done / seconds:0.0}/s, {_simulated.TotalHours:N1} h simulated "
                + $"({_simulated.TotalSeconds / seconds:N0} times real time), {Faults.Total:N0} faults";
        }
    }

    /// <summary>Returns the command that runs the remaining seeds.</summary>
    public string ContinueCommand() => plan.ContinueCommand(_handedOut, _clock.Elapsed);

    private void Work()
    {
        while (TryTake(out var seed))
        {
            var world = plan.WorldOf(seed);
            var scenario = world.Expand(seed, plan.Members);
            var outcome = Outcome.Of(scenario);
            var repeats = !Swarm.RunsTwice(seed) || Outcome.Of(scenario).Digest == outcome.Digest;
            lock (_gate)
            {
                Done++;
                Worlds.Add(world);
                Digest += UInt128.Parse(outcome.Digest, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                if (outcome.Excuse is { } excuse)
                    _excused.Add((excuse.Reason, seed));
                if (world == WorldKinds.Ordinary)
                    OrdinaryWork.Add(outcome.UsefulWork);
                HasTestedLocks |= outcome.HasTestedLocks;
                if (!scenario.IsWithinBound)
                    RunsBeyondDriftBound++;
                _simulated += outcome.Simulated;
                Faults.Add(outcome.Faults);
                if ((outcome.Violation is not null || !repeats) && (Found is null || seed < Found.Value.Outcome.Scenario.Seed))
                    Found = (outcome, repeats);
            }
        }
    }

    private bool TryTake(out ulong seed)
    {
        lock (_gate)
        {
            seed = plan.SeedAt(_handedOut);
            // Run at least one seed, however short the time limit is, so that there is a result.
            var over = _handedOut == plan.SeedCount || (_handedOut > 0 && plan.Limit <= _clock.Elapsed);
            if (over || Found is not null || cancellation.IsCancellationRequested)
                return false;
            _handedOut++;
            return true;
        }
    }
}
