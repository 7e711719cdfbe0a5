using System.Security.Cryptography;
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

    private const int PositionBytes = 12, KeyBytes = 16;

    /// <summary>Creates the proof for an entry with the member's key.</summary>
    public static AcknowledgedEntry Prove(LogIndex index, Term term, UInt128 key) => new(index, term, TagOf(index, term, key));

    /// <summary>Returns whether the proof was made with this key.</summary>
    public bool IsProvedBy(UInt128 key) => Tag == TagOf(Index, Term, key);

    public void Write(ref FieldWriter fields)
    {
        fields.ULong(Index.Value);
        fields.UInt(Term.Value);
        fields.ULong(Tag);
    }

    public static AcknowledgedEntry Read(ref FieldReader fields) => new(new(fields.ULong()), new(fields.UInt()), fields.ULong());

    private static ulong TagOf(LogIndex index, Term term, UInt128 key)
    {
        Span<byte> secret = stackalloc byte[KeyBytes], position = stackalloc byte[PositionBytes];
        Span<byte> hash = stackalloc byte[HMACSHA256.HashSizeInBytes];
        BinaryPrimitives.WriteUInt128LittleEndian(secret, key);
        var fields = new FieldWriter(position);
        fields.ULong(index.Value);
        fields.UInt(term.Value);
        HMACSHA256.HashData(secret, position, hash);
        return BinaryPrimitives.ReadUInt64LittleEndian(hash);
    }
}
