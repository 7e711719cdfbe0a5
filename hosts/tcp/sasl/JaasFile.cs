using System.Globalization;
using System.Text;

namespace Quorate.Hosts.Tcp;

/// <summary>A login module in a section of a JAAS file.</summary>
/// <param name="Module">The name of the Java class.</param>
/// <param name="Options">The options of the module.</param>
internal sealed record JaasModule(string Module, IReadOnlyDictionary<string, string> Options);

/// <summary>Parses JAAS login configurations, the files in which ZooKeeper servers have the users and keys for SASL.</summary>
/// <remarks>
/// A section is <c>Name { module flag option="value" ...; ... };</c> with comments as in Java. The flag, such as required, has no meaning
/// for servers.
/// </remarks>
internal sealed class JaasFile
{
    private readonly string _text;
    private int _at;
    private string _token = "";
    private bool _isQuoted;

    private JaasFile(string text)
    {
        _text = text;
        Advance();
    }

    /// <summary>Returns the modules of a section; null if there is no such section.</summary>
    /// <exception cref="FormatException">The text is not a JAAS file. The message names the line, and no values.</exception>
    public static IReadOnlyList<JaasModule>? ReadSection(string text, string name)
    {
        var file = new JaasFile(text);
        IReadOnlyList<JaasModule>? found = null;
        while (file._token.Length > 0 || file._isQuoted)
        {
            var section = file.Word("the name of a section");
            var modules = file.Modules();
            if (section == name)
                found ??= modules;
        }
        return found;
    }

    private List<JaasModule> Modules()
    {
        var modules = new List<JaasModule>();
        Demand("{");
        while (!Is("}"))
        {
            var module = Word("the name of a login module");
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
        if (_isQuoted && _token.Contains("${", StringComparison.Ordinal))
            throw Fault("variables such as ${user.home} are not supported; write the value");
        var word = _token;
        Advance();
        return word;
    }

    /// <summary>Reads the next token. At the end of the text it is empty.</summary>
    private void Advance()
    {
        SkipSpace();
        _isQuoted = _at < _text.Length && _text[_at] == '"';
        if (_isQuoted)
        {
            _at++;
            _token = Quoted();
            return;
        }
        var start = _at;
        if (_at < _text.Length && IsMark(_text[_at]))
            _at++;
        else
            while (_at < _text.Length && !char.IsWhiteSpace(_text[_at]) && !IsMark(_text[_at]) && _text[_at] != '"'
                && !Follows("//") && !Follows("/*"))
                _at++;
        _token = _text[start.._at];
    }

    private string Quoted()
    {
        var value = new StringBuilder();
        for (; _at < _text.Length && _text[_at] is not ('\n' or '\r'); _at++)
        {
            if (_text[_at] == '"')
            {
                _at++;
                return value.ToString();
            }
            if (_text[_at] == '\\' && _at + 1 < _text.Length)
                value.Append(Unescape(_text[++_at]));
            else
                value.Append(_text[_at]);
        }
        throw Fault("a closing quotation mark is missing");
    }

    private char Unescape(char escaped)
    {
        if (escaped is >= '0' and <= '7')
            throw Fault("octal escapes are not supported; write the character");
        return escaped switch
        {
            'n' => '\n',
            't' => '\t',
            'r' => '\r',
            'f' => '\f',
            'b' => '\b',
            _ => escaped,
        };
    }

    private void SkipSpace()
    {
        while (_at < _text.Length)
        {
            if (char.IsWhiteSpace(_text[_at]))
                _at++;
            else if (Follows("//"))
                _at = EndOf("\n");
            else if (Follows("/*"))
                _at = EndOf("*/");
            else
                return;
        }
    }

    private bool Follows(string mark) => _text.AsSpan(_at).StartsWith(mark, StringComparison.Ordinal);

    private int EndOf(string mark)
    {
        var end = _text.IndexOf(mark, _at + 2, StringComparison.Ordinal);
        return end < 0 ? _text.Length : end + mark.Length;
    }

    private static bool IsMark(char character) => character is '{' or '}' or ';' or '=';

    private FormatException Fault(string what)
    {
        var line = 1 + _text.AsSpan(0, Math.Min(_at, _text.Length)).Count('\n');
        return new(string.Create(CultureInfo.InvariantCulture, $"line {line}: {what}"));
    }
}
