namespace Quorate.Hosts.Tcp;

/// <summary>The server's side of GSSAPI with Kerberos (RFC 4752) without a security layer.</summary>
[SuppressMessage("Design", "CA1001", Justification = "A client may leave in the middle of an exchange: the finalizer frees the context.")]
internal sealed class GssapiExchange(KerberosService service) : ISaslExchange
{
    /// <summary>
    /// The length of the header in the two tokens that negotiate the security layer: a one-byte mask of layers, and a three-byte maximum
    /// message size.
    /// </summary>
    private const int LayersLength = 4;

    /// <summary>No security layer.</summary>
    private const byte NoLayer = 1;

    private enum Stage
    {
        /// <summary>Waiting for the client's Kerberos ticket.</summary>
        Ticket,
        /// <summary>
        /// The server has sent its mutual-authentication token. Waiting for the client to acknowledge it with an empty token.
        /// </summary>
        Proof,
        /// <summary>Waiting for the client to choose a security layer.</summary>
        Layer,
        Over,
    }

    private readonly NegotiateAuthentication _context = CreateContext(service);

    private Stage _stage;

    public SaslAnswer Evaluate(ReadOnlySpan<byte> token) => _stage switch
    {
        Stage.Ticket => Accept(token),
        Stage.Proof when token.IsEmpty => OfferLayers(),
        Stage.Layer => Finish(token),
        _ => Over("its token is out of order"),
    };

    private static NegotiateAuthentication CreateContext(KerberosService service)
    {
        // Read the keytab first, because a context keeps the keys that were registered when it was created.
        service.UseKeyTab();
        return new(new NegotiateAuthenticationServerOptions { Package = "Kerberos", RequiredProtectionLevel = ProtectionLevel.None });
    }

    private SaslAnswer Accept(ReadOnlySpan<byte> token)
    {
        var proof = _context.GetOutgoingBlob(token, out var status) ?? [];
        if (status is not (NegotiateAuthenticationStatusCode.Completed or NegotiateAuthenticationStatusCode.ContinueNeeded))
            return Over($"its Kerberos ticket was rejected ({status}): "
                + "check that the ticket's service matches the principal in the JAAS file, and check for clock skew");
        if (status == NegotiateAuthenticationStatusCode.ContinueNeeded)
            return new(proof);
        _stage = Stage.Proof;
        return proof.Length > 0 ? new(proof) : OfferLayers();
    }

    private SaslAnswer OfferLayers()
    {
        _stage = Stage.Layer;
        var offer = new ArrayBufferWriter<byte>();
        return _context.Wrap([NoLayer, 0, 0, 0], offer, requestEncryption: false, out _) == NegotiateAuthenticationStatusCode.Completed
            ? new(offer.WrittenSpan.ToArray())
            : Over("the Kerberos library cannot protect a token");
    }

    private SaslAnswer Finish(ReadOnlySpan<byte> token)
    {
        var choice = new ArrayBufferWriter<byte>();
        if (_context.Unwrap(token, choice, out _) != NegotiateAuthenticationStatusCode.Completed || choice.WrittenCount < LayersLength)
            return Over("its last token is not valid");
        if (choice.WrittenSpan[0] != NoLayer)
            return Over("it requested a security layer, which this server does not support");
        // The rest of the token may ask to act as another user. As in ZooKeeper, that is ignored: the client gets the identity in its
        // ticket.
        if (service.IdentityOf(_context.RemoteIdentity.Name) is not { } identity)
            return Over("its ticket is anonymous");
        End();
        return new([], identity);
    }

    private SaslAnswer Over(string fault)
    {
        End();
        return SaslAnswer.Failed(fault);
    }

    private void End()
    {
        _stage = Stage.Over;
        _context.Dispose();
    }
}
