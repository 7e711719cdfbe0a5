using Quorate.Cli.Shell;

namespace Quorate.Cli.Data;

/// <summary>A command that opens a session with an ensemble, works on its znodes, and ends the session.</summary>
internal static class DataCommand
{
    /// <summary>The server answered, and refused the request.</summary>
    private const int Refused = 1;

    /// <summary>No server answered. If the request was a write, it may have been carried out.</summary>
    private const int Unanswered = 2;

    private const string PathName = "PATH";

    private const string ExitCodes = """


        Exit code 0: done. 1: the server refused it; the message says why. 2: no server answered, and a write may have been carried out.
        """;

    /// <summary>Creates a command.</summary>
    /// <param name="name">The name.</param>
    /// <param name="description">The description. Its first sentence stands in the list of all commands.</param>
    /// <param name="symbols">The arguments and options, besides those of the session.</param>
    /// <param name="run">The work.</param>
    public static Command Create(
        string name, string description, Symbol[] symbols, Func<ZooClient, ParseResult, DataOutput, CancellationToken, Task> run)
    {
        var command = new Command(name, description + ExitCodes);
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().ToList().ForEach(command.Add);
        var session = new SessionOptions(command);
        foreach (var argument in command.Arguments)
            if (argument.Name == PathName)
                argument.CompletionSources.Add(context => ZnodeCompletion.Complete(session, context));
        var json = new Option<bool>("--json") { Description = "Print one JSON object per line." };
        command.Add(json);
        command.SetAction(async (parsed, _) =>
        {
            using var interrupt = new InterruptSignal();
            var hasSession = false;
            try
            {
                await using var opened = SessionOptions.Shared is null ? await session.ConnectAsync(parsed, interrupt.Token) : null;
                hasSession = true;
                using var output = new DataOutput(parsed.GetValue(json));
                await run(opened ?? SessionOptions.Shared!, parsed, output, interrupt.Token);
                return 0;
            }
            catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
            {
                return code;
            }
            catch (Exception e) when (e is ZooException or ArgumentException or StartRefusedException)
            {
                return CommandLines.Fail(e.Reason(), e is UnknownOutcomeException or ConnectionLossException or SessionExpiredException
                    || (e is StartRefusedException && !hasSession) ? Unanswered : Refused);
            }
        });
        return command;
    }
}
