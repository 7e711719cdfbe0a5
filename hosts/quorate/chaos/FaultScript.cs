namespace Quorate.Cli.Chaos;

/// <summary>
/// Drives a run that injects one fault. The program must return to its fault-free behavior after the fault, and again each time the lock
/// holder is killed so that another instance takes over.
/// </summary>
internal sealed class FaultScript(Run run, Plan plan, Baseline baseline)
{
    /// <summary>
    /// The length of an outage, in session timeouts. It is long enough for client libraries to consider their session lost, which they do
    /// after 1 or 4/3 timeouts.
    /// </summary>
    private const double OutageTimeouts = 1.75;

    /// <summary>
    /// How many session timeouts to wait for a session to expire. ZooKeeper expires sessions up to one tickTime late, which by default is
    /// at most half a timeout.
    /// </summary>
    private const int ExpiryTimeouts = 2;

    private const int PatienceTimeouts = 5, PatienceWindows = 4, PatienceCycles = 6;

    /// <summary>
    /// How many times watched znodes are rewritten to fire their watches. It takes two to catch a program that re-registers its watch only
    /// once.
    /// </summary>
    private const int Rewrites = 2;

    private static readonly TimeSpan WindowMin = TimeSpan.FromSeconds(1), PatienceMin = TimeSpan.FromSeconds(15);

    private IReadOnlyList<Finding> _findings = [];
    private IReadOnlyList<Holding> _spentWatches = [];
    private TimeSpan? _waited;
    private bool _hasFault;

    private RunLog Log => run.Log;

    /// <summary>
    /// An interval long enough for the lock holder to print a line that matches --acts, and for a contended lock to change hands.
    /// </summary>
    private TimeSpan Window => Longest(WindowMin, baseline.LongestPause * 2);

    /// <summary>How long the program may take to recover.</summary>
    private TimeSpan Patience =>
        Longest(PatienceMin, run.Timeout * PatienceTimeouts, Window * PatienceWindows, baseline.LongestCycle * PatienceCycles);

    /// <summary>An upper bound on an instance's startup time, unless it is blocked.</summary>
    private TimeSpan StartTime => baseline.LongestStart * 2 + run.Timeout;

    public async Task<RunResult> Perform(CancellationToken cancel)
    {
        run.FaultAt = FaultAt;
        await run.Perform(Script, cancel);
        var findings = Log.Overlap is { } overlap ? [overlap] : _findings;
        // Building the failure timeline is slow, so use the thread pool. On the current exclusive scheduler, it would stall the relays of
        // all runs.
        var story = findings.Count > 0 ? await Task.Run(() => Story.Tell(Log.Events), cancel) : [];
        var output = run.Instances.Select(static instance => new InstanceOutput(instance.Number, instance.LastLines));
        return new(findings, story, _hasFault, Log.Disturbance)
        {
            Output = [.. output.Where(static each => each.Lines.Count > 0)],
            Waited = _waited,
            SpentWatches = _spentWatches,
        };
    }

    private static TimeSpan Longest(params TimeSpan[] times) => times.Max();

    private static List<int> Numbers(IEnumerable<Instance> instances) => [.. instances.Select(static instance => instance.Number)];

    private FaultType? FaultAt(RequestPoint point)
    {
        if (_hasFault || !plan.IsAt(point))
            return null;
        Hit([point.Instance]);
        return plan.Fault;
    }

    private void Hit(List<int> victims)
    {
        _hasFault = true;
        Log.Victims.UnionWith(victims);
    }

    private async Task Script()
    {
        foreach (var instance in run.Instances)
            await Start(instance);
        if (plan == Plan.Rewrite)
        {
            await Rewrite();
            return;
        }
        for (var stage = 0; stage < run.Instances.Count; stage++)
        {
            if (stage > 0)
                await HandOver();
            if (stage == plan.Stage && !await PlaceFault())
                return;
            if (!await Recovers())
                return;
        }
    }

    private async Task Start(Instance instance)
    {
        instance.Start();
        if (!await run.Until(() => Log.Connected.Contains(instance.Number), Run.StartLimit) && !_hasFault)
            Log.Disturb($"instance {instance.Number} did not connect");
        if (run.Options.Ready is not null)
            await run.Until(() => instance.IsReady || Log.Victims.Contains(instance.Number), _hasFault ? Patience : Run.StartLimit);
        var usual = baseline.StartPoints(instance.Number);
        await run.UntilQuiet(() => _hasFault || Log.Points.IsSupersetOf(usual));
    }

    private async Task HandOver()
    {
        var sessions = await run.KillHolder(Window * 2);
        if (plan == Plan.SilenceAtHandover && !_hasFault)
            await Silence(run.Remaining[0], meanwhile: () => run.Close(sessions));
        else
            await run.Close(sessions);
    }

    /// <summary>Injects the fault, and waits for its server-side effects to settle. Returns false if it was never triggered.</summary>
    private async Task<bool> PlaceFault()
    {
        if (plan.Request is not null)
            await run.Until(() => _hasFault, Patience);
        else if (plan.Stage == 0 && await Recovers())
            await InjectAtRest();
        if (!_hasFault)
            return false;
        // Wait for the sessions that the program abandoned to expire, because deleting their ephemerals can still pass the lock to another
        // instance.
        await run.NextSample();
        await run.Until(() => run.Samples[^1].Ephemerals.All(static each => each.IsConnected), run.Timeout * ExpiryTimeouts);
        await run.Until(() => Log.Connected.IsSupersetOf(Numbers(run.Remaining)), Run.StartLimit);
        return true;
    }

    private async Task InjectAtRest()
    {
        if (plan.Fault == FaultType.Outage)
        {
            await Outage();
            return;
        }
        // If the victim held the lock in the fault-free run, wait until its output shows that it holds the lock now. With instances that
        // take turns, the fault could otherwise hit while the victim is only waiting.
        var since = Log.Now;
        if (baseline.ActsAtFirst(plan.Instance))
            await run.Until(() => Log.LastAct([plan.Instance]) > since, Patience);
        var victim = run.Instances[plan.Instance - 1];
        await (plan.Fault == FaultType.Restart ? Restart(victim) : Silence(victim, meanwhile: static () => Task.CompletedTask));
    }

    private async Task Silence(Instance victim, Func<Task> meanwhile)
    {
        Hit([victim.Number]);
        var began = Log.Now;
        Log.Record(victim.Number, new RunEvent.FaultBegan(FaultType.Silence));
        victim.Relay.BeginSilence();
        await meanwhile();
        await Task.Delay(run.Timeout, run.Ending);
        if (!await run.Until(() => run.Samples[^1].Ephemerals.All(each => each.Instance != victim.Number), Patience))
            Log.Disturb("a session did not expire");

        // Keep the victim cut off until another instance prints an --acts line. The victim can only be caught as a stale lock holder if it
        // prints such a line after its successor.
        var others = Numbers(run.Remaining.Except([victim]));
        if (run.Options.Acts is not null && others.Count > 0)
            await run.Until(() => Log.LastAct(others) > began + run.Timeout, Patience);
        await Task.Delay(Longest(Window, began + run.Timeout * ExpiryTimeouts - Log.Now), run.Ending);
        Log.Record(victim.Number, new RunEvent.FaultEnded(FaultType.Silence));
        victim.Relay.EndSilence();
    }

    /// <summary>Simulates quorum loss. Sessions are kept alive, because a cluster without a leader does not expire them.</summary>
    private async Task Outage()
    {
        Hit(Numbers(run.Instances));
        Log.Record(0, new RunEvent.FaultBegan(FaultType.Outage));
        var end = Task.Delay(run.Timeout * OutageTimeouts, run.Ending);
        List<Task> keepers = [end];
        foreach (var relay in run.Instances.Select(static instance => instance.Relay))
        {
            var sessions = relay.Sessions.Values.Select(session => (Session: session, MustSurvive: relay.IsConnected(session.Id))).ToList();
            relay.IsRefusing = true;
            relay.Cut();
            keepers.AddRange(sessions.Select(async each =>
            {
                var hasSurvived = await each.Session.KeepAlive(run.Server, end, run.Ending);
                if (!hasSurvived && each.MustSurvive && relay.Sessions.ContainsKey(each.Session.Id))
                    Log.Disturb("a session did not survive the outage");
            }));
        }
        await Task.WhenAll(keepers);
        Log.Record(0, new RunEvent.FaultEnded(FaultType.Outage));
        foreach (var instance in run.Instances)
            instance.Relay.IsRefusing = false;
    }

    /// <summary>
    /// Rewrites watched znodes to fire their data watches, and records the watches that are not set again. This never fails the run,
    /// because a program may treat the event as a signal to stop.
    /// </summary>
    private async Task Rewrite()
    {
        if (!await Recovers())
            return;
        for (var round = 0; round < Rewrites && _spentWatches.Count == 0; round++)
        {
            var watches = (await run.NextSample()).Watches.Where(static each => each.Watch.IsRewritable).ToList();
            Log.Record(0, new RunEvent.FaultBegan(FaultType.Rewrite));
            foreach (var path in watches.Select(static each => each.Watch.Path).Distinct())
                if (await run.Rewrite(path))
                    Hit(Numbers(run.Instances));
            await Task.Delay(Window, run.Ending);
            if (!await run.Until(() => !watches.Except(run.Samples[^1].Watches).Any(), Patience))
                _spentWatches = [.. Log.SpentWatches.OverdueAt(Log.Now)];
        }
    }

    /// <summary>
    /// Kills and restarts the given instance. Its old sessions are kept alive until it has started again, as they would be with a
    /// production session timeout.
    /// </summary>
    private async Task Restart(Instance victim)
    {
        Hit([victim.Number]);
        await victim.Kill();
        victim.Relay.Cut();
        Log.Record(victim.Number, new RunEvent.Killed(IsForGood: false));
        var sessions = victim.Relay.Sessions.Values.ToList();
        var started = StartAgain(victim);
        await Task.WhenAll([started, .. sessions.Select(session => session.KeepAlive(run.Server, started, run.Ending))]);
    }

    private async Task StartAgain(Instance instance)
    {
        instance.Start();
        await run.Until(() => Log.Connected.Contains(instance.Number), Run.StartLimit);
        // Wait for the --ready line only for a limited time: a correct program may not become ready until its old session expires, and
        // Restart keeps that session alive until this method returns.
        await run.Until(() => !instance.IsWarmingUp, StartTime);
        await run.UntilQuiet();
    }

    private async Task<bool> Recovers()
    {
        var remaining = Numbers(run.Remaining);
        var expected = baseline.Expect(remaining);
        var began = Log.Now;
        var recovery = new Recovery(expected, Window, Patience);
        while (recovery.Verdict is null)
        {
            var sample = await run.NextSample();
            // Restart the recovery timer while an instance is still starting up. Stop doing so after a deadline, so that an instance that
            // never becomes ready cannot postpone the verdict forever.
            var mayWarmUp = sample.At < began + Patience + StartTime;
            if (mayWarmUp && run.Remaining.Exists(static instance => instance.IsWarmingUp))
                recovery = new(expected, Window, Patience);
            recovery.Observe(sample, Log.LastAct(remaining));
        }
        if (recovery.Verdict is [var finding, ..] && !_hasFault)
            Log.Disturb($"the program deviated from its baseline run before any fault was injected ({finding.Detail.TrimEnd('.')})");
        _findings = recovery.Verdict;
        _waited = _findings.Count > 0 ? Log.Now - began : null;
        return _findings.Count == 0;
    }
}
