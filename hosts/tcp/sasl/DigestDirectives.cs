namespace Quorate.Hosts.Tcp;

/// <summary>Parses the directives of DIGEST-MD5, such as <c>username="bob",qop=auth</c>.</summary>
internal static partial class DigestDirectives
{
    /// <summary>Returns the directives by name; null if the text is malformed or repeats a directive.</summary>
    public static Dictionary<string, string>? Parse(string text)
    {
        var found = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        var end = 0;
        foreach (Match directive in Directive().Matches(text))
        {
            var value = directive.Groups["plain"] is { Success: true } plain
                ? plain.Value.TrimEnd()
                : string.Concat(directive.Groups["quoted"].Captures);
            if (!found.TryAdd(directive.Groups["name"].Value.Trim(), value))
                return null;
            end += directive.Length;
        }
        return text.AsSpan(end).TrimStart(", \t\r\n").IsEmpty ? found : null;
    }

    // The input comes from untrusted clients. The atomic groups prevent backtracking, so matching takes linear time.
    [GeneratedRegex("""
        \G(?>[,\x20\t\r\n]*) (?<name>[^=,]*) = (?>[\x20\t\r\n]*)
        ( " (?>(\\(?<quoted>.) | (?<quoted>[^"\\]+))*) " [\x20\t\r\n]* (?=,|\z)
        | (?!") (?<plain>[^,]*) )
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Directive();
}
