using System.Security.Cryptography;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// The secret key with which a member computes and verifies the HMAC tags of its own acknowledgements (<see cref="AcknowledgedEntry"/>).
/// </summary>
/// <remarks>
/// The tags are used to detect a disk rollback. Every acknowledgement needs one, since a rollback may lose just a single entry. Creating
/// the HMAC object costs more than computing a tag, so it is created once, on first use. A standalone server never needs it.
/// </remarks>
internal sealed class AcknowledgementKey(UInt128 key)
{
    private const int PositionBytes = 12, KeyBytes = 16;

    private IncrementalHash? _hmac;   // never disposed: it lives as long as the server, and a finalizer frees it

    /// <summary>Returns an acknowledgement of the given entry, with an HMAC tag that proves that this member issued it.</summary>
    public AcknowledgedEntry Prove(LogIndex index, Term term) => new(index, term, TagOf(index, term));

    /// <summary>Returns whether the given acknowledgement's HMAC tag was computed with this key.</summary>
    public bool HasProved(in AcknowledgedEntry entry) => entry.Tag == TagOf(entry.Index, entry.Term);

    private ulong TagOf(LogIndex index, Term term)
    {
        Span<byte> position = stackalloc byte[PositionBytes], hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        var fields = new FieldWriter(position);
        fields.ULong(index.Value);
        fields.UInt(term.Value);
        _hmac ??= CreateHmac();
        _hmac.AppendData(position);
        _hmac.GetHashAndReset(hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }

    private IncrementalHash CreateHmac()
    {
        Span<byte> secret = stackalloc byte[KeyBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(secret, key);
        return IncrementalHash.CreateHMAC(HashAlgorithmName.SHA256, secret);
    }
}
