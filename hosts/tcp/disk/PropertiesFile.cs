namespace Quorate.Hosts.Tcp;

/// <summary>Parses Java properties files, the format of zoo.cfg.</summary>
/// <remarks>
/// A line has a key and a value, separated by =, : or white space. Comments begin with # or !. A line that ends in an odd number of
/// backslashes continues in the next. A backslash escapes t, n, r, f, uXXXX, and any character with a special meaning.
/// </remarks>
internal static partial class PropertiesFile
{
    /// <summary>
    /// Returns the pairs in order, each with the number of its first line. The file is UTF-8, unless a byte order mark says otherwise.
    /// </summary>
    /// <exception cref="FormatException">A pair contains invalid bytes or a malformed escape. The message names the line.</exception>
    public static List<(string Key, string Value, int Line)> Read(byte[] file)
    {
        using var text = new StreamReader(new MemoryStream(file));
        var pairs = new List<(string, string, int)>();
        var number = 0;
        while (text.ReadLine() is { } line)
        {
            var begun = ++number;
            line = line.TrimStart(' ', '\t', '\f');
            if (line.Length == 0 || line[0] is '#' or '!')
                continue;
            while (Continues(line))
            {
                line = line[..^1];
                if (text.ReadLine() is not { } next)
                    break;
                number++;
                line += next.TrimStart(' ', '\t', '\f');
            }
            if (ConfigFiles.HasLostBytes(line))
                throw new FormatException($"line {begun} is not valid UTF-8. Save the file as UTF-8, "
                    + @"or write each non-ASCII character as an escape such as \u00e9, which ZooKeeper reads alike");
            var pair = Pair().Match(line).Groups;
            pairs.Add((Unescape(pair["key"].Value, begun), Unescape(pair["value"].Value, begun).Trim(' ', '\t', '\f', '\r', '\n'), begun));
        }
        return pairs;
    }

    /// <summary>
    /// Escapes a path for use as a property value, so that the backslashes of a Windows path are not read as escape sequences.
    /// </summary>
    public static string Quote(string path) => path.Replace(@"\", @"\\", StringComparison.Ordinal);

    /// <summary>Like <see cref="Quote"/>, but also escapes non-ASCII characters, so that the file's encoding does not matter.</summary>
    public static string QuoteAsAscii(string path) =>
        string.Concat(Quote(path).Select(static letter => char.IsAscii(letter) ? $"{letter}" : $@"\u{(int)letter:x4}"));

    private static bool Continues(string line) => (line.Length - line.TrimEnd('\\').Length) % 2 == 1;

    private static string Unescape(string text, int line) => Escape().Replace(text, escape => escape.Value[1..] switch
    {
        "t" => "\t",
        "n" => "\n",
        "r" => "\r",
        "f" => "\f",
        "u" => throw new FormatException($@"line {line}: \u must be followed by four hexadecimal digits. In a path, write / or \\"),
        ['u', .. var digits] => $"{(char)Convert.ToUInt16(digits, 16)}",
        var other => other,
    });

    [GeneratedRegex(@"\A(?<key>(\\.?|[^=: \t\f])*)[ \t\f]*[=:]?[ \t\f]*(?<value>.*)")]
    private static partial Regex Pair();

    [GeneratedRegex(@"\\(u[0-9A-Fa-f]{4}|.?)")]
    private static partial Regex Escape();
}
