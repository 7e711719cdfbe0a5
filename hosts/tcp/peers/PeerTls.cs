using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;

namespace Quorate.Hosts.Tcp;

/// <summary>TLS between members. Both sides present a certificate from the trusted authority.</summary>
internal sealed class PeerTls
{
    private const string Prefix = "ssl.quorum.";
    private const string TrustStoreKey = Prefix + "trustStore.location";

    private readonly SslProtocols _protocols;
    private readonly bool _verifyHosts;

    /// <summary>Reads the certificates.</summary>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public PeerTls(TlsOptions options, bool verifyHosts)
    {
        // The system's authorities would let the owner of any public certificate become a member.
        if (options.TrustStore is null)
            throw new StartRefusedException(
                $"{TrustStoreKey} is not set: name a PEM or PKCS#12 file with the authority that issues the members' certificates.");
        Certificates = TlsCertificates.Read(options, Prefix);
        _protocols = options.Protocols;
        _verifyHosts = verifyHosts;
    }

    /// <summary>The certificates.</summary>
    public Reloadable<TlsCertificates> Certificates { get; }

    /// <summary>Runs the TLS handshake on a connection to a member.</summary>
    /// <exception cref="AuthenticationException">The handshake failed; the message says why.</exception>
    public async Task<Transport> AuthenticateAsClient(Socket socket, string host)
    {
        var (refusal, certificates) = ("", Certificates.Current);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        var terms = new SslClientAuthenticationOptions
        {
            TargetHost = host,
            ClientCertificateContext = certificates.Own,
            EnabledSslProtocols = _protocols,
            CertificateChainPolicy = certificates.Policy,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            {
                refusal = Refusal(certificate, chain, _verifyHosts ? errors : errors & ~SslPolicyErrors.RemoteCertificateNameMismatch);
                return refusal.Length == 0;
            },
        };
        await Handshake(stream, stream.AuthenticateAsClientAsync(terms), () => refusal);
        return new TlsTransport(socket, stream);
    }

    /// <summary>Runs the TLS handshake on an accepted connection. Returns the peer's certificate as well.</summary>
    /// <exception cref="AuthenticationException">The handshake failed; the message says why.</exception>
    public async Task<(Transport Transport, X509Certificate2? Certificate)> AuthenticateAsServer(Socket socket)
    {
        var (refusal, certificates) = ("", Certificates.Current);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        var terms = new SslServerAuthenticationOptions
        {
            ServerCertificateContext = certificates.Own,
            ClientCertificateRequired = true,
            EnabledSslProtocols = _protocols,
            CertificateChainPolicy = certificates.Policy,
            RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
                (refusal = Refusal(certificate, chain, errors)).Length == 0,
        };
        await Handshake(stream, stream.AuthenticateAsServerAsync(terms), () => refusal);
        return (new TlsTransport(socket, stream), stream.RemoteCertificate as X509Certificate2);
    }

    /// <summary>Whether a certificate matches one of a member's addresses.</summary>
    public bool IsFor(X509Certificate2? certificate, PeerAddress[] addresses) =>
        !_verifyHosts || (certificate is not null && Array.Exists(addresses, address => certificate.MatchesHostname(address.Host)));

    private static async Task Handshake(SslStream stream, Task handshake, Func<string> refusal)
    {
        try
        {
            await handshake;
        }
        catch (Exception e) when (e is AuthenticationException || Transport.IsEnd(e))
        {
            await stream.DisposeAsync();
            throw new AuthenticationException(
                refusal() is { Length: > 0 } why ? why : $"the TLS handshake failed ({e.GetBaseException().Message.TrimEnd('.')})", e);
        }
    }

    private static string Refusal(X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null)
            return "it has no certificate";
        if (errors == SslPolicyErrors.None)
            return "";
        return errors == SslPolicyErrors.RemoteCertificateNameMismatch
            ? $"its certificate {certificate.Subject} does not name the host of its server line (ssl.quorum.hostnameVerification)"
            : $"its certificate {certificate.Subject} {TlsHandshake.Faults(chain, TrustStoreKey)}";
    }
}
