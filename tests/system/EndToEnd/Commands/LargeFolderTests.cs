using System.Diagnostics;
using System.Text;
using System.Text.Json;
using static System.StringComparison;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests that <c>inspect</c> and <c>history</c> print more than their heap can hold.</summary>
[Slow]
public sealed class LargeFolderTests
{
    private const string HeapLimit = "4000000";   // 64 MiB, in hexadecimal

    [Fact(Timeout = 300_000)]
    public async Task Inspect_streams_the_tree()
    {
        const int Znodes = 60_000;
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        await using (var client = await Connect(server, cancel))
            foreach (var numbers in Enumerable.Range(0, Znodes).Chunk(5000))
                await numbers.Aggregate(client.Transaction(), static (all, n) => all.Create($"/znode{n}")).CommitAsync(cancel);
        await server.Kill();

        Assert.Equal(Znodes, await CountLines(["inspect", server.Data, "--tree"], static line => line.StartsWith("  /znode", Ordinal)));
        Assert.Equal(Znodes, await CountLines(
            ["inspect", server.Data, "--tree", "--json"], static line => line.StartsWith("      \"path\": \"/znode", Ordinal)));
    }

    [Fact(Timeout = 300_000)]
    public async Task History_streams_every_version_whole()
    {
        const int Versions = 200, Bytes = 500_000;
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(cancel);
        await using var client = await Connect(server, cancel);
        await using var held = await client.Lock("/lock").AcquireAsync(cancellationToken: cancel);
        await client.CreateAsync("/lock/state", new byte[Bytes], cancellationToken: cancel);
        for (var version = 1; version <= Versions; version++)
            await client.SetDataAsync("/lock/state", Encoding.ASCII.GetBytes($"{version}".PadRight(Bytes)), -1, cancel);

        var next = 1;
        Assert.Equal(Versions, await CountLines(["history", "/lock", "--dir", server.Data, "--events", "--json"], line =>
        {
            var change = JsonElement.Parse(line);
            return change.GetProperty("event").ValueEquals("data set")
                && change.GetProperty("data").ValueEquals($"{next++}".PadRight(Bytes));
        }));
        var token = $"{held.FencingToken}";
        Assert.Equal(1, await CountLines(["history", "/lock", "--dir", server.Data], line => line.Contains(token, Ordinal)));
    }

    private static ValueTask<QuorateSession> Connect(QuorateProcess server, CancellationToken cancel) => QuorateSession.ConnectAsync(
        new QuorateOptions { ConnectionString = server.Endpoint, SessionTimeout = TimeSpan.FromMinutes(1) }, cancel);

    private static async Task<int> CountLines(string[] arguments, Func<string, bool> counts)
    {
        var cancel = TestContext.Current.CancellationToken;
        var start = Tools.StartOf(QuorateProcess.DefaultProgram, arguments);
        start.Environment["DOTNET_GCHeapHardLimit"] = HeapLimit;
        using var process = Process.Start(start)!;
        var errors = process.StandardError.ReadToEndAsync(cancel);
        var count = 0;
        while (await process.StandardOutput.ReadLineAsync(cancel) is { } line)
            count += counts(line) ? 1 : 0;
        await process.WaitForExitAsync(cancel);
        Assert.True(process.ExitCode == 0, await errors);
        return count;
    }
}
