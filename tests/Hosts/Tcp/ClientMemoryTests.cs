using System.Net;
using System.Net.Sockets;
using Quorate.Kernel;
using Quorate.Tests.Processes;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Hosts;

/// <summary>
/// The limits on what a server keeps for clients outside of the kernel: beyond them connections are closed, with the reason in the log, and
/// the reads, deletes and heartbeats of other clients go on.
/// </summary>
public sealed class ClientMemoryTests : IDisposable
{
    private const int GetData = 4, Ping = 11, AddWatch = 106;
    private const int Recursive = 1;
    private const int Clients = 8;
    private const int Length = 1_000_000;

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();
    private readonly List<Socket> _greedy = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<long, long> Unread => new() { { 1 << 20, 1L << 40 }, { 1L << 40, 1 << 20 } };

    public void Dispose()
    {
        _greedy.ForEach(static socket => socket.Dispose());
        _folder.Dispose();
    }

    [Fact]
    public async Task Incomplete_requests_use_a_limited_amount_of_memory()
    {
        await using var server = await Start(static limits => limits with { PartialRequestBytes = 4 << 20 });
        using var other = await Other(server);
        for (var i = 0; i < Clients; i++)
        {
            var socket = await Greedy(server);
            await Send(socket, new JuteBytes().Buffer(new byte[Length]).ToArray().AsMemory(..Length));
        }
        await _log.Has("the incomplete requests of all clients use too much memory (quorate.maxPartialRequestBytes)", Cancel);
        await GoesOn(other);

        // The incomplete requests still fill the limit. They make room for a client that completes its request.
        Assert.Equal(0, (await other.Create("/large", new byte[Length], 0, Cancel)).Error);
    }

    [Fact]
    public async Task Clients_that_do_not_read_make_room_for_a_client_that_reads()
    {
        await using var server = await Start(static limits => limits with { UnreadBytes = 4 << 20 });
        using var other = await Other(server);
        Assert.Equal(0, (await other.Create("/large", new byte[Length], 0, Cancel)).Error);
        var reply = (await other.Get("/large", Cancel)).Frame;
        var request = new JuteBytes().Int(1).Int(GetData).Text("/large").Bool(false).ToFrame();
        for (var i = 0; i < 3 * Clients; i++)
        {
            var socket = await Greedy(server);
            await Send(socket, request);
            await QuorateServerTests.Exactly(socket, new byte[1]);
        }
        await _log.Has("it does not read", Cancel);

        // This client has the most unsent bytes when the server needs room for the replies to the other client.
        var reader = await Greedy(server);
        await Send(reader, (byte[])[.. request, .. request, .. request]);
        await QuorateServerTests.Exactly(reader, new byte[1]);
        await GoesOn(other);
        await QuorateServerTests.Exactly(reader, new byte[(3 * reply.Length) - 1]);
    }

    /// <summary>Events are sent whether or not a client reads, so they can fill the memory of a server.</summary>
    [Theory]
    [MemberData(nameof(Unread))]
    public async Task Unread_events_use_a_limited_amount_of_memory(long perConnection, long all)
    {
        await using var server = await Start(limits => limits with { UnreadBytesPerConnection = perConnection, UnreadBytes = all });
        using var other = await Other(server);
        var path = "/" + new string('x', 100_000);
        Assert.Equal(0, (await other.Create(path, [], 0, Cancel)).Error);
        for (var i = 0; i < Clients; i++)
            await Send(await Greedy(server), new JuteBytes().Int(1).Int(AddWatch).Text("/").Int(Recursive).ToFrame());
        for (var i = 0; !_log.All.Any(static line => line.Contains("it does not read", StringComparison.Ordinal)); i++)
        {
            Assert.True(i < 100, "the server keeps all events");
            Assert.Equal(0, (await other.Set(path, [], Cancel)).Error);
        }
        await GoesOn(other);
    }

    private async Task<RunningServer> Start(Func<Limits, Limits> change) =>
        await RunningServer.Start(_folder.Path, Cancel, options => options with { Limits = change(options.Limits) }, _log);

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

    /// <summary>Opens a session on a socket with small buffers, so that the system holds little of what is not read.</summary>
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
        catch (SocketException)
        {
            // It has.
        }
    }
}
