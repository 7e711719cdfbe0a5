using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests <c>ChainScreen</c>, which rejects untrusted or oversized certificate chains before .NET validates them, because validating a
/// crafted chain can take seconds.
/// </summary>
public sealed class ChainScreenTests : IDisposable
{
    private readonly TempFolder _folder;
    private readonly Certificates _root;

    public ChainScreenTests()
    {
        Assert.SkipUnless(ChainScreen.Install(), "requires OpenSSL 3");
        _folder = new();
        _root = new();
    }

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        _root.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_forged_CA_with_the_trusted_CAs_name_is_rejected_before_dotnet_builds_the_chain(bool accepts)
    {
        using var forged = new Certificates();
        Assert.Equal(
            ("its certificate CN=other was not issued by a trusted CA (ssl.trustStore.location)", 0),
            await Meet(_root.Authority, forged.Issue("CN=other"), [], accepts));
        Assert.Equal((null, 2), await Meet(_root.Authority, _root.Issue("CN=other"), [], accepts));
    }

    [Theory]
    [InlineData(9, null, 11), InlineData(10, "its certificate CN=other is in a chain of more than 10 certificates", 0)]
    public async Task A_chain_of_more_than_10_certificates_is_rejected(int intermediates, string? refusal, int length)
    {
        var chain = Below(intermediates);
        Assert.Equal((refusal, length), await Meet(_root.Authority, chain[^1].Issue("CN=other"), chain));
    }

    [Theory]
    [InlineData(9, 26, true), InlineData(10, 0, false), InlineData(1, 33, false)]
    public void A_server_rejects_its_own_chain_if_peers_would_reject_it_as_too_large(int intermediates, int kibibytes, bool isUsed)
    {
        var chain = Below(intermediates);
        chain[^1].Extensions.Add(new("1.2.3.4", new byte[kibibytes << 10], critical: false));
        var file = _folder.Write("key", Certificates.Pem(chain[^1].Issue("CN=own"))
            + string.Join('\n', chain.Select(static it => it.Authority.ExportCertificatePem())));
        Assert.Equal(isUsed, Record.Exception(() => TlsCertificates.Read(new() { KeyStore = file }, "ssl.")) is null);
    }

    [Fact]
    public async Task Chain_validation_stops_at_a_trusted_intermediate_CA()
    {
        var chain = Below(3);
        Assert.Equal((null, 2), await Meet(chain[^1].Authority, chain[^1].Issue("CN=other"), chain));
    }

    [Fact]
    public async Task A_pinned_certificate_is_accepted_without_its_issuer()
    {
        var pinned = _root.Issue("CN=other");
        Assert.Equal((null, 1), await Meet(pinned, pinned, []));
    }

    /// <summary>
    /// The chain holds two versions of a new root CA: self-signed, then cross-signed by the trusted root. The cross-signed one must be
    /// chosen both when a client presents the chain and when a server loads it from its key store.
    /// </summary>
    [Fact]
    public async Task A_cross_signed_root_is_used_even_if_its_self_signed_version_comes_first()
    {
        Tools.NeedOpenSsl();
        using var cross = new Certificates("CN=new root", _root);
        var twins = $"{cross.Renew(fromDay: -1).ExportCertificatePem()}\n{cross.Authority.ExportCertificatePem()}\n";
        var (own, chain) = (_folder.Write("own", Certificates.Pem(cross.Issue("CN=own")) + twins), _folder.Write("chain", twins));
        await using var port = new TlsPort();
        port.Trust(_root.Authority);
        await port.Start();
        var (_, output) = await Script.Run(new("sh", ["-c", $"echo srvr | '{Tools.OpenSsl}' s_client -quiet "
            + $"-connect 127.0.0.1:{port.Server.SecurePort} -cert '{own}' -cert_chain '{chain}'"]), Cancel);
        Assert.Contains("Mode: standalone", output, StringComparison.Ordinal);
        Assert.Equal([cross.Authority], TlsCertificates.Read(new() { KeyStore = own }, "ssl.").Current.Own.IntermediateCertificates);
    }

    [Theory]
    [InlineData("-tls1_2"), InlineData("-tls1_3")]
    public async Task TLS_session_resumption_is_disabled_so_clients_cannot_bypass_the_certificate_chain_check(string protocol)
    {
        Tools.NeedOpenSsl();
        await using var port = new TlsPort();
        await port.Start();
        var own = _folder.Write("own", Certificates.Pem(port.Authority.Issue("CN=own")));
        var (_, output) = await Script.Run(new("sh", ["-c", $"echo srvr | '{Tools.OpenSsl}' s_client -quiet {protocol} "
            + $"-connect 127.0.0.1:{port.Server.SecurePort} -cert '{own}' -sess_out '{_folder["session"]}'"]), Cancel);
        Assert.Contains("Mode: standalone", output, StringComparison.Ordinal);
        Assert.False(File.Exists(_folder["session"]));
    }

    private List<Certificates> Below(int count)
    {
        List<Certificates> chain = [];
        while (chain.Count < count)
            chain.Add(new($"CN=intermediate {chain.Count}", chain.LastOrDefault(_root)));
        return chain;
    }

    /// <summary>
    /// Runs a TLS handshake in which the peer presents <paramref name="other"/>. Our side is the server if <paramref name="accepts"/> is
    /// set, and otherwise the client. Returns why our side rejected the peer (or null), and the length of the chain that .NET built (0 if
    /// it built none).
    /// </summary>
    private async Task<(string?, int)> Meet(X509Certificate2 trusted, X509Certificate2 other, List<Certificates> chain, bool accepts = true)
    {
        TlsOptions options = new()
        {
            KeyStore = _folder.Write("key", Certificates.Pem(_root.Issue("CN=own"))),
            TrustStore = _folder.Write("trust", trusted.ExportCertificatePem()),
        };
        var (handshake, length) = (new TlsHandshake(options, TlsCertificates.Read(options, "ssl.")), 0);
        var shown = TlsPort.As(other, [.. chain.Select(static it => it.Authority)]);
        var (server, client) = accepts
            ? (handshake.AuthenticationOptions(), shown)
            : (new() { ServerCertificateContext = shown.ClientCertificateContext }, handshake.OptionsFor("localhost"));
        if (accepts)
            server.RemoteCertificateValidationCallback += Count;
        else
            client.RemoteCertificateValidationCallback += Count;

        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var caller = new TcpClient();
        await caller.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
        using var callee = await listener.AcceptTcpClientAsync(Cancel);
        await using SslStream near = new(caller.GetStream()), far = new(callee.GetStream());
        Func<Task> connect = () => near.AuthenticateAsClientAsync(client, Cancel);
        Func<Task> accept = () => far.AuthenticateAsServerAsync(server, Cancel);
        _ = Record.ExceptionAsync(accepts ? connect : accept).AsTask();
        await Record.ExceptionAsync(() => handshake.Run(accepts ? accept : connect));
        return (handshake.Refusal, length);

        bool Count(object sender, X509Certificate? certificate, X509Chain? built, SslPolicyErrors errors) =>
            (length = built!.ChainElements.Count) > 0;
    }
}
