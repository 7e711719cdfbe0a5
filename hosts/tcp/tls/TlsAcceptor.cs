using System.Formats.Asn1;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Tcp;

/// <summary>Runs the TLS handshakes of the secure client port, and reads the clients' identities from their certificates.</summary>
/// <remarks>
/// A handshake is the expensive part of a connection, so their number and duration are limited. A connection that sends nothing costs no
/// CPU time. It does not count as a handshake, and is closed after <see cref="SilenceMax"/>.
/// </remarks>
internal sealed class TlsAcceptor
{
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(3);

    /// <summary>The timeout of a handshake while others wait.</summary>
    private static readonly TimeSpan TimeoutWhenFull = TimeSpan.FromSeconds(2);

    private readonly TlsOptions _options;
    private readonly TimeSpan _timeout;
    private readonly ILogger _log;
    private readonly int _handshakesMax;
    private readonly HandshakeLimiter _handshakes;

    /// <summary>Reads the certificates.</summary>
    /// <exception cref="StartRefusedException">A file cannot be used.</exception>
    public TlsAcceptor(TlsOptions options, TimeSpan waitMax, int handshakesMax, ILogger log)
    {
        _timeout = waitMax;
        _handshakesMax = handshakesMax;
        _handshakes = new(handshakesMax, TimeoutWhenFull);
        _log = log;
        _options = options;
        Certificates = TlsCertificates.Read(options, "ssl.");
    }

    /// <summary>The certificates.</summary>
    public Reloadable<TlsCertificates> Certificates { get; }

    /// <summary>Returns whether a client begins with TLS, on a port that accepts both.</summary>
    public Task<bool> IsWanted(Socket socket) => HandshakeStream.Begins(socket, _timeout);

    /// <summary>Runs a TLS handshake. If it fails, closes the socket and returns null.</summary>
    public async Task<(Transport Transport, ReadOnlyMemory<byte> Vouched)?> Handshake(
        Socket socket, IPEndPoint remote, RefusedConnections refused)
    {
        var below = new HandshakeStream(socket);
        var stream = new SslStream(below);
        var handshake = new TlsHandshake(_options, Certificates, "it has no certificate (ssl.clientAuth=need)");
        HandshakeSlot? turn = null;
        var waits = false;
        try
        {
            using var late = new CancellationTokenSource(Silence);
            await stream.AuthenticateAsServerAsync(async (_, _, _, cancel) =>
            {
                late.CancelAfter(_timeout);
                waits = true;
                turn = await _handshakes.BeginInTurn(socket, cancel);
                waits = false;
                return handshake.AuthenticationOptions();
            }, null, late.Token);
            below.IsEstablished = true;
            await handshake.Complete(_options.VerifiesClientHosts ? remote.Address : null, late.Token);
            handshake.Recheck(() => !socket.SafeHandle.IsClosed, fault =>
            {
                HostLog.ClientRefused(_log, remote, fault);
                socket.Dispose();
            });
            return (new TlsTransport(socket, stream), IdentitiesOf(stream.RemoteCertificate));
        }
        catch (Exception e) when (e is AuthenticationException or AsnContentException || Transport.IsEnd(e))
        {
            if (waits || turn is { IsEvicted: true })
            {
                refused.Add();
                handshake.Refuse($"the limit of {_handshakesMax} TLS handshakes is reached (quorate.maxTlsHandshakes)");
            }
            if (Explain(handshake, e) is { } fault)
                HostLog.ClientRefused(_log, remote, fault);
            await stream.DisposeAsync();
            return null;
        }
        finally
        {
            _handshakes.End(turn);
        }
    }

    private TimeSpan Silence => _timeout < SilenceMax ? _timeout : SilenceMax;

    /// <summary>
    /// Returns the log message for a failed handshake; null if the client disconnected before it began one, as port scans and health checks
    /// do.
    /// </summary>
    private string? Explain(TlsHandshake handshake, Exception problem)
    {
        if (handshake.Refusal is { } refusal)
            return refusal;
        if (problem is OperationCanceledException)
            return string.Create(CultureInfo.InvariantCulture,
                $"it did not complete the TLS handshake within {(handshake.HasBegun ? _timeout : Silence).TotalSeconds} s");
        if (handshake.HasBegun)
            return $"the TLS handshake failed: {problem.GetBaseException().Message.TrimEnd('.')}";
        return problem is AuthenticationException ? "it does not use TLS on a port with TLS" : null;
    }

    private static ReadOnlyMemory<byte> IdentitiesOf(X509Certificate? certificate)
    {
        if (certificate is null)
            return ReadOnlyMemory<byte>.Empty;
        using var full = X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
        var arena = new Arena(256);
        ClientOrigin.WriteIdentity(arena, "x509"u8, Encoding.UTF8.GetBytes(SubjectName.Text(full.SubjectName)));
        return arena.Written.ToArray();
    }
}
