namespace Quorate.Hosts.Tcp;

/// <summary>A TLS session between two members.</summary>
/// <param name="below">The stream below the session.</param>
/// <param name="stream">The session.</param>
/// <param name="initiatorHash">The <see cref="HashOf">hash</see> of the connecting side's certificate.</param>
/// <param name="responderHash">The hash of the accepting side's certificate.</param>
internal sealed class PeerTlsTransport(HandshakeStream below, SslStream stream, byte[] initiatorHash, byte[] responderHash)
    : TlsTransport(below.Socket, stream, Senders)
{
    /// <summary>
    /// Dedicated threads for sending to peers. On the thread pool, a large peer frame would wait behind the replies to all TLS clients.
    /// </summary>
    private static readonly WorkerThreads Senders = new("quorate links", Environment.ProcessorCount);

    /// <summary>
    /// The hashes of both sides' certificates, similar to tls-server-end-point in RFC 5929. The handshake proofs cover this value, so they
    /// fail if a man in the middle terminates TLS.
    /// </summary>
    public byte[] ChannelBinding { get; } = [.. initiatorHash, .. responderHash];

    public static byte[] HashOf(X509Certificate certificate) => certificate.GetCertHash(HashAlgorithmName.SHA256);

    /// <summary>Lifts the resource limits that apply to an unauthenticated connection. Call it once the peer is authenticated.</summary>
    public void EndHandshake() => below.EndHandshake();
}
