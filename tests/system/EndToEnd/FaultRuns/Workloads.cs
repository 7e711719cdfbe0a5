namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>Runs all client workloads of a fault-injection run: registers, locks, elections, sessions and watches.</summary>
internal sealed class Workloads(FaultyEnsemble ensemble, FaultOptions options, RecordedHistory history)
{
    /// <summary>The kinds of observations that a run must contain. Without them, a checker would pass without checking anything.</summary>
    public static readonly (string Name, Func<Observation, bool> Matches)[] Kinds =
    [
        ("reads", seen => seen is Access { Kind: AccessKind.Read or AccessKind.LocalRead }),
        ("writes", seen => seen is Access { Kind: AccessKind.Written }),
        ("locks", seen => seen is Tenure { Path: LeaseWorkload.LockPath }),
        ("leaderships", seen => seen is Tenure { Path: LeaseWorkload.ElectionPath }),
        ("guarded writes", seen => seen is GuardedWrite),
        ("ephemerals", seen => seen is Ephemeral),
        ("listings", seen => seen is Listing { Names.Count: > 0 }),
        ("reads after one-time events", seen => seen is WatchedRead { IsPersistent: false, Events: > 0 }),
        ("reads after persistent events", seen => seen is WatchedRead { IsPersistent: true, Events: > 0 }),
    ];

    private readonly RegisterWorkload _registers = new(history, options.Syncs);
    private readonly LeaseWorkload _leases = new(history);
    private readonly SessionWorkload _sessions = new(ensemble, history, arePongsConfirmed: !options.IsZooKeeper);
    private readonly WatchWorkload _watches = new(ensemble, history);

    /// <summary>Runs the clients until they are stopped.</summary>
    public Task Run(CancellationToken stop)
    {
        List<Task> clients = [InSessions("changer", only: null, (_, client, token) => WatchWorkload.Change(client, token), stop)];
        // Start one set of clients pinned to each member, so that both sides of a partition have clients, and one set (null) that can fail
        // over to any member.
        foreach (var only in (FaultyMember?[])[.. ensemble.Members, null])
        {
            var at = only is null ? "any" : $"{only.Id}";
            clients.Add(InSessions($"register@{at}", only, _registers.Step, stop));
            clients.Add(InSessions($"lock@{at}", only, _leases.Lock, stop));
            clients.Add(InSessions($"election@{at}", only, _leases.Lead, stop));
        }
        clients.Add(InSessions("lister", only: null, _sessions.List, stop));
        foreach (var number in Enumerable.Range(1, 3))
        {
            clients.Add(Repeat(token => _sessions.Own($"owner-{number}", SessionTimeout(), token), () => true, stop));
            clients.Add(Repeat(token => _watches.Watch($"watcher-{number}", isPersistent: number == 1, token), () => true, stop));
        }
        return Task.WhenAll(clients);
    }

    /// <summary>
    /// Waits until every workload has made progress, that is, until the history has a new observation for each entry in <c>Kinds</c>.
    /// </summary>
    public async Task AwaitProgress(CancellationToken cancel)
    {
        var since = history.Now;
        foreach (var (name, matches) in Kinds)
            await Attempts.Until("all clients make progress", _ =>
            {
                Attempts.Require(history.Observations.Any(seen => seen.Call > since && matches(seen)), $"There are no new {name}.");
                return Task.CompletedTask;
            }, cancel);
    }

    /// <summary>Reads all registers at each member, and waits until the sessions of the stopped clients have expired.</summary>
    public async Task ReadFinalState(CancellationToken cancel)
    {
        foreach (var member in ensemble.Members)
        {
            var (name, register) = ($"final@{member.Id}", 1);
            await Attempts.Until($"{member} shows the final state", async token =>
            {
                await using var client = await ensemble.Connect(member, FaultyEnsemble.LongSession, token);
                for (; register <= _registers.Count; register++)
                    await _registers.Read(name, client, register, AccessKind.Read, token);
                var left = (await _sessions.List(name, client, token)).Names;
                Attempts.Require(left.Count == 0, $"The ephemeral znodes {string.Join(' ', left)} of abandoned sessions remain.");
            }, cancel);
        }
    }

    /// <summary>
    /// Picks a random session timeout in milliseconds. Most are short, so that sessions expire during faults. Some are long, so that
    /// clients make progress even on a slow machine.
    /// </summary>
    private static int SessionTimeout() => Random.Shared.Next(4) == 0 ? 10_000 : Random.Shared.Next(2000, 4000);

    /// <summary>
    /// Runs <paramref name="step"/> in a loop until the run stops. Replaces the session whenever it expires, and also every 20 to 120
    /// seconds.
    /// </summary>
    private Task InSessions(
        string name, FaultyMember? only, Func<string, QuorateSession, CancellationToken, Task> step, CancellationToken stop) =>
        Repeat(async connecting =>
        {
            await using var client = await ensemble.Connect(only, SessionTimeout(), connecting);
            var end = history.Now + TimeSpan.FromSeconds(Random.Shared.Next(20, 120));
            await Repeat(token => step(name, client, token), () => !client.Ended.IsCompleted && history.Now < end, stop);
        }, () => true, stop);

    private static async Task Repeat(Func<CancellationToken, Task> step, Func<bool> continues, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested && continues())
        {
            await Attempts.Try(step, stop);
            await Task.Delay(Random.Shared.Next(200), CancellationToken.None);
        }
    }
}
