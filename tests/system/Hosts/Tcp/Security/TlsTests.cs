using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class TlsTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Certificates _certificates = new();

    public void Dispose()
    {
        _certificates.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData(null)]
    [InlineData("secret")]
    public void A_certificate_with_its_key_is_read_from_PEM(string? password)
    {
        using var server = _certificates.Issue("CN=server");
        var path = _folder.Write("server.crt", Certificates.Pem(server, password) + _certificates.Authority.ExportCertificatePem());
        var (own, others) = TlsFiles.Identity(path, password, "ssl.keyStore");
        Assert.True(own.HasPrivateKey);
        Assert.Equal("CN=server", own.Subject);
        Assert.Equal("CN=Test Authority", Assert.Single(others).Subject);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("secret")]
    public void A_certificate_with_its_key_is_read_from_PKCS12_with_any_file_name(string? password)
    {
        using var server = _certificates.Issue("CN=server");
        File.WriteAllBytes(_folder["store.jks"], server.Export(X509ContentType.Pkcs12, password));
        var (own, _) = TlsFiles.Identity(_folder["store.jks"], password, "ssl.keyStore");
        Assert.True(own.HasPrivateKey);
    }

    [Fact]
    public void A_JCEKS_file_is_refused_with_the_command_that_converts_it()
    {
        File.WriteAllBytes(_folder["store.jks"], [0xce, 0xce, 0xce, 0xce, 0, 0, 0, 2]);
        var refusal = Assert.Throws<StartRefusedException>(() => TlsFiles.Identity(_folder["store.jks"], "x", "ssl.keyStore"));
        Assert.Contains($"keytool -importkeystore -srckeystore {_folder["store.jks"]} -destkeystore {_folder["store.p12"]}",
            refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_error_for_a_wrong_password_missing_key_or_missing_file_names_the_key_store()
    {
        using var server = _certificates.Issue("CN=server");
        File.WriteAllBytes(_folder["store.p12"], server.Export(X509ContentType.Pkcs12, "right"));
        var keyless = _folder.Write("keyless.pem", server.ExportCertificatePem());
        foreach (var (path, part) in new[]
        {
            (_folder["store.p12"], "password is wrong"),
            (keyless, "ssl.keyStore"),
            (_folder["none"], "ssl.keyStore.location="),
        })
        {
            var refusal = Assert.Throws<StartRefusedException>(() => TlsFiles.Identity(path, "wrong", "ssl.keyStore"));
            Assert.Contains(path, refusal.Message, StringComparison.Ordinal);
            Assert.Contains(part, refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_client_certificate_becomes_an_x509_identity()
    {
        using var client = _certificates.Issue("CN=me, O=Org");
        var (verifiedIdentities, problem) = await Shake(ClientCertificates.Need, client);
        Assert.Null(problem);
        Assert.Equal("x509:CN=me,O=Org", Show(verifiedIdentities!.Value));
    }

    [Theory]
    [InlineData(ClientCertificates.None, true)]
    [InlineData(ClientCertificates.Want, true)]
    [InlineData(ClientCertificates.Need, false)]
    public async Task A_client_without_certificate_is_accepted_unless_one_is_required(ClientCertificates asked, bool admitted)
    {
        var (verifiedIdentities, problem) = await Shake(asked, null);
        Assert.Equal(admitted, verifiedIdentities is not null);
        Assert.True(problem is null || !admitted);
        Assert.Equal("", verifiedIdentities is null ? "" : Show(verifiedIdentities.Value));
    }

    [Theory]
    [InlineData(ClientCertificates.Want)]
    [InlineData(ClientCertificates.Need)]
    public async Task A_certificate_of_another_authority_is_refused(ClientCertificates asked)
    {
        using var others = new Certificates();
        using var client = others.Issue("CN=me, O=Org");
        var (verifiedIdentities, _) = await Shake(asked, client);
        Assert.Null(verifiedIdentities);
    }

    [Fact]
    public async Task A_client_that_never_starts_the_TLS_handshake_is_disconnected_after_the_timeout()
    {
        using var listener = Listening();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndPoint!, TestContext.Current.CancellationToken);
        var socket = await listener.AcceptAsync(TestContext.Current.CancellationToken);
        Assert.Null(await Handshake(socket, ClientCertificates.None, TimeSpan.FromMilliseconds(50)));
        Assert.Equal(0, await client.GetStream().ReadAsync(new byte[1], TestContext.Current.CancellationToken));
    }

    private async Task<(ReadOnlyMemory<byte>? Vouched, Exception? Trouble)> Shake(ClientCertificates asked, X509Certificate2? certificate)
    {
        var cancellation = TestContext.Current.CancellationToken;
        using var listener = Listening();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndPoint!, cancellation);
        var socket = await listener.AcceptAsync(cancellation);
        var shaking = Handshake(socket, asked, TimeSpan.FromSeconds(20));

        await using var stream = new SslStream(client.GetStream());
        Exception? problem = null;
        try
        {
            await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                // Use TLS 1.2, where the client's handshake fails if the server rejects its certificate. With TLS 1.3, the client finds out
                // only afterward.
                EnabledSslProtocols = SslProtocols.Tls12,
                ClientCertificateContext = certificate is null ? null : Certificates.ContextOf(certificate),
                CertificateChainPolicy = new X509ChainPolicy
                {
                    TrustMode = X509ChainTrustMode.CustomRootTrust,
                    RevocationMode = X509RevocationMode.NoCheck,
                    CustomTrustStore = { _certificates.Authority },
                },
            }, cancellation);
        }
        catch (Exception e) when (e is AuthenticationException or IOException)
        {
            problem = e;
        }
        var result = await shaking;
        return (result?.Vouched, problem);
    }

    private async Task<(Transport, ReadOnlyMemory<byte> Vouched)?> Handshake(Socket socket, ClientCertificates asked, TimeSpan timeout)
    {
        var acceptor = Acceptor(asked, timeout);
        var gate = ClientServices.CreateGate(new() { HandshakeTimeout = timeout }, new(), new(1, 1));
        var applicant = new PendingSocket(gate, socket, IPAddress.Loopback, timeout);
        Assert.True(applicant.TryEnter(room: null));
        var result = await acceptor.Handshake(applicant, (IPEndPoint)socket.RemoteEndPoint!);
        applicant.Leave();
        return result;
    }

    private TlsAcceptor Acceptor(ClientCertificates asked, TimeSpan timeout)
    {
        using var server = _certificates.Issue("CN=server");
        return new(new()
        {
            KeyStore = _folder.Write("server.pem", Certificates.Pem(server)),
            TrustStore = _folder.Write("trust.pem", _certificates.Authority.ExportCertificatePem()),
            Clients = asked,
        }, timeout, NullLogger.Instance);
    }

    private static Socket Listening()
    {
        var listener = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        return listener;
    }

    private static string Show(ReadOnlyMemory<byte> verifiedIdentities)
    {
        var shown = new List<string>();
        foreach (var identity in new Identities(verifiedIdentities.Span))
            shown.Add($"{Encoding.UTF8.GetString(identity.Scheme)}:{Encoding.UTF8.GetString(identity.Id)}");
        return string.Join(' ', shown);
    }
}
