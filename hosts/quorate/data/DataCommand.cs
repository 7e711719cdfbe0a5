using Quorate.Cli.Shell;

namespace Quorate.Cli.Data;

/// <summary>A command that opens a session with an ensemble, works on its znodes, and ends the session.</summary>
internal static class DataCommand
{
    /// <summary>The server answered, and refused the request. Nothing was changed.</summary>
    private const int Refused = 1;

    /// <summary>The command stopped after a change, or no server answered. A write without an answer may have been carried out.</summary>
    private const int Failed = 2;

    private const string PathName = "PATH";

    private const string ExitCodes = """


        Exit codes:
        0: success.
        1: rejected; nothing was changed.
        2: no server responded, or the command stopped partway.
        """;

    /// <summary>Creates a command.</summary>
    /// <param name="name">The name.</param>
    /// <param name="description">The description. Its first sentence appears in the command list.</param>
    /// <param name="symbols">The arguments and options, besides those of the session.</param>
    /// <param name="run">The work.</param>
    public static Command Create(
        string name, string description, Symbol[] symbols, Func<QuorateSession, ParseResult, DataOutput, CancellationToken, Task> run)
    {
        var command = new Command(name, description + ExitCodes);
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().ToList().ForEach(command.Add);
        var session = new SessionOptions(command);
        foreach (var path in command.Arguments.Where(static argument => argument.Name == PathName))
        {
            path.HelpName = PathName;   // otherwise the help would ask a server for the completions, and show them as the name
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
        // Report the underlying error. Transactions are an internal detail, and "none was carried out" is true only of the last one.
        var reason = (failure is TransactionFailedException transaction ? transaction.Error : failure).Reason();
        if (changes is not null)
            return CommandLines.Fail($"{reason} Before it stopped, the command {changes}.", Failed);
        var isUnanswered = failure is UnknownOutcomeException or ConnectionLossException or SessionExpiredException
            || (failure is StartRefusedException && !hasSession);
        return CommandLines.Fail(reason, isUnanswered ? Failed : Refused);
    }
}
