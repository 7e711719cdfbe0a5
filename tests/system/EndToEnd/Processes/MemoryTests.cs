using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// Tests that a server with a small heap rejects further data and watches instead of running out of memory, even after a restart.
/// </summary>
[Slow]
public sealed class MemoryTests
{
    private const long Memory = 300 << 20;
    private const int Megabyte = 1 << 20;
    private const int Timeout = 60_000;
    private const int QuotaExceeded = -125;
    private const int Persistent = 0, AddWatch = 106;

    private static readonly Dictionary<string, string> Settings = new(ServerSettings.LongSessions) { ["jute.maxbuffer"] = "1200000" };

    [Fact(Timeout = 600_000)]
    public async Task Writes_beyond_the_memory_budget_are_rejected_while_reads_and_deletes_continue()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new LimitedProcess(Settings, heap: Memory);
        var held = new Queue<string>();
        await server.Start(cancel);
        using (var client = await RawClient.Connect(server.Port, Timeout, cancel))
        {
            for (var i = 0; i < 273; i++)
                if (await Create(client, Path(0, i), cancel) is var error && error == 0)
                    held.Enqueue(Path(0, i));
                else
                    Assert.Equal(QuotaExceeded, error);
        }
        // Each znode holds 1 MiB. The memory budget for znodes is 5/12 of the heap that remains after the runtime's share, minus a reserve.
        Assert.InRange(held.Count, 100, 108);
        for (var round = 1; round <= 2; round++)
        {
            await server.Kill();
            await server.Start(cancel);
            using var client = await RawClient.Connect(server.Port, Timeout, cancel);
            foreach (var path in held)
                Assert.Equal(Megabyte, (await client.Get(path, cancel)).Data.Length);
            Assert.Equal(QuotaExceeded, await Create(client, "/more", cancel));
            Assert.Equal(0, (await client.Delete(held.Dequeue(), cancel)).Error);
            held.Enqueue(Path(round, 0));
            Assert.Equal(0, await Create(client, Path(round, 0), cancel));
        }
    }

    [Fact(Timeout = 600_000)]
    public async Task Watches_that_exceed_the_memory_budget_are_rejected_without_a_crash()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new LimitedProcess(Settings, heap: Memory);
        await server.Start(cancel);
        using var other = await RawClient.Connect(server.Port, Timeout, cancel);
        Assert.Equal(0, (await other.Create("/a", [], Persistent, cancel)).Error);
        for (var round = 0; round < 3; round++)
        {
            using var client = await RawClient.Connect(server.Port, Timeout, cancel);
            var error = 0;
            for (var i = 0; i < 273 && error == 0; i++)
            {
                var watch = new JuteBytes().Text(Path(round, i) + new string('x', Megabyte)).Int(0);
                error = (await client.Call(AddWatch, watch, cancel)).Error;
                // Keep the other client's session alive, since on a slow machine this loop outlasts its timeout.
                await other.Exists("/a", cancel);
            }
            Assert.Equal((int)ErrorCode.SystemError, error);
            Assert.Equal(0, (await other.Watch("/a", cancel)).Error);
        }
        Assert.True(await server.Prints("exceeds quorate.maxClientBytes", TimeSpan.FromSeconds(30), cancel), server.Output);
    }

    [Theory(Timeout = 600_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Unread_replies_and_incomplete_requests_do_not_affect_other_clients(bool reads)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = new LimitedProcess(Settings, heap: Memory);
        await server.Start(cancel);
        using var client = await RawClient.Connect(server.Port, Timeout, cancel);
        for (var i = 0; await Create(client, Path(0, i), cancel) == 0; i++)
            Assert.True(i < 200);
        var request = reads
            ? new JuteBytes().Int(7).Int(4).Text(Path(0, 0)).Bool(false).ToFrame()
            : [0, 0x10, 0, 0, .. new byte[Megabyte - 1]];
        var others = new List<Socket>();
        try
        {
            for (var i = 0; i < 200; i++)
            {
                var other = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                others.Add(other);
                await other.ConnectAsync(IPAddress.Loopback, server.Port, cancel);
                await other.SendAsync(
                    new JuteBytes().Int(0).Long(0).Int(Timeout).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(), cancel);
                for (var times = reads ? 50 : 1; times > 0; times--)
                    await Ignoring(other.SendAsync(request.AsMemory(), cancel).AsTask());
                Assert.Equal(Megabyte, (await client.Get(Path(0, 0), cancel)).Data.Length);
            }
        }
        finally
        {
            others.ForEach(static other => other.Dispose());
        }
        Assert.DoesNotContain("OutOfMemory", server.Output, StringComparison.Ordinal);
        Assert.Equal(0, await server.Terminate(cancel));
    }

    /// <summary>Awaits a send, and ignores the error if the server has closed the connection.</summary>
    private static async Task Ignoring(Task<int> sending)
    {
        try
        {
            await sending;
        }
        catch (SocketException)
        {
            // The server has closed the connection.
        }
    }

    private static async Task<int> Create(RawClient client, string path, CancellationToken cancel) =>
        (await client.Create(path, new byte[Megabyte], Persistent, cancel)).Error;

    private static string Path(int round, int number) => string.Create(CultureInfo.InvariantCulture, $"/data-{round}-{number}");
}
