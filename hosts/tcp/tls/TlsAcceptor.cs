using System.Formats.Asn1;

namespace Quorate.Hosts.Tcp;

/// <summary>Runs the TLS handshakes of the secure client port, and reads the clients' identities from their certificates.</summary>
/// <remarks>The admission gate limits their number and duration. This class uses the timeout only to bound revocation queries.</remarks>
/// <exception cref="StartRefusedException">A file cannot be used.</exception>
internal sealed class TlsAcceptor(TlsOptions options, TimeSpan timeout, ILogger log)
{
    public Reloadable<TlsCertificates> Certificates { get; } = TlsCertificates.Read(options, "ssl.");

    /// <summary>
    /// Runs a client's TLS handshake. On failure, closes the socket and returns null. If the admission gate dropped the connection, the
    /// caller logs that instead of this method.
    /// </summary>
    public async Task<(Transport Transport, ReadOnlyMemory<byte> Vouched)?> Handshake(PendingSocket pending, IPEndPoint remote)
    {
        var socket = pending.Socket;
        var dismissed = pending.Dismissed;
        var below = new HandshakeStream(pending);
        var stream = new SslStream(below);
        var handshake = new TlsHandshake(options, Certificates, "it presented no certificate (ssl.clientAuth=need)");
        try
        {
            await handshake.Run(
                () => stream.AuthenticateAsServerAsync((_, _, _, _) => new(handshake.AuthenticationOptions()), null, dismissed));
            below.EndHandshake();
            await handshake.Complete(options.VerifiesClientHosts ? remote.Address : null, timeout, dismissed);
            handshake.Recheck(() => !socket.SafeHandle.IsClosed, fault =>
            {
                HostLog.ClientRefused(log, remote, fault);
                socket.Dispose();
            });
            return (new ClientTlsTransport(socket, stream), IdentitiesOf(handshake.Certificate));
        }
        catch (Exception e) when (e is AuthenticationException or AsnContentException or CryptographicException || Transport.IsEnd(e))
        {
            if (pending.Dismissal == Dismissal.None && Explain(handshake, e) is { } fault)
                HostLog.ClientRefused(log, remote, fault);
            await stream.DisposeAsync();
            return null;
        }
    }

    /// <summary>Returns the log message for a failed handshake; null if none began, as with port scans and health checks.</summary>
    private static string? Explain(TlsHandshake handshake, Exception problem)
    {
        if (handshake.Refusal is { } refusal)
            return refusal;
        if (handshake.HasBegun)
            return $"the TLS handshake failed: {TlsHandshake.ReasonOf(problem)}";
        return problem is AuthenticationException ? "it sent plaintext to a TLS port" : null;
    }

    private static ReadOnlyMemory<byte> IdentitiesOf(X509Certificate2? certificate)
    {
        if (certificate is null)
            return ReadOnlyMemory<byte>.Empty;
        var arena = new Arena(256);
        ClientOrigin.WriteIdentity(arena, "x509"u8, Encoding.UTF8.GetBytes(SubjectName.Text(certificate.SubjectName)));
        return arena.Written.ToArray();
    }
}
