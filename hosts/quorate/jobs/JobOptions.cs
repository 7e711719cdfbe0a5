using System.CommandLine.Parsing;

namespace Quorate.Cli.Jobs;

/// <summary>The arguments, connection options and exit codes shared by <c>quorate lock</c>, <c>elect</c> and <c>register</c>.</summary>
internal sealed class JobOptions
{
    /// <summary>
    /// The exit codes for quorate's own failures. They match those of timeout(1), and are unlikely to collide with the program's exit
    /// codes.
    /// </summary>
    public const int TimedOut = 124, Failed = 125;

    public const string ProgramName = "COMMAND";

    public const string ExitCodes =
        "Exits with the program's exit code, or 126: cannot execute. 127: not found. 125: quorate failed; see the error message.";

    private readonly Option<string[]> _acl = ValueOption.Of<string[]>("--acl", "SCHEME:ID:PERMISSIONS",
        "An ACL entry for the znodes that this command creates, including parents. auth::cdrwa admits only your own identity. "
        + "Default: the ACL of a private chroot, or else world:anyone:cdrwa.");

    /// <summary>
    /// Adds the COMMAND argument and the shared options to the given command, and makes <paramref name="run"/> its action.
    /// </summary>
    public JobOptions(Command command, Func<JobOptions, ParseResult, SignalRelay, Task<int>> run)
    {
        command.Add(Program);
        command.Add(KillAfter);
        command.Add(SessionTimeout);
        command.Add(_acl);
        Session = new(command);
        command.SetAction(async (parsed, _) =>
        {
            if (!OperatingSystem.IsLinux())
                return CommandLines.Fail($"{command.Name} requires Linux to track the program's processes. Use a container.", Failed);
            var words = parsed.GetRequiredValue(Program);
            if (IsMixedWithOptions(words, parsed.Tokens))
                return Fail(
                    $"'{words[0]}' is not an option for {command.Name}. Put options before -- and the program and its arguments after it.");
            using var signals = new SignalRelay();
            try
            {
                return await run(this, parsed, signals);
            }
            catch (OperationCanceledException) when (signals.Signal != 0)
            {
                return InterruptSignal.Signalled + signals.Signal;
            }
            catch (Exception e) when (e is QuorateException or ArgumentException or StartRefusedException or Win32Exception)
            {
                return Fail(e.Reason());
            }
        });
    }

    public Argument<string[]> Program { get; } = new(ProgramName)
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };

    public Option<TimeSpan?> KillAfter { get; } = Seconds(
        "--kill-after", "Grace period between SIGTERM and SIGKILL. By default, a SIGTERM sent to quorate is not followed by SIGKILL.");

    public Option<TimeSpan?> SessionTimeout { get; } = Seconds(
        "--session-timeout", "How long the servers keep the session after this machine fails. Default: 10. Minimum: 1.");

    public SessionOptions Session { get; }

    /// <summary>Creates an option that takes a duration in seconds.</summary>
    public static Option<TimeSpan?> Seconds(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "SECONDS",
        CustomParser = result =>
        {
            var text = result.Tokens[0].Value;
            if (decimal.TryParse(text, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var count) && count <= 2_000_000)
                return TimeSpan.FromSeconds((double)count);
            result.AddError($"{name} {text} is not allowed: expected 0 to 2000000 seconds.");
            return null;
        },
    };

    /// <summary>
    /// Prints one of quorate's own messages to standard error. Unlike <c>Console</c>, this never throws and does not change the terminal
    /// mode.
    /// </summary>
    /// <remarks>
    /// The message is dropped if it cannot be written within <paramref name="wait"/> (1 s by default), so that a full stderr pipe cannot
    /// block quorate while it holds the distributed lock.
    /// </remarks>
    public static void Print(string message, TimeSpan? wait = null) =>
        UnixProcess.WriteError(Encoding.UTF8.GetBytes($"quorate: {PrintableText.Escape(message)}\n"), wait ?? TimeSpan.FromSeconds(1));

    /// <summary>Prints why quorate failed, and returns the exit code for that.</summary>
    public static int Fail(string message)
    {
        Print(message);
        return Failed;
    }

    /// <summary>Builds the client options from the command line, including the session timeout and the ACL for new znodes.</summary>
    /// <exception cref="ArgumentException">An option is malformed.</exception>
    public QuorateOptions OptionsOf(ParseResult parsed) => Session.OptionsOf(parsed) with
    {
        SessionTimeout = SessionTimeoutOf(parsed),
        DefaultAcl = parsed.GetValue(_acl) is { Length: > 0 } entries ? AclText.Parse(entries) : null,
    };

    private TimeSpan SessionTimeoutOf(ParseResult parsed) =>
        new(Math.Max((parsed.GetValue(SessionTimeout) ?? TimeSpan.FromSeconds(10)).Ticks, JobTimes.SessionTimeoutMin.Ticks));

    /// <summary>
    /// Returns whether the command line was misparsed: either a misspelled quorate option was taken as the program's name, or some of the
    /// program's arguments were consumed as quorate options.
    /// </summary>
    public static bool IsMixedWithOptions(string[] words, IReadOnlyList<Token> tokens) =>
        !tokens.TakeLast(words.Length).Select(static token => token.Value).SequenceEqual(words)
        || (words[0].StartsWith('-') && tokens.All(static token => token.Type != TokenType.DoubleDash));
}
