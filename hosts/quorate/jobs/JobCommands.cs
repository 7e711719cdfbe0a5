namespace Quorate.Cli.Jobs;

/// <summary>quorate lock and quorate elect: run a program with cluster-wide mutual exclusion.</summary>
internal static class JobCommands
{
    private const string About = $"""


        The fencing token is passed in QUORATE_FENCING_TOKEN and is higher than that of every previous holder. Systems that the
        program writes to should reject any token lower than the highest they have seen. A token such as 33038470132269057 loses
        precision in awk, jq and JavaScript, which use doubles. Compare it as a 64-bit integer:
        [ "$QUORATE_FENCING_TOKEN" -lt "$highest" ]

        The program runs as it would under flock(1), except that signals are forwarded and its descendants are terminated when
        it exits. If this machine loses contact with the servers, the whole process tree receives SIGTERM and then SIGKILL
        before another machine can start the program. The process tree is terminated even if quorate itself is suspended or
        killed.

        {JobOptions.ExitCodes}
        124 (no message): --timeout elapsed before the program's turn.
        """;

    private delegate ValueTask<Lease?> Acquire(QuorateSession client, string path, TimeSpan timeout, CancellationToken cancel);

    public static Command Lock()
    {
        var layout = new Option<LeaseLayout>("--layout")
        {
            Description = "How the znodes are named. Automatic excludes both Curator's and kazoo's lock.",
            DefaultValueFactory = static _ => LeaseLayout.Automatic,
        };
        layout.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: var text }] && !Enum.GetNames<LeaseLayout>().Contains(text, StringComparer.OrdinalIgnoreCase))
                result.AddError($"--layout {text} is not allowed: expected Automatic, Curator or Kazoo.");
        });
        var command = Command(
            "lock", "Runs a program once while holding a lock, in request order. Exits with code 125 if the lock is lost.",
            canRestart: false, parsed => async (client, path, timeout, cancel) =>
                await client.Lock(path, new() { Layout = parsed.GetValue(layout) }).TryAcquireAsync(timeout, cancel));
        command.Add(layout);
        return command;
    }

    public static Command Elect()
    {
        var url = new Option<string?>("--url") { Description = "The program's address, for quorate dns.", HelpName = "URL" };
        url.Validators.Add(static result =>
        {
            if (result.Tokens is [{ Value: var text }] && !(Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri.Host.Length > 0))
                result.AddError($"--url {text} is not a URL with a host, such as http://10.0.0.7:8080.");
        });
        var command = Command(
            "elect", "Runs a program on the elected leader only. If leadership is lost, it runs again on its next turn.",
            canRestart: true, parsed => async (client, path, timeout, cancel) =>
                await client.Election(path, Contender(parsed.GetValue(url))).TryAcquireLeaseAsync(timeout, cancel));
        command.Add(url);
        return command;
    }

    private static LeaseOptions? Contender(string? url) => url is null ? null : new() { Data = Encoding.UTF8.GetBytes(url) };

    private static Command Command(string name, string description, bool canRestart, Func<ParseResult, Acquire> acquire)
    {
        var path = new Argument<string>("PATH") { Description = "The parent znode under which contenders queue." };
        var timeout = JobOptions.Seconds("--timeout", "Give up after waiting this long for a turn; 0 means do not wait.");
        var hold = JobOptions.Seconds(
            "--hold", "Hold the lock or leadership for at least this long, so that a machine whose cron fires late does not rerun a short "
                + "job. Use at most half the interval between runs, or the next run may be skipped.");
        var once = new Option<bool>("--once")
        {
            Description = "Exit with code 125 if the program is stopped after losing its turn.",
            Hidden = !canRestart,
        };
        var command = new Command(name, description + About) { path, timeout, hold, once };
        _ = new JobOptions(command, (options, parsed, signals) =>
            new Holder(options, parsed, signals, parsed.GetRequiredValue(path), acquire(parsed)).Run(
                parsed.GetValue(timeout) ?? Timeout.InfiniteTimeSpan, parsed.GetValue(hold) ?? TimeSpan.Zero,
                restarts: canRestart && !parsed.GetValue(once)));
        return command;
    }

    /// <summary>
    /// Acquires the lock or leadership, and runs the program while holding it. If it is lost, the program is stopped. A holder that
    /// restarts repeats this until the program exits on its own.
    /// </summary>
    private sealed class Holder(JobOptions options, ParseResult parsed, SignalRelay signals, string path, Acquire acquire)
    {
        private const int HolderBytesMax = 200;

        private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
        private static readonly TimeSpan SilentWait = TimeSpan.FromMilliseconds(200);

        // Print the "waiting for" message only once, and only on a terminal, because cron emails any output.
        private bool _reportsWait = !Console.IsErrorRedirected;

        public async Task<int> Run(TimeSpan timeout, TimeSpan hold, bool restarts)
        {
            var waited = Stopwatch.StartNew();
            var cancel = signals.Interrupted;
            while (true)
                try
                {
                    await using var job = new Job(options.Session.ArgumentsOf(parsed));
                    await using var client = await QuorateSession.ConnectAsync(options.OptionsOf(parsed), cancel);
                    job.Guard(client);
                    if (client.SessionTimeout < JobTimes.SessionTimeoutMin)
                        return JobOptions.Fail(
                            $"The servers granted a session timeout of {client.SessionTimeout.TotalMilliseconds} ms, which is too short to "
                            + "stop a program in time. Raise their maxSessionTimeout.");
                    await using var lease = await WaitForTurn(client, Remaining(timeout, waited), cancel);
                    if (lease is null)
                        return JobOptions.TimedOut;   // Print nothing, because cron would email the message.
                    var held = Stopwatch.StartNew();
                    var times = JobTimes.UnderLease(client.SessionTimeout, parsed.GetValue(options.KillAfter));
                    var (code, wasStopped) = await job.Run(parsed.GetRequiredValue(options.Program), times, signals, (lease, client));
                    if (job.HasLostGuard && !restarts)
                        return JobOptions.Fail("the program was stopped because its guard process died. Check for unfinished work.");
                    if (!wasStopped)
                    {
                        if (!cancel.IsCancellationRequested)
                            await Task.Delay(Remaining(hold, held), cancel);
                        return code;
                    }
                    if (!restarts || cancel.IsCancellationRequested)
                        return JobOptions.Fail(
                            $"lost {path}: the program was stopped and will not be restarted. Check for unfinished work.");
                    JobOptions.Print($"lost {path}: the program was stopped and is waiting for its next turn.");
                    timeout = Timeout.InfiniteTimeSpan;
                }
                catch (QuorateException e) when (e is ConnectionLossException or SessionExpiredException or UnknownOutcomeException)
                {
                    if (Remaining(timeout, waited) == TimeSpan.Zero)
                        throw;
                    JobOptions.Print($"{e.Reason()} Retrying.");
                    await Task.Delay(RetryInterval, cancel);
                }
        }

        /// <summary>
        /// Waits for the lock or leadership, and returns null on timeout. On a terminal, the first wait also prints who currently holds it.
        /// </summary>
        private async Task<Lease?> WaitForTurn(QuorateSession client, TimeSpan timeout, CancellationToken cancel)
        {
            var acquiring = acquire(client, path, timeout, cancel).AsTask();
            if (!_reportsWait || timeout == TimeSpan.Zero)
                return await acquiring;
            if (await Task.WhenAny(acquiring, Task.Delay(SilentWait, CancellationToken.None)) == acquiring)
                return await acquiring;

            // Look up the current holder concurrently, so that a slow lookup delays neither the program's start nor the timeout.
            var lookup = ReadHolder(client);
            if (await Task.WhenAny(acquiring, lookup) == lookup && await lookup is { } holder)
            {
                JobOptions.Print($"waiting for {path}, which is held by {holder}");
                _reportsWait = false;
            }
            return await acquiring;
        }

        /// <summary>
        /// Returns the lock holder's name, taken from its znode's data. Returns null if the holder is this session or cannot be determined.
        /// </summary>
        private async Task<string?> ReadHolder(QuorateSession client)
        {
            const string Unnamed = "another client";
            try
            {
                await using var queue = client.Election(path);
                if (await queue.GetLeaderAsync() is not { } first)
                    return null;
                if (await client.ExistsAsync(first.HolderPath) is { } stat && stat.EphemeralOwner == client.Id)
                    return null;
                var name = first.Data[..Math.Min(first.Data.Length, HolderBytesMax)];
                return name.IsEmpty ? Unnamed : Encoding.UTF8.GetString(name.Span);
            }
            catch (QuorateException e)
            {
                // This lookup is only informational. The concurrent acquire call reports any error that matters.
                return e.Code == ErrorCode.NoAuth ? Unnamed : null;
            }
        }

        private static TimeSpan Remaining(TimeSpan time, Stopwatch used) =>
            time == Timeout.InfiniteTimeSpan ? time : TimeSpan.FromTicks(Math.Max(0, (time - used.Elapsed).Ticks));
    }
}
