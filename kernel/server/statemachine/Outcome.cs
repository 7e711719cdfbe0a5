namespace Quorate.Kernel.StateMachine;

/// <summary>The result of an applied entry.</summary>
/// <param name="Status">Whether the entry was applied, or skipped because it was out of sequence.</param>
/// <param name="Error">The error code for the reply header. It is Ok for a failed multi, whose errors are in the body.</param>
/// <param name="Zxid">The zxid of the entry; <see cref="Quorate.Zxid.Zero"/> if it took none.</param>
/// <param name="Session">The session that was created, attached or ended, or that sent the write.</param>
/// <param name="Attachment">The session's new attachment number, if the entry created or attached the session.</param>
/// <param name="Body">The encoded reply body, in the reply arena passed to <c>Machine.Apply</c>; empty if there is none.</param>
internal readonly record struct Outcome(ApplyStatus Status, ErrorCode Error, Zxid Zxid, SessionId Session, uint Attachment, Slice Body);

/// <summary>
/// The name and value of a limit that a request exceeded. The name is the limit's zoo.cfg key, or a description if the limit is not
/// configurable.
/// </summary>
internal readonly record struct ExceededLimit(string Name, long Value);

/// <summary>
/// Whether a log entry was applied, or skipped because it did not have the next expected sequence number (docs/design.md#the-apply-rule).
/// </summary>
internal enum ApplyStatus : byte
{
    /// <summary>The entry was applied, or refused with an error for the client.</summary>
    Applied,
    /// <summary>
    /// The entry's sequence number is lower than expected, so a copy of it was already applied. It changes nothing and gets no reply.
    /// </summary>
    Duplicate,
    /// <summary>
    /// The entry's sequence number is higher than expected, so earlier proposals were lost. The entry changes nothing and gets no reply.
    /// The proposing member resends its proposals in order.
    /// </summary>
    Gap,
}
