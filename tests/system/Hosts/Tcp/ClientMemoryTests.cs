using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests the limits on the memory that the TCP host and its sockets hold for clients. The server must close the connections that exceed
/// them and log why, while other clients' reads, deletes and pings still succeed.
/// </summary>
public sealed class ClientMemoryTests : IDisposable
{
    private const int GetData = 4, SetData = 5, Ping = 11, AddWatch = 106;
    private const int Recursive = 1;
    private const int Clients = 8, Herd = 56;
    private const int Length = 1_000_000;
    private const string SocketsAreFull = "client sockets are using too much memory in total (quorate.maxClientBytes)";

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();
    private readonly List<Socket> _greedy = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _greedy.ForEach(static socket => socket.Dispose());
        _folder.Dispose();
    }

    [Fact]
    public async Task Incomplete_requests_use_a_limited_amount_of_memory()
    {
        await using var server = await Start(4 << 20);
        using var other = await Other(server);
        for (var i = 0; i < Clients; i++)
        {
            var socket = await Greedy(server);
            await Send(socket, new JuteBytes().Buffer(new byte[Length]).ToArray().AsMemory(..Length));
        }
        await _log.Has("partially received requests are using too much memory in total (quorate.maxClientBytes)", Cancel);
        await GoesOn(other);

        // The incomplete requests still fill the memory budget. The server must close their connections to make room for this large,
        // complete request.
        Assert.Equal(0, (await other.Create("/large", new byte[Length], 0, Cancel)).Error);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(Herd)]
    public async Task Slow_readers_are_all_served_even_if_their_replies_together_exceed_the_memory_budget(int znodes)
    {
        await using var server = await Start(16 << 20, patience: TimeSpan.FromMinutes(10));
        using var other = await Other(server);
        var replyBytes = await AskWithoutReading(server, other, znodes);
        await GoesOn(other);
        await Task.WhenAll(_greedy.Select(socket => QuorateServerTests.Exactly(socket, new byte[replyBytes])));
    }

    [Slow]
    [Fact]
    public async Task Clients_that_never_read_their_replies_are_disconnected_to_free_memory_for_one_that_does()
    {
        await using var server = await Start(24 << 20, patience: TimeSpan.FromSeconds(8));
        using var other = await Other(server);
        await AskWithoutReading(server, other, znodes: Herd);
        Assert.Equal(Length, (await other.Get("/0", Cancel)).Data.Length);
        await _log.Has("it is not reading", Cancel);
        await GoesOn(other);
    }

    /// <summary>
    /// Watch events are generated even for a client that has stopped reading, so without a limit they could exhaust the server's memory.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(Clients)]
    public async Task A_client_that_does_not_read_its_watch_events_is_disconnected_to_bound_memory(int clients)
    {
        await using var server = await Start(4 << 20);
        using var other = await Other(server);
        var path = "/" + new string('x', 100_000);
        Assert.Equal(0, (await other.Create(path, [], 0, Cancel)).Error);
        for (var i = 0; i < clients; i++)
        {
            var watcher = await Greedy(server);
            await Send(watcher, new JuteBytes().Int(1).Int(AddWatch).Text("/").Int(Recursive).ToFrame());
            // The first byte of the reply shows that the watch is set.
            await QuorateServerTests.Exactly(watcher, new byte[1]);
        }
        for (var i = 0; !_log.All.Any(static line => line.Contains("it is not reading", StringComparison.Ordinal)); i++)
        {
            Assert.True(i < 100, "the server keeps all events");
            Assert.Equal(0, (await other.Set(path, [], Cancel)).Error);
        }
        await GoesOn(other);
    }

    /// <summary>
    /// The replies are small enough to fit entirely into the sockets' send buffers. The server process then buffers nothing, so only socket
    /// memory can exceed the budget.
    /// </summary>
    [Fact]
    public async Task Unsent_replies_in_socket_buffers_count_toward_the_client_budget()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells what a socket holds");
        await using var server = await Start(2 << 20, patience: TimeSpan.FromMinutes(10), frameBytes: 64 << 10);
        using var other = await Other(server);
        Assert.Equal(0, (await other.Create("/small", new byte[15_000], 0, Cancel)).Error);
        var read = new JuteBytes().Int(1).Int(GetData).Text("/small").Bool(false).ToFrame();
        for (var i = 0; i < Herd; i++)
            await Send(await Greedy(server), (byte[])[.. read, .. read]);
        await _log.Has(SocketsAreFull, Cancel);
        await GoesOn(other);
    }

    /// <summary>
    /// The clients send requests but never read replies, so the server pauses them and their requests pile up in the socket receive
    /// buffers. To stay within its memory budget, the server may give only a few of them a large buffer.
    /// </summary>
    [Fact]
    public async Task Unread_requests_in_socket_buffers_are_bounded()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells what a socket holds");
        const int Budget = 8 << 20;
        await using var server = await Start(Budget, patience: TimeSpan.FromMinutes(10), frameBytes: 64 << 10);
        using var other = await Other(server);
        var read = new JuteBytes().Int(1).Int(GetData).Text("/kept").Bool(false).ToFrame();
        var reads = Enumerable.Repeat(read, 50_000).SelectMany(static frame => frame).ToArray();
        for (var i = 0; i < Herd; i++)
            _ = Send(await Greedy(server), reads);
        var unread = 0L;
        for (var before = -1L; unread == 0 || unread != before; await Task.Delay(200, Cancel))
            (before, unread) = (unread, UnreadBytes(server.Port));
        Assert.InRange(unread, 1, Budget / 2 + Herd * 2 * SystemBuffers.SmallReceiveBytes);
        Assert.DoesNotContain(_log.All, static line => line.Contains(SocketsAreFull, StringComparison.Ordinal));
        await GoesOn(other);

        // Sums the receive queues of the sockets on the given port. In /proc/net/tcp, the second column is the local address, and the fifth
        // is tx_queue:rx_queue in hexadecimal.
        static long UnreadBytes(int port) => File.ReadLines("/proc/net/tcp")
            .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(columns => columns[1].EndsWith($":{port:X4}", StringComparison.Ordinal))
            .Sum(static columns => Convert.ToInt64(columns[4].Split(':')[1], 16));
    }

    [Fact]
    public async Task Writers_paused_by_backpressure_are_not_disconnected()
    {
        const int Writes = 200, ReplyBytes = 4 + 16 + 68;
        await using var server = await Start(8 << 20, patience: TimeSpan.FromMinutes(10), frameBytes: 64 << 10);
        using var other = await Other(server);
        var write = new JuteBytes().Int(1).Int(SetData).Text("/kept").Buffer(new byte[2000]).Int(-1).ToFrame();
        var writes = Enumerable.Repeat(write, Writes).SelectMany(static frame => frame).ToArray();
        var writers = new List<Socket>();
        for (var i = 0; i < Herd; i++)
            writers.Add(await Greedy(server));
        await Task.WhenAll(writers.SelectMany(writer =>
            (Task[])[Send(writer, writes), QuorateServerTests.Exactly(writer, new byte[Writes * ReplyBytes])]));
    }

    private async Task<RunningServer> Start(long budget, TimeSpan? patience = null, int? frameBytes = null) => await RunningServer.Start(
        _folder.Path, Cancel, options => options with
        {
            Limits = options.Limits with { ClientBytes = budget, FrameBytes = frameBytes ?? options.Limits.FrameBytes },
            Settings = options.Settings with
            {
                MaxSessionTimeout = 4 * patience ?? options.Settings.MaxSessionTimeout,
                FlowControlTimeoutMax = TimeSpan.MaxValue,
            },
        }, _log);

    /// <summary>
    /// Creates large znodes with random data, then opens many connections that each request one and do not read the reply. Returns the size
    /// of one reply.
    /// </summary>
    private async Task<int> AskWithoutReading(RunningServer server, RawClient writer, int znodes)
    {
        for (var i = 0; i < znodes; i++)
            Assert.Equal(0, (await writer.Create($"/{i}", RandomNumberGenerator.GetBytes(Length), 0, Cancel)).Error);
        var reply = (await writer.Get("/0", Cancel)).Frame;
        for (var i = 0; i < Herd; i++)
            await Send(await Greedy(server), new JuteBytes().Int(1).Int(GetData).Text($"/{i % znodes}").Bool(false).ToFrame());
        return reply.Length;
    }

    private static async Task<RawClient> Other(RunningServer server)
    {
        var other = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal(0, (await other.Create("/kept", "data"u8.ToArray(), 0, Cancel)).Error);
        Assert.Equal(0, (await other.Create("/gone", [], 0, Cancel)).Error);
        return other;
    }

    private static async Task GoesOn(RawClient other)
    {
        Assert.Equal(0, (await other.Call(Ping, new(), Cancel, xid: -2)).Error);
        Assert.Equal("data"u8.ToArray(), (await other.Get("/kept", Cancel)).Data);
        Assert.Equal(0, (await other.Delete("/gone", Cancel)).Error);
    }

    /// <summary>Opens a session on a socket with small buffers, so that the operating system absorbs little unread data.</summary>
    private async Task<Socket> Greedy(RunningServer server)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            ReceiveBufferSize = 4096,
            SendBufferSize = 64 << 10,
        };
        _greedy.Add(socket);
        await socket.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
        await Send(socket, new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame());
        await QuorateServerTests.Exactly(socket, new byte[41]);
        return socket;
    }

    /// <summary>Sends bytes, unless the server has closed the connection.</summary>
    private static async Task Send(Socket socket, ReadOnlyMemory<byte> bytes)
    {
        try
        {
            while (!bytes.IsEmpty)
                bytes = bytes[await socket.SendAsync(bytes, Cancel)..];
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Expected when the server evicts this connection.
        }
    }
}
