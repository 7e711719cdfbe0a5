using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Quorate.Cli;

/// <summary>Formats log messages.</summary>
internal static class LogLineFormat
{
    private const string OriginalFormat = "{OriginalFormat}";

    private static readonly JsonWriterOptions JsonOptions = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    /// <summary>Returns a message as a line, or as several lines if it has an exception.</summary>
    /// <param name="format">The format.</param>
    /// <param name="time">The time of the message.</param>
    /// <param name="level">The level of the message.</param>
    /// <param name="id">The id of the event.</param>
    /// <param name="text">The text of the message.</param>
    /// <param name="values">The named values in the text.</param>
    /// <param name="exception">The exception, or null.</param>
    public static string Line(
        LogFormat format, DateTimeOffset time, LogLevel level, EventId id, string text, IEnumerable<KeyValuePair<string, object?>>? values,
        Exception? exception) => format switch
        {
            LogFormat.Json => Json(time, level, id, text, values, exception),
            LogFormat.Journald => Journald(level, text, exception),
            _ => Text(time, level, text, exception),
        };

    private static string Text(DateTimeOffset time, LogLevel level, string text, Exception? exception)
    {
        var line = $"{time:yyyy-MM-dd HH:mm:ss.fffzzz}  {Describe(level).Name,-7}  {text.ReplaceLineEndings(" ")}";
        return exception is null ? line : $"{line}{Environment.NewLine}{exception}";
    }

    private static string Journald(LogLevel level, string text, Exception? exception)
    {
        var prefix = $"<{Describe(level).Priority}>";
        var line = prefix + text.ReplaceLineEndings(" ");
        // Each line is an entry of its own in the journal.
        return exception is null ? line : $"{line}\n{prefix}{exception.ToString().ReplaceLineEndings("\n" + prefix)}";
    }

    private static string Json(
        DateTimeOffset time, LogLevel level, EventId id, string text, IEnumerable<KeyValuePair<string, object?>>? values,
        Exception? exception)
    {
        var bytes = new ArrayBufferWriter<byte>(256);
        using (var json = new Utf8JsonWriter(bytes, JsonOptions))
        {
            json.WriteStartObject();
            json.WriteString("time", time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
            json.WriteString("level", Describe(level).Name);
            json.WriteNumber("event", id.Id);
            json.WriteString("message", text);
            foreach (var (name, value) in values ?? [])
                if (name != OriginalFormat)
                    WriteValue(json, JsonNamingPolicy.CamelCase.ConvertName(name), value);
            if (exception is not null)
                json.WriteString("exception", exception.ToString());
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
