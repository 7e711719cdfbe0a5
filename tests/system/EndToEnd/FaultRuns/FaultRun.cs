using Xunit.Sdk;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// A fault-injection run: clients use a cluster while faults are injected, and their recorded history is then checked for consistency
/// violations.
/// </summary>
internal static class FaultRun
{
    /// <summary>
    /// Performs the run and returns its failures: the error that aborted it, if any, and the shortest example of each violated rule. An
    /// empty list means that the run passed.
    /// </summary>
    public static async Task<List<string>> Run(FaultOptions options, Action<string> print, CancellationToken cancel)
    {
        if (options.IsZooKeeper)
            Tools.NeedZooKeeper();
        Directory.CreateDirectory(options.Output);
        var history = new RecordedHistory(print);
        history.Note($"{options.Members} members of {options.Server ?? "quorate"}, seed {options.Seed}, {DateTime.UtcNow:O}");
        print($"The history and the logs are in {options.Output}. A star marks the leader.");
        var (faults, failure) = await Record(options, history, cancel);

        var observations = history.Observations.OrderBy(seen => seen.Call).ToList();
        await File.WriteAllLinesAsync(Path.Combine(options.Output, "history.txt"), observations.Select(seen => $"{seen}"), cancel);
        List<string> findings = failure is null ? [] : [failure];
        foreach (var rule in Anomaly.FindAll(observations).GroupBy(anomaly => anomaly.Rule))
            findings.Add($"{rule.MinBy(anomaly => anomaly.History.Count)}\nCases of this kind: {rule.Count()}");
        print(string.Join(", ", Workloads.Kinds.Select(kind => $"{observations.Count(kind.Matches)} {kind.Name}"))
            + $", {observations.Count(seen => seen is Access { Kind: AccessKind.Unknown })} writes without a reply");
        print($"RESULT: {(findings.Count == 0 ? "clean" : "FAILED")}, {history.Now.TotalMinutes:F1} minutes, {faults} faults, "
            + $"{observations.Count(seen => seen is not Note)} observations");
        return findings;
    }

    private static async Task<(int Faults, string? Failure)> Record(FaultOptions options, RecordedHistory history, CancellationToken cancel)
    {
        await using var ensemble = new FaultyEnsemble(options, history);
        await ensemble.Start(cancel);
        var workloads = new Workloads(ensemble, options, history);
        var injector = new FaultInjector(ensemble, options, history, cancel);
        using var stop = new CancellationTokenSource();
        var clients = workloads.Run(stop.Token);
        try
        {
            await workloads.AwaitProgress(cancel);
            await injector.Run();
            await workloads.AwaitProgress(cancel);
            await StopClients();
            await workloads.ReadFinalState(cancel);
            return (injector.Count, null);
        }
        catch (Exception failure) when (failure is XunitException or TimeoutException)
        {
            // Return the failure instead of throwing it, so that the history recorded so far is still checked. It may reveal the cause.
            return (injector.Count, failure.Message);
        }
        finally
        {
            await StopClients();
        }

        async Task StopClients()
        {
            await stop.CancelAsync();
            await clients.WaitAsync(Attempts.TestTimeout, CancellationToken.None);
        }
    }
}
