using System.Text.Encodings.Web;

namespace Quorate.Cli;

/// <summary>A message of the log, with the time of its creation.</summary>
/// <param name="Level">The level of the message.</param>
/// <param name="Id">The id of the event.</param>
/// <param name="Text">The text of the message.</param>
/// <param name="Values">The named values in the text.</param>
/// <param name="Error">The exception, or null.</param>
internal readonly record struct LogMessage(
    LogLevel Level, EventId Id, string Text, IEnumerable<KeyValuePair<string, object?>>? Values = null, Exception? Error = null)
{
    private const string OriginalFormat = "{OriginalFormat}";

    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly DateTimeOffset _time = DateTimeOffset.Now;

    /// <summary>Formats the message and its exception as a single line, so that exception text cannot forge another log entry.</summary>
    public string In(LogFormat format) => format switch
    {
        LogFormat.Json => Json(),
        LogFormat.Journald => $"<{Describe(Level).Priority}>{Line}",
        _ => $"{_time:yyyy-MM-dd HH:mm:ss.fffzzz}  {Describe(Level).Name,-7}  {Line}",
    };

    private string Line => (Error is null ? Text : $"{Text} {Error}").ReplaceLineEndings(" ");

    private string Json()
    {
        var bytes = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(bytes, JsonOptions))
        {
            json.WriteStartObject();
            json.WriteString("time", _time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
            json.WriteString("level", Describe(Level).Name);
            json.WriteNumber("event", Id.Id);
            json.WriteString("message", Text);
            foreach (var (name, value) in Values ?? [])
                if (name != OriginalFormat)
                    WriteValue(json, JsonNamingPolicy.CamelCase.ConvertName(name), value);
            if (Error is not null)
                json.WriteString("exception", Error.ToString());
            json.WriteEndObject();
        }
        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private static void WriteValue(Utf8JsonWriter json, string name, object? value)
    {
        switch (value)
        {
            case null:
                json.WriteNull(name);
                break;
            case int or long:
                json.WriteNumber(name, Convert.ToInt64(value, CultureInfo.InvariantCulture));
                break;
            case double number:
                json.WriteNumber(name, number);
                break;
            default:
                json.WriteString(name, Convert.ToString(value, CultureInfo.InvariantCulture));
                break;
        }
    }

    private static (string Name, int Priority) Describe(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => ("debug", 7),
        LogLevel.Information => ("info", 6),
        LogLevel.Warning => ("warning", 4),
        LogLevel.Error => ("error", 3),
        _ => ("error", 2),
    };
}
