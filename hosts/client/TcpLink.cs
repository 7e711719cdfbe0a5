using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Quorate;

/// <summary>A TCP connection: one task receives, and another sends while there are bytes to send.</summary>
/// <remarks>
/// Bytes that are queued during a send go with the next one, so a higher load needs fewer system calls per request. The client limits the
/// queue by limiting its requests. Reads and writes take no cancellation token: closing the stream ends them.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds nothing to dispose of.")]
internal sealed class TcpLink(
    ServerAddress server, ILinkOwner owner, Func<ServerAddress, CancellationToken, Task<Socket>> open, SslClientAuthenticationOptions? tls)
    : IClientLink
{
    private const int ReceiveBytes = 64 << 10;

    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private Socket? _socket;
    private Stream? _stream;
    private ArrayBufferWriter<byte> _gathered = new(4 << 10);
    private ArrayBufferWriter<byte> _sending = new(4 << 10);
    private string? _sendFault;
    private bool _isSending;
    private volatile bool _isClosing;

    public IPAddress? LocalAddress { get; private set; }

    /// <summary>Starts the connection. The owner is not called on the caller's thread.</summary>
    public void Start() => _ = Task.Run(Run);

    public void Send(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            if (_isClosing)
                return;
            _gathered.Write(bytes);
            if (_isSending)
                return;
            _isSending = true;
        }
        _ = SendAll();
    }

    public void Close()
    {
        lock (_gate)
        {
            if (_isClosing)
                return;
            _isClosing = true;
            if (_isSending)
            {
                _ = AbortIfStuck();
                return;   // the sending task closes the stream afterwards
            }
        }
        Abort();
    }

    private async Task Run()
    {
        var reason = "the server closed the connection";
        try
        {
            var stream = await Open().ConfigureAwait(false);
            await using var whole = stream.ConfigureAwait(false);
            Adopt(stream);
            owner.Opened();
            var buffer = new byte[ReceiveBytes];
            while (await stream.ReadAsync(buffer).ConfigureAwait(false) is var count and > 0)
                owner.Received(buffer.AsSpan(0, count));
        }
        catch (Exception problem)
        {
            reason = _sendFault ?? Reason(problem);
        }
        if (!_isClosing)
            owner.Closed(reason);
    }

    private string Reason(Exception problem) => problem switch
    {
        AuthenticationException => $"TLS failed: {(problem.InnerException ?? problem).Message} " +
            "(Is this the servers' secure port, and does the client trust them?)",
        _ => (problem.InnerException ?? problem).Message,
    };

    private async Task<Stream> Open()
    {
        var socket = _socket = await open(server, _closed.Token).ConfigureAwait(false);
        try
        {
            if (socket.LocalEndPoint is IPEndPoint { Address: var address })
                LocalAddress = address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
            var stream = new NetworkStream(socket, ownsSocket: true);
            if (tls is null)
                return stream;
            var secure = new SslStream(stream);
            await secure.AuthenticateAsClientAsync(ForServer(tls), _closed.Token).ConfigureAwait(false);
            return secure;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Sets the stream. From here on, closing the connection closes the stream.</summary>
    private void Adopt(Stream stream)
    {
        lock (_gate)
            _stream = stream;
        _closed.Token.ThrowIfCancellationRequested();
    }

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
    };

    private async Task SendAll()
    {
        try
        {
            while (TryTake(out var bytes))
                await _stream!.WriteAsync(bytes).ConfigureAwait(false);
        }
        catch (Exception problem)
        {
            _sendFault = problem.Message;
            Abort();   // the receiving task notifies the owner
        }
    }

    /// <summary>Takes the queued bytes. If there are none, it returns false, and sending stops until <see cref="Send"/>.</summary>
    private bool TryTake(out ReadOnlyMemory<byte> bytes)
    {
        lock (_gate)
        {
            (_gathered, _sending) = (_sending, _gathered);
            bytes = _sending.WrittenMemory;
            _gathered.ResetWrittenCount();
            if (bytes.Length > 0)
                return true;
            _isSending = false;
            if (!_isClosing)
                return false;
        }
        Abort();
        return false;
    }

    /// <summary>
    /// Resets the connection if it has not closed after a delay. A server that no longer reads, or is unreachable, would otherwise keep the
    /// socket and its unsent bytes for minutes.
    /// </summary>
    private async Task AbortIfStuck()
    {
        await Task.Delay(CloseTimeout, BootTime.Instance).ConfigureAwait(false);
        try
        {
            lock (_gate)
                if (_isSending)
                    _socket!.LingerState = new(enable: true, seconds: 0);
        }
        catch (Exception problem) when (problem is SocketException or ObjectDisposedException)
        {
            // The stream is closed already.
        }
        Abort();
    }

    /// <summary>Ends all work: connecting by the token, reading and writing by closing the stream.</summary>
    private void Abort()
    {
        _closed.Cancel();
        Stream? stream;
        lock (_gate)
            stream = _stream;
        stream?.Dispose();
    }
}
