using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Consensus;

/// <summary>An entry that a member has flushed, with the member's proof.</summary>
/// <remarks>
/// Only the member itself can make and check the proof: the key lies in its superblock and is never sent. An older copy of the disk has the
/// same key.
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
