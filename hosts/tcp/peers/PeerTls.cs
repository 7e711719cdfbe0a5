namespace Quorate.Hosts.Tcp;

/// <summary>TLS between members with sslQuorum. Both sides present a certificate from the trusted authority.</summary>
internal sealed class PeerTls
{
    private static readonly TimeSpan RevocationInterval = TimeSpan.FromSeconds(15);

    private readonly CachedLookup<string> _revocation;
    private readonly TlsOptions _options;
    private readonly bool _verifyHosts;

    /// <summary>Reads the certificates.</summary>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public PeerTls(TlsOptions options, bool verifyHosts)
    {
        // The system's authorities would let the owner of any public certificate become a member.
        if (options.TrustStore is null)
            throw new StartRefusedException(
                $"{PeerOptions.TrustStoreKey} is not set: specify a PEM, "
                + "PKCS#12 or JKS file with the CA that issues the members' certificates.");
        Certificates = TlsCertificates.Read(options, PeerOptions.TlsPrefix, () => !verifyHosts ? [] : OwnHost is { } host ? [host] : null);
        _options = options with { Clients = ClientCertificates.Need };
        _verifyHosts = verifyHosts;
        _revocation = new(async () => await Certificates.Current.FindRevoked(null, PeerOptions.HandshakeTimeout) ?? "", TimeSpan.Zero);
    }

    public Reloadable<TlsCertificates> Certificates { get; }

    /// <summary>The host at which other members reach this one; null if it is unknown.</summary>
    public string? OwnHost { get; set; }

    /// <summary>Says why other members would refuse this one's certificate, and what to do; null if they would not.</summary>
    public FileWarning? FindRefusal()
    {
        if (Certificates.Current.FaultAsMember(_verifyHosts ? OwnHost : null) is not { } fault)
            return null;
        return new(
            FileFault.Unfit, $"{Certificates.Source}: the certificate {fault}, so members reject it.",
            "Replace the faulty file; the server will reload it. Changing the path requires a restart. "
            + "If the host in the server line is wrong instead, correct that.");
    }

    /// <summary>Returns why the revocation check would fail after a restart, which clears the cached responses. Never blocks.</summary>
    public FileWarning? FindRevocation()
    {
        if (!_options.CheckRevocation)
            return null;
        if (_revocation.Get(RevocationInterval, default) is not { IsCompletedSuccessfully: true, Result: { Length: > 0 } fault })
            return null;
        return new(
            FileFault.Unfit, $"{Certificates.Source}: the certificate {fault}. A member that restarts may stay cut off.",
            "If the certificate is revoked, replace it; otherwise repair the CA's revocation service. "
            + "Changing the path requires a restart.");
    }

    /// <summary>Says why other members would refuse this one after a restart with other files; null if they would not.</summary>
    public string? FaultOf(TlsOptions next) => Certificates.Current.FaultOfSuccessor(
        _options, next, TlsCertificates.Read(next, PeerOptions.TlsPrefix).Current, _verifyHosts && OwnHost is { } own ? [own] : []);

    /// <summary>
    /// Makes each reload test a changed certificate against the other members first, because their trust stores may differ.
    /// </summary>
    /// <remarks>
    /// Ignores members that our own new trust store rejects: keeping the previous certificate would not save those links.
    /// </remarks>
    public void TryChangesWith(Func<PeerTls, Task<LinkFailure[]>> probe) => Certificates.Postpone = (former, next) => former.KeepIfRefused(
        next, _options, () => Array.Find(probe(new(_options, _verifyHosts)).GetAwaiter().GetResult(), static it => !it.IsOwnRejection));

    /// <summary>Runs the TLS handshake on a connection: to a host, or an accepted one if that is null.</summary>
    /// <exception cref="InvalidCredentialException">This side has refused the certificate of the other.</exception>
    /// <exception cref="AuthenticationException">The handshake failed otherwise; the message says why.</exception>
    public async Task<(Transport Transport, TlsHandshake? Tls)> Authenticate(PendingSocket pending, Transport plain, string? host)
    {
        var below = new HandshakeStream(pending, plain);
        var stream = new SslStream(below);
        var handshake = new TlsHandshake(_options, Certificates);
        try
        {
            await handshake.Run(() => host is null
                ? stream.AuthenticateAsServerAsync(handshake.AuthenticationOptions())
                : stream.AuthenticateAsClientAsync(handshake.OptionsFor(host)));
            below.EndHandshake();
            if (host is not null && !IsFor(handshake.Certificate!, [new(host, 0)]))
                throw handshake.Refuse($"its certificate {handshake.Certificate!.Subject} does not match the host in its "
                    + "server line (ssl.quorum.hostnameVerification)");
            await handshake.Complete(client: null, PeerOptions.HandshakeTimeout, pending.Dismissed);
            var ownHash = PeerTlsTransport.HashOf(handshake.OwnCertificate);
            var otherHash = PeerTlsTransport.HashOf(handshake.Certificate!);
            PeerTlsTransport transport = host is null ? new(below, stream, otherHash, ownHash) : new(below, stream, ownHash, otherHash);
            return (transport, handshake);
        }
        catch (Exception e) when (e is AuthenticationException or CryptographicException || Transport.IsEnd(e))
        {
            await stream.DisposeAsync();
            throw handshake.Refusal is { } refusal ? new InvalidCredentialException(refusal, e)
                : new AuthenticationException($"the TLS handshake failed ({TlsHandshake.ReasonOf(e)})", e);
        }
    }

    /// <summary>Whether a certificate matches one of a member's addresses.</summary>
    public bool IsFor(X509Certificate2 certificate, PeerAddress[] addresses) =>
        !_verifyHosts || Array.Exists(addresses, address => TlsCertificates.Names(certificate, address.Host));
}
