using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests how the trust store, the cipher suites and host name verification determine which clients a TLS port accepts.</summary>
public sealed class TrustTests : IAsyncDisposable
{
    private readonly TlsPort _port;

    public TrustTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs TLS 1.3, and OpenSSL's rules for chains and cipher suites");
        _port = new();
    }

    public ValueTask DisposeAsync() => _port.DisposeAsync();

    [Fact]
    public async Task Trusting_an_intermediate_CA_does_not_trust_its_root_or_sibling_CAs()
    {
        using Certificates ours = new("CN=ours", _port.Authority), theirs = new("CN=theirs", _port.Authority);
        using var namesake = new Certificates("CN=ours");
        _port.Trust(ours.Authority);
        await _port.Start();
        Assert.True(await _port.Serves(TlsPort.As(ours.Issue("CN=client"))));
        Assert.True(await _port.Serves(TlsPort.As(ours.Issue("CN=client"), ours.Authority, _port.Authority.Authority)));
        Assert.False(await _port.Serves(TlsPort.As(theirs.Issue("CN=client"), theirs.Authority, _port.Authority.Authority)));
        Assert.False(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=client"), ours.Authority)));
        Assert.False(await _port.Serves(TlsPort.As(namesake.Issue("CN=forged"))));
        Assert.False(await _port.Serves(TlsPort.As(namesake.Issue("CN=forged"), namesake.Authority)));
    }

    [Theory]
    [InlineData(SslProtocols.Tls12, 22)]
    [InlineData(SslProtocols.Tls12, 23)]
    [InlineData(SslProtocols.Tls13, 21)]
    [InlineData(SslProtocols.Tls13, 23)]
    public async Task A_corrupt_TLS_record_closes_the_connection(SslProtocols protocol, int recordType)
    {
        var cancel = TestContext.Current.CancellationToken;
        await _port.Start();
        var options = TlsPort.As(_port.Authority.Issue("CN=client"));
        options.EnabledSslProtocols = protocol;
        using var tcp = new TcpClient();
        await tcp.ConnectAsync("127.0.0.1", _port.Server.SecurePort, cancel);
        var below = tcp.GetStream();
        await using var secure = new SslStream(below);
        await secure.AuthenticateAsClientAsync(options, cancel);
        byte[] record = [(byte)recordType, 3, 3, 0, 32, .. new byte[32]];
        await below.WriteAsync(record, cancel);
        var end = await Record.ExceptionAsync(() => below.CopyToAsync(Stream.Null, cancel).WaitAsync(TimeSpan.FromMinutes(1), cancel));
        Assert.True(end is null or IOException, $"The connection is still open: {end}");
    }

    [Theory]
    [InlineData(SslProtocols.Tls12), InlineData(SslProtocols.Tls13)]
    public async Task The_certificate_request_names_the_CAs_only_while_the_trust_store_holds_nothing_else(SslProtocols protocol)
    {
        using var other = new Certificates("CN=other");
        var own = _port.Authority.Issue("CN=client");
        _port.Trust(_port.Authority.Authority, other.Authority);
        await _port.Start();
        Assert.Equal(["CN=Test Authority", "CN=other"], await NamedAuthorities(own, protocol));

        foreach (var store in (X509Certificate2[][])[[own], [other.Authority, own]])
        {
            _port.Trust(store);
            _port.Server.Server.ReloadFiles();
            Assert.Empty(await NamedAuthorities(own, protocol));
        }
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task An_issued_certificate_that_is_marked_as_a_CA_is_named_only_if_it_signs_certificates(bool signsCertificates)
    {
        X509Extension[] usage = signsCertificates ? [new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true)] : [];
        using var issued = new Certificates("CN=issued", _port.Authority, extensions: usage);
        _port.Trust(issued.Authority);
        await _port.Start();
        var own = signsCertificates ? issued.Issue("CN=client") : issued.Authority;
        Assert.Equal(signsCertificates ? ["CN=issued"] : [], await NamedAuthorities(own, SslProtocols.Tls13));
    }

    [Theory]
    [InlineData(27, true), InlineData(29, false)]
    public async Task The_certificate_request_names_the_CAs_only_if_their_names_fit_in_2_KiB(int units, bool fits)
    {
        // Each unit takes 71 bytes.
        using var other = new Certificates(string.Join(", ", Enumerable.Repeat($"OU={new string('x', 60)}", units)));
        _port.Trust(_port.Authority.Authority, other.Authority);
        await _port.Start();
        Assert.Equal(fits ? 2 : 0, (await NamedAuthorities(_port.Authority.Issue("CN=client"), SslProtocols.Tls13)).Length);
    }

    [Fact]
    public async Task The_server_keeps_sending_its_cross_signed_root_when_the_trust_store_gains_the_new_root()
    {
        using var cross = new Certificates("CN=new root", _port.Authority);
        using var next = new Certificates("CN=next");
        _port.Folder.Write("server.pem", Certificates.Pem(cross.Issue("CN=server")) + cross.Authority.ExportCertificatePem());
        await _port.Start();

        _port.Trust(_port.Authority.Authority, cross.Renew(fromDay: -1), next.Authority);
        _port.Server.Server.ReloadFiles();
        Assert.Equal([cross.Authority], await SentIssuers(next.Issue("CN=client")));
    }

    [Fact]
    public async Task The_server_does_not_complete_its_chain_from_the_trust_store()
    {
        using var issuer = new Certificates("CN=issuer", _port.Authority);
        _port.Folder.Write("server.pem", Certificates.Pem(issuer.Issue("CN=server")));
        _port.Trust(_port.Authority.Authority, issuer.Authority);
        await _port.Start();
        Assert.Empty(await SentIssuers(_port.Authority.Issue("CN=client")));
    }

    [Fact]
    public async Task A_pinned_client_certificate_admits_that_client_but_no_certificates_that_it_signs()
    {
        var pinned = _port.Authority.Issue("CN=pinned");
        _port.Trust(pinned);
        await _port.Start();
        Assert.True(await _port.Serves(TlsPort.As(pinned)));
        Assert.False(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=pinned"))));
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var signed = new CertificateRequest("CN=admin", key, HashAlgorithmName.SHA256).Create(
            pinned.SubjectName, X509SignatureGenerator.CreateForECDsa(pinned.GetECDsaPrivateKey()!),
            pinned.NotBefore, pinned.NotAfter, [1]);
        Assert.False(await _port.Serves(TlsPort.As(signed.CopyWithPrivateKey(key), pinned)));
    }

    [Fact]
    public async Task The_client_trusts_an_intermediate_CA_and_sends_its_own_intermediate()
    {
        using Certificates ours = new("CN=ours", _port.Authority), theirs = new("CN=theirs", _port.Authority);
        await _port.Start();
        _port.Folder.Write("server.pem", Certificates.Pem(ours.Issue("CN=server")) + ours.Authority.ExportCertificatePem());
        _port.Server.Server.ReloadFiles();
        var own = _port.Folder.Write("own.pem", Certificates.Pem(theirs.Issue("CN=client")) + theirs.Authority.ExportCertificatePem());
        foreach (var (trusted, host, connects) in new[] { (ours, "localhost", true), (ours, "other", false), (theirs, "localhost", false) })
        {
            var client = ClientTls.FromPem(_port.Folder.Write("authority.pem", trusted.Authority.ExportCertificatePem()), own);
            client.TargetHost = host;
            Assert.Equal(connects, await _port.Serves(client));
        }
    }

    [Fact]
    public async Task A_client_is_disconnected_when_its_CA_is_removed_from_the_trust_store()
    {
        using var former = new Certificates("CN=former");
        _port.Trust(former.Authority, _port.Authority.Authority);
        await _port.Start();
        await using var leaving = await _port.Connect(TlsPort.As(former.Issue("CN=leaving")));
        _port.Trust(_port.Authority.Authority);
        _port.Server.Server.ReloadFiles();
        await _port.Log.Has("CN=leaving was issued by a CA that is no longer trusted", TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_new_trust_store_that_rejects_the_latest_client_is_reported_until_fixed_or_a_client_connects(bool isMistake)
    {
        using var other = new Certificates("CN=other");
        await _port.Start();
        Assert.True(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=last"))));
        _port.Trust(other.Authority);
        Assert.True(await IsReported());
        if (isMistake)
            _port.Trust(_port.Authority.Authority);
        else
            Assert.True(await _port.Serves(TlsPort.As(other.Issue("CN=next"))));
        Assert.False(await IsReported());

        async Task<bool> IsReported()
        {
            _port.Server.Server.ReloadFiles();
            var status = await _port.Server.Server.Operators!.Status();
            return status.Problems.Any(static problem => problem.Text.Contains("rejects the most recent client", StringComparison.Ordinal));
        }
    }

    /// <summary>.NET allows this cipher suite to be configured, but it requires a pre-shared key, so every handshake would fail.</summary>
    [Fact]
    public async Task A_server_does_not_start_if_its_only_cipher_suite_is_unusable()
    {
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(
            () => _port.Start("ssl.ciphersuites=TLS_DHE_PSK_WITH_AES_256_GCM_SHA384"));
        Assert.Contains("ssl.ciphersuites", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_authority_that_is_commented_out_is_not_trusted_and_the_others_are()
    {
        using var former = new Certificates("CN=former");
        var comment = "# " + former.Authority.ExportCertificatePem().ReplaceLineEndings("\n# ");
        _port.Folder.Write("trust.pem", $"{comment}\n{_port.Authority.Authority.ExportCertificatePem()}");
        await _port.Start();
        Assert.True(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=client"))));
        Assert.False(await _port.Serves(TlsPort.As(former.Issue("CN=client"))));
    }

    [Fact]
    public async Task Only_the_listed_cipher_suites_are_used()
    {
        const TlsCipherSuite Listed = TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384;
        await _port.Start($"ssl.ciphersuites=TLS_EMPTY_RENEGOTIATION_INFO_SCSV, {Listed}");
        foreach (var suite in new[] { Listed, TlsCipherSuite.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 })
        {
            var client = TlsPort.As(_port.Authority.Issue("CN=client"));
            client.CipherSuitesPolicy = OperatingSystem.IsWindows() ? null : new([suite]);
            Assert.Equal(suite == Listed, await _port.Serves(client));
        }
        var newer = TlsPort.As(_port.Authority.Issue("CN=client"));
        newer.EnabledSslProtocols = SslProtocols.Tls13;
        Assert.False(await _port.Serves(newer));
    }

    [Theory]
    [InlineData("ssl.clientHostnameVerification=true", false)]
    [InlineData("ssl.clientHostnameVerification=true\nssl.hostnameVerification=false", true)]
    [InlineData("ssl.hostnameVerification=true", true)]
    public async Task A_client_certificate_for_another_host_is_rejected_with_clientHostnameVerification(string settings, bool isServed)
    {
        await _port.Start(settings);
        Assert.True(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=by address"))));
        Assert.True(await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=by name", "elsewhere", "localhost"))));
        Assert.Equal(isServed, await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=client", "elsewhere"))));
        Assert.Equal(isServed, await _port.Serves(TlsPort.As(_port.Authority.Issue("CN=127.0.0.1", "elsewhere"))));
    }

    [Fact]
    public async Task A_unified_port_serves_clients_with_and_without_TLS_and_checks_certificates()
    {
        using var others = new Certificates("CN=others");
        await _port.Start("client.portUnification=true");
        Assert.True(await TlsPort.Serves(_port.Server.Port, null));
        Assert.True(await TlsPort.Serves(_port.Server.Port, TlsPort.As(_port.Authority.Issue("CN=client"))));
        Assert.False(await TlsPort.Serves(_port.Server.Port, TlsPort.As(others.Issue("CN=client"))));
        Assert.False(await TlsPort.Serves(_port.Server.SecurePort, null));
    }

    /// <summary>Connects with the given certificate, and returns the certificates that the server sends after its own.</summary>
    private async Task<X509Certificate2[]> SentIssuers(X509Certificate2 own)
    {
        X509Certificate2[] sent = [];
        var client = TlsPort.As(own);
        client.AllowTlsResume = false;
        client.RemoteCertificateValidationCallback = (_, ofServer, chain, _) =>
        {
            // Copy them, because the connection disposes its certificates.
            sent = [.. chain!.ChainPolicy.ExtraStore.Where(it => !it.Equals(ofServer)).Select(static it => new X509Certificate2(it))];
            return ofServer is not null;
        };
        Assert.True(await _port.Serves(client));
        return sent;
    }

    /// <summary>Connects with the given certificate, and returns the CA names in the server's certificate request.</summary>
    private async Task<string[]> NamedAuthorities(X509Certificate2 own, SslProtocols protocol)
    {
        string[] named = [];
        var client = TlsPort.As(own);
        client.EnabledSslProtocols = protocol;
        client.AllowTlsResume = false;
        client.ClientCertificateContext = null;
        // .NET first calls this before the handshake, and again with the request only if it got no certificate then.
        client.LocalCertificateSelectionCallback = (_, _, _, ofServer, issuers) =>
        {
            named = issuers;
            return ofServer is null ? null : own;
        };
        Assert.True(await _port.Serves(client));
        return named;
    }
}
