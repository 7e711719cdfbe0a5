using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorate;

/// <summary>A TCP connection that does not use the thread pool, so that a starved process keeps its session.</summary>
/// <remarks>
/// A dedicated thread connects and performs the TLS handshake, because DNS resolution and certificate validation can block. From then on,
/// the thread that polls the socket runs <see cref="Receive"/>, and the caller of <see cref="Send"/> sends.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds nothing to dispose of.")]
internal sealed class TcpLink(
    ServerAddress server, ILinkOwner owner, Func<ServerAddress, CancellationToken, Socket> open, SslClientAuthenticationOptions? tls)
    : IClientLink
{
    private const int ReceiveBytes = 64 << 10;

    private readonly CancellationTokenSource _closed = new();
    private Stream? _stream;

    public IPAddress? LocalAddress { get; private set; }

    /// <summary>Starts the connection. The owner is not called on the caller's thread.</summary>
    public void Start(bool sharesReceiveThread) => OwnThreads.Start("Quorate connect", () => Run(sharesReceiveThread));

    public void Send(ReadOnlySpan<byte> bytes)
    {
        try
        {
            if (!_closed.IsCancellationRequested)
                _stream!.Write(bytes);
        }
        catch (ObjectDisposedException)
        {
            // The connection has just closed. The receive loop reports the reason.
        }
    }

    public void Close() => _closed.Cancel();

    private void Run(bool sharesReceiveThread)
    {
        PolledStream polled;
        try
        {
            polled = Open();
        }
        catch (Exception problem)
        {
            ReportEnd(Reason(problem));
            return;
        }
        _ = Receive();
        polled.ServeReads(sharesReceiveThread);
    }

    private PolledStream Open()
    {
        var socket = open(server, _closed.Token);
        try
        {
            if (socket.LocalEndPoint is IPEndPoint { Address: var address })
                LocalAddress = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
            var polled = new PolledStream(socket);
            _closed.Token.Register(polled.CloseAfterSending);
            _stream = tls is null ? polled : new SslStream(polled);
            if (_stream is SslStream secure)
                Authenticate(secure);
            _closed.Token.ThrowIfCancellationRequested();
            return polled;
        }
        catch
        {
            _stream?.Dispose();
            socket.Dispose();
            throw;
        }
    }

    private void Authenticate(SslStream stream)
    {
        var options = ForServer(tls!);
        (tls as PemTlsOptions)?.ReloadInto(options);
        stream.AuthenticateAsClient(options);
    }

    private async Task Receive()
    {
        var reason = "the server closed the connection";
        try
        {
            using var stream = _stream!;
            owner.Opened();
            var buffer = new byte[ReceiveBytes];
            int count;
            while ((count = await stream.ReadAsync(buffer).ConfigureAwait(false)) > 0)
                if (!_closed.IsCancellationRequested)
                    owner.Received(buffer.AsSpan(0, count));
        }
        catch (Exception problem)
        {
            reason = Reason(problem);
        }
        ReportEnd(reason);
    }

    private void ReportEnd(string reason)
    {
        if (tls is PemTlsOptions { Problem: { } problem })
            reason = $"{reason.TrimEnd('.')}. The previous TLS files are still in use, because {problem}";
        if (!_closed.IsCancellationRequested)
            owner.Closed(reason);
    }

    private static string Reason(Exception problem) => problem switch
    {
        AuthenticationException => $"TLS failed: {(problem.InnerException ?? problem).Message} " +
            "(Is this the servers' secure port, and does the client trust them?)",
        _ => (problem.InnerException ?? problem).Message,
    };

    private SslClientAuthenticationOptions ForServer(SslClientAuthenticationOptions options) => new()
    {
        TargetHost = options.TargetHost ?? server.Host,
        ClientCertificates = options.ClientCertificates,
        ClientCertificateContext = options.ClientCertificateContext,
        LocalCertificateSelectionCallback = options.LocalCertificateSelectionCallback,
        CertificateRevocationCheckMode = options.CertificateRevocationCheckMode,
        CertificateChainPolicy = options.CertificateChainPolicy,
        RemoteCertificateValidationCallback = options.RemoteCertificateValidationCallback,
        EnabledSslProtocols = options.EnabledSslProtocols,
        CipherSuitesPolicy = options.CipherSuitesPolicy,
        EncryptionPolicy = options.EncryptionPolicy,
        AllowTlsResume = options.AllowTlsResume,
        AllowRenegotiation = false,   // a renegotiation would block writes
    };
}
