namespace Quorate.Hosts.Tcp;

/// <summary>TLS between members that share a secret, with a certificate that this process generates and never stores.</summary>
/// <remarks>
/// TLS only shows that each side has the key of its certificate. The <see cref="PeerHandshake"/> then shows that both certificates belong
/// to members. So no issuer, name or date is checked, and the limits of a handshake stay in force until that proof has arrived.
/// </remarks>
internal sealed class SecretTls
{
    private const string NoCertificate = "it presented no certificate";

    /// <summary>TLS 1.3 on Linux. Elsewhere the OS chooses, because macOS and Windows 10 cannot accept TLS 1.3.</summary>
    private static readonly SslProtocols Protocols = OperatingSystem.IsLinux() ? SslProtocols.Tls13 : SslProtocols.None;

    /// <summary>
    /// The chain policy. .NET builds a chain for every certificate that a peer presents, and this policy stops it from downloading issuers
    /// or CRLs to do so.
    /// </summary>
    private readonly X509ChainPolicy _policy = new()
    {
        TrustMode = X509ChainTrustMode.CustomRootTrust,
        RevocationMode = X509RevocationMode.NoCheck,
        DisableCertificateDownloads = true,
    };

    private readonly SslStreamCertificateContext _own;

    /// <summary>Generates the certificate.</summary>
    /// <exception cref="StartRefusedException">The system cannot generate or use a key.</exception>
    public SecretTls()
    {
        try
        {
            _own = SslStreamCertificateContext.Create(Generate(), additionalCertificates: null, offline: true);
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            throw new StartRefusedException("Members with a peer secret use TLS, but this system cannot generate an ECDSA P-256 "
                + $"certificate ({TlsHandshake.ReasonOf(e)}). Run the members on Linux with OpenSSL 3.", e);
        }
    }

    /// <summary>Runs the TLS handshake on a connection that has entered the admission gate.</summary>
    /// <exception cref="AuthenticationException">The handshake failed; the message says why.</exception>
    /// <exception cref="Exception">The connection has ended, as <see cref="Transport.IsEnd"/> tells.</exception>
    public async Task<PeerTlsTransport> Start(PendingSocket pending, Transport plain, bool isInitiator)
    {
        var below = new HandshakeStream(pending, plain);
        var stream = new SslStream(below);
        byte[]? otherHash = null;
        string? refusal = null;
        var screen = ChainScreen.ForGenerated(
            _own.TargetCertificate, () => refusal = "its certificate is not one that a member with a peer secret generates");
        try
        {
            await screen.Run(() => isInitiator
                ? stream.AuthenticateAsClientAsync(InitiatorOptions(RecordCertificate))
                : stream.AuthenticateAsServerAsync(ResponderOptions(RecordCertificate)));
            if (otherHash is null)   // .NET can skip the validation callback, for example for a resumed session
                throw new AuthenticationException(NoCertificate);
            var ownHash = PeerTlsTransport.HashOf(_own.TargetCertificate);
            return isInitiator ? new(below, stream, ownHash, otherHash) : new(below, stream, otherHash, ownHash);
        }
        catch (Exception e) when (e is AuthenticationException or CryptographicException || Transport.IsEnd(e))
        {
            await stream.DisposeAsync();
            if (refusal is null && Transport.IsEnd(e))
                throw;   // a stopped or slow member is not a TLS problem, so give no TLS advice
            throw new AuthenticationException($"the TLS handshake failed ({refusal ?? TlsHandshake.ReasonOf(e)})", e);
        }

        bool RecordCertificate(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors)
        {
            if (certificate is null)
            {
                refusal = NoCertificate;
                return false;
            }
            otherHash = PeerTlsTransport.HashOf(certificate);
            DisposeElements(chain);
            return true;
        }
    }

    private static X509Certificate2 Generate()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=Quorate member", key, HashAlgorithmName.SHA256);
        var noExpiry = new DateTimeOffset(9999, 12, 31, 23, 59, 59, TimeSpan.Zero);   // RFC 5280, section 4.1.2.5
        return PemKeys.MakeUsable(request.CreateSelfSigned(DateTimeOffset.UnixEpoch, noExpiry));
    }

    /// <summary>
    /// Frees the chain's certificates immediately. The GC does not see their native memory, so a man in the middle, who can complete this
    /// TLS handshake, could otherwise pile it up.
    /// </summary>
    private static void DisposeElements(X509Chain? chain)
    {
        if (chain is null)
            return;
        foreach (var element in chain.ChainElements)
            element.Certificate.Dispose();
    }

    // Session resumption and renegotiation are disabled on both sides, so that each session uses exactly the two certificates that the peer
    // handshake's proofs cover.
    private SslClientAuthenticationOptions InitiatorOptions(RemoteCertificateValidationCallback onCertificate) => new()
    {
        TargetHost = "",
        ClientCertificateContext = _own,
        EnabledSslProtocols = Protocols,
        CertificateChainPolicy = _policy,
        RemoteCertificateValidationCallback = onCertificate,
        AllowTlsResume = false,
        AllowRenegotiation = false,
    };

    private SslServerAuthenticationOptions ResponderOptions(RemoteCertificateValidationCallback onCertificate) => new()
    {
        ServerCertificateContext = _own,
        ClientCertificateRequired = true,
        EnabledSslProtocols = Protocols,
        CertificateChainPolicy = _policy,
        RemoteCertificateValidationCallback = onCertificate,
        AllowTlsResume = false,
        AllowRenegotiation = false,
    };
}
