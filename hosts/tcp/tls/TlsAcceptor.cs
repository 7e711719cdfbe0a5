using System.Formats.Asn1;

namespace Quorate.Hosts.Tcp;

/// <summary>Runs the TLS handshakes of the secure client port, and reads the clients' identities from their certificates.</summary>
/// <remarks>
/// A handshake is the expensive part of a connection, so their number and duration are limited. A connection that sends nothing costs no
/// CPU time. It does not count as a handshake, and is closed after <see cref="SilenceMax"/>.
/// </remarks>
/// <exception cref="StartRefusedException">A file cannot be used.</exception>
internal sealed class TlsAcceptor(TlsOptions options, TimeSpan timeout, int handshakesMax, ILogger log)
{
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(3);

    /// <summary>The timeout of a handshake while others wait.</summary>
    private static readonly TimeSpan TimeoutWhenFull = TimeSpan.FromSeconds(2);

    public Reloadable<TlsCertificates> Certificates { get; } = TlsCertificates.Read(options, "ssl.");

    public HandshakeLimiter Handshakes { get; init; } = new(handshakesMax, TimeoutWhenFull);

    /// <summary>Returns whether a client begins with TLS, on a port that accepts both.</summary>
    public Task<bool> IsWanted(Socket socket) => HandshakeStream.Begins(socket, timeout);

    /// <summary>Runs a TLS handshake. If it fails, closes the socket and returns null.</summary>
    public async Task<(Transport Transport, ReadOnlyMemory<byte> Vouched)?> Handshake(
        Socket socket, IPEndPoint remote, RefusedConnections refused)
    {
        var below = new HandshakeStream(socket);
        var stream = new SslStream(below);
        var handshake = new TlsHandshake(options, Certificates, "it has no certificate (ssl.clientAuth=need)");
        HandshakeSlot? turn = null;
        var waits = false;
        try
        {
            using var late = new CancellationTokenSource(Silence);
            await handshake.Run(() => stream.AuthenticateAsServerAsync(async (_, _, _, cancel) =>
            {
                late.CancelAfter(timeout);
                waits = true;
                turn = await Handshakes.BeginInTurn(socket, cancel);
                waits = false;
                await below.TakeTurn(cancel);
                return handshake.AuthenticationOptions();
            }, null, late.Token));
            below.IsEstablished = true;
            await handshake.Complete(options.VerifiesClientHosts ? remote.Address : null, timeout, late.Token);
            handshake.Recheck(() => !socket.SafeHandle.IsClosed, fault =>
            {
                HostLog.ClientRefused(log, remote, fault);
                socket.Dispose();
            });
            return (new TlsTransport(socket, stream), IdentitiesOf(handshake.Certificate));
        }
        catch (Exception e) when (e is AuthenticationException or AsnContentException or CryptographicException || Transport.IsEnd(e))
        {
            if (waits || turn is { IsEvicted: true })
            {
                refused.Add();
                handshake.Refuse($"the limit of {handshakesMax} TLS handshakes is reached (quorate.maxTlsHandshakes)");
            }
            if (Explain(handshake, e) is { } fault)
                HostLog.ClientRefused(log, remote, fault);
            await stream.DisposeAsync();
            return null;
        }
        finally
        {
            Handshakes.End(turn);
        }
    }

    private TimeSpan Silence => timeout < SilenceMax ? timeout : SilenceMax;

    /// <summary>Returns the log message for a failed handshake; null if none began, as with port scans and health checks.</summary>
    private string? Explain(TlsHandshake handshake, Exception problem)
    {
        if (handshake.Refusal is { } refusal)
            return refusal;
        if (problem is OperationCanceledException)
            return string.Create(CultureInfo.InvariantCulture,
                $"it did not complete the TLS handshake within {(handshake.HasBegun ? timeout : Silence).TotalSeconds} s");
        if (handshake.HasBegun)
            return $"the TLS handshake failed: {TlsHandshake.ReasonOf(problem)}";
        return problem is AuthenticationException ? "it does not use TLS on a port with TLS" : null;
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
