namespace Quorate.Hosts.Tcp;

/// <summary>
/// Escapes text for terminals and logs, so that input from clients or files cannot inject terminal control sequences or forge log lines.
/// </summary>
internal static class PrintableText
{
    /// <summary>Replaces control and format characters by their escape sequences in JSON, such as \u001b.</summary>
    /// <param name="text">The text.</param>
    /// <param name="keepsLines">Whether line breaks and tabs stay.</param>
    public static string Escape(string text, bool keepsLines = false)
    {
        if (!text.AsSpan().ContainsAnyExceptInRange(' ', '~'))
            return text;
        var escaped = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
            if (!IsHidden(text, i) || (keepsLines && text.AsSpan(i) is ['\n' or '\t', ..] or ['\r', '\n', ..]))
                escaped.Append(text[i]);
            else
                escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[i]:x4}");
        return escaped.ToString();
    }

    /// <summary>
    /// Whether the character at the given index must be escaped. That includes Unicode format characters, which change text direction or
    /// have zero width, and so could make one name look like another.
    /// </summary>
    private static bool IsHidden(string text, int at) =>
        CharUnicodeInfo.GetUnicodeCategory(text, at > 0 && char.IsSurrogatePair(text, at - 1) ? at - 1 : at) is UnicodeCategory.Control
            or UnicodeCategory.Format or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator;
}

/// <summary>A logger that escapes control characters in every message before passing it to the application's logging provider.</summary>
internal sealed class PrintableLogger<T>(ILogger log) : ILogger<T>
{
    public IDisposable? BeginScope<TState>(TState state) where TState : notnull => log.BeginScope(state);

    public bool IsEnabled(LogLevel logLevel) => log.IsEnabled(logLevel);

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        log.Log(logLevel, eventId, state, exception, (values, problem) =>
            PrintableText.Escape(formatter(values, problem).ReplaceLineEndings(" ")));
}
