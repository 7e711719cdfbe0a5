using System.Security.Cryptography;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>The key with which a member makes and checks the tags of its <see cref="AcknowledgedEntry"/> values.</summary>
/// <remarks>
/// Every acknowledgement needs a tag, since any entry may be the only one missing from an older copy of the disk. Creating the HMAC costs
/// more than computing a tag, so it is created once, lazily. A standalone server never needs it.
/// </remarks>
internal sealed class AcknowledgementKey(UInt128 key)
{
    private const int PositionBytes = 12, KeyBytes = 16;

    private IncrementalHash? _hmac;   // lives as long as the server; a finalizer frees it

    /// <summary>Creates the proof for an entry.</summary>
    public AcknowledgedEntry Prove(LogIndex index, Term term) => new(index, term, TagOf(index, term));

    /// <summary>Returns whether a proof was made with this key.</summary>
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
