using Quorate.Cli.Jobs;

namespace Quorate.Cli.Shell;

/// <summary>quorate shell: runs commands in one session, with history and completion.</summary>
internal static class ShellCommand
{
    /// <summary>The line that ends the shell.</summary>
    public const string Quit = "quit";

    /// <summary>Creates the command.</summary>
    /// <param name="root">The root command, which parses each line.</param>
    public static Command Command(RootCommand root)
    {
        var command = new Command("shell", """
            Opens an interactive shell with a single session. Type quit to exit.

            Supports all quorate commands and the common zkCli.sh commands, such as: create -e /a data. Ephemeral znodes live as
            long as the shell. Tab completes commands and paths, and the arrow keys recall earlier lines.

            A piped script exits with the code of its first failed line. It stops at a line that cannot be parsed, and after a
            failure to authenticate or to set an ACL.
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
        var isScript = Console.IsInputRedirected;
        using var input = InputText.OpenStandardInput();
        MemberFolder.Shell = parsed;
        // Fall back to plain line input if the terminal reports no size, as a serial console does. The interactive prompt cannot be drawn
        // there.
        var prompt = isScript || Console.WindowWidth == 0 ? null : new ShellPrompt(root);
        // Reading KeyAvailable makes .NET switch the terminal out of canonical mode, which would truncate long pasted lines.
        _ = isScript || Console.KeyAvailable;
        string[] ofShell = [.. session.ArgumentsOf(parsed).Where(SessionOptions.SelectsSession)];
        var firstFailure = 0;
        for (var number = 1; ; number++)
        {
            if (SessionOptions.Shared is not { Ended.IsCompleted: false })
            {
                if (SessionOptions.Shared is not null)
                    await Console.Error.WriteLineAsync("The session and its ephemeral znodes were lost. Opened a new session.");
                SessionOptions.Shared = await session.ConnectAsync(parsed, CancellationToken.None);
            }
            if ((prompt is null ? input.ReadLine() : await prompt.Read()) is not { } line)
                return firstFailure;
            var result = await ShellLine.Run(root, line, ofShell);
            if (isScript && firstFailure == 0)
                firstFailure = result.Code;
            // If the last command handled a termination signal, the shell must exit too. The exception is Ctrl-C on a terminal, which only
            // returns to the prompt.
            if (InterruptSignal.Latest is not 0 and var signal && (signal != Supervisor.Interrupt || isScript))
                return InterruptSignal.Signalled + signal;
            if (result.Quits)
                return firstFailure;
            if (isScript && result.StopsScript)
                return CommandLines.Fail($"The script stopped at line {number}.", firstFailure);
        }
    }
}
