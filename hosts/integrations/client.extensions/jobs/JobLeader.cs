namespace Quorate;

/// <summary>Runs a scheduled job while this instance is its leader. It carries out the steps that <see cref="JobRules"/> decides.</summary>
internal sealed partial class JobLeader(JobDefinition job, TimeProvider time, IServiceProvider services, ILogger<IScheduledJob> logger)
    : ILeaderService
{
    /// <summary>
    /// How long an attempt may keep running after its timeout before the instance resigns. Equals the host's default shutdown timeout.
    /// </summary>
    private static readonly TimeSpan GracePeriod = TimeSpan.FromSeconds(30);

    private JobStep.Wait? _loggedWait;
    private volatile bool _isJobRunning;

    /// <summary>Whether the job's own code is running. Recording its outcome can take longer, until the lease ends.</summary>
    public bool IsJobRunning => _isJobRunning;

    public async ValueTask LeadAsync(Leadership leadership)
    {
        var cancellationToken = leadership.CancellationToken;
        var store = new JobStore(job, leadership);
        while (leadership.MayAct)
        {
            var record = await store.Read(cancellationToken).ConfigureAwait(false);
            var clocks = await store.ReadClocks(cancellationToken).ConfigureAwait(false);
            switch (job.Rules.Decide(record, clocks))
            {
                case JobStep.StartSchedule start:
                    if (await store.TrySave(start.Record, cancellationToken).ConfigureAwait(false))
                        ScheduleStarts(job.Name, start.Record.Schedule, start.Record.Through);
                    break;
                case JobStep.EndSchedule end:
                    if (await store.TrySave(end.Record, cancellationToken).ConfigureAwait(false))
                        ScheduleEnds(job.Name, end.Record.Schedule);
                    break;
                case JobStep.Reschedule reschedule:
                    await store.TrySave(reschedule.Record, cancellationToken).ConfigureAwait(false);
                    break;
                case JobStep.PresumeFailure failure:
                    if (await store.TrySave(failure.Record, cancellationToken).ConfigureAwait(false))
                        PresumedFailed(job.Name, failure.Record.Pending!.Due, failure.Record.Pending.Attempts);
                    break;
                case JobStep.GiveUp giveUp:
                    if (await store.TrySave(giveUp.Record, cancellationToken).ConfigureAwait(false))
                        ReportGivenUp(giveUp.Run);
                    break;
                case JobStep.Attempt attempt:
                    // Only the end of the lease may cancel this write. If a shutdown cancelled it, the attempt might still be recorded but
                    // never get an outcome, which would look like a crash.
                    if (await store.TrySave(attempt.Record, leadership.Handle.Ended).ConfigureAwait(false))
                        await Attempt(attempt, clocks.Now, store, leadership).ConfigureAwait(false);
                    break;
                case JobStep.Wait wait:
                    await Wait(wait, clocks, leadership).ConfigureAwait(false);
                    break;
            }
        }
    }

    private async Task Wait(JobStep.Wait wait, JobClocks clocks, Leadership leadership)
    {
        var pausing = Task.Delay(wait.Pause, time, leadership.CancellationToken);
        if (wait.Until != _loggedWait?.Until || wait.Lagging != _loggedWait?.Lagging)
            ReportWait(wait, clocks);
        _loggedWait = wait;
        await pausing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);   // an exception would be most of the cost of a shutdown
        // If this machine's clock lags behind the cluster's, give up leadership, because another instance's clock may be correct. The pause
        // above avoids a busy loop when this is the only instance and is immediately reelected.
        if (wait.Lagging == LaggingClock.Instance && leadership.MayAct)
            await leadership.DisposeAsync().ConfigureAwait(false);
    }

    private async Task Attempt(JobStep.Attempt step, DateTimeOffset begun, JobStore store, Leadership leadership)
    {
        if (step.Skipped is { } skipped)
            ReportSkipped(skipped);
        var run = new ScheduledRun(step.Record.Pending!.Due, leadership, step.Record.Pending.Attempts);
        using var measured = new JobTelemetry.Attempt(job, run, time);
        using var late = new CancellationTokenSource(job.Options.Timeout ?? Timeout.InfiniteTimeSpan, time);
        var hasTimedOut = false;
        late.Token.UnsafeRegister(_ => TimeOut(), null);
        Begins(job.Name, run.DueTime, run.Attempt);

        // Use Task.Run, so that the timeout works even if the job blocks its thread.
        var token = leadership.CancellationToken;
        var running = Task.Run(() => RunJob(run), CancellationToken.None);
        await ((Task)running).WaitAsync(token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        // If the job was cancelled but is still running, record the interruption now. By the time the job stops, the lease may have ended
        // or the process may have been killed, and the attempt would look like a crash.
        var isStopping = !running.IsCompleted && !hasTimedOut;
        if (isStopping)
            await SaveInterruption(step, store, leadership).ConfigureAwait(false);
        await ((Task)running).WaitAsync(late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        var problem = running.IsCompleted ? await running.ConfigureAwait(false) : new OperationCanceledException(token);
        var now = begun + measured.Elapsed;
        try
        {
            // Save the outcome even during shutdown: only the end of the lease cancels these writes.
            if (problem is null)
            {
                measured.Complete();
                Completed(job.Name, run.DueTime, measured.Elapsed.TotalSeconds);
                await store.TrySave(job.Rules.Complete(step.Record, now), leadership.Handle.Ended).ConfigureAwait(false);
                return;
            }
            if (!leadership.MayAct && !hasTimedOut)
            {
                Interrupted(job.Name, run.DueTime, problem is OperationCanceledException ? null : problem);
                if (!isStopping)
                    await SaveInterruption(step, store, leadership).ConfigureAwait(false);
                return;
            }
            if (hasTimedOut)
                problem = new TimeoutException($"The attempt exceeded its timeout of {job.Options.Timeout}.", problem);
            measured.Fail(problem);
            Failed(job.Name, run.DueTime, run.Attempt, problem);
            await store.TrySave(job.Rules.Fail(step.Record, now), leadership.Handle.Ended).ConfigureAwait(false);
        }
        finally
        {
            await AwaitEnd(running, leadership).ConfigureAwait(false);
        }
        // The attempt failed. Give up leadership so that another instance retries it, because the failure may be specific to this machine.
        await leadership.DisposeAsync().ConfigureAwait(false);

        // A timeout cancels the job through the leadership's own cancellation token. No separate token is needed, because this instance
        // gives up leadership after any failed attempt.
        void TimeOut()
        {
            hasTimedOut = leadership.MayAct;
            leadership.StopWork();
        }
    }

    /// <summary>
    /// Records that the attempt was interrupted, so that it is not mistaken for a crash. The write fails if the lease has ended. Errors are
    /// ignored, because the caller must still wait for the job to stop.
    /// </summary>
    private static async Task SaveInterruption(JobStep.Attempt step, JobStore store, Leadership leadership)
    {
        Task saving = store.TrySave(JobRules.Interrupt(step.Record), leadership.Handle.Ended);
        await saving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>
    /// Runs the job in a new DI scope. Returns null on success, or the exception that describes its failure or cancellation.
    /// </summary>
    private async Task<Exception?> RunJob(ScheduledRun run)
    {
        _isJobRunning = true;
        try
        {
            var scope = services.CreateAsyncScope();
            await using var disposingScope = scope.ConfigureAwait(false);
            var service = (IScheduledJob)scope.ServiceProvider.GetRequiredService(job.Service);
            // Check the lease again just before starting. If this process was paused, another instance may have taken over and completed
            // the run.
            if (!run.Leadership.MayAct)
                return new OperationCanceledException(run.Leadership.CancellationToken);
            try
            {
                await service.RunAsync(run).ConfigureAwait(false);
            }
            finally
            {
                await run.Leadership.WaitForStopCallbacks().ConfigureAwait(false);   // they may use the scope's services
            }
            // Many jobs return normally when cancelled, with their work half done, so that does not count as success.
            return run.Leadership.MayAct ? null : new OperationCanceledException(run.Leadership.CancellationToken);
        }
        catch (Exception problem)
        {
            return problem;
        }
        finally
        {
            _isJobRunning = false;
            // Cancel any ResignAfter deadline that the job has set, so that it cannot fire after the attempt has ended.
            run.Leadership.ResignAfter(Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>
    /// Waits for the job's task to finish, even after a timeout, so that two attempts never overlap on this instance. Resigns if the task
    /// is still running after the grace period.
    /// </summary>
    private async Task AwaitEnd(Task running, Leadership leadership)
    {
        await running.WaitAsync(GracePeriod, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompleted)
            leadership.Resign(new TimeoutException($"{job.Name} is still running {GracePeriod.TotalSeconds} s after its timeout."));
        await running.ConfigureAwait(false);
    }

    private void ReportWait(JobStep.Wait wait, JobClocks clocks)
    {
        if (wait.Until is not { } until)
            return;
        if (wait.Lagging == LaggingClock.None)
            Waits(job.Name, until);
        else
            ClocksDisagree(job.Name, until, clocks.Instance, clocks.Ensemble);
    }

    private void ReportSkipped(SkippedRuns skipped)
    {
        JobTelemetry.CountSkipped(job, skipped.Count);
        Skips(job.Name, skipped.First, skipped.Last, job.Options.CatchUpLimit);
    }

    private void ReportGivenUp(PendingRun run)
    {
        JobTelemetry.CountGivenUp(job);
        GivesUp(job.Name, run.Due, run.Failures);
    }

    [LoggerMessage(61, LogLevel.Information, "{Job} follows the schedule {Schedule} starting at {Time:u}.")]
    private partial void ScheduleStarts(string job, ScheduleText schedule, DateTimeOffset time);

    [LoggerMessage(62, LogLevel.Information, "{Job} has a new schedule. It first catches up on the runs missed under {Schedule}.")]
    private partial void ScheduleEnds(string job, ScheduleText schedule);

    [LoggerMessage(63, LogLevel.Information, "{Job} is waiting until {Time:u}.")]
    private partial void Waits(string job, DateTimeOffset time);

    [LoggerMessage(64, LogLevel.Warning,
        "{Job} is waiting for both clocks to reach {Time:u}. This machine reads {InstanceTime:u}, the cluster {EnsembleTime:u}. " +
        "Correct whichever clock is wrong.")]
    private partial void ClocksDisagree(string job, DateTimeOffset time, DateTimeOffset instanceTime, DateTimeOffset ensembleTime);

    [LoggerMessage(65, LogLevel.Information, "{Job} is starting the run due at {DueTime:u}, attempt {Attempt}.")]
    private partial void Begins(string job, DateTimeOffset dueTime, int attempt);

    [LoggerMessage(66, LogLevel.Information, "{Job} completed the run due at {DueTime:u} in {Seconds:0.###} s.")]
    private partial void Completed(string job, DateTimeOffset dueTime, double seconds);

    [LoggerMessage(67, LogLevel.Warning, "{Job} was interrupted during the run due at {DueTime:u}. The next leader will repeat it.")]
    private partial void Interrupted(string job, DateTimeOffset dueTime, Exception? problem);

    [LoggerMessage(68, LogLevel.Error, "{Job} failed during the run due at {DueTime:u}, attempt {Attempt}.")]
    private partial void Failed(string job, DateTimeOffset dueTime, int attempt, Exception problem);

    [LoggerMessage(69, LogLevel.Error, "{Job} is abandoning the run due at {DueTime:u}, which failed ({Failures} in a row).")]
    private partial void GivesUp(string job, DateTimeOffset dueTime, int failures);

    [LoggerMessage(70, LogLevel.Warning, "{Job} is skipping the missed runs from {First:u} to {Last:u}: its CatchUpLimit is {Limit}.")]
    private partial void Skips(string job, DateTimeOffset first, DateTimeOffset last, int limit);

    [LoggerMessage(71, LogLevel.Error,
        "{Job} keeps stopping without a result during the run due at {DueTime:u}, so attempt {Attempt} counts as a failure. " +
        "Check whether the job crashes its process, for example by running out of memory.")]
    private partial void PresumedFailed(string job, DateTimeOffset dueTime, int attempt);
}
