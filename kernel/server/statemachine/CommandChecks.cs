namespace Quorate.Kernel.StateMachine;

/// <summary>Checks whether bytes from another member are a command that can be applied.</summary>
/// <remarks>
/// An entry that cannot be applied would stop every member that has it, again on every restart. So it must not reach the log: the leader
/// checks what members forward, and followers check what the leader sends.
/// </remarks>
internal static class CommandChecks
{
    /// <summary>Whether the bytes are a well-formed command of a known kind, with a valid body for that kind.</summary>
    public static bool CanApply(ReadOnlySpan<byte> bytes)
    {
        if (!CommandCodec.IsWhole(bytes))
            return false;
        var command = CommandCodec.Read(bytes);
        if (!command.ReconfigDecision.IsEmpty && !ReconfigDecision.IsWhole(command.ReconfigDecision))
            return false;
        return command.Kind switch
        {
            CommandKind.NoOp or CommandKind.CloseSession or CommandKind.ExpireSession or CommandKind.Touched
                or CommandKind.StopWrites => true,
            CommandKind.DeleteUnused => command.Body.Length > UnusedZnode.HeaderLength,
            CommandKind.Imported => ZooKeeperReplay.CanApply(command.Body),
            CommandKind.Limits => command.Body.Length == ReplicatedLimits.Length,
            CommandKind.CreateSession or CommandKind.Attach =>
                command.Body.Length == SessionCommand.Length && SessionCommand.Read(command.Body).TimeoutMilliseconds > 0,
            CommandKind.Write => command.Op != OpCode.CloseSession && Operations.Changes(command.Op),
            CommandKind.Silent or CommandKind.Postponed =>
                command.Body.Length == sizeof(int) && BinaryPrimitives.ReadInt32LittleEndian(command.Body) >= 0,
            CommandKind.Membership => !command.ReconfigDecision.IsEmpty,
            _ => false,
        };
    }
}
