using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Kills a server with kill -9 at fifty random moments. All acknowledged writes must be there, sessions must stay open, and ephemeral
/// znodes must exist exactly as long as their sessions.
/// </summary>
[Slow]
public sealed class KillNineTests
{
    private const int Rounds = 50;
    private const int Writers = 4;
    private const int LongTimeout = 60_000;
    private const int ShortTimeout = 5_000;

    private static readonly IReadOnlyDictionary<string, string> Settings = ServerSettings.LongSessions;

    [Fact(Timeout = 640_000)]
    public async Task Nothing_acknowledged_is_lost_when_the_process_is_killed()
    {
        await using var server = new QuorateProcess(Settings);
        await KillAndVerify(server, Rounds, TestContext.Current.CancellationToken);
    }

    /// <summary>
    /// Validates the kill -9 test itself by running it against the real ZooKeeper. It uses only a few rounds, because ZooKeeper is slow to
    /// start.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task ZooKeeper_also_loses_no_acknowledged_write_when_it_is_killed()
    {
        Tools.NeedZooKeeper();
        await using var server = new ZooKeeperProcess(Settings);
        await KillAndVerify(server, rounds: 3, TestContext.Current.CancellationToken);
    }

    private static async Task KillAndVerify(ServerProcess server, int rounds, CancellationToken cancel)
    {
        var chance = new Random(TestSeed.Value);
        var writers = Enumerable.Range(1, Writers).Select(n => new Writer($"/w{n}", LongTimeout, new Random(chance.Next()))).ToList();
        var abandoned = new List<AbandonedSession>();
        var up = Stopwatch.StartNew();
        await server.Start(cancel);
        foreach (var writer in writers)
            await writer.Open(server.Port, cancel);
        for (var round = 0; round < rounds; round++)
        {
            if (round % 10 == 0)
                abandoned.Add(await AbandonedSession.Create(server.Port, $"/abandoned-{round}", ShortTimeout, cancel));
            var writing = writers.Select(writer => writer.WriteUntilBroken(cancel)).ToList();
            await Task.Delay(chance.Next(20, 250), cancel);
            await Writer.Progress(writers, writing, round + 2, cancel);
            await server.Kill();
            await Task.WhenAll(writing);
            abandoned.ForEach(session => session.RecordUptime(up.Elapsed));
            if (chance.Next(5) == 0)
                await KillWhileStarting(server, chance, cancel);
            up.Restart();
            await RestartAndVerify(server, writers, abandoned, up, cancel);
        }
        Assert.All(writers, writer => Assert.True(writer.Acknowledged > rounds, $"only {writer.Acknowledged} writes in {rounds} rounds"));
        using var observer = await RawClient.Connect(server.Port, LongTimeout, cancel);
        foreach (var session in abandoned)
            await session.VerifyExpires(server.Port, observer, cancel);
    }

    private static async Task KillWhileStarting(ServerProcess server, Random chance, CancellationToken cancel)
    {
        server.Launch();
        await Task.Delay(chance.Next(300), cancel);
        await server.Kill();
    }

    private static async Task RestartAndVerify(
        ServerProcess server, List<Writer> writers, List<AbandonedSession> abandoned, Stopwatch up, CancellationToken cancel)
    {
        await server.Start(cancel);
        using var observer = await RawClient.Connect(server.Port, LongTimeout, cancel);
        foreach (var session in abandoned)
            await session.VerifyAlive(observer, up, cancel);
        foreach (var writer in writers)
            await writer.Verify(server.Port, cancel);
        await observer.Close(cancel);
    }
}
