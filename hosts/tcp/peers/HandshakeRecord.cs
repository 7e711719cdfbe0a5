namespace Quorate.Hosts.Tcp;

/// <summary>The kind of a handshake record.</summary>
internal enum HandshakeRecordKind : byte
{
    /// <summary>Opens the handshake. It carries the sender's and the recipient's server ids, and a nonce as its payload.</summary>
    Hello = 1,
    /// <summary>The payload proves that the sender knows the secret.</summary>
    Proof = 2,
    /// <summary>The link is refused; the fault says why.</summary>
    Refusal = 3,
    /// <summary>
    /// Asks to start TLS. The payload proves that the sender knows the secret, but is not yet bound to any TLS certificate. TLS starts once
    /// both sides have sent this record.
    /// </summary>
    StartTls = 4,
}

/// <summary>A record of the handshake between two members, which precedes all frames.</summary>
/// <remarks>
/// 64 bytes, little-endian: magic (6), version (2), kind (1), fault (1), from (1), to (1), flags (1), zeros (3), run (8), zeros (8),
/// payload (32). Magic and version keep their positions in all future versions.
/// </remarks>
internal readonly ref struct HandshakeRecord(ReadOnlySpan<byte> bytes)
{
    public const int Length = 64;
    public const int PayloadLength = 32;

    /// <summary>The number of bytes that identify the protocol and its version.</summary>
    public const int PrefixLength = 8;

    private const int VersionAt = 6, KindAt = 8, FaultAt = 9, FromAt = 10, ToAt = 11, FlagsAt = 12, RunAt = 16, PayloadAt = 32;
    private const ushort Version = 6;
    private const byte HasSecretFlag = 1, ComparesDisksFlag = 2;

    private readonly ReadOnlySpan<byte> _bytes = bytes;

    private static ReadOnlySpan<byte> Magic => "QrPeer"u8;

    private static ReadOnlySpan<byte> TlsHandshake => [0x16, 0x03];

    public HandshakeRecordKind Kind => (HandshakeRecordKind)_bytes[KindAt];

    public PeerFault Fault => (PeerFault)_bytes[FaultAt];

    public ServerId From => new(_bytes[FromAt]);

    public ServerId To => new(_bytes[ToAt]);

    public bool HasSecret => (_bytes[FlagsAt] & HasSecretFlag) != 0;

    /// <summary>Whether this hello asks for no link, but whether the recipient runs on a copy of the sender's data directory.</summary>
    public bool ComparesDisks => (_bytes[FlagsAt] & ComparesDisksFlag) != 0;

    /// <summary>A random id of the sender's process, chosen at its start.</summary>
    public ulong ProcessId => BinaryPrimitives.ReadUInt64LittleEndian(_bytes[RunAt..]);

    public ReadOnlySpan<byte> Payload => _bytes.Slice(PayloadAt, PayloadLength);

    /// <summary>Checks the magic and the protocol version at the start of a record.</summary>
    public static PeerFault Check(ReadOnlySpan<byte> prefix)
    {
        if (!prefix.StartsWith(Magic))
            return prefix.StartsWith(TlsHandshake) ? PeerFault.UnexpectedTls : PeerFault.UnknownProtocol;
        return BinaryPrimitives.ReadUInt16LittleEndian(prefix[VersionAt..]) == Version ? PeerFault.None : PeerFault.VersionMismatch;
    }

    public static byte[] Hello(LocalPeer self, ServerId to, ReadOnlySpan<byte> nonce, bool comparesDisks = false)
    {
        var hello = Write(HandshakeRecordKind.Hello, PeerFault.None, self, to, nonce);
        if (comparesDisks)
            hello[FlagsAt] |= ComparesDisksFlag;
        return hello;
    }

    public static byte[] StartTls(LocalPeer self, ServerId to, ReadOnlySpan<byte> proof) =>
        Write(HandshakeRecordKind.StartTls, PeerFault.None, self, to, proof);

    public static byte[] Proof(LocalPeer self, ServerId to, ReadOnlySpan<byte> proof) =>
        Write(HandshakeRecordKind.Proof, PeerFault.None, self, to, proof);

    public static byte[] Refusal(LocalPeer self, ServerId to, PeerFault fault) => Write(HandshakeRecordKind.Refusal, fault, self, to, []);

    private static byte[] Write(HandshakeRecordKind kind, PeerFault fault, LocalPeer self, ServerId to, ReadOnlySpan<byte> payload)
    {
        var bytes = new byte[Length];
        Magic.CopyTo(bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(bytes.AsSpan(VersionAt), Version);
        bytes[KindAt] = (byte)kind;
        bytes[FaultAt] = (byte)fault;
        bytes[FromAt] = self.Id.Value;
        bytes[ToAt] = to.Value;
        bytes[FlagsAt] = self.Secrets.HasSecret ? HasSecretFlag : (byte)0;
        BinaryPrimitives.WriteUInt64LittleEndian(bytes.AsSpan(RunAt), self.ProcessId);
        payload.CopyTo(bytes.AsSpan(PayloadAt));
        return bytes;
    }
}
