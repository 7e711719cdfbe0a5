namespace Quorate.Cli.Chaos;

/// <summary>The script of a fault-free run. It records the baseline behavior, and rejects a program that cannot be tested.</summary>
/// <param name="run">The run.</param>
/// <param name="warmUp">How long to wait between the instances becoming idle and the first stage.</param>
internal sealed class CleanScript(Run run, TimeSpan warmUp)
{
    private static readonly TimeSpan ObservationTime = TimeSpan.FromSeconds(3), ActsLimit = TimeSpan.FromSeconds(30);

    /// <summary>
    /// <c>QueueLimit</c> caps how long each stage of the run is observed to measure how often the program queues for a lock.
    /// <c>QueueInterval</c> is the polling interval.
    /// </summary>
    private static readonly TimeSpan QueueLimit = TimeSpan.FromSeconds(13), QueueInterval = TimeSpan.FromSeconds(1);

    private readonly List<IReadOnlyList<Sample>> _stages = [];

    private RunLog Log => run.Log;

    /// <summary>
    /// Performs the fault-free run and returns its observations, or null if something unplanned, such as a stall, invalidated the run.
    /// </summary>
    /// <exception cref="StartRefusedException">The program cannot be tested with these options.</exception>
    public async Task<CleanRun?> Perform(CancellationToken cancel)
    {
        await run.Perform(Script, cancel);
        if (Log.Disturbance is not null)
            return null;
        if (Log.Overlap is not null)
            throw new StartRefusedException(
                "Two instances acted at the same time, even without a fault. Check that the program does its work only after acquiring the "
                + "lock, and that --acts matches only lines printed while the lock is held.\n"
                + ChaosReport.Format(Story.Tell(Log.Events)));
        return new(Log.Events, _stages);
    }

    private async Task Script()
    {
        foreach (var instance in run.Instances)
            await Start(instance);
        await Task.Delay(warmUp, run.Ending);
        await Observe();
        while (run.Remaining.Count > 1)
        {
            await run.Close(await run.KillHolder(Log.Now - _stages[^1][0].At));
            await run.UntilQuiet();
            await Observe();
        }
    }

    private async Task Start(Instance instance)
    {
        instance.Start();
        await run.Until(() => Log.Connected.Contains(instance.Number) || instance.HasExited, Run.StartLimit);
        if (!Log.Connected.Contains(instance.Number))
        {
            var what = instance.HasExited ? "exited before it connected" : $"did not connect within {Run.StartLimit.TotalSeconds} s";
            throw new StartRefusedException(
                $"Instance {instance.Number} {what}. The program must stay in the foreground and read the server address from "
                + $"QUORATE_SERVER or from {{server}} on its command line. {instance.Output}");
        }
        if (run.Options.Ready is not null && !await UntilUnlessFailed(() => instance.IsReady, Run.StartLimit))
            throw new StartRefusedException(
                $"--ready matched no output from instance {instance.Number} within {Run.StartLimit.TotalSeconds} s. "
                + $"Choose a line that every instance prints, even while waiting its turn. {instance.Output}");
        await run.UntilQuiet();
    }

    private async Task Observe()
    {
        var first = await run.NextSample();
        await UntilUnlessFailed(() => Log.Now >= first.At + ObservationTime, ObservationTime);
        bool HasActed() => Log.Events.Count(each => each is RunEvent.Acted && each.At >= first.At) >= CleanRun.ActsNeeded;
        var lacksActs = run.Options.Acts is not null && !await UntilUnlessFailed(HasActed, ActsLimit);
        // Require output that matches --acts only while at most one instance has been stopped. With more stopped, a program that needs a
        // quorum of its own instances may correctly do nothing.
        if (lacksActs && _stages.Count <= 1)
            throw new StartRefusedException($"{WhyNoActs()} {run.Remaining[0].Output}");
        await run.NextSample();
        List<Sample> Stage() => [.. run.Samples.Where(sample => sample.At >= first.At)];
        while (Log.Now < first.At + QueueLimit && new CleanRun(Log.Events, [.. _stages, Stage()]).MayShowMoreQueues())
            await UntilUnlessFailed(static () => false, QueueInterval);
        _stages.Add(Stage());
    }

    private string WhyNoActs()
    {
        var limit = $"{ActsLimit.TotalSeconds} s";
        if (_stages.Count > 0)
            return $"No instance took over within {limit} after instance {Log.Stopped.Single()} was stopped, even without a fault.";
        return Log.Events.Any(static each => each is RunEvent.Acted)
            ? $"--acts matched fewer than {CleanRun.ActsNeeded} lines in {limit}. Choose a line that the holder prints repeatedly."
            : $"--acts matched no output within {limit}. Check the pattern, and make sure the program flushes each line.";
    }

    private async Task<bool> UntilUnlessFailed(Func<bool> condition, TimeSpan limit)
    {
        var holds = await run.Until(() => Log.Failure is not null || condition(), limit);
        if (Log.Failure is not { } exit)
            return holds;
        throw new StartRefusedException(
            $"Instance {exit.Instance} exited with code {exit.Code}, even without a fault. {run.Instances[exit.Instance - 1].Output}");
    }
}
