using Quorate.Tests.EndToEnd.Foreign;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests the .NET client over TLS. Subclasses run the same tests against Quorate and ZooKeeper.</summary>
public abstract class ClientTlsTests : IClassFixture<TlsAuthority>
{
    private protected ClientTlsTests(TlsAuthority authority) => Authority = authority;

    private protected TlsAuthority Authority { get; }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private static QuorateOptions At(SecureServer server) => new()
    {
        ConnectionString = server.Endpoint,
        SessionTimeout = TimeSpan.FromSeconds(40),
        ConnectTimeout = TimeSpan.FromSeconds(60),
    };

    [Fact]
    public async Task A_client_certificate_gives_an_x509_identity_that_ACLs_apply_to()
    {
        Tools.NeedOpenSsl();
        await using var server = await Start(Cancel);
        var alices = At(server) with
        {
            Tls = ClientTls.FromPem(Authority["authority.pem"], Authority["alice.crt"], Authority["alice.key"]),
        };
        await using var alice = await QuorateSession.ConnectAsync(alices, Cancel);
        Assert.Contains(new QuorateIdentity("x509", TlsAuthority.Alice), await alice.WhoAmIAsync(Cancel));
        await alice.CreateAsync("/hers", "a"u8.ToArray(), acl: AclRule.Creator, cancellationToken: Cancel);
        await using var bob = await QuorateSession.ConnectAsync(
            At(server) with { Tls = ClientTls.FromPem(Authority["authority.pem"], Authority["bob.crt"], Authority["bob.key"]) }, Cancel);
        await Assert.ThrowsAsync<NoAuthException>(async () => await bob.GetDataAsync("/hers", Cancel));
        var reads = Enumerable.Range(0, 500).Select(_ => alice.GetDataAsync("/hers", Cancel).AsTask());
        Assert.All(await Task.WhenAll(reads), static read => Assert.Equal("a"u8.ToArray(), read.Data));
    }

    [Fact]
    public async Task Connecting_fails_with_the_reason_if_a_certificate_is_untrusted_or_TLS_is_off()
    {
        Tools.NeedOpenSsl();
        await using var server = await Start(Cancel);
        // Warm up the server: its first handshake may take longer than the short connect timeout used below.
        var bobs = At(server) with { Tls = ClientTls.FromPem(Authority["authority.pem"], Authority["bob.crt"], Authority["bob.key"]) };
        await (await QuorateSession.ConnectAsync(bobs, Cancel)).DisposeAsync();
        var briefly = At(server) with { ConnectTimeout = TimeSpan.FromSeconds(4) };
        var distrust = await Assert.ThrowsAsync<ConnectionLossException>(() =>
            QuorateSession.ConnectAsync(briefly with { Tls = ClientTls.FromPem(Authority["stranger.crt"]) }, Cancel).AsTask());
        Assert.Contains("TLS failed", distrust.Message, StringComparison.Ordinal);
        var plain = await Assert.ThrowsAsync<ConnectionLossException>(() => QuorateSession.ConnectAsync(briefly, Cancel).AsTask());
        Assert.Contains(server.Endpoint, plain.Message, StringComparison.Ordinal);
        var unknown = await Assert.ThrowsAsync<ConnectionLossException>(() => QuorateSession.ConnectAsync(
            briefly with { Tls = ClientTls.FromPem(Authority["authority.pem"], Authority["stranger.crt"], Authority["stranger.key"]) },
            Cancel).AsTask());
        Assert.Contains("Last attempt:", unknown.Message, StringComparison.Ordinal);
    }

    private protected abstract Task<SecureServer> Start(CancellationToken cancel);
}

[Slow]
public sealed class ClientTlsAtQuorate(TlsAuthority authority) : ClientTlsTests(authority)
{
    private protected override Task<SecureServer> Start(CancellationToken cancel) => SecureServer.Start(Authority, cancel);

    [Fact]
    public void The_error_for_an_invalid_PEM_file_includes_its_path()
    {
        Tools.NeedOpenSsl();
        foreach (var make in (Action[])[
            () => ClientTls.FromPem(Authority["missing.pem"]), () => ClientTls.FromPem(Authority["names"]),
            () => ClientTls.FromPem(null, Authority["alice.crt"]),
            () => ClientTls.FromPem(null, Authority["alice.crt"], Authority["bob.key"])])
            Assert.Contains(Authority.Folder, Assert.Throws<ArgumentException>(make).Message, StringComparison.Ordinal);
    }
}

[Slow]
public sealed class ClientTlsAtZooKeeper(TlsAuthority authority) : ClientTlsTests(authority)
{
    private protected override Task<SecureServer> Start(CancellationToken cancel)
    {
        Tools.NeedNetty();
        return SecureServer.StartZooKeeper(Authority, cancel);
    }
}
