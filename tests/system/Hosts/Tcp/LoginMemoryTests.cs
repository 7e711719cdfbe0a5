using System.Buffers.Binary;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests how much memory a connection may use before and just after it logs in, on a server that requires authentication.
/// </summary>
public sealed class LoginMemoryTests : IDisposable
{
    private const int Create = 1, Auth = 100, Sasl = 102;
    private const int ConnectResponseBytes = 41, ReplyHeaderBytes = 20;

    private static readonly byte[] Connect = new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).Bool(false).ToFrame();
    private static readonly byte[] Login = new JuteBytes().Int(-4).Int(Auth).Int(0).Text("digest").Text("super:secret").ToFrame();
    private static readonly byte[] LargestTicket = new JuteBytes().Int(1).Int(Sasl).Buffer(new byte[SaslExchanges.TokenBytesMax]).ToFrame();
    private static readonly byte[] LargeWrite =
        new JuteBytes().Int(1).Int(Create).Text("/large").Buffer(new byte[1_000_000]).Acl().Int(0).ToFrame();

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();
    private readonly List<Socket> _sockets = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _sockets.ForEach(static socket => socket.Dispose());
        _folder.Dispose();
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public async Task An_unauthenticated_client_is_disconnected_if_its_frame_is_longer_than_any_login(bool hasSession)
    {
        await using var server = await Start();
        await Open(server, [.. hasSession ? Connect : [], .. LargeWrite[..50_000]]);
        await _log.Has("it sent an oversized request before authenticating", Cancel);
    }

    [Fact]
    public async Task The_largest_SASL_token_and_a_large_request_pipelined_after_the_login_are_accepted()
    {
        await using var server = await Start();
        var client = await Open(server, [.. Connect, .. LargestTicket, .. Login, .. LargeWrite]);
        await Skip(client, ConnectResponseBytes);
        await Skip(client, ReplyHeaderBytes + sizeof(int));   // the SASL reply, whose token is null because SASL is not configured
        await AssertLoginAndWriteSucceed(client);
    }

    /// <summary>
    /// An authenticated client leaves a large write incomplete, and then unauthenticated clients send incomplete logins. All of these fit
    /// into the overall memory budget, so only the smaller login budget overflows. The write must survive, although it is the oldest
    /// incomplete request.
    /// </summary>
    [Fact]
    public async Task Incomplete_logins_have_their_own_memory_budget_and_cannot_evict_an_authenticated_client()
    {
        await using var server = await Start();
        var client = await Open(server, [.. Connect, .. Login, .. LargeWrite[..^1]]);
        await Skip(client, ConnectResponseBytes);
        for (var i = 0; i < 20; i++)
            await Open(server, [.. Connect, .. LargestTicket[..^1]]);
        await _log.Has("partially received requests are using too much memory in total", Cancel);
        await client.SendAsync(LargeWrite.AsMemory(^1), Cancel);
        await AssertLoginAndWriteSucceed(client);
    }

    private static Task Skip(Socket socket, int bytes) => QuorateServerTests.Exactly(socket, new byte[bytes]);

    private static async Task AssertLoginAndWriteSucceed(Socket client)
    {
        var header = new byte[ReplyHeaderBytes];
        foreach (var xid in (int[])[-4, 1])
        {
            await QuorateServerTests.Exactly(client, header);
            Assert.Equal(xid, BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(sizeof(int))));
            Assert.Equal(0, BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(^sizeof(int))));
        }
    }

    private Task<RunningServer> Start() => RunningServer.Start(_folder.Path, Cancel, static options => options with
    {
        Limits = options.Limits with { ClientBytes = 32 << 20 },
        Settings = options.Settings with { RequiresVerifiedIdentity = true, SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=" },
    }, _log);

    /// <summary>Connects and sends the given bytes, ignoring the error if the server closes the connection first.</summary>
    private async Task<Socket> Open(RunningServer server, byte[] bytes)
    {
        var socket = await QuorateServerTests.Dial(server.Port);
        _sockets.Add(socket);
        try
        {
            await using var stream = new NetworkStream(socket);
            await stream.WriteAsync(bytes, Cancel);
        }
        catch (IOException)
        {
            // Expected if the server rejects the connection. The caller checks the reason in the log.
        }
        return socket;
    }
}
