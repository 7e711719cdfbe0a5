namespace Quorate.Cli.Chaos;

/// <summary>The script of a run with one fault. After the fault, and after each handover, the program must become normal again.</summary>
internal sealed class FaultScript(Run run, Plan plan, Baseline baseline)
{
    /// <summary>The length of an outage in session timeouts. Libraries give their session up after one timeout, or after 4/3.</summary>
    private const double OutageTimeouts = 1.75;

    /// <summary>
    /// How many session timeouts to wait for an expiry. ZooKeeper is up to one tick late, by default at most half a timeout.
    /// </summary>
    private const int ExpiryTimeouts = 2;

    private const int PatienceTimeouts = 5, PatienceWindows = 4, PatienceCycles = 6;

    /// <summary>Two rewrites are needed to catch a program that re-registers its watch only once.</summary>
    private const int Rewrites = 2;

    private static readonly TimeSpan WindowMin = TimeSpan.FromSeconds(1), PatienceMin = TimeSpan.FromSeconds(15);

    private IReadOnlyList<Finding> _findings = [];
    private IReadOnlyList<Holding> _spentWatches = [];
    private TimeSpan? _waited;
    private bool _hasFault;

    private RunLog Log => run.Log;

    /// <summary>An interval long enough for the holder to act, and for a busy queue to advance.</summary>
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
        // Summarizing many events is slow, so do it off the scheduler that all runs' relays share.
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
        // Wait for abandoned sessions to expire, because an expiry can still make another instance the holder.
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
        // Where the instances take turns, the fault should hit during a turn of the victim.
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

        // Wait for a successor to act. A stale holder is detected only if it acts after its successor.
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

    /// <summary>Triggers the data watches. Recovery is not required, because a program may treat the event as a signal to stop.</summary>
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

    /// <summary>Kills and restarts an instance. Its old sessions survive the startup, as they would with a realistic timeout.</summary>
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
        // A correct program may get ready only when its old session has expired.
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
            // The recovery timer restarts while an instance is starting. This is capped, so that one that never gets ready is still
            // checked.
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
