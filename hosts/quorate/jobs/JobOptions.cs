using System.CommandLine.Parsing;

namespace Quorate.Cli.Jobs;

/// <summary>What quorate lock, elect and register share: the program, the options of the session, and the exit codes.</summary>
internal sealed class JobOptions
{
    /// <summary>The exit codes of quorate itself, as those of timeout(1), so that they differ from the program's own.</summary>
    public const int TimedOut = 124, Failed = 125;

    public const string ProgramName = "COMMAND";

    public const string ExitCodes =
        "Exits with the program's exit code, or 126: cannot execute. 127: not found. 125: quorate failed; see the error message.";

    private readonly Option<string[]> _acl = ValueOption.Of<string[]>("--acl", "SCHEME:ID:PERMISSIONS",
        "An ACL entry for the znodes that this command creates, including parents. auth::cdrwa admits only your own identity. "
        + "Default: world:anyone:cdrwa.");

    /// <summary>Adds the program and the options to a command, and sets its action.</summary>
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

    /// <summary>Creates an option for a time.</summary>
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

    /// <summary>Prints a message of quorate itself. Unlike .NET's console, it never fails and leaves the terminal as it is.</summary>
    /// <remarks>It drops the message after <paramref name="wait"/>, by default 1 s: a full pipe must not keep a lock held.</remarks>
    public static void Print(string message, TimeSpan? wait = null) =>
        UnixProcess.WriteError(Encoding.UTF8.GetBytes($"quorate: {PrintableText.Escape(message)}\n"), wait ?? TimeSpan.FromSeconds(1));

    /// <summary>Prints why quorate failed, and returns the exit code for that.</summary>
    public static int Fail(string message)
    {
        Print(message);
        return Failed;
    }

    /// <summary>Returns the options of the sessions in which the command creates its znodes.</summary>
    /// <exception cref="ArgumentException">An option is malformed.</exception>
    public QuorateOptions OptionsOf(ParseResult parsed) => Session.OptionsOf(parsed) with
    {
        SessionTimeout = SessionTimeoutOf(parsed),
        DefaultAcl = parsed.GetValue(_acl) is { Length: > 0 } entries ? AclText.Parse(entries) : AclRule.Open,
    };

    private TimeSpan SessionTimeoutOf(ParseResult parsed) =>
        new(Math.Max((parsed.GetValue(SessionTimeout) ?? TimeSpan.FromSeconds(10)).Ticks, JobTimes.SessionTimeoutMin.Ticks));

    /// <summary>Returns whether the parser has taken a misspelled option for the program, or words of the program for options.</summary>
    public static bool IsMixedWithOptions(string[] words, IReadOnlyList<Token> tokens) =>
        !tokens.TakeLast(words.Length).Select(static token => token.Value).SequenceEqual(words)
        || (words[0].StartsWith('-') && tokens.All(static token => token.Type != TokenType.DoubleDash));
}
