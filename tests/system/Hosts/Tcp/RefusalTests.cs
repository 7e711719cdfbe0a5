using System.Net;
using System.Net.Sockets;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that the server logs exactly one line with the reason when it closes a misbehaving connection, and keeps serving other
/// connections.
/// </summary>
public sealed class RefusalTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Theory]
    [InlineData("FFFFFFFF", "negative frame length (-1 bytes")]
    [InlineData("00000000", "empty frame (0 bytes")]
    [InlineData("7FFFFFFF", "frame longer than the limit (2147483647 bytes; jute.maxbuffer allows 1048575)")]
    [InlineData("474554202F20485454502F312E310D0A", "frame longer than the limit (1195725856 bytes, the text \"GET \"")]
    [InlineData("160301020001", "it attempted TLS on a plaintext port")]
    [InlineData("0000000400000000", "its first frame is not a ConnectRequest")]
    [InlineData("0000000AFFFFFFFFFFFFFFFFFFFF", "its first frame is not a ConnectRequest")]
    public async Task Invalid_first_bytes_close_the_connection_and_log_the_reason(string bytes, string why)
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, log: _log);
        using var bad = await Dial(server.Port);
        await EndsWith(server.Port, bad, Convert.FromHexString(bytes), why);
    }

    [Theory]
    [InlineData("00000003000000", "malformed request header")]
    [InlineData("00000008000000010000270F", "unknown request type 9999")]
    [InlineData("0000000CFFFFFFFC0000006400000000", "malformed auth packet")]
    [InlineData("0000000C000000010000006680000000", "malformed SASL packet")]
    [InlineData("0000000C000000010000000400000001FFFFFFFE", "negative frame length (-2 bytes")]
    public async Task Invalid_bytes_in_a_session_close_the_connection_and_log_the_reason(string bytes, string why)
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, log: _log);
        using var bad = await Dial(server.Port);
        await bad.SendAsync(new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame(), Cancel);
        Assert.Equal(41, await bad.ReceiveAsync(new byte[41], Cancel));
        await EndsWith(server.Port, bad, Convert.FromHexString(bytes), why);
    }

    [Fact]
    public async Task A_client_that_requests_no_session_is_disconnected_at_the_handshake_timeout()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, options => options with
        {
            Settings = options.Settings with { HandshakeTimeout = TimeSpan.FromSeconds(3) },
        }, _log);
        using var bad = await Dial(server.Port);
        await EndsWith(server.Port, bad, [0, 0], "it did not request a session within 3 s");
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(100, 1)]
    public async Task Connections_over_the_total_or_per_address_limit_are_counted_in_the_rejected_metric(int all, int perAddress)
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, options => options with
        {
            Limits = options.Limits with { Connections = all, ConnectionsPerAddress = perAddress },
        });
        var refused = 0;
        using (await RawClient.Connect(server.Port, 40_000, Cancel))
            for (; refused < 5; refused++)
                Assert.Null(await RejectedConnections.Ask(server.Port, Cancel));
        int? counted;
        while ((counted = await RejectedConnections.Ask(server.Port, Cancel)) is null)
            refused++;   // rejected too, because the server has not yet noticed that the first client disconnected
        Assert.Equal(refused, counted);
    }

    [Fact]
    public async Task A_connection_beyond_maxClientCnxns_is_closed_and_logged()
    {
        await using var server = await RunningServer.Start(
            _folder.Path, Cancel, options => options with { Limits = options.Limits with { ConnectionsPerAddress = 2 } }, _log);
        using var first = await RawClient.Connect(server.Port, 40_000, Cancel);
        using var second = await RawClient.Connect(server.Port, 40_000, Cancel);
        using var third = await Dial(server.Port);
        Assert.Equal(0, await third.ReceiveAsync(new byte[1], Cancel));
        await _log.Has($"{third.LocalEndPoint}: the limit of 2 connections from its address has been reached (maxClientCnxns)", Cancel);
        Assert.Equal(0, (await first.Exists("/", Cancel)).Error);
        Assert.Equal(0, (await second.Exists("/", Cancel)).Error);
        AssertOneLine(third.LocalEndPoint!);
    }

    [Slow]
    [Fact]
    public async Task A_client_that_does_not_read_is_disconnected_after_its_session_has_expired()
    {
        await using var server = await RunningServer.Start(_folder.Path, Cancel, options => options with
        {
            Settings = options.Settings with
            {
                MinSessionTimeout = TimeSpan.FromSeconds(2),
                // The server keeps a session alive for up to this long while it has paused the connection, so keep it short.
                MaxSessionTimeout = TimeSpan.FromSeconds(4),
                HeartbeatInterval = TimeSpan.FromMilliseconds(50),
            },
        }, _log);
        using (var writer = await RawClient.Connect(server.Port, 4000, Cancel))
            await writer.Create("/big", new byte[100_000], 0, Cancel);
        using var stalled = await NonReadingClient.Ask(server.Port, "/big", Cancel, timeout: 2000);
        await stalled.Ended.WaitAsync(TimeSpan.FromSeconds(90), Cancel);
        Assert.Contains("quorate.maxClientBytes", await _log.Has("it is not reading its input, ", Cancel), StringComparison.Ordinal);
        AssertOneLine(stalled.Local);
        using var good = await RawClient.Connect(server.Port, 4000, Cancel);
        Assert.Equal(0, (await good.Exists("/", Cancel)).Error);
    }

    /// <summary>
    /// Sends the given bytes on <paramref name="bad"/>. Asserts that the server closes that connection, logs one line that contains
    /// <paramref name="why"/>, and still serves another client.
    /// </summary>
    private async Task EndsWith(int port, Socket bad, byte[] bytes, string why)
    {
        using var good = await RawClient.Connect(port, 40_000, Cancel);
        var client = bad.LocalEndPoint!;
        await bad.SendAsync(bytes, Cancel);
        await Ends(bad);
        Assert.Contains(client.ToString()!, await _log.Has(why, Cancel), StringComparison.Ordinal);
        Assert.Equal(0, (await good.Exists("/", Cancel)).Error);
        AssertOneLine(client);
    }

    /// <summary>Asserts that exactly one log line mentions the client, not counting the routine session lines.</summary>
    private void AssertOneLine(EndPoint client) => Assert.Single(
        _log.All.Where(static line => !line.StartsWith("Information: Session 0x", StringComparison.Ordinal)).ToList(),
        line => line.Contains(client.ToString()!, StringComparison.Ordinal));

    private static async Task Ends(Socket socket)
    {
        var buffer = new byte[4096];
        try
        {
            while (await socket.ReceiveAsync(buffer, Cancel) > 0) { }
        }
        catch (SocketException)
        {
            // A reset also means that the server has closed the connection.
        }
    }

    private static async Task<Socket> Dial(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, port, Cancel);
        return socket;
    }
}
