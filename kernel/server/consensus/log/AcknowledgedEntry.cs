using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>A member's acknowledgement that it has flushed an entry, with an HMAC tag as proof that the member issued it.</summary>
/// <remarks>
/// Only the member itself can compute and verify the tag: the key is stored in its superblock and never sent. A disk that was rolled back
/// still has the key, so peers can return an acknowledgement to prove to the member that it has lost entries.
/// </remarks>
/// <param name="Index">The index of the entry. The member had flushed all entries up to it.</param>
/// <param name="Term">The term of the entry; default if there is no proof.</param>
/// <param name="Tag">The first 8 bytes of the HMAC-SHA256 of index and term.</param>
internal readonly record struct AcknowledgedEntry(LogIndex Index, Term Term, ulong Tag)
{
    public const int Bytes = 20;

    public void Write(ref FieldWriter fields)
    {
        fields.ULong(Index.Value);
        fields.UInt(Term.Value);
        fields.ULong(Tag);
    }

    public static AcknowledgedEntry Read(ref FieldReader fields) => new(new(fields.ULong()), new(fields.UInt()), fields.ULong());
}
