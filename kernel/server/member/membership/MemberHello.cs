using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>The hello message of a server that belongs to a cluster.</summary>
/// <param name="LogEnd">The sender's <see cref="Raft.AnnouncedEnd"/>: 8 bytes, little-endian.</param>
/// <param name="Membership">The latest membership in the sender's log; null if it could not be decoded.</param>
internal readonly record struct MemberHello(LogIndex LogEnd, Membership? Membership)
{
    /// <summary>Reads the body of a message; returns null if it is too short.</summary>
    public static MemberHello? Read(ReadOnlySpan<byte> body)
    {
        if (!BinaryPrimitives.TryReadUInt64LittleEndian(body, out var logEnd))
            return null;
        return new(new(logEnd), Membership.TryDecode(body[sizeof(ulong)..], out var membership) ? membership : null);
    }

    /// <summary>Clears the given buffer and serializes this hello into it.</summary>
    public void Write(Arena body)
    {
        body.Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(body[body.Reserve(sizeof(ulong))], LogEnd.Value);
        body.Append(Membership!.Encode());
    }
}
