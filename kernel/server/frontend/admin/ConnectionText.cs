namespace Quorate.Kernel.Frontend;

/// <summary>How much of a connection a four-letter word shows.</summary>
internal enum ConnectionForm : byte
{
    /// <summary>The form for the stat command: the address and counters.</summary>
    Short,
    /// <summary>The form for the cons command: all details.</summary>
    Full,
    /// <summary>The form for the dump command: the address and the session id.</summary>
    Owner,
}

/// <summary>Formats a connection as one line of four-letter word output, without the trailing newline.</summary>
internal static class ConnectionText
{
    public static void Write(AdminText text, in ConnectionView connection, ConnectionForm form)
    {
        if (form == ConnectionForm.Owner)
        {
            text.Add("ip: /"u8).Add(connection.Endpoint).Add(" sessionId: 0x"u8).Hex(connection.Session.Value);
            return;
        }
        text.Add(" /"u8).Add(connection.Endpoint).Add(connection.IsThrottled ? "[0]("u8 : "[1]("u8);
        text.Add("queued="u8).Add(connection.Outstanding);
        text.Add(",recved="u8).Add(connection.Statistics.Received);
        text.Add(",sent="u8).Add(connection.Statistics.Sent);
        if (form == ConnectionForm.Full && connection.Session != SessionId.None)
            WriteSession(text, connection);
        text.Add(")"u8);
    }

    private static void WriteSession(AdminText text, in ConnectionView connection)
    {
        text.Add(",sid=0x"u8).Hex(connection.Session.Value);
        text.Add(",lop="u8).Add(Operations.Of(connection.Statistics.LastOp).ShortName);
        text.Add(",est="u8).Add(connection.Established.Milliseconds);
        text.Add(",to="u8).Add(connection.TimeoutMilliseconds);
        if (connection.Statistics.LastCxid >= 0)
            text.Add(",lcxid=0x"u8).Hex(connection.Statistics.LastCxid);
        text.Add(",lzxid=0x"u8).Hex(connection.Statistics.LastZxid.Value);
        text.Add(",lresp="u8).Add(connection.Statistics.LastResponse.Ticks / TimeSpan.TicksPerMillisecond);
        text.Add(",llat="u8).Add(connection.Statistics.LastLatency);
        text.Add(",minlat="u8).Add(connection.Statistics.MinLatency);
        text.Add(",avglat="u8).Add(connection.Statistics.AverageLatency);
        text.Add(",maxlat="u8).Add(connection.Statistics.MaxLatency);
    }
}
