using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>Encodes and decodes frames between members. All integers are little-endian.</summary>
/// <remarks>
/// Header: format version (1 byte), kind (1), CRC-32C of everything else (4), ensemble id (8), the sender's disk id (8), its term (4).
/// The checksum detects the rare errors that TCP does not. It does not authenticate: that is done by the transport.
/// </remarks>
internal static class PeerCodec
{
    public const int HeaderBytes = 26;

    private const int ChecksumAt = 2, SenderAt = 6;

    /// <summary>Decodes untrusted bytes. Returns false if the version, the checksum, the kind or the layout is wrong.</summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out PeerMessage message)
    {
        message = default;
        if (frame.Length < HeaderBytes || FormatOf(frame) is < FormatVersion.First or > FormatVersion.ForTests)
            return false;
        if (BinaryPrimitives.ReadUInt32LittleEndian(frame[ChecksumAt..]) != Checksum(frame))
            return false;
        var fields = new FieldReader(frame[SenderAt..]);
        message = new()
        {
            Kind = (PeerKind)frame[1],
            Sender = new(fields.ULong(), fields.ULong(), FormatOf(frame)),
            Term = new(fields.UInt()),
            Body = frame[HeaderBytes..],
        };
        return message.Term.Value < uint.MaxValue && IsWhole(message);   // Reject the maximum term, because no election could increment it.
    }

    /// <summary>Returns the kind of a locally written frame, without validating the frame.</summary>
    public static PeerKind KindOf(ReadOnlySpan<byte> frame) => (PeerKind)frame[1];

    /// <summary>Writes the header of a frame whose body is complete.</summary>
    public static void Seal(Span<byte> frame, PeerKind kind, in PeerIdentity sender, Term term)
    {
        (frame[0], frame[1]) = ((byte)sender.Format, (byte)kind);
        var fields = new FieldWriter(frame[SenderAt..]);
        fields.ULong(sender.Ensemble);
        fields.ULong(sender.DiskId);
        fields.UInt(term.Value);
        BinaryPrimitives.WriteUInt32LittleEndian(frame[ChecksumAt..], Checksum(frame));
    }

    /// <summary>Appends a frame with the given body to the output buffer, <c>Effects.Arena</c>, and returns its location.</summary>
    public static Slice Write(Effects effects, PeerKind kind, in PeerIdentity sender, Term term, ReadOnlySpan<byte> body)
    {
        var slice = effects.Arena.Reserve(HeaderBytes + body.Length);
        var frame = effects.Arena[slice];
        body.CopyTo(frame[HeaderBytes..]);
        Seal(frame, kind, sender, term);
        return slice;
    }

    private static bool IsWhole(in PeerMessage message) => message.Kind switch
    {
        PeerKind.PreVote or PeerKind.Vote => message.Body.Length == VoteRequest.Bytes,
        PeerKind.PreVoteResponse or PeerKind.VoteResponse => message.Body.Length == VoteResponse.Bytes,
        PeerKind.Append or PeerKind.RepairEntries => AppendReader.IsWhole(message.Body, message.Term),
        PeerKind.AppendResponse or PeerKind.HeartbeatResponse => message.Body.Length == AppendResponse.Bytes,
        PeerKind.Heartbeat => message.Body.Length == Heartbeat.Bytes,
        PeerKind.StateComparison => message.Body.Length == StateComparison.Bytes,
        PeerKind.RepairRequest => message.Body.Length == RepairRequest.Bytes,
        PeerKind.Outdated => message.Body.Length == OutdatedNotice.Bytes,
        PeerKind.TimeoutNow => message.Body.IsEmpty,
        PeerKind.LinkProbe => message.Body.Length == LinkProbe.Bytes,
        >= PeerKind.SnapshotChunk and <= PeerKind.DiskResponse => true,
        _ => false,
    };

    private static uint FormatOf(ReadOnlySpan<byte> frame) => frame[0];

    private static uint Checksum(ReadOnlySpan<byte> frame) => Crc32C.Of(frame[SenderAt..], (uint)(frame[0] | frame[1] << 8));
}
