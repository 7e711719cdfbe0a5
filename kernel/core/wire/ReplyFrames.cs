namespace Quorate.Kernel.Wire;

/// <summary>The sixteen-byte header of each reply.</summary>
internal readonly record struct ReplyHeader(int Xid, Zxid Zxid, ErrorCode Error)
{
    /// <summary>The length of the header in bytes, without the frame's length prefix.</summary>
    public const int Length = 16;

    public static void Write(JuteWriter writer, int xid, Zxid zxid, ErrorCode error)
    {
        writer.Int(xid);
        writer.Long(zxid.Value);
        writer.Int((int)error);
    }

    /// <summary>Splits a frame into header and body. Returns false if the frame is too short.</summary>
    public static bool TryRead(ReadOnlySpan<byte> frame, out ReplyHeader header, out ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(frame);
        header = new(reader.Int(), new(reader.Long()), (ErrorCode)reader.Int());
        body = reader.Failed ? default : reader.Rest;
        return !reader.Failed;
    }

    /// <summary>Writes a whole frame without a body.</summary>
    public static void WriteFrame(JuteWriter writer, int xid, Zxid zxid, ErrorCode error)
    {
        writer.Int(Length);
        Write(writer, xid, zxid, error);
    }
}
