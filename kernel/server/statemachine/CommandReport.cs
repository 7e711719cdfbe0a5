namespace Quorate.Kernel.StateMachine;

/// <summary>A readable summary of a log entry's command, for operators and tools.</summary>
/// <param name="Kind">The kind of the command.</param>
/// <param name="Op">The operation of a write.</param>
/// <param name="Origin">The member that proposed it.</param>
/// <param name="Session">The session that sent the command, or that the command is about.</param>
/// <param name="Attachment">The attachment on which the command was sent.</param>
/// <param name="Sequence">The sequence number.</param>
/// <param name="Path">The path of the command; for a multi, each operation with its path; empty if there is none.</param>
internal sealed record CommandReport(
    CommandKind Kind, OpCode? Op, ServerId Origin, SessionId Session, uint Attachment, ulong Sequence, string Path)
{
    /// <summary>The maximum number of a multi's operations that are shown.</summary>
    private const int OperationsShown = 8;

    /// <summary>Decodes the body of an entry; returns null if it is not a command.</summary>
    public static CommandReport? Of(ReadOnlySpan<byte> body)
    {
        try
        {
            return Of(CommandCodec.Read(body));
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            return null;   // CommandCodec.Read does not validate length fields, so it throws on malformed input
        }
    }

    private static CommandReport Of(in Command command)
    {
        return new(command.Kind, command.Kind == CommandKind.Write ? command.Op : null, command.Origin, command.Session, command.Attachment,
            command.Sequence, PathOf(command));
    }

    private static string PathOf(in Command command) => command.Kind switch
    {
        CommandKind.DeleteUnused => Encoding.UTF8.GetString(UnusedZnode.Read(command.Body).Path),
        CommandKind.Write when command.Op == OpCode.Multi => Operations(command.Body),
        CommandKind.Write => FirstBuffer(command.Body),
        _ => "",
    };

    /// <summary>Returns the first field, which is the path in every write except a multi.</summary>
    private static string FirstBuffer(ReadOnlySpan<byte> body) => Encoding.UTF8.GetString(new JuteReader(body).Buffer(out _));

    private static string Operations(ReadOnlySpan<byte> body)
    {
        var text = new StringBuilder();
        var reader = new JuteReader(body);
        for (var count = 0; MultiHeader.Read(ref reader) is { Done: false } header && !reader.Failed; count++)
        {
            text.Append(count > 0 ? ", " : "");
            if (count == OperationsShown)
                return text.Append('…').ToString();
            text.Append(header.Op).Append(' ').Append(TakePath(header.Op, ref reader));
        }
        return text.ToString();
    }

    private static string TakePath(OpCode op, scoped ref JuteReader reader)
    {
        switch (op)
        {
            case OpCode.Create or OpCode.Create2 or OpCode.CreateContainer or OpCode.CreateTtl:
                return Encoding.UTF8.GetString(CreateRequest.Read(ref reader, op).Path);
            case OpCode.Delete or OpCode.Check:
                return Encoding.UTF8.GetString(PathIntRequest.Read(ref reader).Path);
            case OpCode.SetData:
                return Encoding.UTF8.GetString(SetDataRequest.Read(ref reader).Path);
            default:
                reader.Fail();
                return "?";
        }
    }
}
