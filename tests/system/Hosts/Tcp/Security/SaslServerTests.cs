using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests SASL DIGEST-MD5 against a running server over TCP: replies, ACLs, failed logins, limits, and reloading the JAAS file.
/// </summary>
public sealed class SaslServerTests : IDisposable
{
    private const int Sasl = 102, Create = 1, Exists = 3;

    private readonly TempFolder _folder = new();
    private readonly LogLines _log = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ACLs_are_enforced_for_SASL_identities()
    {
        await using var server = await Start();
        using var bob = await RawClient.Connect(server.Port, 40_000, Cancel);
        using var al = await RawClient.Connect(server.Port, 40_000, Cancel);
        await LogIn(bob, "bob", "hunter2");
        await LogIn(al, "al", "hunter22");
        Assert.Equal(0, (await bob.Call(Create, Znode("/bob", "sasl", "bob"), Cancel)).Error);
        Assert.Equal(0, (await bob.Call(Create, Znode("/own", "auth", ""), Cancel)).Error);
        foreach (var path in (string[])["/bob", "/own"])
        {
            Assert.Equal(0, (await bob.Get(path, Cancel)).Error);
            Assert.Equal((int)ErrorCode.NoAuth, (await al.Get(path, Cancel)).Error);
        }
        Assert.Equal((int)ErrorCode.InvalidAcl, (await bob.Call(Create, Znode("/bad", "sasl", "a/b/c@D"), Cancel)).Error);
    }

    [Theory]
    [InlineData("bob", "wrong")]
    [InlineData("eve", "hunter2")]
    public async Task A_failed_login_closes_the_connection_and_is_logged_without_the_password(string user, string password)
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        var reply = await Attempt(client, user, password);
        Assert.Equal(((int)ErrorCode.AuthFailed, 0L, "FFFFFFFF"), (reply.Error, reply.Zxid, Convert.ToHexString(reply.Frame[20..])));
        await Assert.ThrowsAsync<IOException>(async () => await client.Exists("/", Cancel));
        await _log.Has($": SASL failed: the user {user} does not exist or the password is incorrect.", Cancel);
        Assert.DoesNotContain(_log.All, static line => line.Contains("hunter2", StringComparison.Ordinal));
        Assert.DoesNotContain(_log.All, static line => line.Contains("wrong", StringComparison.Ordinal));
    }

    /// <summary>
    /// ZooKeeper processes a SASL token before it reads the next request, so a client may send requests without waiting for the reply to
    /// its final token.
    /// </summary>
    [Fact]
    public async Task A_request_pipelined_after_the_last_SASL_token_is_served_with_the_new_identity()
    {
        await using var server =
            await Start(static options => options with { Settings = options.Settings with { RequiredSchemes = ["sasl"] } });
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        var challenge = await client.Call(Sasl, new JuteBytes().Buffer([]), Cancel);
        await client.Post(Sasl, new JuteBytes().Buffer(DigestMd5Client.Respond(challenge.Data, "bob", "hunter2")), Cancel);
        await client.Post(Exists, new JuteBytes().Text("/").Bool(false), Cancel);
        Assert.StartsWith("rspauth=", Encoding.ASCII.GetString((await client.Reply(Cancel)).Data), StringComparison.Ordinal);
        Assert.Equal(0, (await client.Reply(Cancel)).Error);
    }

    [Fact]
    public async Task If_SASL_is_required_a_request_before_login_or_a_failed_login_closes_the_session()
    {
        await using var server =
            await Start(static options => options with { Settings = options.Settings with { RequiredSchemes = ["sasl"] } });
        using var early = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal((int)ErrorCode.SessionClosedRequireSaslAuth, (await early.Exists("/", Cancel)).Error);
        using var wrong = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal((int)ErrorCode.SessionClosedRequireSaslAuth, (await Attempt(wrong, "bob", "no")).Error);
    }

    [Fact]
    public async Task An_oversized_SASL_token_fails_authentication()
    {
        await using var server = await Start();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        Assert.Equal((int)ErrorCode.AuthFailed, (await client.Call(Sasl, new JuteBytes().Buffer(new byte[1_000_000]), Cancel)).Error);
        await _log.Has("its token is too long", Cancel);
    }

    [Fact]
    public async Task Logins_beyond_the_limit_on_concurrent_SASL_exchanges_are_queued_and_succeed()
    {
        await using var server = await Start(static options => options with { Limits = options.Limits with { SaslExchanges = 1 } });
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async _ =>
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            await LogIn(client, "bob", "hunter2");
        }));
    }

    [Fact]
    public async Task Clients_that_disconnect_during_a_SASL_exchange_do_not_block_later_logins()
    {
        await using var server = await Start(static options => options with { Limits = options.Limits with { ConnectionsPerAddress = 0 } });
        for (var i = 0; i < 100; i++)
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            var challenge = await client.Call(Sasl, new JuteBytes().Buffer([]), Cancel);
            if (i % 2 == 0)
                await client.Post(Sasl, new JuteBytes().Buffer(DigestMd5Client.Respond(challenge.Data, "bob", "hunter2")), Cancel);
        }
        using var last = await RawClient.Connect(server.Port, 40_000, Cancel);
        await LogIn(last, "bob", "hunter2");
    }

    [Fact]
    public async Task A_reloaded_JAAS_file_applies_to_new_connections_unless_it_is_invalid()
    {
        await using var server = await Start();
        _folder.Write("jaas", Users("user_bob=\"new\""));
        server.Server.ReloadFiles();
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await LogIn(client, "bob", "new");

        _folder.Write("jaas", "nonsense");
        server.Server.ReloadFiles();
        await _log.Has($"java.security.auth.login.config={_folder["jaas"]}: the files have changed but cannot be used", Cancel);
        using var other = await RawClient.Connect(server.Port, 40_000, Cancel);
        await LogIn(other, "bob", "new");
    }

    [Fact]
    public async Task A_cluster_that_requires_authentication_serves_a_SASL_user()
    {
        var closed = new ZooConfig().AddOption("quorate.closed", "true").AddOption("java.security.auth.login.config", "jaas").Build();
        await using var server = await Start(options => options with { Settings = closed.Settings });
        using var bob = await RawClient.Connect(server.Port, 40_000, Cancel);
        await LogIn(bob, "bob", "hunter2");
        Assert.Equal(0, (await bob.Exists("/", Cancel)).Error);
    }

    private static string Users(string options) => $"Server {{ org.apache.zookeeper.server.auth.DigestLoginModule required {options}; }};";

    private static JuteBytes Znode(string path, string scheme, string id) => new JuteBytes().Text(path).Buffer([]).Acl(scheme, id).Int(0);

    private static async Task<RawReply> Attempt(RawClient client, string user, string password)
    {
        var challenge = await client.Call(Sasl, new JuteBytes().Buffer([]), Cancel);
        Assert.Contains("realm=\"zk-sasl-md5\"", Encoding.ASCII.GetString(challenge.Data), StringComparison.Ordinal);
        return await client.Call(Sasl, new JuteBytes().Buffer(DigestMd5Client.Respond(challenge.Data, user, password)), Cancel);
    }

    private static async Task LogIn(RawClient client, string user, string password)
    {
        var reply = await Attempt(client, user, password);
        Assert.Equal((0, 0L), (reply.Error, reply.Zxid));
        Assert.StartsWith("rspauth=", Encoding.ASCII.GetString(reply.Data), StringComparison.Ordinal);
    }

    private Task<RunningServer> Start(Func<ServerOptions, ServerOptions>? change = null)
    {
        var sasl = new SaslOptions { JaasFile = _folder.Write("jaas", Users("user_bob=\"hunter2\" user_al=\"hunter22\"")) };
        return RunningServer.Start(_folder["data"], Cancel, options =>
        {
            options = options with { Sasl = sasl, Settings = options.Settings with { SaslEnabled = true } };
            return change is null ? options : change(options);
        }, _log);
    }
}
