using Quorate.Cli.Jobs;

namespace Quorate.Cli.Chaos;

/// <summary>quorate chaos: runs instances of any ZooKeeper program behind relays, with one fault in each run.</summary>
internal sealed class ChaosCommand
{
    public const string Name = "chaos";

    private const string Description = """
        Tests a ZooKeeper program in any language under faults.

        It runs instances of the program against a server of its own, first without a fault, and then once for each fault: a lost reply,
        a lost request, silence until the session has expired, an outage that the sessions survive, and kill -9 with a restart. It
        reports an ephemeral or a watch that does not come back, an orphan that blocks a queue, and a queue that nobody enters any more.
        With --acts it also reports two instances that act at once, and that nobody acts. A watch that is set only once gets a note.

        The program finds its server in QUORATE_SERVER. On its command line, {server} stands for that address, {instance} for its
        number, {dir} for an empty folder, and {port} for a free port. Several runs go on at a time. A program that exits is restarted.

        Exit codes: 0: nothing was found. 1: a finding. 2: the command line or the program is not fit for a test. 3: too disturbed to tell.
        """;

    private readonly Argument<string[]> _program = new(JobOptions.ProgramName)
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<string?> _acts = ValueOption.Of<string?>(
        "--acts", "REGEX", "Matches a line that only the leader or lock holder prints, about once a second or more often.");

    private readonly Option<string?> _ready = ValueOption.Of<string?>(
        "--ready", "REGEX", "Matches a line that each instance prints when it has started. Without it, a second of rest counts.");

    private readonly Option<int> _instances = ValueOption.Of("--instances", "COUNT", "How many instances run together.", static () => 2);

    private readonly Option<double> _timeout = ValueOption.Of(
        "--session-timeout", "SECONDS", "The session timeout that the program gets, whatever it asks for.", static () => 3.0);

    private readonly Option<string?> _only = ValueOption.Of<string?>(
        "--only", "PLAN", "Runs only this plan from a report, as in 'silence 1'.");

    private readonly Option<string[]> _skip = ValueOption.Of<string[]>(
        "--skip", "PLAN", "Leaves out this plan, as for a known bug in a library. Can be repeated.");

    private readonly Option<int> _jobs = ValueOption.Of(
        "--jobs", "COUNT", "The most runs at a time. Use 1 if the runs would share a database.", static () => 10);

    private readonly Option<string?> _upstream = ValueOption.Of<string?>(
        "--upstream", "HOST:PORT", "Uses this server, such as a real ZooKeeper. The command works in a new subtree, and removes it.");

    private readonly Option<bool> _json = ValueOption.Flag("--json", "Prints the report as one JSON object.");

    public static Command Command()
    {
        var chaos = new ChaosCommand();
        var command = new Command(Name, Description)
        {
            chaos._program, chaos._acts, chaos._ready, chaos._instances, chaos._timeout, chaos._only, chaos._skip, chaos._jobs,
            chaos._upstream, chaos._json,
        };
        command.SetAction((parsed, _) => chaos.Invoke(parsed));
        return command;
    }

    private static async Task<ChaosReport> Perform(ChaosOptions options, DnsEndPoint? upstream, CancellationToken cancel)
    {
        await using var testbed = new Testbed();
        await testbed.Open(upstream, cancel);
        using var progress = new ProgressLine();
        var exclusive = new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler;
        var sweep = new Sweep(options, testbed, progress);
        return await Task.Factory.StartNew(() => sweep.Perform(cancel), cancel, TaskCreationOptions.None, exclusive).Unwrap();
    }

    private static Regex? PatternOf(ParseResult parsed, Option<string?> option)
    {
        try
        {
            return parsed.GetValue(option) is { } pattern ? new(pattern, RegexOptions.CultureInvariant) : null;
        }
        catch (RegexParseException e)
        {
            throw new StartRefusedException($"{option.Name} is no regular expression: {e.Message}", e);
        }
    }

    private async Task<int> Invoke(ParseResult parsed)
    {
        if (!OperatingSystem.IsLinux() || !ProcessTree.CanBeSeen)
            throw new StartRefusedException($"{Name} needs Linux with its own /proc, to follow a program's processes. Use a container.");
        var options = OptionsOf(parsed);
        var upstream = UpstreamOf(parsed);
        using var interrupt = new InterruptSignal();
        try
        {
            var report = await Perform(options, upstream, interrupt.Token);
            report = report with { ExitCode = interrupt.ExitCode ?? report.ExitCode };
            if (parsed.GetValue(_json))
                Console.WriteLine(JsonSerializer.Serialize(report, ChaosJson.Default.ChaosReport));
            else
                Console.Out.WriteLines(report.Text());
            return report.ExitCode;
        }
        catch (Exception) when (interrupt.ExitCode is { } code)
        {
            return code;
        }
        catch (StartRefusedException e)
        {
            Console.Error.WriteLines($"quorate: {e.Message}");   // with the lines of the program's output
            return ChaosExit.Refused;
        }
    }

    private ChaosOptions OptionsOf(ParseResult parsed)
    {
        var words = parsed.GetRequiredValue(_program);
        if (JobOptions.IsMixedWithOptions(words, parsed.Tokens))
            throw new StartRefusedException(
                $"'{words[0]}' is no option of {Name}. Put its options before --, and the whole program after it.");
        var instances = parsed.GetValue(_instances);
        if (instances is < 1 or > ChaosOptions.InstancesMax)
            throw new StartRefusedException($"{_instances.Name} {instances} is not allowed: 1 to {ChaosOptions.InstancesMax}.");
        var seconds = parsed.GetValue(_timeout);
        if (seconds is not (>= ChaosOptions.TimeoutSecondsMin and <= ChaosOptions.TimeoutSecondsMax))
            throw new StartRefusedException(
                $"{_timeout.Name} {seconds} is not allowed: {ChaosOptions.TimeoutSecondsMin} to {ChaosOptions.TimeoutSecondsMax} seconds.");
        var jobs = parsed.GetValue(_jobs);
        if (jobs is < 1 or > ChaosOptions.JobsMax)
            throw new StartRefusedException($"{_jobs.Name} {jobs} is not allowed: 1 to {ChaosOptions.JobsMax}.");
        var only = parsed.GetValue(_only) is { } text ? PlanOf(_only, text, instances) : null;
        var skipped = Array.ConvertAll(parsed.GetValue(_skip) ?? [], each => PlanOf(_skip, each, instances));
        return new(
            UnixProcess.RawArguments(words), instances, TimeSpan.FromSeconds(seconds), PatternOf(parsed, _acts), PatternOf(parsed, _ready),
            only, skipped, jobs);
    }

    private Plan PlanOf(Option option, string text, int instances)
    {
        var plan = Plan.Parse(text) ?? throw new StartRefusedException(
            $"{option.Name} '{text}' is no plan. Copy one from a report, such as 'silence 1' or 'lost-reply 2 at create /lock/*'.");
        if (plan.Instance > instances || plan.Stage >= instances)
            throw new StartRefusedException($"{option.Name} '{text}' needs more instances. Raise {_instances.Name}.");
        return plan;
    }

    private DnsEndPoint? UpstreamOf(ParseResult parsed)
    {
        if (parsed.GetValue(_upstream) is not { } text)
            return null;
        return Uri.TryCreate($"tcp://{text}", UriKind.Absolute, out var uri) && uri is { Port: > 0, PathAndQuery: "/", UserInfo: "" }
            ? new(uri.IdnHost, uri.Port)
            : throw new StartRefusedException($"{_upstream.Name} {text} is not the address of one server, such as 127.0.0.1:2181.");
    }
}
