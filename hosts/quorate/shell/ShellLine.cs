namespace Quorate.Cli.Shell;

/// <summary>The outcome of one line of quorate shell.</summary>
/// <param name="Code">The exit code of its command.</param>
/// <param name="StopsScript">Whether later lines could do harm, such as storing a secret in a znode that is not protected.</param>
/// <param name="Quits">Whether the line ends the shell.</param>
internal readonly record struct LineResult(int Code, bool StopsScript = false, bool Quits = false);

/// <summary>Parses and runs one line of quorate shell.</summary>
internal static partial class ShellLine
{
    private const int Refused = 1, Failed = 2;
    private const int CutLineBytes = 4095;   // a terminal in canonical mode truncates lines to this length
    private const char ByteOrderMark = '\ufeff';   // Each of several concatenated scripts may begin with one.

    /// <summary>Runs a line in the shell's session. Commands that open their own session get <paramref name="ofShell"/>.</summary>
    public static async Task<LineResult> Run(RootCommand root, string line, string[] ofShell)
    {
        var matches = Word().Matches(Regex.Replace(line.TrimStart(ByteOrderMark), @"\e\[20[01]~", ""));   // strips bracketed paste markers
        string[] words = [.. matches.SelectMany(static it => it.Groups["word"].Captures).Select(static it => it.Value)];
        if (matches.Any(static it => it.Groups["open"].Success))
            return Unparsable("the line has an unclosed quote, so it did not run. Keep each command on one line.");
        if (words.Any(InputText.IsCorrupt))
            return Unparsable($"the line is not valid UTF-8, so it did not run. {InputText.Advice}");
        if (!Console.IsInputRedirected && Encoding.UTF8.GetByteCount(line) == CutLineBytes)
            return Unparsable("the terminal may have truncated the line, so it did not run. Paste it again with a trailing space.");
        return words switch
        {
            [] => default,
            [ShellCommand.Quit or "exit"] => new(0, Quits: true),
            [ShellCommand.Quit or "exit", ..] => Unparsable($"{words[0]} takes no arguments."),
            ["addauth", var scheme, var credential] => await AddAuth(SessionOptions.Shared!, scheme, credential),
            ["addauth", ..] => Unparsable("addauth takes a scheme and a credential: addauth digest user:password"),
            // Shell built-ins are described only in the overview.
            [Help.Name, "addauth" or ShellCommand.Quit or "exit"] => await RunCommand(root, [Help.Name], ofShell),
            _ => await RunCommand(root, words, ofShell),
        };
    }

    private static async Task<LineResult> RunCommand(RootCommand root, string[] typed, string[] ofShell)
    {
        string[] words = [.. ZkCliVerbs.Translate(typed)];
        var parsed = root.Parse(words, CommandLines.Literal);
        if (SessionOptions.FindGiven(parsed) is { } name)
            return Unparsable($"{name} cannot be used inside the shell, so the line did not run. Start another shell with that option.");
        if (ZkCliVerbs.Fault(typed[0], parsed) is { } fault)
            return Unparsable(fault);
        var code = await CommandLines.Run(words is ["lock" or "elect" or "register" or "witness" or "dns", .. var rest]
            ? root.Parse([words[0], .. ofShell, .. rest], CommandLines.Literal) : parsed);
        var isUnparsable = parsed.Errors.Count > 0 || parsed.UnmatchedTokens.Count > 0 || UnknownWords.DescribeInData(parsed) is not null;
        var setsAcl = words[0] is "create" or "acl" && Acl.GivenIn(parsed) is [_, ..];
        return new(code, StopsScript: code != 0 && (isUnparsable || setsAcl));
    }

    private static async Task<LineResult> AddAuth(QuorateSession client, string scheme, string credential)
    {
        try
        {
            await client.AddAuthAsync(scheme, Encoding.UTF8.GetBytes(credential));
            await client.RenewDefaultAcl();
            return default;
        }
        catch (QuorateException e)
        {
            if (e is AuthFailedException)
                await client.Ended;   // Failed authentication ends the session. Wait for that, so that the next command gets a new session.
            return new(CommandLines.Fail(e.Reason(), e is AuthFailedException ? Refused : Failed), StopsScript: true);
        }
    }

    private static LineResult Unparsable(string reason) => new(CommandLines.Fail(reason, Refused), StopsScript: true);

    /// <summary>
    /// Matches one comment or one word of a command line. As in zkCli.sh, a quote is special only at the start of a word, so that JSON data
    /// keeps its quotes.
    /// </summary>
    [GeneratedRegex("""^\s*#.*|#\s.*|"(?<word>[^"]*)"|'(?<word>[^']*)'|(?<open>["'])|(?<word>\S+)""")]
    private static partial Regex Word();
}
