using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Text;
using Quorate.Cli.Data;
using Quorate.Hosts.Tcp;

namespace Quorate.Cli.Jobs;

/// <summary>quorate lock and quorate elect: run any program as the only one of its kind in the ensemble.</summary>
internal static class JobCommands
{
    /// <summary>The exit codes of this program, as those of timeout(1), so that they differ from the program's own.</summary>
    public const int TimedOut = 124, Failed = 125;

    private const int SessionSeconds = 10;

    private const string About = """


        The program finds the fencing token in QUORATE_FENCING_TOKEN: a number that is higher than that of every earlier holder. The
        systems that the program changes should refuse a lower number than they have seen. A token such as 33038470132269057 does not fit
        the doubles of awk, jq or JavaScript. Compare it as a 64-bit integer: [ "$QUORATE_FENCING_TOKEN" -lt "$highest" ].

        When this computer loses contact with the servers, the program gets SIGTERM, and SIGKILL a while later, before another computer can
        start it. It runs again when it is its turn again. This also holds if quorate itself is stopped or killed.

        The exit code is that of the program. 124: timed out. 125: quorate failed; the message says why. 127: the program was not found.
        """;

    /// <summary>The data tell operators where the program runs: the page and quorate history show them.</summary>
    private static QueueOptions Contender =>
        new() { Data = Encoding.UTF8.GetBytes($"{Environment.MachineName}, process {Environment.ProcessId}") };

    public static Command Lock() => Command(
        "lock", "Runs a program while holding a lock, in request order.",
        static async (client, path, timeout, cancel) => await client.Lock(path, Contender).TryAcquireAsync(timeout, cancel));

    public static Command Elect() => Command(
        "elect", "Runs a program on the elected leader only.",
        static async (client, path, timeout, cancel) => await client.Election(path, Contender).TryAcquireLeadershipAsync(timeout, cancel));

    private static Command Command(
        string name, string description, Func<ZooClient, string, TimeSpan, CancellationToken, ValueTask<Lease?>> acquire)
    {
        var path = new Argument<string>("PATH") { Description = "The znode below which the programs queue." };
        var program = new Argument<string[]>("COMMAND")
        {
            Description = "The program and its arguments, after --.",
            Arity = ArgumentArity.OneOrMore,
        };
        var timeout = new Option<int?>("--timeout")
        {
            Description = "Give up if it is not this program's turn within this time; 0 does not wait.",
            HelpName = "SECONDS",
        };
        var hold = new Option<int>("--hold")
        {
            Description = "Keep the turn for at least this time, so that a computer whose cron is late does not run a short program again.",
            HelpName = "SECONDS",
        };
        var lease = new Option<int>("--session-timeout")
        {
            Description = "How long another computer waits after this one has failed.",
            HelpName = "SECONDS",
            DefaultValueFactory = static _ => SessionSeconds,
        };
        var command = new Command(name, description + About) { path, program, timeout, hold, lease };
        var session = new SessionOptions(command);
        command.SetAction(async (parsed, _) =>
        {
            using var interrupt = new InterruptSignal();
            var holder = new Holder(
                parsed.GetRequiredValue(path), parsed.GetRequiredValue(program), TimeSpan.FromSeconds(parsed.GetValue(hold)),
                cancel => session.ConnectAsync(parsed, TimeSpan.FromSeconds(parsed.GetValue(lease)), cancel), acquire);
            var waitMax = parsed.GetValue(timeout) is { } seconds ? TimeSpan.FromSeconds(seconds) : Timeout.InfiniteTimeSpan;
            try
            {
                var code = await holder.Run(waitMax, interrupt.Token);
                return interrupt.ExitCode ?? code;
            }
            catch (OperationCanceledException) when (interrupt.ExitCode is { } code)
            {
                return code;
            }
            catch (Exception e) when (e is ZooException or ArgumentException or StartRefusedException)
            {
                await Console.Error.WriteLineAsync($"quorate: {e.Message}");
                return Failed;
            }
        });
        return command;
    }

    /// <summary>Acquires a lease and runs the program under it, again and again until the program ends by itself.</summary>
    private sealed class Holder(
        string path, string[] program, TimeSpan hold, Func<CancellationToken, ValueTask<ZooClient>> connect,
        Func<ZooClient, string, TimeSpan, CancellationToken, ValueTask<Lease?>> acquire)
    {
        private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

        public async Task<int> Run(TimeSpan timeout, CancellationToken cancel)
        {
            var waited = Stopwatch.StartNew();
            while (true)
                try
                {
                    await using var client = await connect(cancel);
                    await using var lease = await acquire(client, path, Remaining(timeout, waited), cancel);
                    if (lease is null)
                    {
                        await Console.Error.WriteLineAsync($"quorate: timed out waiting for {path}.");
                        return TimedOut;
                    }
                    var held = Stopwatch.StartNew();
                    using var job = new Job(
                        program,
                        [
                            ("QUORATE_FENCING_TOKEN", lease.FencingToken.ToString(CultureInfo.InvariantCulture)),
                            ("QUORATE_LEASE", lease.Path),
                        ],
                        () => lease.MayAct ? lease.Deadline - client.Now : TimeSpan.Zero, client.SessionTimeout / 4);
                    var code = await job.Run(cancel);
                    if ((lease.MayAct && !job.WasStopped) || cancel.IsCancellationRequested)
                    {
                        await Task.Delay(Remaining(hold, held), cancel);
                        return code;
                    }
                    await Console.Error.WriteLineAsync($"quorate: lost {path}: the program was stopped, and waits for its turn.");
                    timeout = Timeout.InfiniteTimeSpan;
                }
                catch (ZooException e) when (e is ConnectionLossException or SessionExpiredException or UnknownOutcomeException)
                {
                    if (Remaining(timeout, waited) == TimeSpan.Zero)
                        throw;
                    await Console.Error.WriteLineAsync($"quorate: {e.Message} Retrying.");
                    await Task.Delay(RetryInterval, cancel);
                }
        }

        private static TimeSpan Remaining(TimeSpan time, Stopwatch used) =>
            time == Timeout.InfiniteTimeSpan ? time : TimeSpan.FromTicks(Math.Max(0, (time - used.Elapsed).Ticks));
    }
}
