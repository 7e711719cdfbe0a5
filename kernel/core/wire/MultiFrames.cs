namespace Quorate.Kernel.Wire;

/// <summary>The nine-byte header of each operation, and of each result, in a multi.</summary>
internal readonly record struct MultiHeader(OpCode Op, bool Done, ErrorCode Error)
{
    public static MultiHeader Read(scoped ref JuteReader reader) => new((OpCode)reader.Int(), reader.Bool(), (ErrorCode)reader.Int());

    /// <summary>Writes the header of a result.</summary>
    public static void Write(JuteWriter writer, OpCode op, ErrorCode error)
    {
        writer.Int((int)op);
        writer.Bool(false);
        writer.Int((int)error);
    }

    public static void WriteEnd(JuteWriter writer)
    {
        writer.Int(-1);
        writer.Bool(true);
        writer.Int(-1);
    }

    /// <summary>
    /// Writes the error result of one operation in a multi. The wire format has the error code twice: in the header and as the body.
    /// </summary>
    public static void WriteError(JuteWriter writer, ErrorCode error)
    {
        Write(writer, OpCode.Error, error);
        writer.Int((int)error);
    }
}
