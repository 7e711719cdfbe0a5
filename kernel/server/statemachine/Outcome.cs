namespace Quorate.Kernel.StateMachine;

/// <summary>The result of an applied entry.</summary>
/// <param name="Status">Whether the entry had the next sequence number.</param>
/// <param name="Error">The error in the reply header. A failed multi has none there.</param>
/// <param name="Zxid">The zxid of the entry; <see cref="Quorate.Zxid.Zero"/> if it took none.</param>
/// <param name="Session">The session that was created, attached or ended, or that sent the write.</param>
/// <param name="Attachment">The session's attachment after a creation or an attach.</param>
/// <param name="Body">The encoded reply record, in the arena given to apply; empty if there is none.</param>
internal readonly record struct Outcome(ApplyStatus Status, ErrorCode Error, Zxid Zxid, SessionId Session, uint Attachment, Slice Body);

/// <summary>A limit that a request exceeded: its key in the zoo.cfg, or a description if it has none, and its value.</summary>
internal readonly record struct ExceededLimit(string Name, long Value);

/// <summary>Whether an entry had the next sequence number (docs/design.md#the-apply-rule).</summary>
internal enum ApplyStatus : byte
{
    /// <summary>The entry was applied, or refused with an error for the client.</summary>
    Applied,
    /// <summary>The number is older than the next: the entry was applied before. It changes nothing and gets no reply.</summary>
    Duplicate,
    /// <summary>
    /// The number is greater than the next: earlier entries are missing, and the member sends them again in order. The entry changes
    /// nothing and gets no reply.
    /// </summary>
    Gap,
}
