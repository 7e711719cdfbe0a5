namespace Quorate.Cli.Data;

/// <summary>The output of a data command: text for people, or one JSON object per line for programs.</summary>
internal sealed class DataOutput(bool isJson) : IDisposable
{
    private readonly Stream _stream = Console.OpenStandardOutput();
    private readonly ArrayBufferWriter<byte> _line = new();

    /// <summary>Whether the output is JSON instead of text.</summary>
    public bool IsJson => isJson;

    /// <summary>
    /// Describes what the command has changed so far, such as "deleted 500 znodes"; null if nothing. It is included in the error message if
    /// the command then fails.
    /// </summary>
    public string? Changes { get; set; }

    public void Dispose() => _stream.Dispose();

    /// <summary>
    /// Writes a line of text with control characters escaped. Embedded line breaks are escaped too, except in JSON output.
    /// </summary>
    public void Line(string text) => Write(Encoding.UTF8.GetBytes(PrintableText.Escape(text, keepsLines: isJson) + "\n"));

    public void Clear() => Write("\e[H\e[J"u8);

    /// <summary>Writes rows of text with aligned columns.</summary>
    public void Table(IReadOnlyList<string[]> rows)
    {
        var widths = Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length)).ToArray();
        foreach (var row in rows)
            Line(string.Join("  ", row.Select((cell, column) => cell.PadRight(widths[column]))).TrimEnd());
    }

    /// <summary>Writes raw bytes if the output is redirected. On a terminal and in quorate shell, uses <see cref="DataLine"/>.</summary>
    public void Data(byte[] data)
    {
        if (Console.IsOutputRedirected && SessionOptions.Shared is null)
            Write(data);
        else
            DataLine(data);
    }

    /// <summary>Writes data as text, escaping control characters and adding a final line break if it is missing.</summary>
    public void DataLine(byte[] data)
    {
        Write(Encoding.UTF8.GetBytes(PrintableText.Escape(Encoding.UTF8.GetString(data), keepsLines: true)));
        if (data is [.., not (byte)'\n'])
            Write("\n"u8);
    }

    /// <summary>Writes a JSON object as a line.</summary>
    public void Json(Action<Utf8JsonWriter> members)
    {
        _line.ResetWrittenCount();
        using (var json = new Utf8JsonWriter(_line))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }
        Write(_line.WrittenSpan);
        Write("\n"u8);
    }

    /// <summary>Writes a result as a line of text, or as a JSON object for programs.</summary>
    public void Result(string text, Action<Utf8JsonWriter> members)
    {
        if (isJson)
            Json(members);
        else
            Line(text);
    }

    /// <summary>Writes a result about a znode. The JSON form has its path and its Stat.</summary>
    public void Result(string text, string path, Stat stat) => Result(text, json =>
    {
        json.WriteString("path", path);
        StatMember(json, stat);
    });

    /// <summary>Writes data as a JSON member: <c>data</c> if it is valid UTF-8, else <c>dataBase64</c>.</summary>
    public static void DataMember(Utf8JsonWriter json, byte[] data)
    {
        if (System.Text.Unicode.Utf8.IsValid(data))
            json.WriteString("data", data);
        else
            json.WriteBase64String("dataBase64", data);
    }

    public static void StatMember(Utf8JsonWriter json, Stat stat)
    {
        json.WriteStartObject("stat");
        json.WriteString("czxid", stat.Czxid.ToString());
        json.WriteString("mzxid", stat.Mzxid.ToString());
        json.WriteString("pzxid", stat.Pzxid.ToString());
        json.WriteString("created", ReportRows.Time(stat.Ctime));
        json.WriteString("modified", ReportRows.Time(stat.Mtime));
        json.WriteNumber("version", stat.Version);
        json.WriteNumber("childrenVersion", stat.Cversion);
        json.WriteNumber("aclVersion", stat.Aversion);
        if (stat.EphemeralOwner.Value != 0)
            json.WriteString("ephemeralOwner", stat.EphemeralOwner.ToString());
        json.WriteNumber("dataLength", stat.DataLength);
        json.WriteNumber("children", stat.NumChildren);
        json.WriteEndObject();
    }

    public void StatLines(Stat stat)
    {
        Line($"created    {ReportRows.Time(stat.Ctime)}  zxid {stat.Czxid}");
        Line($"modified   {ReportRows.Time(stat.Mtime)}  zxid {stat.Mzxid}");
        Line($"version    {stat.Version}  ACL version {stat.Aversion}");
        Line($"data       {stat.DataLength} bytes");
        Line($"children   {stat.NumChildren}  version {stat.Cversion}  zxid {stat.Pzxid}");
        if (stat.EphemeralOwner.Value != 0)
            Line($"owner      session {stat.EphemeralOwner}");
    }

    private void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            _stream.Write(bytes);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException(Terminal.Describe(e), e);
        }
    }
}
