namespace Quorate.Kernel.Fronts;

/// <summary>How much of a connection a four-letter word shows.</summary>
internal enum ConnectionForm : byte
{
    /// <summary>stat: the address and counters.</summary>
    Short,
    /// <summary>cons: everything.</summary>
    Full,
    /// <summary>dump: the address and the session.</summary>
    Owner,
}

/// <summary>The text of a connection: one line without its line end.</summary>
internal static class ConnectionText
{
    public static void Write(AdminText text, in ConnectionView connection, ConnectionForm form, ClockReading now)
    {
        if (form == ConnectionForm.Owner)
        {
            text.Add("ip: /"u8).Add(connection.Endpoint).Add(" sessionId: 0x"u8).Hex(connection.Session.Value);
            return;
        }
        text.Add(" /"u8).Add(connection.Endpoint).Add(connection.IsHeld ? "[0]("u8 : "[1]("u8);
        text.Add("queued="u8).Add(connection.Outstanding);
        text.Add(",recved="u8).Add(connection.PacketsReceived);
        text.Add(",sent="u8).Add(connection.PacketsSent);
        if (form == ConnectionForm.Full && connection.Session != SessionId.None)
            WriteSession(text, connection, now);
        text.Add(")"u8);
    }

    private static void WriteSession(AdminText text, in ConnectionView connection, ClockReading now)
    {
        text.Add(",sid=0x"u8).Hex(connection.Session.Value);
        text.Add(",lop="u8).Add(Operations.Of(connection.LastOperation).ShortName);
        text.Add(",est="u8).Add(connection.Established.Milliseconds);
        text.Add(",to="u8).Add(connection.TimeoutMilliseconds);
        if (connection.LastXid >= 0)
            text.Add(",lcxid=0x"u8).Hex(connection.LastXid);
        text.Add(",lzxid=0x"u8).Hex(connection.LastZxid.Value);
        text.Add(",lresp="u8).Add(connection.LastResponse.Ticks / TimeSpan.TicksPerMillisecond);
        text.Add(",llat="u8).Add(connection.LastLatency);
        text.Add(",minlat="u8).Add(connection.MinLatency);
        text.Add(",avglat="u8).Add(connection.AverageLatency);
        text.Add(",maxlat="u8).Add(connection.MaxLatency);
    }
}
