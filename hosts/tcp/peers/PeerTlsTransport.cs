namespace Quorate.Hosts.Tcp;

/// <summary>A TLS session between two members.</summary>
/// <param name="below">The stream below the session.</param>
/// <param name="stream">The session.</param>
/// <param name="initiatorHash">The <see cref="HashOf">hash</see> of the connecting side's certificate.</param>
/// <param name="responderHash">The hash of the accepting side's certificate.</param>
internal sealed class PeerTlsTransport(HandshakeStream below, SslStream stream, byte[] initiatorHash, byte[] responderHash)
    : TlsTransport(below.Socket, stream, Senders)
{
    /// <summary>In the thread pool, a large frame for a member would wait behind the replies to all clients with TLS.</summary>
    private static readonly WorkerThreads Senders = new("quorate links", Environment.ProcessorCount);

    /// <summary>The identity of both ends, as with tls-server-end-point in RFC 5929. A relay that terminates TLS changes it.</summary>
    public byte[] ChannelBinding { get; } = [.. initiatorHash, .. responderHash];

    public static byte[] HashOf(X509Certificate certificate) => certificate.GetCertHash(HashAlgorithmName.SHA256);

    /// <summary>Lifts the limits of a handshake. Call it once the other side is authenticated.</summary>
    public void EndHandshake() => below.EndHandshake();
}
