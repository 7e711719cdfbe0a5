using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>A scripted end of a peer connection, which lets a test perform each step of the handshake by hand.</summary>
internal sealed class HandMadePeer(Socket socket) : IDisposable
{
    /// <summary>The connection's stream: a plain network stream at first, and an <c>SslStream</c> once TLS has started.</summary>
    public Stream Stream { get; private set; } = new NetworkStream(socket, ownsSocket: true);

    /// <summary>The certificate of the other end, once TLS has started.</summary>
    public X509Certificate Presented => ((SslStream)Stream).RemoteCertificate!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static async Task<HandMadePeer> Connect(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(IPAddress.Loopback, port, Cancel);
        return new(socket);
    }

    public static async Task<HandMadePeer> Accept(TcpListener listener) => new(await listener.AcceptSocketAsync(Cancel));

    /// <summary>Computes the HMAC that proves knowledge of the peer secret, independently of the server's implementation.</summary>
    public static byte[] Prove(string secret, string role, byte[] hellos, params X509Certificate[] certificates)
    {
        var hashes = certificates.SelectMany(static it => SHA256.HashData(it.GetRawCertData()));
        byte[] signed = [.. Encoding.UTF8.GetBytes(role), .. hellos, .. hashes];
        return HMACSHA256.HashData(Encoding.UTF8.GetBytes(secret), signed);
    }

    public Task Send(byte[] bytes) => Stream.WriteAsync(bytes, Cancel).AsTask();

    public async Task<byte[]> ReceiveRecord()
    {
        var record = new byte[HandshakeRecord.Length];
        await Stream.ReadExactlyAsync(record, Cancel);
        return record;
    }

    /// <summary>Starts TLS as the initiator, and accepts any certificate.</summary>
    public Task StartTls(SslStreamCertificateContext? own, List<SslApplicationProtocol>? protocols = null) =>
        Encrypt().AuthenticateAsClientAsync(
            new SslClientAuthenticationOptions
            {
                TargetHost = "localhost",
                ClientCertificateContext = own,
                ApplicationProtocols = protocols,
                AllowTlsResume = false,
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            },
            Cancel);

    /// <summary>Starts TLS as the responder, and accepts any certificate.</summary>
    public Task AcceptTls(SslStreamCertificateContext own) =>
        Encrypt().AuthenticateAsServerAsync(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = own,
                ClientCertificateRequired = true,
                AllowTlsResume = false,
                RemoteCertificateValidationCallback = static (_, certificate, _, _) => certificate is not null,
            },
            Cancel);

    /// <summary>Reads the next handshake record, forwards it to the given connection, and returns it.</summary>
    public async Task<byte[]> PassRecord(HandMadePeer to)
    {
        var record = await ReceiveRecord();
        await to.Send(record);
        return record;
    }

    public void Dispose() => Stream.Dispose();

    private SslStream Encrypt()
    {
        var encrypted = new SslStream(Stream);
        Stream = encrypted;
        return encrypted;
    }
}
