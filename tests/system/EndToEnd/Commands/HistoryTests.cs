using System.Text.Json;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests <c>quorate history</c> against the data directory of a running server.</summary>
public sealed class HistoryTests
{
    [Fact(Timeout = 300_000)]
    public async Task History_lists_each_lock_holder_with_its_fencing_token_and_why_it_lost_the_lock()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new QuorateProcess(new Dictionary<string, string> { ["snapCount"] = "20" });
        await server.Start(cancel);
        var tokens = new List<long>();
        await using (var second = await QuorateSession.ConnectAsync(server.Endpoint, cancel))
        {
            await using (var first = await QuorateSession.ConnectAsync(server.Endpoint, cancel))
            {
                await using (var held = await first.Lock("/jobs/lock").AcquireAsync(cancellationToken: cancel))
                {
                    tokens.Add(held.FencingToken);
                    for (var i = 0; i < 50; i++)   // enough writes to trigger several snapshots
                        await second.SetDataAsync("/jobs", "x"u8.ToArray(), cancellationToken: cancel);
                }
                tokens.Add((await first.Lock("/jobs/lock").AcquireAsync(cancellationToken: cancel)).FencingToken);
            }
            tokens.Add((await second.Lock("/jobs/lock").AcquireAsync(cancellationToken: cancel)).FencingToken);
            var (code, output, errors) = await QuorateProcess.Run(cancel, "history", "/jobs/lock", "--dir", server.Data, "--json");
            Assert.True(code == 0, errors);
            var holders = output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => JsonDocument.Parse(line).RootElement).ToArray();
            Assert.Equal(tokens, holders.Select(static holder => long.Parse(holder.GetProperty("token").GetString()!, null)));
            Assert.Equal(
                ["released", "its session was closed", ""],
                holders.Select(static holder => holder.TryGetProperty("end", out var end) ? end.GetString() : ""));
        }
        var (_, events, _) = await QuorateProcess.Run(cancel, "history", "/jobs", "--dir", server.Data);
        Assert.Contains("created  /jobs/lock ", events, StringComparison.Ordinal);
        Assert.Contains("data set /jobs  by session 0x", events, StringComparison.Ordinal);
        Assert.Equal(1, (await QuorateProcess.Run(cancel, "history", "/jobs", "--dir", "/missing")).Code);
    }
}
