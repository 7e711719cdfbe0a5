namespace Quorate.Hosts.Tcp;

/// <summary>A TLS handshake with a client or a member: its options, and the checks of the other side's certificate.</summary>
/// <param name="options">The options of the port.</param>
/// <param name="source">The certificates.</param>
/// <param name="missing">The rejection message for a peer that presents no certificate.</param>
internal sealed class TlsHandshake(TlsOptions options, Reloadable<TlsCertificates> source, string missing = "it presented no certificate")
{
    private const int SubjectMax = 256;

    /// <summary>The age at which a cached revocation status is refreshed, for a new and for an existing connection.</summary>
    private static readonly TimeSpan AgeForNew = TimeSpan.FromSeconds(5), AgeForExisting = TimeSpan.FromMinutes(1);

    private TlsCertificates _certificates = source.Current;
    private X509Certificate2[] _chain = [];   // the other side's certificate chain, leaf first
    private int _issued;                      // the number of certificates in _chain before the trust anchor

    /// <summary>Whether the client has sent the first message of a handshake.</summary>
    public bool HasBegun { get; private set; }

    /// <summary>Why the other side was refused; null if it was not.</summary>
    public string? Refusal { get; private set; }

    /// <summary>The certificate of the other side; null if it has none.</summary>
    public X509Certificate2? Certificate => _chain.FirstOrDefault();

    /// <summary>The certificate that this side presents.</summary>
    public X509Certificate2 OwnCertificate => _certificates.Leaf;

    /// <summary>
    /// Runs the handshake with a <see cref="ChainScreen"/>, which rejects untrusted certificates before the expensive chain building.
    /// </summary>
    public Task Run(Func<Task> authenticate) =>
        ChainScreen.ForTrustStore(_certificates.Policy.CustomTrustStore, RefuseChain).Run(authenticate);

    /// <summary>Returns the options of the accepting side. Called when the client's first message has arrived.</summary>
    public SslServerAuthenticationOptions AuthenticationOptions()
    {
        HasBegun = true;
        return new()
        {
            ServerCertificateContext = _certificates.Own,
            EnabledSslProtocols = options.Protocols,
            CipherSuitesPolicy = options.CipherSuites,
            ClientCertificateRequired = options.Clients != ClientCertificates.None,
            CertificateChainPolicy = _certificates.Policy,
            RemoteCertificateValidationCallback = (_, certificate, chain, _) => Accept(certificate, chain),
            // Sessions must not be resumed, because a resumed session lacks the client's intermediate certificates. But with this option
            // off, .NET creates a new OpenSSL context for every connection. So turn it on only where ChainScreen prevents actual
            // resumption.
            AllowTlsResume = ChainScreen.IsInstalled && options.Clients == ClientCertificates.Need,
        };
    }

    /// <summary>Returns the options of the connecting side.</summary>
    public SslClientAuthenticationOptions OptionsFor(string host) => new()
    {
        TargetHost = host,
        ClientCertificateContext = _certificates.Own,
        EnabledSslProtocols = options.Protocols,
        CipherSuitesPolicy = options.CipherSuites,
        CertificateChainPolicy = _certificates.Policy,
        RemoteCertificateValidationCallback = (_, certificate, chain, _) => Accept(certificate, chain),
        AllowTlsResume = false,
        AllowRenegotiation = false,
    };

    /// <summary>Returns why a TLS handshake failed, as a clause for a log message.</summary>
    public static string ReasonOf(Exception e)
    {
        var cause = e.GetBaseException();
        return cause is ObjectDisposedException ? "it timed out" : cause.Message.TrimEnd('.');
    }

    /// <summary>Records why the other side is refused, and returns that as an exception.</summary>
    public AuthenticationException Refuse(string why)
    {
        Refusal = why;
        return new(why);
    }

    /// <summary>
    /// Runs the certificate checks that need network lookups: revocation and reverse DNS. Call it after the TLS handshake, before the
    /// connection is used.
    /// </summary>
    /// <param name="client">The address that the certificate must name, itself or by its DNS name; null for no such check.</param>
    /// <param name="timeout">The time for the whole handshake. Revocation queries get half of it.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <exception cref="AuthenticationException">The certificate is refused.</exception>
    public async Task Complete(IPAddress? client, TimeSpan timeout, CancellationToken cancel)
    {
        // Check again for a missing certificate, because .NET may skip the validation callback for a resumed session.
        if (Certificate is null && options.Clients == ClientCertificates.Need)
            throw Refuse(missing);
        if (await FindRevoked(AgeForNew, timeout / 2, isDoubtEnough: true, cancel) is { } fault)
            throw Refuse(fault);
        if (client is not null && Certificate is { } shown && !TlsCertificates.Names(shown, client.ToString())
            && !await HostConnector.OnOwnThread(() => NamesHostOf(shown, client)).WaitAsync(cancel))
            throw Refuse(About($"matches neither {client} nor its reverse DNS name (ssl.clientHostnameVerification)")!);
        if (Certificate is not null)
            _certificates.RecordTrusted(_chain);
    }

    /// <summary>Ends the connection when the other side's certificate is revoked, or its authority is no longer trusted.</summary>
    public void Recheck(Func<bool> isOpen, Action<string> end) => _ = Certificate is null ? null : RecheckUntilClosed(isOpen, end);

    private async Task RecheckUntilClosed(Func<bool> isOpen, Action<string> end)
    {
        await source.Recheck(isOpen, FindNewFault, end);
        // Dispose explicitly: the GC does not see the certificates' native memory, and by now they are in a rarely collected generation.
        foreach (var certificate in _chain)
            certificate.Dispose();
    }

    private Task<string?> FindNewFault()
    {
        var former = Interlocked.Exchange(ref _certificates, source.Current);
        if (former != _certificates && _certificates.Verify(_chain).HasFlag(X509ChainStatusFlags.UntrustedRoot))
            return Task.FromResult(About($"was issued by a CA that is no longer trusted ({_certificates.TrustKey})"));
        _certificates.RecordTrusted(_chain);
        return FindRevoked(AgeForExisting, TimeSpan.FromSeconds(1), isDoubtEnough: false, CancellationToken.None);
    }

    private void RefuseChain(X500DistinguishedName subject, bool isTooLong) =>
        Refusal = About(isTooLong ? $"is in a chain of more than {ChainScreen.LengthMax} certificates" : _certificates.Untrusted, subject);

    private bool Accept(X509Certificate? certificate, X509Chain? chain)
    {
        if (certificate is null || chain is null)
            Refusal = options.Clients == ClientCertificates.Need ? missing : null;
        else
        {
            var (faults, length) = TlsCertificates.VerifySigner(chain);
            _chain = [.. chain.ChainElements.Select(static it => new X509Certificate2(it.Certificate))];
            _issued = length - 1;
            Refusal = About(_certificates.Describe(faults, _chain[0]));
        }
        return Refusal is null;
    }

    private async Task<string?> FindRevoked(TimeSpan ageMax, TimeSpan queryTimeout, bool isDoubtEnough, CancellationToken cancel) =>
        options.CheckRevocation ? About(await Revocation.FindFault(_chain, _issued, ageMax, queryTimeout, isDoubtEnough, cancel)) : null;

    /// <summary>Formats a certificate fault. Truncates the subject, because an attacker controls its length.</summary>
    private string? About(string? fault, X500DistinguishedName? subject = null)
    {
        var name = fault is null ? null : (subject ?? Certificate?.SubjectName)?.Name;
        return fault is null ? null : $"its certificate {(name is { Length: > SubjectMax } ? name[..SubjectMax] + "…" : name)} {fault}";
    }

    private static bool NamesHostOf(X509Certificate2 certificate, IPAddress address)
    {
        try
        {
            // Confirm the reverse DNS name with a forward lookup, because whoever owns an IP address can give it any PTR record.
            var name = Dns.GetHostEntry(address).HostName;
            return TlsCertificates.Names(certificate, name) && Dns.GetHostAddresses(name).Contains(address);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return false;
        }
    }
}
