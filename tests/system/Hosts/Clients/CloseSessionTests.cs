using Quorate.Kernel.Wire;
using Quorate.Tests.Clients;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests closing another client's session, given its session id and password.</summary>
public sealed class CloseSessionTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 120_000)]
    public async Task Only_the_right_password_closes_a_session_and_only_once()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder.Path, cancel);
        var options = new QuorateOptions { ConnectionString = $"127.0.0.1:{server.Port}", SessionTimeout = TimeSpan.FromSeconds(40) };
        await using var owner = await QuorateSession.ConnectAsync(options, cancel);
        await using var other = await QuorateSession.ConnectAsync(options, cancel);
        await owner.CreateAsync("/mine", kind: ZnodeKind.Ephemeral, cancellationToken: cancel);
        Assert.False(await QuorateSession.CloseSessionAsync(options, owner.Id, other.SessionPassword, cancel));
        Assert.NotNull(await other.ExistsAsync("/mine", cancel));
        // Closing the session takes it over from its owner, who immediately tries to reconnect. That race can lose the reply to the close,
        // and the retry then finds no session and returns false. So check the effect and not the return value.
        await QuorateSession.CloseSessionAsync(options, owner.Id, owner.SessionPassword, cancel);
        Assert.Null(await other.ExistsAsync("/mine", cancel));
        Assert.False(await QuorateSession.CloseSessionAsync(options, owner.Id, owner.SessionPassword, cancel));
    }

    [Fact(Timeout = 120_000)]
    public async Task Closing_a_session_needs_a_credential_if_the_server_requires_authentication()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(
            _folder.Path, cancel, static options => options with { Settings = options.Settings with { RequiredSchemes = ["digest"] } });
        var options = new QuorateOptions { ConnectionString = $"127.0.0.1:{server.Port}", SessionTimeout = TimeSpan.FromSeconds(40) };
        var cable = new Recipes.BreakableTransport(new TcpTransport());
        await using var owner = await QuorateSession.ConnectAsync(options with { Transport = cable }, cancel);
        cable.Cut();
        var asUser = options with { Credential = "user:secret" };
        Assert.True(await QuorateSession.CloseSessionAsync(asUser, owner.Id, owner.SessionPassword, cancel));

        cable.Heal();
        await using var second = await QuorateSession.ConnectAsync(options with { Transport = cable }, cancel);
        cable.Cut();
        await Assert.ThrowsAsync<AuthFailedException>(
            async () => await QuorateSession.CloseSessionAsync(options, second.Id, second.SessionPassword, cancel));
    }

    [Fact(Timeout = 120_000)]
    public async Task A_close_is_retried_after_SessionMoved_and_gives_up_at_the_connect_timeout()
    {
        var cancel = TestContext.Current.CancellationToken;
        var closes = 0;
        var server = new ScriptedServer
        {
            Answer = (xid, _) => ScriptedServer.Reply(xid, ++closes < 3 ? (int)ErrorCode.SessionMoved : 0).ToArray(),
        };
        var options = new QuorateOptions { ConnectionString = "scripted", Transport = server };
        var session = new SessionId(ScriptedClient.SessionNumber);
        Assert.True(await QuorateSession.CloseSessionAsync(options, session, new byte[ConnectResponse.PasswordLength], cancel));
        Assert.Equal(3, closes);

        server.Answer = static (_, _) => null;
        var lost = await Assert.ThrowsAsync<ConnectionLossException>(async () => await QuorateSession.CloseSessionAsync(
            options with { ConnectTimeout = TimeSpan.FromMilliseconds(50) }, session, new byte[16], cancel));
        Assert.Contains("is left to expire", lost.Message, StringComparison.Ordinal);
    }
}
