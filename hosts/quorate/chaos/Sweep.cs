namespace Quorate.Cli.Chaos;

/// <summary>
/// Executes all runs of one <c>quorate chaos</c> invocation: first the fault-free baseline runs, then the runs for each fault plan. Runs
/// spend most of their time waiting, so they execute in parallel.
/// </summary>
internal sealed class Sweep(ChaosOptions options, Testbed testbed, ProgressLine progress)
{
    /// <summary>Two fault-free runs are compared to filter out incidental behavior.</summary>
    private const int CleanRuns = 2;

    /// <summary>Bounds on the delay between starting two runs. Starts are staggered, because startup uses the most CPU.</summary>
    private static readonly TimeSpan PaceMin = TimeSpan.FromMilliseconds(300), PaceMax = TimeSpan.FromSeconds(20);

    private readonly List<Run> _running = [];
    private readonly List<CleanRun> _cleanRuns = [];
    private List<Trial> _trials = [];
    private Baseline? _baseline;
    private SessionTimeouts? _timeouts;
    private string? _disturbance;   // Why the most recently discarded fault-free run was invalid.
    private Task _lastAdmission = Task.CompletedTask;
    private int _runs;

    /// <summary>
    /// Executes all runs and returns the report. Call this on an exclusive task scheduler, because the runs share state without locks.
    /// </summary>
    /// <param name="cancel">Ends the sweep early. The report then has what is known so far.</param>
    /// <exception cref="StartRefusedException">The program cannot be tested.</exception>
    public async Task<ChaosReport> Perform(CancellationToken cancel)
    {
        try
        {
            await RunAll(cancel);
        }
        catch (Exception) when (cancel.IsCancellationRequested)
        {
            if (_baseline is null)
                return ChaosReport.WithoutBaseline(TrialOutcome.Open, "No faults have been injected yet.", _runs);
        }
        if (_baseline is null)
            return ChaosReport.WithoutBaseline(
                TrialOutcome.Undecided, $"{Trial.RunsMax} runs were disturbed. In the last one, {_disturbance}.", _runs);
        var report = ChaosReport.Of(_trials, _baseline.Expect([.. Enumerable.Range(1, options.Instances)]), _runs);
        return report with { Notes = [.. Notes(_baseline)], SessionTimeout = _timeouts };
    }

    private async Task RunAll(CancellationToken cancel)
    {
        progress.Show("Recording a baseline without faults");
        for (var left = CleanRuns; left > 0; left -= options.Jobs)
            await SideBySide(Math.Min(left, options.Jobs), AddCleanRun, cancel);
        if (_cleanRuns.Count < CleanRuns)
            return;
        var baseline = new Baseline(_cleanRuns);
        if (!baseline.HasSubject)
            throw new StartRefusedException(
                "The program created no ephemerals and kept no watches, so there is nothing to check. "
                + "If it is slow to start, use --ready.");

        _trials = PlansToRun(baseline).ConvertAll(plan => new Trial(plan, isExcluded: options.Skipped.Contains(plan)));
        if (_trials.TrueForAll(static trial => trial.Outcome == TrialOutcome.Skipped))
            throw new StartRefusedException("--skip excludes every plan, so there is nothing to run.");
        _baseline = baseline;
        var waiting = new Queue<Trial>(_trials);
        ShowProgress();
        await SideBySide(options.Jobs, stop => Work(waiting, baseline, stop), cancel);
    }

    private IEnumerable<string> Notes(Baseline baseline)
    {
        var afterRewrite = _trials.SelectMany(static trial => trial.Counted).SelectMany(static run => run.SpentWatches);
        return baseline.SpentWatches.Union(afterRewrite).Select(SpentWatches.NoteOn)
            .Concat(options.Skipped.Except(baseline.Plans).Select(static plan =>
                $"--skip '{plan}' does not match any plan for this program."));
    }

    /// <summary>Runs tasks in parallel. A failure cancels the others, and is rethrown once all have cleaned up.</summary>
    private static async Task SideBySide(int count, Func<CancellationToken, Task> start, CancellationToken cancel)
    {
        using var failed = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        await Task.WhenAll(Enumerable.Range(0, count).Select(async _ =>
        {
            try
            {
                await start(failed.Token);
            }
            catch
            {
                await failed.CancelAsync();
                throw;
            }
        }));
    }

    private async Task AddCleanRun(CancellationToken cancel)
    {
        var record = await RunClean(TimeSpan.Zero, cancel);
        // If the program may still have been starting while it was observed, repeat the run with a warm-up delay. Otherwise faults would be
        // injected before it has created its ephemerals and watches, and every plan would pass vacuously.
        if (record?.MayHaveStartedLate() == true)
            record = await RunClean(record.ObservedTime, cancel);
        if (record is not null)
            _cleanRuns.Add(record);
    }

    /// <summary>
    /// Performs a fault-free run, retrying if something unplanned, such as a stall, invalidates it. Returns null if every attempt was
    /// invalid.
    /// </summary>
    private async Task<CleanRun?> RunClean(TimeSpan warmUp, CancellationToken cancel)
    {
        for (var attempt = 0; attempt < Trial.RunsMax; attempt++)
        {
            var run = await Admit(cancel);
            var record = await new CleanScript(run, warmUp).Perform(cancel);
            _running.Remove(run);
            if (record is not null)
            {
                _timeouts = new(run.AskedTimeout.TotalSeconds, run.Timeout.TotalSeconds);
                return record;
            }
            _disturbance = run.Log.Disturbance;
        }
        return null;
    }

    private List<Plan> PlansToRun(Baseline baseline)
    {
        if (options.Only is not { } only)
            return baseline.Plans;
        var hasPlace = only.Request is null || _cleanRuns.Exists(run => run.Points().Any(each => only.IsAt(each.Point)));
        if (!hasPlace)
            throw new StartRefusedException(
                $"The program never sent the request in --only '{only}'. Choose one of these plans:\n  "
                + string.Join("\n  ", baseline.Plans));
        return [only];
    }

    private async Task Work(Queue<Trial> waiting, Baseline baseline, CancellationToken cancel)
    {
        while (waiting.TryDequeue(out var trial))
            while (trial.Outcome == TrialOutcome.Open)
            {
                var run = await Admit(cancel);
                var result = await new FaultScript(run, trial.Plan, baseline).Perform(cancel);
                _running.Remove(run);
                trial.Add(result, [.. _trials.SelectMany(static each => each.Confirmed)]);
                ShowProgress();
            }
    }

    /// <summary>
    /// Creates a new run once a CPU core is free to start its instances, or after <c>PaceMax</c>. Callers are served in order.
    /// </summary>
    private Task<Run> Admit(CancellationToken cancel)
    {
        var admission = AdmitAfter(_lastAdmission, cancel);
        _lastAdmission = admission;
        return admission;
    }

    private async Task<Run> AdmitAfter(Task predecessor, CancellationToken cancel)
    {
        await predecessor;
        var waited = Stopwatch.StartNew();
        do
            await Task.Delay(PaceMin, cancel);
        while (_running.Count(static run => run.IsStarting()) >= Environment.ProcessorCount && waited.Elapsed < PaceMax);
        _runs++;
        _running.Add(new(options, testbed));
        return _running[^1];
    }

    private void ShowProgress()
    {
        var done = _trials.Count(static trial => trial.Outcome != TrialOutcome.Open);
        var failed = _trials.Count(static trial => trial.Outcome == TrialOutcome.Failed);
        progress.Show($"{done} of {_trials.Count} plans done, {failed} failed, {_runs} runs");
    }
}
