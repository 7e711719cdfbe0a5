using System.Diagnostics;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Sends SIGTERM to a server while some clients are writing and others are not reading their replies. The server must shut down cleanly and
/// promptly, and must lose no acknowledged write.
/// </summary>
[Slow]
public sealed class StopUnderLoadTests
{
    private const int Rounds = 3;
    private const int Timeout = 60_000;

    private static readonly TimeSpan Seconds = TimeSpan.FromSeconds(60);
    private static readonly IReadOnlyDictionary<string, string> Settings = ServerSettings.LongSessions;

    [Fact(Timeout = 300_000)]
    public async Task Nothing_acknowledged_is_lost_when_the_server_is_stopped()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(Settings);
        await server.Start(cancel);
        var writers = Enumerable.Range(1, 6).Select(n => new Writer($"/w{n}", Timeout, new Random(n))).ToList();
        foreach (var writer in writers)
            await writer.Open(server.Port, cancel);
        for (var round = 0; round < Rounds; round++)
        {
            var stalled = new List<NonReadingClient>();
            for (var i = 0; i < 5; i++)
                stalled.Add(await NonReadingClient.Ask(server.Port, "/zookeeper", cancel));
            var writing = writers.Select(writer => writer.WriteUntilBroken(cancel)).ToList();
            await Task.Delay(500, cancel);
            await Writer.Progress(writers, writing, round + 1, cancel);
            var begun = Stopwatch.GetTimestamp();
            Assert.Equal(0, await server.Terminate(cancel));
            Assert.True(Stopwatch.GetElapsedTime(begun) < Seconds, $"it took {Stopwatch.GetElapsedTime(begun)}:\n{server.Output}");
            await Task.WhenAll(writing);
            stalled.ForEach(client => client.Dispose());
            Assert.Contains("Stopped.", server.Output, StringComparison.Ordinal);
            await server.Start(cancel);
            foreach (var writer in writers)
                await writer.Verify(server.Port, cancel);
        }
        Assert.All(writers, writer => Assert.True(writer.Acknowledged >= Rounds, $"only {writer.Acknowledged} writes"));
    }
}
