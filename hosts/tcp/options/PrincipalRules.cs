namespace Quorate.Hosts.Tcp;

/// <summary>The auth_to_local rules, which map Kerberos principals to short names. The first matching rule wins.</summary>
internal sealed partial class PrincipalRules
{
    /// <summary>A description of the valid rule syntax, for error messages.</summary>
    public const string Expected = "expected DEFAULT or rules such as RULE:[2:$1@$0](nn@EXAMPLE.COM)s/.*/hdfs/, separated by spaces. "
        + @"Patterns use .NET syntax: write [a-z] for \p{Lower}, and + for ++. "
        + @"Do not use named groups or \ before a digit, and write [Kk] for (?i)k. A character class must not contain [ or &&. "
        + @"A replacement must not contain \, and may use $ only for a single-digit group in its pattern: Java reads these differently";

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The compiled rules. Each takes a principal (its realm, then its components) and the server's realm, and returns the short name, or
    /// null if the rule does not match.
    /// </summary>
    private readonly Func<string[], string?, string?>[] _rules;

    private PrincipalRules(string text) => (Text, _rules) = (text, [.. Rule().Matches(text).Select(Compile)]);

    /// <summary>The rules as the operator has written them.</summary>
    public string Text { get; }

    /// <summary>The rule set that contains only DEFAULT, which maps a principal in the server's realm to its first component.</summary>
    public static PrincipalRules Default { get; } = new("DEFAULT");

    /// <summary>Parses rules; null if the text is not valid.</summary>
    public static PrincipalRules? Parse(string text)
    {
        try
        {
            return Rule().Replace(text, "").Length == 0 ? new(text) : null;
        }
        catch (ArgumentException)
        {
            return null;
        }
    }

    /// <summary>Returns a principal's short name; null if no rule matches, or if the resulting name is empty or contains / or @.</summary>
    /// <param name="parts">The realm of the principal, then its components.</param>
    /// <param name="ownRealm">The realm of the server.</param>
    public string? ShortName(string[] parts, string? ownRealm) =>
        _rules.Select(rule => rule(parts, ownRealm)).FirstOrDefault(static name => name is not null) is { Length: > 0 } found
        && found.AsSpan().IndexOfAny('/', '@') < 0 ? found : null;

    private static Func<string[], string?, string?> Compile(Match rule)
    {
        if (rule.Groups["count"] is not { Success: true, Value: [var count] })
            return static (parts, ownRealm) => parts[0] == ownRealm ? parts[1] : null;
        var format = rule.Groups["format"].Value;
        if (Parameter().Matches(format).Any(parameter => parameter.Value[1] > count))
            throw new ArgumentException("The principal has no such component.", nameof(rule));
        var filter = rule.Groups["filter"] is { Success: true } only ? PatternOf($@"\A(?:{Unquote(only)})\z") : null;
        var from = rule.Groups["from"] is { Success: true } pattern ? PatternOf(Unquote(pattern)) : null;
        if (!SameInJava().IsMatch(Unquote(rule.Groups["filter"])) || !SameInJava().IsMatch(Unquote(rule.Groups["from"]))
            || JavaReplacement().IsMatch(rule.Groups["to"].Value)
            || Parameter().Matches(rule.Groups["to"].Value).Any(group => group.Value[1] - '0' >= from!.GetGroupNumbers().Length))
            throw new ArgumentException("The rule would produce different names than in ZooKeeper.", nameof(rule));
        return (parts, _) =>
        {
            if (parts.Length - 1 != count - '0')
                return null;
            var name = Parameter().Replace(format, parameter => parts[parameter.Value[1] - '0']);
            if (filter?.IsMatch(name) == false)
                return null;
            var replacementsMax = rule.Groups["all"].Success ? -1 : 1;
            return from?.Replace(name, rule.Groups["to"].Value, replacementsMax) ?? name;
        };
    }

    /// <summary>
    /// Compiles a pattern in ECMAScript mode, so that \w and \d match only ASCII, as in Java. The pattern is first parsed in the default
    /// mode to reject unknown escapes, which ECMAScript mode would accept.
    /// </summary>
    private static Regex PatternOf(string text) => new(new Regex(text).ToString(), RegexOptions.ECMAScript, MatchTimeout);

    /// <summary>
    /// Converts Java's \Q…\E quoting, which .NET does not support, to escaped text. Tool-generated rules quote realm names this way.
    /// </summary>
    private static string Unquote(Group pattern) =>
        Escape().Replace(pattern.Value, static it => it.Groups["text"] is { Success: true } text ? Regex.Escape(text.Value) : it.Value);

    /// <summary>
    /// Matches a pattern that means the same in Java and .NET. It excludes character class unions and intersections, which .NET reads as
    /// literals; named groups, which .NET numbers last; and flags, because with (?i) .NET matches the Kelvin sign as k.
    /// </summary>
    [GeneratedRegex(@"\A(\\\D|[^\\\[(]|\((?!\?(?![:=!>]|<[=!]))|\[(?>\^?]?)(\\\D|[^\]\\\[&]|&(?!&))*])*\z")]
    private static partial Regex SameInJava();

    [GeneratedRegex(@"\\|\$(?![0-9](?![0-9]))")]
    private static partial Regex JavaReplacement();

    [GeneratedRegex(@"\\Q(?<text>.*?)(\\E|\z)|\\.")]
    private static partial Regex Escape();

    [GeneratedRegex(@"\G\s*(DEFAULT|RULE:\[(?<count>[0-9]):(?<format>[^]]*)](\((?<filter>[^)]*)\))?"
        + "(s/(?<from>[^/]*)/(?<to>[^/]*)/(?<all>g)?)?)")]
    private static partial Regex Rule();

    [GeneratedRegex(@"\$[0-9]")]
    private static partial Regex Parameter();
}
