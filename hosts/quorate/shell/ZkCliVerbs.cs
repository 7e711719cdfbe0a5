namespace Quorate.Cli.Shell;

/// <summary>Translates zkCli.sh commands into quorate commands, where their names or options differ.</summary>
internal static class ZkCliVerbs
{
    /// <summary>
    /// The translation of one zkCli.sh command: the quorate command with its fixed arguments, and a mapping from zkCli.sh options to
    /// quorate options.
    /// </summary>
    private sealed record Verb(string[] Words, params (string From, string To)[] Options);

    private static readonly (string, string) Stat = ("-s", "--stat"), Version = ("-v", "--version"), Tree = ("-R", "--tree");

    private static readonly Dictionary<string, Verb> Verbs = new()
    {
        ["ls"] = new(["ls"], Stat, Tree),
        ["get"] = new(["get"], Stat),
        ["stat"] = new(["get", "--stat"]),
        ["create"] = new(["create"], ("-s", "--sequential"), ("-e", "--ephemeral"), ("-c", "--container"), ("-t", "--ttl")),
        ["set"] = new(["set"], Version),
        ["delete"] = new(["delete"], Version),
        ["deleteall"] = new(["delete", "--recursive"]),
        ["rmr"] = new(["delete", "--recursive"]),
        ["getAcl"] = new(["acl"]),
        ["setAcl"] = new(["acl"]),
        ["listquota"] = new(["quota"]),
        ["setquota"] = new(["quota"], ("-n", "--count"), ("-b", "--bytes"), ("-N", "--hard-count"), ("-B", "--hard-bytes")),
        ["delquota"] = new(["quota", "--remove"]),
        ["addWatch"] = new(["watch", "--recursive"]),
        ["config"] = new(["get", "/zookeeper/config"]),
    };

    /// <summary>Returns what is wrong with a line that would otherwise run as the opposite command; null if nothing is.</summary>
    /// <param name="verb">The first word as it was typed. Both getAcl and setAcl become acl.</param>
    /// <param name="translated">The translated line.</param>
    public static string? Fault(string verb, ParseResult translated) => (verb, Acl.GivenIn(translated)) switch
    {
        _ when translated.Action is Help => null,
        ("setAcl", []) => "setAcl takes a path and an ACL: setAcl /a auth::cdrwa",
        ("getAcl", [_, ..]) => "getAcl takes only a path.",
        _ => null,
    };

    /// <summary>
    /// Rewrites a zkCli.sh command line as the equivalent quorate command line. Other command lines are returned unchanged.
    /// </summary>
    public static IReadOnlyList<string> Translate(string[] words)
    {
        if (words is [Help.Name, var topic] && Verbs.TryGetValue(topic, out var described))
            return [Help.Name, described.Words[0]];
        if (!Verbs.TryGetValue(words[0], out var verb))
            return words;
        var endOfOptions = Array.IndexOf(words, "--") is >= 0 and var dashes ? dashes : words.Length;
        var translated = words[1..endOfOptions].Select((word, index) => words is ["create", ..] && words[index] == "-t"
            ? FromMilliseconds(word)
            : Array.Find(verb.Options, option => option.From == word).To ?? word);
        return [.. verb.Words, .. translated, .. words[endOfOptions..]];
    }

    private static string FromMilliseconds(string word) =>
        word.Length <= 14 && long.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds).ToString("c", CultureInfo.InvariantCulture)
            : word;
}
