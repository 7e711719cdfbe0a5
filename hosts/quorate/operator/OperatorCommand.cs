namespace Quorate.Cli.Operating;

/// <summary>Builds the administrative commands that talk to a running server through the control socket in its data directory.</summary>
internal static class OperatorCommand
{
    /// <summary>The exit code when the server responded, but there is a problem or the request was rejected.</summary>
    public const int Refused = 1;

    /// <summary>The exit code when no server responded.</summary>
    private const int Unanswered = 2;

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Creates an administrative command with the common --dir and --json options and error handling.</summary>
    /// <param name="name">The name.</param>
    /// <param name="description">The description. Its first sentence appears in the command list.</param>
    /// <param name="symbols">The arguments and options. If there is no argument, a positional alternative to --dir is added.</param>
    /// <param name="run">Executes the command against the running server, and returns the exit code.</param>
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

    /// <summary>Prints <paramref name="reason"/> as an error, and returns the exit code <c>Refused</c>.</summary>
    public static Task<int> Refuse(string reason) => Task.FromResult(CommandLines.Fail(reason, Refused));
}
