using Quorate.Cli.Jobs;

namespace Quorate.Cli.Chaos;

/// <summary>
/// Implements <c>quorate chaos</c>, which tests any ZooKeeper client program. It connects several instances of the program through
/// fault-injecting TCP proxies (relays), and injects one fault per run.
/// </summary>
internal sealed class ChaosCommand
{
    public const string Name = "chaos";

    private const string Description = """
        Injects faults to test a ZooKeeper program in any language.

        Runs several instances of the program against a built-in server, first without faults and then once per fault: a lost
        reply, a lost request, network silence until the session expires, an outage that sessions survive, and kill -9 followed
        by a restart. Reports ephemerals and watches that are not restored, orphaned znodes that block a queue, and queues that
        no instance joins anymore. With --acts, it also reports when two instances act at the same time or none acts. Watches
        that are set only once are listed as notes.

        The server address is passed in QUORATE_SERVER. In the program's arguments, {server} expands to that address, {instance}
        to the instance number, {dir} to an empty directory, and {port} to a free port. Runs execute in parallel. An instance
        that exits is restarted.

        Exit codes:
        0: no problems found.
        1: problems found.
        2: invalid arguments, or the program cannot be tested.
        3: inconclusive, because too many runs were disturbed.
        """;

    private readonly Argument<string[]> _program = new(JobOptions.ProgramName)
    {
        Description = "The program and its arguments, after --.",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<string?> _acts = ValueOption.Of<string?>(
        "--acts", "REGEX", "Matches a line that only the leader or lock holder prints, at least about once a second.");

    private readonly Option<string?> _ready = ValueOption.Of<string?>(
        "--ready", "REGEX", "Matches a line that each instance prints once it has started. Default: wait until it is idle for one second.");

    private readonly Option<int> _instances = ValueOption.Of("--instances", "COUNT", "Number of instances per run.", static () => 2);

    private readonly Option<double> _timeout = ValueOption.Of(
        "--session-timeout", "SECONDS", "The session timeout granted to the program, regardless of what it requests.", static () => 3.0);

    private readonly Option<string?> _only = ValueOption.Of<string?>(
        "--only", "PLAN", "Run only this plan from a report, such as 'silence 1'.");

    private readonly Option<string[]> _skip = ValueOption.Of<string[]>(
        "--skip", "PLAN", "Skip this plan, for example because of a known library bug. Can be repeated.");

    private readonly Option<int> _jobs = ValueOption.Of(
        "--jobs", "COUNT", "Maximum number of parallel runs. Use 1 if runs would share a database.", static () => 10);

    private readonly Option<string?> _upstream = ValueOption.Of<string?>(
        "--upstream", "HOST:PORT",
        "Test against this server, such as a real ZooKeeper. Uses a temporary subtree and removes it afterwards.");

    private readonly Option<bool> _json = ValueOption.Flag("--json", "Print the report as a single JSON object.");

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
            throw new StartRefusedException($"{option.Name} is not a valid regular expression: {e.Message}", e);
        }
    }

    private async Task<int> Invoke(ParseResult parsed)
    {
        if (!OperatingSystem.IsLinux() || !ProcessTree.CanBeSeen)
            throw new StartRefusedException($"{Name} requires Linux with its own /proc to track the program's processes. Use a container.");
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
            // The message can quote several lines of program output, whose line breaks WriteLine would escape.
            Console.Error.WriteLines($"quorate: {e.Message}");
            return ChaosExit.Refused;
        }
    }

    private ChaosOptions OptionsOf(ParseResult parsed)
    {
        var words = parsed.GetRequiredValue(_program);
        if (JobOptions.IsMixedWithOptions(words, parsed.Tokens))
            throw new StartRefusedException(
                $"'{words[0]}' is not an option for {Name}. Put options before -- and the program and its arguments after it.");
        var instances = parsed.GetValue(_instances);
        if (instances is < 1 or > ChaosOptions.InstancesMax)
            throw new StartRefusedException($"{_instances.Name} {instances} is not allowed: expected 1 to {ChaosOptions.InstancesMax}.");
        var seconds = parsed.GetValue(_timeout);
        if (seconds is not (>= ChaosOptions.TimeoutSecondsMin and <= ChaosOptions.TimeoutSecondsMax))
            throw new StartRefusedException(
                $"{_timeout.Name} {seconds} is not allowed: "
                + $"expected {ChaosOptions.TimeoutSecondsMin} to {ChaosOptions.TimeoutSecondsMax} seconds.");
        var jobs = parsed.GetValue(_jobs);
        if (jobs is < 1 or > ChaosOptions.JobsMax)
            throw new StartRefusedException($"{_jobs.Name} {jobs} is not allowed: expected 1 to {ChaosOptions.JobsMax}.");
        var only = parsed.GetValue(_only) is { } text ? PlanOf(_only, text, instances) : null;
        var skipped = Array.ConvertAll(parsed.GetValue(_skip) ?? [], each => PlanOf(_skip, each, instances));
        return new(
            UnixProcess.RawArguments(words), instances, TimeSpan.FromSeconds(seconds), PatternOf(parsed, _acts), PatternOf(parsed, _ready),
            only, skipped, jobs);
    }

    private Plan PlanOf(Option option, string text, int instances)
    {
        var plan = Plan.Parse(text) ?? throw new StartRefusedException(
            $"{option.Name} '{text}' is not a valid plan. "
            + "Copy one from a report, such as 'silence 1' or 'lost-reply 2 at create /lock/*'.");
        if (plan.Instance > instances || plan.Stage >= instances)
            throw new StartRefusedException($"{option.Name} '{text}' needs more instances. Increase {_instances.Name}.");
        return plan;
    }

    private DnsEndPoint? UpstreamOf(ParseResult parsed)
    {
        if (parsed.GetValue(_upstream) is not { } text)
            return null;
        return Uri.TryCreate($"tcp://{text}", UriKind.Absolute, out var uri) && uri is { Port: > 0, PathAndQuery: "/", UserInfo: "" }
            ? new(uri.IdnHost, uri.Port)
            : throw new StartRefusedException($"{_upstream.Name} {text} is not a single server address, such as 127.0.0.1:2181.");
    }
}
