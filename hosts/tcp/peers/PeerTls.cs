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
        // Require an explicit trust store. With the system's CAs, the owner of any public certificate could become a member.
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

    /// <summary>
    /// Returns a warning if this member's certificate fails a fresh revocation check; otherwise null. Cached responses can hide such a
    /// failure until a member restarts. Never blocks.
    /// </summary>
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

    /// <summary>
    /// Returns why other members would reject this one if it restarted with the given TLS options; null if they would accept it.
    /// </summary>
    public string? FaultOf(TlsOptions next) => Certificates.Current.FaultOfSuccessor(
        _options, next, TlsCertificates.Read(next, PeerOptions.TlsPrefix).Current, _verifyHosts && OwnHost is { } own ? [own] : []);

    /// <summary>
    /// Makes each reload probe the peers with the new certificate, and keep the previous certificate if a peer rejects the new one. A local
    /// check is not enough, because the peers' trust stores may differ from ours.
    /// </summary>
    /// <remarks>
    /// Ignores members that our own new trust store rejects: keeping the previous certificate would not save those links.
    /// </remarks>
    public void TryChangesWith(Func<PeerTls, Task<LinkFailure[]>> probe) => Certificates.Postpone = (former, next) => former.KeepIfRefused(
        next, _options, () => Array.Find(probe(new(_options, _verifyHosts)).GetAwaiter().GetResult(), static it => !it.IsOwnRejection));

    /// <summary>Runs the TLS handshake: as the client if <paramref name="host"/> is given, or as the server if it is null.</summary>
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
