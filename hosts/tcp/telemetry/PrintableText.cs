using System.Buffers;
using System.Globalization;
using System.Text;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Tcp;

/// <summary>Text for terminals and logs. Clients and files choose parts of it, and must not control a terminal or forge a line.</summary>
internal static class PrintableText
{
    /// <summary>Control characters, separators of lines, spaces without a width, and changes of the direction of writing.</summary>
    private static readonly SearchValues<char> Controls = SearchValues.Create([
        .. Range(0, 0x1F), .. Range(0x7F, 0x9F), '\u061C', '\u200B', .. Range(0x200E, 0x200F), .. Range(0x2028, 0x202E),
        .. Range(0x2060, 0x2069), '\uFEFF']);

    /// <summary>Replaces control characters by their escape sequences in JSON, such as \u001b.</summary>
    /// <param name="text">The text.</param>
    /// <param name="keepsLines">Whether line breaks and tabs stay.</param>
    public static string Escape(string text, bool keepsLines = false)
    {
        if (!text.AsSpan().ContainsAny(Controls))
            return text;
        var escaped = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
            if (!Controls.Contains(text[i]) || (keepsLines && text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..]))
                escaped.Append(text[i]);
            else
                escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:x4}");
        return escaped.ToString();
    }

    private static IEnumerable<char> Range(int first, int last) =>
        Enumerable.Range(first, last - first + 1).Select(static code => (char)code);
}

/// <summary>A log whose messages are escaped, whichever provider of the application writes them.</summary>
internal sealed class PrintableLogger<T>(ILogger log) : ILogger<T>
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        log.Log(logLevel, eventId, state, exception, (values, problem) =>
            PrintableText.Escape(formatter(values, problem).ReplaceLineEndings(" ")));
}
