namespace Quorate.Hosts.Tcp;

/// <summary>The handshake on a new connection between two members: their ids, and the proof that both know the secret.</summary>
/// <remarks>
/// <para>
/// The initiator sends a hello, and the responder replies with its own. If both have a secret, and the connection has no TLS yet, they
/// start <see cref="SecretTls"/>. So a probe costs no TLS handshake, and members with different settings can tell each other why they do
/// not link. Then the initiator sends its proof, and the responder accepts by sending its own.
/// </para>
/// <para>
/// OpenSSL can take half a second to parse one crafted certificate. So each side also proves the secret before TLS starts, which keeps
/// everyone but a relay between two members away from that parser.
/// </para>
/// <para>
/// A proof is the HMAC-SHA256, under the secret, of the sender's role, both hellos with their fresh nonces, and the hashes of both TLS
/// certificates. So it is valid only for this connection, this pair and this direction. A relay that terminates TLS must present a
/// certificate of its own, and then the proofs do not match. Members with a secret never establish a link on a proof sent outside TLS.
/// </para>
/// <para>
/// While the secret is being changed, the responder uses the one with which the initiator has proved itself. The initiator sends its proof
/// first: anyone can connect to the responder, and must not get data for an offline attack on the secret. Without a secret the key is
/// empty, and the proofs authenticate nobody.
/// </para>
/// </remarks>
/// <param name="self">This member.</param>
/// <param name="transport">The connection.</param>
/// <param name="startTls">Runs the TLS handshake on it. Only a member with a secret needs that, and not for a probe.</param>
internal sealed class PeerHandshake(LocalPeer self, Transport transport, Func<Task<PeerTlsTransport>>? startTls = null)
{
    private readonly byte[] _record = new byte[HandshakeRecord.Length];
    private readonly PeerSecrets _secrets = self.Secrets;
    private byte[] _secret = self.Secrets.Own;   // a responder switches to whichever accepted secret the initiator used
    private byte[] _initiatorHello = [], _responderHello = [];

    /// <summary>The connection to the peer. It is replaced by the TLS transport once TLS has started.</summary>
    public Transport Transport { get; private set; } = transport;

    /// <summary>The id that the peer has sent; authenticated once the handshake has completed.</summary>
    public ServerId Peer { get; private set; }

    public ulong ProcessId { get; private set; }

    public bool IsRefusedByPeer { get; private set; }

    /// <summary>Whether this member still accepts the secret that the handshake used. Secret rotation may have removed it since.</summary>
    public bool IsSecretAccepted => self.Secrets.Accepted.Any(secret => secret.AsSpan().SequenceEqual(_secret));

    private static ReadOnlySpan<byte> InitiatorRole => "caller"u8;

    private static ReadOnlySpan<byte> ResponderRole => "called"u8;

    private static ReadOnlySpan<byte> InitiatorRoleBeforeTls => "plain caller"u8;

    private static ReadOnlySpan<byte> ResponderRoleBeforeTls => "plain called"u8;

    // The disk id is part of these roles, so their proofs match only between copies of one data directory.
    private byte[] CloneRole => [.. "clone"u8, .. Encoding.ASCII.GetBytes($"{self.DiskId:x16}")];

    private byte[] OriginalRole => [.. "original"u8, .. Encoding.ASCII.GetBytes($"{self.DiskId:x16}")];

    private PeerTlsTransport? Tls => Transport as PeerTlsTransport;

    private bool NeedsTls => _secrets.HasSecret && Tls is null;

    /// <summary>Runs the handshake as the initiator. If no fault is returned, the link is established on both sides.</summary>
    public async Task<PeerFault> Initiate(ServerId expected)
    {
        var fault = await ExchangeHellos(expected);
        if (fault == PeerFault.None && NeedsTls)
            fault = await RequestTls();
        if (fault != PeerFault.None)
            return fault;
        await Send(HandshakeRecord.Proof(self, expected, Prove(InitiatorRole)));
        fault = await Receive(HandshakeRecordKind.Proof);
        if (fault != PeerFault.None)
            return fault;
        if (!IsProved(ResponderRole))
            return PeerFault.SecretMismatch;
        Tls?.EndHandshake();
        return PeerFault.None;
    }

    private async Task<PeerFault> RequestTls()
    {
        await Send(HandshakeRecord.StartTls(self, Peer, Prove(InitiatorRoleBeforeTls)));
        var fault = await Receive(HandshakeRecordKind.StartTls);
        if (fault != PeerFault.None)
            return fault;
        if (!IsProved(ResponderRoleBeforeTls))
            return PeerFault.SecretMismatch;
        Transport = await startTls!();
        return PeerFault.None;
    }

    /// <summary>
    /// Checks that the expected member answers, by exchanging hellos without establishing a link. A member may probe itself.
    /// </summary>
    public async Task<PeerFault> Probe(ServerId expected)
    {
        var fault = await ExchangeHellos(expected);
        if (fault == PeerFault.None)
        {
            await Refuse(PeerFault.ProbeOnly);
            return PeerFault.None;
        }
        // A member refuses a hello from its own process with ProbeOnly, so that refusal shows that the probe has arrived.
        var hasReachedItself = fault == PeerFault.ProbeOnly && expected == self.Id;
        return hasReachedItself ? PeerFault.None : fault;
    }

    /// <summary>
    /// Returns no fault if another process proves that it has this member's id, secret and disk id. Returns
    /// <see cref="PeerFault.ProbeOnly"/> if this process answers.
    /// </summary>
    public async Task<PeerFault> FindOriginal()
    {
        var fault = await ExchangeHellos(self.Id, comparesDisks: true);
        if (fault != PeerFault.None)
            return fault;
        await Send(HandshakeRecord.Proof(self, Peer, Prove(CloneRole)));
        fault = await Receive(HandshakeRecordKind.Proof);
        return fault != PeerFault.None || IsProved(OriginalRole) ? fault : PeerFault.SecretMismatch;
    }

    /// <summary>Answers <see cref="FindOriginal"/>. The connection ends either way.</summary>
    private async Task<PeerFault> AnswerClone()
    {
        _responderHello = HandshakeRecord.Hello(self, Peer, Nonce());
        await Send(_responderHello);
        if (await Receive(HandshakeRecordKind.Proof) != PeerFault.None || !TrySelectProvedSecret(CloneRole))
            return await Refuse(PeerFault.DuplicateId);
        await Send(HandshakeRecord.Proof(self, Peer, Prove(OriginalRole)));
        await Transport.Shutdown();
        return PeerFault.DuplicateId;
    }

    private async Task<PeerFault> ExchangeHellos(ServerId expected, bool comparesDisks = false)
    {
        Peer = expected;
        _initiatorHello = HandshakeRecord.Hello(self, expected, Nonce(), comparesDisks);
        await Send(_initiatorHello);
        var fault = await Receive(HandshakeRecordKind.Hello);
        if (fault != PeerFault.None)
            return IsRefusedByPeer ? fault : await Refuse(fault);
        _responderHello = [.. _record];
        fault = CheckResponder(expected);
        return fault == PeerFault.None ? fault : await Refuse(fault);
    }

    /// <summary>
    /// Runs the handshake as the responder, until the initiator's proof is verified. On success, call <see cref="Accept"/> or
    /// <see cref="Refuse"/> next.
    /// </summary>
    /// <param name="hasWrongCertificate">
    /// Returns whether the peer's certificate is wrong for the id that it claims. Called before the hello is answered, so that a probe,
    /// which ends after the hellos, is rejected just as a link would be.
    /// </param>
    public async Task<PeerFault> Respond(Func<ServerId, bool> hasWrongCertificate)
    {
        var fault = await Receive(HandshakeRecordKind.Hello);
        if (fault == PeerFault.None)
        {
            _initiatorHello = [.. _record];
            fault = CheckInitiator();
        }
        if (fault == PeerFault.DuplicateId && !IsRefusedByPeer && new HandshakeRecord(_record).ComparesDisks)
            return await AnswerClone();
        var takesNoRefusal = IsRefusedByPeer || fault is PeerFault.UnknownProtocol or PeerFault.Incomplete;
        if (fault != PeerFault.None)
            return takesNoRefusal ? fault : await Refuse(fault);
        if (hasWrongCertificate(Peer))
            return await Refuse(PeerFault.WrongCertificate);
        _responderHello = HandshakeRecord.Hello(self, Peer, Nonce());
        await Send(_responderHello);
        return await ReceiveInitiatorProof();
    }

    private async Task<PeerFault> ReceiveInitiatorProof()
    {
        var fault = NeedsTls ? await AcceptTls() : PeerFault.None;
        if (fault == PeerFault.None)
            fault = await Receive(HandshakeRecordKind.Proof);
        if (fault != PeerFault.None)
            return fault;
        if (!TrySelectProvedSecret(InitiatorRole))
            return await Refuse(PeerFault.SecretMismatch);
        Tls?.EndHandshake();
        return PeerFault.None;
    }

    private async Task<PeerFault> AcceptTls()
    {
        var fault = await Receive(HandshakeRecordKind.StartTls);
        if (fault != PeerFault.None)
            return fault;
        if (!TrySelectProvedSecret(InitiatorRoleBeforeTls))
            return await Refuse(PeerFault.SecretMismatch);
        await Send(HandshakeRecord.StartTls(self, Peer, Prove(ResponderRoleBeforeTls)));
        Transport = await startTls!();
        return PeerFault.None;
    }

    /// <summary>Builds the error description and remedy for a handshake that failed while dialing the given address.</summary>
    public LinkFailure FailureOf(PeerFault fault, PeerAddress address) => new(
        address, PeerFaults.Describe(fault) + (IsRefusedByPeer ? " (reported by that member)" : ""),
        PeerFaults.Remedy(fault, Peer, found: new HandshakeRecord(_record).From), fault);

    /// <summary>Accepts the link. It is then established on both sides.</summary>
    public Task Accept() => Send(HandshakeRecord.Proof(self, Peer, Prove(ResponderRole)));

    /// <summary>Refuses the link and sends the reason.</summary>
    /// <returns>The same fault.</returns>
    public async Task<PeerFault> Refuse(PeerFault fault)
    {
        await Send(HandshakeRecord.Refusal(self, Peer, fault));
        await Transport.Shutdown();
        return fault;
    }

    private PeerFault CheckResponder(ServerId expected)
    {
        var hello = new HandshakeRecord(_record);
        ProcessId = hello.ProcessId;
        if (hello.From != expected || hello.To != self.Id)
            return PeerFault.WrongMember;
        return hello.HasSecret == _secrets.HasSecret ? PeerFault.None : PeerFault.SecretMissing;
    }

    private PeerFault CheckInitiator()
    {
        var hello = new HandshakeRecord(_record);
        Peer = hello.From;
        ProcessId = hello.ProcessId;
        if (hello.To != self.Id)
            return PeerFault.WrongMember;
        if (hello.From == self.Id)
            return hello.ProcessId == self.ProcessId ? PeerFault.ProbeOnly : PeerFault.DuplicateId;
        if (hello.From.Value == 0)
            return PeerFault.UnknownProtocol;
        return hello.HasSecret == _secrets.HasSecret ? PeerFault.None : PeerFault.SecretMissing;
    }

    private byte[] Prove(ReadOnlySpan<byte> role)
    {
        byte[] signed = [.. role, .. _initiatorHello, .. _responderHello, .. Tls?.ChannelBinding ?? []];
        return HMACSHA256.HashData(_secret, signed);
    }

    private bool IsProved(ReadOnlySpan<byte> role) =>
        CryptographicOperations.FixedTimeEquals(Prove(role), new HandshakeRecord(_record).Payload);

    private bool TrySelectProvedSecret(ReadOnlySpan<byte> role)
    {
        foreach (var secret in _secrets.Accepted)
        {
            _secret = secret;
            if (IsProved(role))
                return true;
        }
        return false;
    }

    private static byte[] Nonce() => RandomNumberGenerator.GetBytes(HandshakeRecord.PayloadLength);

    private Task Send(byte[] record) => Transport.SendAll(record).AsTask();

    /// <summary>Receives a record of the expected kind. If the peer has refused, returns its fault.</summary>
    /// <remarks>
    /// It never reads past the end of the record, so plaintext sent before TLS starts cannot be mistaken for TLS-protected data.
    /// </remarks>
    private async Task<PeerFault> Receive(HandshakeRecordKind expected)
    {
        for (var filled = 0; filled < HandshakeRecord.Length;)
        {
            var received = await Transport.Receive(_record.AsMemory(filled));
            if (received == 0)
                return PeerFault.Incomplete;
            filled += received;
            if (filled < HandshakeRecord.PrefixLength)
                continue;
            // Check the prefix without waiting for the whole record: a client of another protocol may send fewer bytes and then wait for a
            // reply.
            var fault = HandshakeRecord.Check(_record);
            if (fault != PeerFault.None)
                return fault;
        }
        return CheckKind(expected);
    }

    private PeerFault CheckKind(HandshakeRecordKind expected)
    {
        var record = new HandshakeRecord(_record);
        if (record.Kind == expected)
            return PeerFault.None;
        IsRefusedByPeer = record.Kind == HandshakeRecordKind.Refusal && record.Fault != PeerFault.None;
        return IsRefusedByPeer ? record.Fault : PeerFault.UnknownProtocol;
    }
}
