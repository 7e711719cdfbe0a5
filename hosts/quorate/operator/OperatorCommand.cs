namespace Quorate.Cli.Operating;

/// <summary>A command for the operator of a running server, through the socket in its data folder.</summary>
internal static class OperatorCommand
{
    /// <summary>The server answered, and something is wrong or was refused.</summary>
    public const int Refused = 1;

    /// <summary>No server answered.</summary>
    private const int Unanswered = 2;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Creates a command.</summary>
    /// <param name="name">The name.</param>
    /// <param name="description">The description. Its first sentence appears in the command list.</param>
    /// <param name="symbols">The arguments and options. If there is no argument, a positional alternative to --dir is added.</param>
    /// <param name="run">The work. Returns the exit code.</param>
    public static Command Create(
        string name, string description, IReadOnlyList<Symbol> symbols,
        Func<RunningMember, ParseResult, DataOutput, CancellationToken, Task<int>> run)
    {
        var command = new Command(name, description) { MemberFolder.RefusedServer() };
        var folder = MemberFolder.Option();
        var config = new Argument<string?>("PATH") { Description = "Same as --dir.", Arity = ArgumentArity.ZeroOrOne };
        var json = new Option<bool>("--json") { Description = "Print JSON." };
        symbols.OfType<Argument>().ToList().ForEach(command.Add);
        symbols.OfType<Option>().ToList().ForEach(command.Add);
        var takesPlace = !symbols.Any(static symbol => symbol is Argument);
        if (takesPlace)
            command.Add(config);
        command.Add(folder);
        command.Add(json);
        command.SetAction(async (parsed, _) =>
        {
            using var interrupt = new InterruptSignal();
            try
            {
                var place = MemberFolder.Either(parsed.GetValue(folder), takesPlace ? parsed.GetValue(config) : null);
                using var member = new RunningMember(MemberFolder.OfRunning(place), AnswerTimeout);
                using var output = new DataOutput(parsed.GetValue(json));
                return await run(member, parsed, output, interrupt.Token);
            }
            catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
            {
                return code;
            }
            catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException)
            {
                return CommandLines.Fail(e.Reason(), e is StartRefusedException ? Unanswered : Refused);
            }
        });
        return command;
    }

    /// <summary>Prints why the command did nothing. Returns the exit code.</summary>
    public static Task<int> Refuse(string reason) => Task.FromResult(CommandLines.Fail(reason, Refused));
}
