using Quorate.Cli.Shell;

namespace Quorate.Cli.Data;

/// <summary>Builds the commands that work on znodes, such as get and set. It handles their session, output format and exit codes.</summary>
internal static class DataCommand
{
    /// <summary>The exit code when the request was rejected and nothing was changed.</summary>
    private const int Refused = 1;

    /// <summary>
    /// The exit code when the command failed partway or no server responded. A write that got no response may still have been applied.
    /// </summary>
    private const int Failed = 2;

    private const string PathName = "PATH";

    private const string ExitCodes = """


        Exit codes:
        0: success.
        1: rejected; nothing was changed.
        2: no server responded, or the command stopped partway.
        """;

    /// <summary>Creates a command that runs with an open session, and adds the connection options and --json to it.</summary>
    /// <param name="name">The name.</param>
    /// <param name="description">The description. Its first sentence appears in the command list.</param>
    /// <param name="symbols">The command's own arguments and options.</param>
    /// <param name="run">The body of the command.</param>
    public static Command Create(
        string name, string description, Symbol[] symbols, Func<QuorateSession, ParseResult, DataOutput, CancellationToken, Task> run)
    {
        var command = new Command(name, description + ExitCodes);
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().ToList().ForEach(command.Add);
        var session = new SessionOptions(command);
        foreach (var path in command.Arguments.Where(static argument => argument.Name == PathName))
        {
            // Without an explicit HelpName, --help would query a server for path completions and print them as the argument's name.
            path.HelpName = PathName;
            path.CompletionSources.Add(context => ZnodeCompletion.Complete(session, context));
        }
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        command.Add(json);
        command.SetAction(async (parsed, _) =>
        {
            using var interrupt = new InterruptSignal();
            using var output = new DataOutput(parsed.GetValue(json));
            var hasSession = false;
            try
            {
                await using var opened = SessionOptions.Shared is null ? await session.ConnectAsync(parsed, interrupt.Token) : null;
                hasSession = true;
                await run(opened ?? SessionOptions.Shared!, parsed, output, interrupt.Token);
                return 0;
            }
            catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
            {
                return output.Changes is null ? code : CommandLines.Fail($"The command was interrupted after it {output.Changes}.", code);
            }
            catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException)
            {
                return Fail(e, hasSession, output.Changes);
            }
        });
        return command;
    }

    private static int Fail(Exception failure, bool hasSession, string? changes)
    {
        // For a failed transaction, report the failed operation's error. The transaction's own message says that nothing was carried out,
        // which would mislead if the command had already committed earlier transactions.
        var reason = (failure is TransactionFailedException transaction ? transaction.Error : failure).Reason();
        if (changes is not null)
            return CommandLines.Fail($"{reason} Before it stopped, the command {changes}.", Failed);
        var isUnanswered = failure is UnknownOutcomeException or ConnectionLossException or SessionExpiredException
            || (failure is StartRefusedException && !hasSession);
        return CommandLines.Fail(reason, isUnanswered ? Failed : Refused);
    }
}
