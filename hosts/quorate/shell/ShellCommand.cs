using Quorate.Cli.Jobs;

namespace Quorate.Cli.Shell;

/// <summary>quorate shell: runs commands in one session, with history and completion.</summary>
internal static partial class ShellCommand
{
    /// <summary>The line that ends the shell.</summary>
    public const string Quit = "quit";

    private const int CutLineBytes = 4095;   // a terminal in canonical mode truncates lines to this length
    private const char ByteOrderMark = '\ufeff';   // Windows editors may put a byte order mark at the start of a script.

    /// <summary>Creates the command.</summary>
    /// <param name="root">The root command, which parses each line.</param>
    public static Command Command(RootCommand root)
    {
        var command = new Command("shell", """
            Opens an interactive shell with a single session. Type quit to exit.

            Supports all quorate commands and the common zkCli.sh commands, such as: create -e /a data. Ephemeral znodes live as
            long as the shell. Tab completes commands and paths, and the arrow keys recall earlier lines.
            """);
        var session = new SessionOptions(command);
        command.SetAction(async (parsed, _) =>
        {
            try
            {
                return await Run(root, session, parsed);
            }
            catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException)
            {
                return CommandLines.Fail(e.Reason(), 2);
            }
            finally
            {
                if (SessionOptions.Shared is { } client)
                    await client.DisposeAsync();
                SessionOptions.Shared = null;
            }
        });
        return command;
    }

    private static async Task<int> Run(RootCommand root, SessionOptions session, ParseResult parsed)
    {
        Terminal.Block(descriptor: 0);
        InputText.MarkCorruption();
        MemberFolder.Shell = parsed;
        // Fall back to plain line input if the terminal reports no size, as a serial console does. The interactive prompt cannot be drawn
        // there.
        var prompt = Console.IsInputRedirected || Console.WindowWidth == 0 ? null : new ShellPrompt(root);
        // Reading KeyAvailable makes .NET switch the terminal out of canonical mode, which would truncate long pasted lines.
        _ = Console.IsInputRedirected || Console.KeyAvailable;
        while (true)
        {
            if (SessionOptions.Shared is not { Ended.IsCompleted: false })
            {
                if (SessionOptions.Shared is not null)
                    await Console.Error.WriteLineAsync("The session and its ephemeral znodes were lost. Opened a new session.");
                SessionOptions.Shared = await session.ConnectAsync(parsed, CancellationToken.None);
            }
            if ((prompt is null ? Console.ReadLine()?.TrimStart(ByteOrderMark) : await prompt.Read()) is not { } line)
                return 0;
            var matches = Word().Matches(Regex.Replace(line, @"\e\[20[01]~", ""));   // strips bracketed paste markers
            string[] words = [.. matches.SelectMany(static it => it.Groups["word"].Captures).Select(static it => it.Value)];
            if (words is [Quit or "exit"])
                return 0;
            if (matches.Any(static it => it.Groups["open"].Success))
                await Console.Error.WriteLineAsync(
                    "quorate: the line has an unclosed quote, so it did not run. Keep each command on one line.");
            else if (words.Any(InputText.IsCorrupt))
                await Console.Error.WriteLineAsync($"quorate: the line is not valid UTF-8, so it did not run. {InputText.Advice}");
            else if (!Console.IsInputRedirected && Encoding.UTF8.GetByteCount(line) == CutLineBytes)
                await Console.Error.WriteLineAsync(
                    "quorate: the terminal may have truncated the line, so it did not run. Paste it again with a trailing space.");
            else if (words is ["addauth", var scheme, var credential])
                await AddAuth(SessionOptions.Shared, scheme, credential);
            else if (words is ["addauth", ..])
                await Console.Error.WriteLineAsync("quorate: addauth takes a scheme and a credential: addauth digest user:password");
            else if (words is [Quit or "exit", ..])
                await Console.Error.WriteLineAsync($"quorate: {words[0]} takes no arguments.");
            else if (words is [Help.Name, "addauth" or Quit or "exit"])
                await RunLine(root, [Help.Name], ofShell: []);   // shell built-ins are described only in the overview
            else if (words.Length > 0)
                await RunLine(root, [.. ZkCliVerbs.Translate(words)], session.ArgumentsOf(parsed).Where(SessionOptions.SelectsSession));
            // If the last command handled a termination signal, the shell must exit too. The exception is Ctrl-C on a terminal, which only
            // returns to the prompt.
            if (InterruptSignal.Latest is not 0 and var signal && (signal != Supervisor.Interrupt || Console.IsInputRedirected))
                return InterruptSignal.Signalled + signal;
        }
    }

    /// <summary>Runs a command against the shell's servers. Commands that open their own session inherit the shell's options.</summary>
    private static Task<int> RunLine(RootCommand root, string[] words, IEnumerable<string> ofShell)
    {
        var line = root.Parse(words, CommandLines.Literal);
        if (SessionOptions.FindGiven(line) is { } name)
            return Task.FromResult(CommandLines.Fail(
                $"{name} cannot be used inside the shell, so the line did not run. Start another shell with that option.", 2));
        return CommandLines.Run(words is ["lock" or "elect" or "register" or "witness" or "dns", .. var rest]
            ? root.Parse([words[0], .. ofShell, .. rest], CommandLines.Literal) : line);
    }

    private static async Task AddAuth(QuorateSession client, string scheme, string credential)
    {
        try
        {
            await client.AddAuthAsync(scheme, Encoding.UTF8.GetBytes(credential));
        }
        catch (QuorateException e)
        {
            await Console.Error.WriteLineAsync($"quorate: {e.Reason()}");
            if (e is AuthFailedException)
                await client.Ended;   // Failed authentication ends the session. Wait for that, so that the next command gets a new session.
        }
    }

    /// <summary>
    /// Matches one comment or one word of a command line. As in zkCli.sh, a quote is special only at the start of a word, so that JSON data
    /// keeps its quotes.
    /// </summary>
    [GeneratedRegex("""^\s*#.*|#\s.*|"(?<word>[^"]*)"|'(?<word>[^']*)'|(?<open>["'])|(?<word>\S+)""")]
    private static partial Regex Word();
}
