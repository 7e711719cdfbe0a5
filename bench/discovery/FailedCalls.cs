using System.CommandLine;

namespace Quorate.Bench.Discovery;

/// <summary>
/// A service discovery benchmark that counts the failed calls to a service while its instances or the Quorate registry fail or restart.
/// </summary>
internal static class FailedCalls
{
    /// <summary>
    /// How long to keep measuring after a fault. It exceeds the instances' session timeout, so that the registry has time to react.
    /// </summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(20);

    public static Task<int> Run(string[] arguments)
    {
        var quorate = VerbOptions.Quorate();
        var outage = VerbOptions.Number("--outage-seconds", 300);
        var port = VerbOptions.Number("--first-port", 23100);
        var only = new Option<string>("--only") { Description = "A part of the names of the situations.", DefaultValueFactory = _ => "" };
        var command = new Command("discovery", "Exit code 1 if HttpClient loses a call that it could have saved.")
        {
            quorate, outage, port, only,
        };
        command.SetAction(async (parsed, cancel) =>
        {
            if (Fleet.HAProxy is null)
            {
                await Console.Error.WriteLineAsync("haproxy is not installed. On Debian: apt-get install haproxy");
                return 2;
            }
            // The long outage runs in parallel with the other situations, which run sequentially.
            using var twoAtOnce = new SemaphoreSlim(2);
            var rows = Situations(TimeSpan.FromSeconds(parsed.GetValue(outage)))
                .Where(situation => situation.Name.Contains(parsed.GetValue(only)!, StringComparison.Ordinal))
                .Select(async (situation, index) =>
                {
                    await twoAtOnce.WaitAsync(cancel);
                    try
                    {
                        await using var fleet = new Fleet(parsed.GetValue(quorate)!.FullName, parsed.GetValue(port) + (20 * index), cancel);
                        await fleet.Start();
                        await situation.Disturb(fleet);
                        return (situation.Name, Result: await fleet.Finish());
                    }
                    finally
                    {
                        twoAtOnce.Release();
                    }
                });
            var results = await Task.WhenAll(rows);
            Console.WriteLine("| situation | calls | HttpClient: failed | of these avoidable | HAProxy: failed | instances in use |");
            Console.WriteLine("|---|---:|---:|---:|---:|---:|");
            foreach (var (name, (calls, failed, avoidable, proxyFailed, inUse)) in results)
                Console.WriteLine($"| {name} | {calls} | {failed} | {avoidable} | {proxyFailed} | {inUse} |");
            return results.Any(static row => row.Result.Avoidable > 0) ? 1 : 0;
        });
        return command.Parse(arguments).InvokeAsync();
    }

    private static (string Name, Func<Fleet, Task> Disturb)[] Situations(TimeSpan outage) =>
    [
        ($"the ensemble is away for {outage.TotalSeconds} s", async fleet =>
        {
            await fleet.KillEnsemble();
            await fleet.Wait(outage);
            fleet.StartEnsemble();
            await fleet.Wait(Aftermath);
        }),
        ("a rolling deployment", static async fleet =>
        {
            for (var old = 0; old < Fleet.Size; old++)
            {
                await fleet.StartInstance();
                await fleet.StopInstance(old);
            }
            await fleet.Wait(TimeSpan.FromSeconds(3));
        }),
        ("kill -9 of one of two", static async fleet =>
        {
            await Task.WhenAll(fleet.StopInstance(2), fleet.StopInstance(3));
            await fleet.KillInstance(0);
            await fleet.Wait(Aftermath);
        }),
        ("one hangs, and stays registered", static async fleet =>
        {
            await fleet.Hang(0);
            await fleet.Wait(Aftermath);
        }),
        ("one is not ready, and answers 503", static async fleet =>
        {
            await fleet.Tell(0, OrdersInstance.NotReadyPath);
            await fleet.Wait(Aftermath);
        }),
        ("half are cut from the ensemble only", static async fleet =>
        {
            fleet.CutHalf();
            await fleet.Wait(2 * Aftermath);
        }),
        ("a caller starts during an outage", static async fleet =>
        {
            await fleet.KillEnsemble();
            await fleet.RestartCallers();
            await fleet.Wait(Aftermath);
        }),
    ];
}
