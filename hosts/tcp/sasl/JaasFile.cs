namespace Quorate.Hosts.Tcp;

/// <summary>A login module in a section of a JAAS file.</summary>
/// <param name="Module">The name of the Java class.</param>
/// <param name="Options">The options of the module.</param>
internal sealed record JaasModule(string Module, IReadOnlyDictionary<string, string> Options);

/// <summary>Parses JAAS login configuration files, which hold a ZooKeeper server's SASL users and Kerberos settings.</summary>
/// <remarks>
/// A section is <c>Name { module flag option="value" ...; ... };</c> with comments as in Java. The flag, such as required, has no meaning
/// for servers.
/// </remarks>
internal sealed partial class JaasFile(string text)
{
    private int _at;
    private string _token = "";
    private bool _isQuoted, _isWanted;

    /// <summary>Returns the modules of a section; null if there is no such section.</summary>
    /// <exception cref="FormatException">The text is not a JAAS file. The message names the line, and no values.</exception>
    public static IReadOnlyList<JaasModule>? ReadSection(string text, string name)
    {
        var file = new JaasFile(text);
        file.Advance();
        IReadOnlyList<JaasModule>? found = null;
        while (file._token.Length > 0 || file._isQuoted)
        {
            file._isWanted = file.Word("a section name") == name;
            var modules = file.Modules();
            if (file._isWanted)
                found = found is null ? modules : throw new FormatException(
                    $"there are two sections named {name}. Merge them, or remove one");
        }
        return found;
    }

    private List<JaasModule> Modules()
    {
        var modules = new List<JaasModule>();
        Demand("{");
        while (!Is("}"))
        {
            var module = Word("a login module name");
            Word("required, requisite, sufficient or optional");
            var options = new Dictionary<string, string>(StringComparer.Ordinal);
            while (!Is(";"))
            {
                var option = Word("an option or \";\"");
                Demand("=");
                options[option] = Word($"the value of {option}");
            }
            Advance();
            modules.Add(new(module, options));
        }
        Advance();
        Demand(";");
        return modules;
    }

    private bool Is(string mark) => !_isQuoted && _token == mark;

    private void Demand(string mark)
    {
        if (!Is(mark))
            throw Fault($"\"{mark}\" is missing");
        Advance();
    }

    private string Word(string what)
    {
        if (!_isQuoted && _token is "" or "{" or "}" or ";" or "=")
            throw Fault($"{what} is missing");
        // Reject only what Java would expand as a variable. It treats ${{ and an unclosed ${ as literal text.
        if (_isWanted && _isQuoted && Regex.IsMatch(_token, @"\$\{(?!\{).*\}"))
            throw Fault("variables such as ${user.home} are not supported; use a literal value");
        if (!_isQuoted && _token.StartsWith('\''))
            throw Fault("values must use double quotes");
        if (!_isQuoted && _token.IndexOf('/') > 0)
            throw Fault("a value with a slash needs double quotes, because Java treats the rest of the line as a comment");
        var word = _token;
        Advance();
        return word;
    }

    /// <summary>Reads the next token. At the end of the text it is empty.</summary>
    private void Advance()
    {
        var token = Token().Match(text, _at);
        _at = _at + token.Length;
        _isQuoted = token.Groups["quoted"].Success;
        _token = _isQuoted ? Escape().Replace(token.Groups["quoted"].Value, Unescape) : token.Groups["plain"].Value;
        if (_isQuoted && !token.Groups["closed"].Success)
            throw Fault("a closing quote is missing");
    }

    private string Unescape(Match escape) => escape.Value[1] switch
    {
        >= '0' and <= '7' when _isWanted => throw Fault("octal escapes are not supported; use the literal character"),
        'n' => "\n",
        't' => "\t",
        'r' => "\r",
        'f' => "\f",
        'b' => "\b",
        'a' => "\a",
        'v' => "\v",
        _ => escape.Value[1..],
    };

    private FormatException Fault(string what) => new($"line {1 + text.AsSpan(0, _at).Count('\n')}: {what}"
        + (Regex.IsMatch(text[.._at], @"(?m)^[ \t]*#") ? ". Comments begin with //, not #" : ""));

    [GeneratedRegex("""
        \G( [\s\x00-\x1F] | /\*.*?(\*/|\z)                   # space, control characters and comments
        | (// | (?<!=[ \t]*)/) [^\r\n]* )*                   # as in Java, one slash is enough; but a value may be a path
        ( " (?<quoted>(\\. | [^"\r\n])*) (?<closed>")?       # a quoted word
        | (?<plain>[{};=]                                    # a mark,
        | ((?!//|/\*)[^\s\x00-\x1F{};="])*) )                # a word, or the end
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Token();

    [GeneratedRegex(@"\\.", RegexOptions.Singleline)]
    private static partial Regex Escape();
}
