using System.Net;
using System.Net.Sockets;
using System.Text;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that many misbehaving clients cost the server a bounded amount of memory, and that it keeps serving other clients.
/// </summary>
[Slow]
[Collection("alone")]
public sealed class FloodTests : IDisposable
{
    private const int BigBytes = 100_000;

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    /// <summary>
    /// The bound covers all that the server holds for a client that does not read: its unsent replies, its unprocessed requests, and the
    /// few further replies that flow control allows.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Clients_that_never_read_replies_cost_less_than_a_megabyte_each(bool eager, bool behindAWrite)
    {
        const int Clients = 100;
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Limits = options.Limits with { ConnectionsPerAddress = 0 } });
        using var good = await RawClient.Connect(server.Port, 30_000, Cancel);
        await good.Create("/big", new byte[BigBytes], 0, Cancel);
        var first = behindAWrite ? new JuteBytes().Int(1000).Int(2).Text("/none").Int(-1).ToFrame() : null;
        // Warm up with one such client, so that the one-time growth of the server's shared buffers is not measured.
        using (var one = await NonReadingClient.Ask(server.Port, "/big", Cancel, eager, first: first))
            await Busy(good);
        var before = GC.GetTotalMemory(forceFullCollection: true);

        var stalled = new List<NonReadingClient>();
        for (var i = 0; i < Clients; i++)
            stalled.Add(await NonReadingClient.Ask(server.Port, "/big", Cancel, eager, first: first));
        await Quiet(stalled);
        await Busy(good);
        Assert.InRange((GC.GetTotalMemory(forceFullCollection: true) - before) / Clients, long.MinValue, 1 << 20);
        stalled.ForEach(client => client.Dispose());
    }

    [Fact]
    public async Task Abruptly_closed_connections_disappear_from_the_servers_connection_list()
    {
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Limits = options.Limits with { ConnectionsPerAddress = 0 } });
        using var good = await RawClient.Connect(server.Port, 30_000, Cancel);
        await good.Create("/big", new byte[BigBytes], 0, Cancel);
        for (var round = 0; round < 20; round++)
        {
            var sockets = new List<Socket>();
            for (var i = 0; i < 20; i++)
            {
                sockets.Add(new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
                await sockets[^1].ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
                await sockets[^1].SendAsync(new byte[i % 4], Cancel);
            }
            sockets.ForEach(static socket => socket.Dispose());
            var stalled = await NonReadingClient.Ask(server.Port, "/big", Cancel, eager: round % 2 == 0);
            await Task.Delay(10, Cancel);
            stalled.Dispose();
            Assert.Equal(0, (await good.Exists("/", Cancel)).Error);
        }
        // Wait until the cons command lists only two connections: the well-behaved client's, and the one that sent cons.
        for (var begun = Environment.TickCount64;
            await Word(server.Port, "cons") is var listed && listed.TrimEnd().Count(c => c == '\n') > 1;)
        {
            Assert.True(Environment.TickCount64 - begun < 60_000, listed);
            await Task.Delay(20, Cancel);
        }
    }

    private static async Task Busy(RawClient good)
    {
        for (var i = 0; i < 200; i++)
        {
            Assert.Equal(0, (await good.Exists("/big", Cancel)).Error);
            Assert.Equal(0, (await good.Set("/big", new byte[BigBytes], Cancel)).Error);
        }
    }

    /// <summary>
    /// Waits until none of the given clients can send any more, which shows that the server has stopped reading from them.
    /// </summary>
    private static async Task Quiet(List<NonReadingClient> clients)
    {
        long before, now = -1;
        do
        {
            await Task.Delay(300, Cancel);
            (before, now) = (now, clients.Sum(static client => client.Sent));
        }
        while (now != before);
    }

    private static async Task<string> Word(int port, string word)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, Cancel);
        await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(word), Cancel);
        using var answer = new StreamReader(client.GetStream());
        return await answer.ReadToEndAsync(Cancel);
    }
}
