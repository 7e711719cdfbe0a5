using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests a cluster that requires every client to authenticate (<c>quorate.closed=true</c>), as described in SECURITY.md.</summary>
public sealed class ClosedEnsembleTests : IDisposable
{
    /// <summary>The digests of super:secret and bob:pw.</summary>
    private const string Super = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=", Bob = "bob:ikIaKsbtGweaHnb/jKn7OHqbunM=";

    private readonly TempFolder _folder = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Anonymous_clients_are_rejected_and_by_default_only_the_super_user_can_write_to_the_root()
    {
        await using var server = await Start();
        await using (var anonymous = await Connect(server, null))
            await Assert.ThrowsAnyAsync<QuorateException>(async () => await anonymous.GetChildrenAsync("/", Cancel));

        await using var super = await Connect(server, "super:secret");
        await using var bob = await Connect(server, "bob:pw");
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.CreateAsync("/mine", cancellationToken: Cancel));
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.SetAclAsync("/", AclRule.Open, cancellationToken: Cancel));
        await super.CreateAsync("/app", cancellationToken: Cancel);
        await bob.CreateAsync("/app/mine", cancellationToken: Cancel);
        Assert.Equal(["app", "zookeeper"], (await bob.GetChildrenAsync("/", Cancel)).Names.Order());
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.DeleteAsync("/app", cancellationToken: Cancel));

        await super.SetAclAsync(
            "/", [new(Permissions.All, "world", "anyone"), new(Permissions.Read, "ip", "127.0.0.1")], cancellationToken: Cancel);
        await bob.CreateAsync("/mine", cancellationToken: Cancel);
    }

    [Fact]
    public async Task A_client_logs_in_before_it_checks_its_chroot()
    {
        await using var server = await Start();
        await using var super = await Connect(server, "super:secret");
        await super.CreateAsync("/app", acl: [new(Permissions.All, "digest", Bob)], cancellationToken: Cancel);
        var options = new QuorateOptions { ConnectionString = $"127.0.0.1:{server.Port}/app", Credential = "bob:pw" };
        await using var bob = new QuorateConnection(options);
        await bob.CreateAsync("/mine", cancellationToken: Cancel);

        await using var mistyped = new QuorateConnection(options with { Credential = "bob:wp" });
        await Assert.ThrowsAsync<AuthFailedException>(async () => await mistyped.GetSessionAsync(Cancel));
    }

    [Fact]
    public async Task EnsureExists_succeeds_without_create_permission_if_the_znode_exists()
    {
        await using var server = await Start();
        await using var super = await Connect(server, "super:secret");
        await using var bob = await Connect(server, "bob:pw");
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.EnsureExistsAsync("/app", Cancel));
        await super.CreateAsync("/app", cancellationToken: Cancel);
        await bob.EnsureExistsAsync("/app", Cancel);
    }

    [Fact]
    public async Task Only_users_in_the_digest_file_can_log_in_and_a_reload_applies_changes_to_the_file()
    {
        await using var server = await Start(users: "# nobody yet\n");
        await using var super = await Connect(server, "super:secret");
        await super.CreateAsync("/app", acl: [new(Permissions.All, "digest", Bob)], cancellationToken: Cancel);
        Assert.Equal(ErrorCode.AuthFailed, await LogIn("bob:pw"));   // bob appears in an ACL, but not yet in the digest file

        _folder.Write("users", $"{Bob}\r\n");
        server.Server.ReloadFiles();
        Assert.Equal(ErrorCode.Ok, await LogIn("bob:pw"));
        foreach (var madeUp in (string[])["made:up", "bob:wrong", "super:wrong", Bob])
            Assert.Equal(ErrorCode.AuthFailed, await LogIn(madeUp));

        _folder.Write("users", "");
        server.Server.ReloadFiles();
        Assert.Equal(ErrorCode.AuthFailed, await LogIn("bob:pw"));

        async Task<ErrorCode> LogIn(string credential)
        {
            using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
            var error = (await client.Call(100, new JuteBytes().Int(0).Text("digest").Text(credential), Cancel, xid: -4)).Error;
            return (ErrorCode)(error != 0 ? error : (await client.Get("/app", Cancel)).Error);
        }
    }

    [Fact]
    public async Task Only_the_super_user_can_change_the_zookeeper_subtree_regardless_of_ACLs()
    {
        await using var server = await Start();
        await using var super = await Connect(server, "super:secret");
        await using var bob = await Connect(server, "bob:pw");
        await super.CreateAsync("/zookeeper/quota/app", cancellationToken: Cancel);
        await super.CreateAsync("/zookeepers", cancellationToken: Cancel);
        foreach (var path in (string[])["/zookeeper", "/zookeeper/quota", "/zookeeper/quota/app"])
        {
            await Assert.ThrowsAsync<NoAuthException>(async () => await bob.CreateAsync(path + "/x", cancellationToken: Cancel));
            await Assert.ThrowsAsync<NoAuthException>(async () => await bob.SetDataAsync(path, new byte[1], cancellationToken: Cancel));
            await Assert.ThrowsAsync<NoAuthException>(async () => await bob.SetAclAsync(path, AclRule.Open, cancellationToken: Cancel));
            await Assert.ThrowsAnyAsync<QuorateException>(async () => await bob.Transaction().Create(path + "/x").CommitAsync(Cancel));
            await bob.GetDataAsync(path, Cancel);
        }
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.DeleteAsync("/zookeeper/quota/app", cancellationToken: Cancel));
        await bob.CreateAsync("/zookeepers/x", cancellationToken: Cancel);
    }

    [Fact]
    public async Task A_plaintext_password_in_the_digest_file_prevents_startup_and_is_not_echoed_in_the_error()
    {
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => Start(users: $"{Bob}\nalice:hunter22\n"));
        Assert.Contains("line 2: expected USER:HASH", refusal.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter22", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_trusted_client_certificate_satisfies_required_authentication()
    {
        using var authority = new Certificates();
        var options = new ZooConfig().AddOption("quorate.closed", "true").AddOption("secureClientPort", "1")
            .AddOption("ssl.keyStore.location", _folder.Write("own.pem", Certificates.Pem(authority.Issue("CN=server"))))
            .AddOption("ssl.trustStore.location", _folder.Write("ca.pem", authority.Authority.ExportCertificatePem())).Build();
        await using var server = await RunningServer.Start(_folder["data"], Cancel, given =>
            given with { Settings = options.Settings, Tls = options.Tls, SecureClients = new("127.0.0.1", 0, "secureClientPort") });
        await using var client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = $"localhost:{server.SecurePort}", Tls = TlsPort.As(authority.Issue("CN=bob")) },
            Cancel);
        Assert.Equal(["zookeeper"], (await client.GetChildrenAsync("/", Cancel)).Names);
    }

    [Fact]
    public void Requiring_authentication_with_TLS_needs_an_explicit_trust_store() => Assert.Contains(
        "ssl.trustStore.location is not set",
        Assert.Throws<StartRefusedException>(() => new ZooConfig().AddOption("quorate.closed", "true")
            .AddOption("secureClientPort", "2281").AddOption("ssl.keyStore.location", "/k.pem").Build()).Message, StringComparison.Ordinal);

    private Task<RunningServer> Start(string users = Bob)
    {
        var options = new ZooConfig().AddOption("quorate.closed", "true").AddOption("quorate.digestFile", _folder.Write("users", users))
            .AddOption("DigestAuthenticationProvider.superDigest", Super).Build();
        return RunningServer.Start(_folder["data"], Cancel, given =>
            given with { Settings = options.Settings, DigestFile = options.DigestFile });
    }

    private static ValueTask<QuorateSession> Connect(RunningServer server, string? credential) =>
        QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = $"127.0.0.1:{server.Port}", Credential = credential }, Cancel);
}
