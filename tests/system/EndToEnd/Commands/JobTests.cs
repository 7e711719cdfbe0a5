using System.Globalization;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests that <c>quorate lock</c> and <c>quorate elect</c> never run two copies of a program at once, whichever process is suspended or
/// killed.
/// </summary>
[Slow]
public sealed class JobTests : IAsyncLifetime
{
    /// <summary>A shell program that appends its fencing token to the ledger file (<c>$0</c>) ten times a second.</summary>
    private const string Program = "while :; do echo $QUORATE_FENCING_TOKEN >> \"$0\"; sleep 0.1; done";

    /// <summary>
    /// A shell program that appends its process id to the ledger file (<c>$0</c>) and then sleeps. It has no child processes.
    /// </summary>
    private const string Sleeper = "echo $$ >> \"$0\"; exec sleep 600";

    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);
    private readonly string _ledger = Path.GetTempFileName();

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires signals and /proc");
        await _server.Start(TestContext.Current.CancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        File.Delete(_ledger);
    }

    [Fact(Timeout = 300_000)]
    public async Task Lock_returns_the_programs_exit_code_and_releases_the_lock()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.Equal(7, (await Run(cancel, "lock", "/job", "--", "sh", "-c", "exit 7")).Code);
        Assert.Equal(127, (await Run(cancel, "lock", "/job", "--", "no-such-program")).Code);
        using var first = Start("lock");
        await Writes(cancel);
        Assert.Equal((124, "", ""), await Run(cancel, "lock", "/job", "--timeout", "0", "--", "true"));
        first.Signal(Signals.Terminate);
        Assert.Equal(128 + Signals.Terminate, await first.Exit(cancel));
        Assert.Equal(0, (await Run(cancel, "lock", "/job", "--", "true")).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_hold_option_keeps_the_lock_after_the_program_exits_and_history_names_the_holder()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var first = new CommandProcess(
            "lock", "/job", "--hold", "3600", "--session-timeout", "60", "--server", _server.Endpoint,
            "--", "sh", "-c", "echo $$ > \"$0\"", _ledger);
        var program = await Writes(cancel);
        await Ends(program, cancel);
        Assert.Equal(124, (await Run(cancel, "lock", "/job", "--timeout", "1", "--", "true")).Code);
        var (_, holders, _) = await QuorateProcess.Run(cancel, "history", "/job", "--dir", _server.Data, "--json");
        Assert.Contains($"{Environment.MachineName}, process ", holders, StringComparison.Ordinal);
        first.Signal(Signals.Terminate);
        Assert.Equal(7, (await Run(cancel, "lock", "/job", "--hold", "1", "--", "sh", "-c", "exit 7")).Code);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("lock /job --timeout soon -- echo ran", "soon is not allowed")]
    [InlineData("lock /job --timout 0 -- echo ran", "'--timout' is not an option")]
    [InlineData("elect /job echo --once ran", "the program and its arguments after it")]
    [InlineData("register orders http://0.0.0.0:1 -- echo ran", "is a wildcard address")]
    [InlineData("register a/b http://127.0.0.1:1 -- echo ran", "it contains a slash")]
    public async Task A_mistake_in_the_command_line_starts_no_program(string line, string message)
    {
        var words = line.Split(' ');
        var (code, output, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, [words[0], "--server", _server.Endpoint, .. words[1..]]);
        Assert.Equal((125, ""), (code, output));
        Assert.Contains(message, errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Lock_with_a_timeout_gives_up_if_no_server_is_reachable()
    {
        var cancel = TestContext.Current.CancellationToken;
        await _server.Kill();
        Assert.Equal(125, (await Run(cancel, "lock", "/job", "--timeout", "0", "--wait", "1", "--", "true")).Code);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("lock")]
    [InlineData("elect")]
    public async Task With_the_once_option_a_lost_turn_kills_all_process_groups_and_does_not_restart_the_program(string command)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var network = new CuttableConnection(_server.Port);
        using var first = new CommandProcess(
            command, "/job", "--once", "--session-timeout", "4", "--server", $"127.0.0.1:{network.Port}",
            "--", "timeout", "600", "setsid", "--wait", "sh", "-c", $"trap '' TERM; {Program}", _ledger);
        var token = await Writes(cancel);
        using var second = Start(command);
        network.Cut();
        await NextWrites(token, cancel);
        Assert.Equal(125, await first.Exit(cancel));
        Assert.Contains("will not be restarted", first.Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Lock_does_not_repeat_a_program_that_an_outage_has_interrupted()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var network = new CuttableConnection(_server.Port);
        using var first = Start("lock", $"127.0.0.1:{network.Port}", $"[ -s \"$0\" ] && exit 0; {Sleeper}");
        var program = await Writes(cancel);
        network.Cut();
        await Ends(program, cancel);
        network.Heal();
        Assert.Equal(125, await first.Exit(cancel));
        Assert.Contains("will not be restarted", first.Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Lost_leadership_is_reported_even_after_the_program_has_survived_SIGTERM()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var network = new CuttableConnection(_server.Port);
        using var first = Start("elect", $"127.0.0.1:{network.Port}", $"trap 'trap exit TERM; echo survived' TERM; {Program}");
        await Writes(cancel);
        first.Signal(Signals.Terminate);
        while (!first.Output.Contains("survived", StringComparison.Ordinal))
            await Task.Delay(20, cancel);
        network.Cut();
        Assert.Equal(125, await first.Exit(cancel));
    }

    [Theory(Timeout = 300_000)]
    [InlineData("elect", Signals.Stop)]
    [InlineData("lock", Signals.Stop)]
    [InlineData("lock", Signals.Kill)]
    public async Task If_quorate_is_suspended_or_killed_its_program_dies_before_the_next_holder_runs(string command, int signal)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var first = Start(command);
        var token = await Writes(cancel);
        using var second = Start(command);
        first.Signal(signal);
        await NextWrites(token, cancel);
        if (signal != Signals.Stop)
            return;
        first.Signal(Signals.Continue);
        if (command == "lock")
        {
            Assert.Equal(125, await first.Exit(cancel));
            return;
        }
        while (!first.Output.Contains("waiting for its next turn", StringComparison.Ordinal))
            await Task.Delay(20, cancel);
        token = Tokens()[^1];
        second.Signal(Signals.Terminate);
        await NextWrites(token, cancel);   // the first job is elected again and restarts its program
    }

    [Fact(Timeout = 300_000)]
    public async Task The_program_run_under_a_lock_dies_if_the_guard_process_that_supervises_it_is_killed()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var first = Start("lock");
        var token = await Writes(cancel);
        using var second = Start("lock");
        Signals.Send(first.Guard, Signals.Kill);
        Assert.Equal(125, await first.Exit(cancel));
        await NextWrites(token, cancel);
    }

    /// <summary>
    /// Simulates <c>pkill -9 -f quorate</c>, which kills both quorate and the guard process that supervises the program. The test waits for
    /// a child of the program to die.
    /// </summary>
    [Fact(Timeout = 120_000)]
    public async Task The_program_and_its_children_die_if_quorate_and_its_guard_process_are_killed_together()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var command = Start("lock", program: "sleep 600 & echo $! >> \"$0\"; wait");
        var child = await Writes(cancel);
        command.Signal(Signals.Stop);   // Suspend quorate, so that it cannot clean up when the guard process dies.
        Signals.Send(command.Guard, Signals.Kill);
        command.Signal(Signals.Kill);
        await Ends(child, cancel);
    }

    /// <summary>
    /// The guard process normally kills the program before the lease expires. If the guard is suspended, quorate must kill the program
    /// itself.
    /// </summary>
    [Theory(Timeout = 300_000)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task If_the_holder_loses_the_network_its_program_dies_before_the_next_holder_runs(bool isGuardStopped)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var network = new CuttableConnection(_server.Port);
        using var first = Start("elect", $"127.0.0.1:{network.Port}");
        var token = await Writes(cancel);
        using var second = Start("elect");
        if (isGuardStopped)
            Signals.Send(first.Guard, Signals.Stop);
        network.Cut();
        await NextWrites(token, cancel);
        token = Tokens()[^1];
        network.Heal();
        second.Signal(Signals.Terminate);
        await NextWrites(token, cancel);   // the first job is elected again and restarts its program
    }

    /// <summary>
    /// During an outage, the program gets SIGTERM before the lease expires. If it exits immediately, the lease is still valid, and quorate
    /// must not mistake that exit for normal completion.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task A_program_that_exits_promptly_on_SIGTERM_during_an_outage_is_restarted_afterwards()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var network = new CuttableConnection(_server.Port);
        using var first = Start("elect", $"127.0.0.1:{network.Port}", Sleeper);
        var program = await Writes(cancel);
        network.Cut();
        await Ends(program, cancel);
        network.Heal();
        for (var exit = first.Exit(cancel); Tokens().Length < 2; await Task.Delay(20, cancel))
            Assert.False(exit.IsCompleted, "quorate has ended");
    }

    [Fact(Timeout = 300_000)]
    public async Task If_the_lock_holders_server_is_partitioned_its_program_dies_before_the_next_holder_runs()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var trio = Trio.OnAnyLinks();
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        using var first = Start("lock", leader.Endpoint);
        var token = await Writes(cancel);
        using var second = Start("lock", string.Join(',', trio.Others(leader).Select(static member => member.Endpoint)));
        trio.Cut(leader, trio.Others(leader));
        await NextWrites(token, cancel);
    }

    /// <summary>
    /// Starts the given quorate command under <c>setsid</c>, so that it has no controlling terminal. With a terminal, killing the guard
    /// process can make Linux send SIGHUP to the process group of a suspended quorate.
    /// </summary>
    private CommandProcess Start(string command, string? server = null, string program = Program) => new(Tools.StartOf(
        "setsid", Tools.CommandLine(
            QuorateProcess.CommandFile(),
            command, "/job", "--session-timeout", "4", "--server", server ?? _server.Endpoint, "--", "sh", "-c", program, _ledger)));

    private Task<(int Code, string Output, string Errors)> Run(CancellationToken cancel, params string[] arguments) =>
        QuorateProcess.Run(cancel, [arguments[0], "--server", _server.Endpoint, .. arguments[1..]]);

    /// <summary>
    /// Waits until a program has written to the ledger file, and returns the last value in it (a fencing token or a process id).
    /// </summary>
    private async Task<long> Writes(CancellationToken cancel)
    {
        while (Tokens().Length == 0)
            await Task.Delay(20, cancel);
        return Tokens()[^1];
    }

    /// <summary>
    /// Waits until a program writes fencing tokens greater than <paramref name="former"/>. Then asserts that the tokens in the ledger file
    /// never decrease, which shows that the old program stopped before the new one started.
    /// </summary>
    private async Task NextWrites(long former, CancellationToken cancel)
    {
        while (Tokens().Count(token => token > former) < 5)
            await Task.Delay(20, cancel);
        Assert.Equal(Tokens().Order(), Tokens());
    }

    private static async Task Ends(long process, CancellationToken cancel)
    {
        try
        {
            // Treat a zombie as dead. In a container whose init process does not reap orphans, the zombie never disappears.
            while (!File.ReadAllText($"/proc/{process}/stat").Contains(") Z ", StringComparison.Ordinal))
                await Task.Delay(20, cancel);
        }
        catch (IOException)
        {
            // The process is gone.
        }
    }

    private long[] Tokens() =>
        [.. File.ReadAllText(_ledger).Split('\n')[..^1].Select(static line => long.Parse(line, CultureInfo.InvariantCulture))];
}
