using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Memory;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Extensions;

/// <summary>Tests scheduled jobs in the generic host, using a manual clock that starts two seconds before the nightly 02:00 run.</summary>
public sealed class ScheduledJobTests : IDisposable
{
    private const string Nightly = "0 2 * * *", EachMinute = "* * * * *";

    private static readonly DateTimeOffset Two = new(2027, 1, 10, 2, 0, 0, TimeSpan.Zero);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(new() { Time = new ManualTime(Two.AddSeconds(-2)) });
    private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();
    private readonly LogLines _log = new();

    /// <summary>Metrics are process-wide, so each test uses its own job path.</summary>
    private readonly string _path = $"/jobs/{Guid.NewGuid():n}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _ensemble.Dispose();

    [Fact]
    public async Task A_run_starts_when_due_and_its_success_appears_in_the_health_check_of_another_instance()
    {
        using var metrics = new Metrics(_path);
        using var first = await StartAndWait(Two);
        using var second = await Start();
        Assert.Equal("No successful run of Job is on record.", (await HealthOf(second)).Description);
        var call = await AdvanceToCall(Two);
        Assert.Equal((Two, 1, true), (call.Run.DueTime, call.Run.Attempt, call.Run.Leadership.MayAct));
        _ensemble.Advance(TimeSpan.FromSeconds(3));
        call.End.SetResult();
        await Waits(Two.AddDays(1));
        Assert.True(call.Service.IsDisposed);

        var health = await AdvanceUntilHealth(
            second, "Job last succeeded at 2027-01-10 02:00:03Z, in the run due at 2027-01-10 02:00:00Z.");
        Assert.Equal(HealthStatus.Healthy, health.Status);
        Assert.Equal([Two.AddSeconds(3), Two.AddDays(1)], [health.Data["lastSuccess"], health.Data["nextDue"]]);
        await AdvanceUntil(() => metrics.Points.Contains($"quorate.client.job.last_success {Two.ToUnixTimeSeconds() + 3}"));
        Assert.Contains("quorate.client.job.duration completed 3", metrics.Points);
        Assert.False(_calls.Reader.TryPeek(out _));
        Assert.DoesNotContain(_log.All, static line => line.Split(':')[0] is "Warning" or "Error");
    }

    /// <summary>The host calls StopAsync on one service at a time, so no job may wait for that call.</summary>
    [Fact]
    public async Task All_jobs_stop_and_release_their_leadership_when_the_shutdown_begins()
    {
        const int Jobs = 20;
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Logging.AddProvider(new LogLinesProvider(_log));
        builder.AddQuorateClient("quorate", options => options.ConnectionString = _ensemble.ConnectionString);
        for (var job = 0; job < Jobs; job++)
            builder.Services.AddScheduledJob<Job>($"{_path}/{job}", Nightly);
        using var host = builder.Build();
        await host.StartAsync(Cancel);
        while (_log.All.Count(static line => line.Contains("is waiting until", StringComparison.Ordinal)) < Jobs)
            await Task.Delay(5, Cancel);

        host.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        var services = host.Services.GetServices<IHostedService>().OfType<BackgroundService>().ToList();
        Assert.Equal(2 * Jobs, services.Count);
        await Task.WhenAll(services.Select(static service => service.ExecuteTask!)).WaitAsync(TimeSpan.FromMinutes(1), Cancel);
        var connection = host.Services.GetRequiredService<QuorateConnection>();
        for (var job = 0; job < Jobs; job++)
            Assert.Empty((await connection.GetChildrenAsync($"{_path}/{job}/leader", Cancel)).Names);
        Assert.DoesNotContain(_log.All, static line => line.Split(':')[0] is "Warning" or "Error");
    }

    [Theory]
    [InlineData(false, "Job no longer leads")]
    [InlineData(true, "Job failed and is not leading")]
    public async Task A_job_is_not_reported_as_running_while_its_outcome_waits_to_be_recorded(bool resigns, string ending)
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network: network);
        await Waits(Two);
        var call = await AdvanceToCall(Two);
        network.CutOff();
        call.End.SetResult();
        await _log.Has("Job completed the run", Cancel);
        if (resigns)
            call.Run.Leadership.Resign(new InvalidOperationException("The disk is full."));
        var health = await HealthOf(host, $"quorate_leader:{_path}/leader");
        await AdvanceUntil(() => IsLogged(ending));
        await Reconnect(host, network);

        Assert.NotEqual(HealthStatus.Unhealthy, health.Status);
        Assert.False(IsLogged("is still running") || IsLogged("is ignoring its cancellation token"), string.Join('\n', _log.All));
    }

    [Fact]
    public async Task A_job_that_runs_past_its_lease_deadline_is_reported()
    {
        var network = new MemoryTransport(_ensemble);
        using var host = await Start(network: network);
        await Waits(Two);
        var call = await AdvanceToCall(Two);
        network.CutOff();
        await AdvanceUntil(() => IsLogged("Warning: Job is still running past the deadline"));
        call.End.SetResult();
        await Reconnect(host, network);
    }

    [Fact]
    public async Task DueTime_has_the_UTC_offset_of_the_jobs_time_zone()
    {
        var zone = TimeZoneInfo.CreateCustomTimeZone("Ours", TimeSpan.FromHours(-5), null, null);
        using var host = await StartAndWait(Two, "0 21 * * *", options => options.TimeZone = zone);
        Assert.Equal("2027-01-09T21:00:00.0000000-05:00", $"{(await AdvanceToCall(Two)).Run.DueTime:O}");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_run_cancelled_by_a_shutdown_is_repeated_on_another_instance_whether_it_throws_or_returns(bool throws)
    {
        using var first = await StartAndWait(Two);
        using var second = await Start();
        var call = await AdvanceToCall(Two);
        var stopping = first.StopAsync(Cancel);
        await Assert.ThrowsAsync<TaskCanceledException>(() => Task.Delay(TimeSpan.FromMinutes(2), call.Token));
        _ensemble.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((false, LeaseEndReason.None), (call.Run.Leadership.MayAct, call.Run.Leadership.EndReason));
        if (throws)
            call.End.SetCanceled(call.Token);
        else
            call.End.SetResult();
        await stopping;

        var again = await NextCall();
        Assert.Equal((Two, 2), (again.Run.DueTime, again.Run.Attempt));
        Assert.True(again.Run.Leadership.FencingToken > call.Run.Leadership.FencingToken);
        await _log.Has("Warning: Job was interrupted during the run due at 2027-01-10 02:00:00Z", Cancel);
        Assert.DoesNotContain(_log.All, static line => line.StartsWith("Error", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_run_that_completes_just_as_the_host_stops_is_recorded_and_not_repeated()
    {
        using var first = await StartAndWait(Two);
        var call = await AdvanceToCall(Two);
        var stopping = new TaskCompletionSource<Task>();
        _log.Written = line =>
        {
            if (!line.Contains("completed the run", StringComparison.Ordinal))
                return;
            stopping.SetResult(first.StopAsync(Cancel));
            SpinWait.SpinUntil(() => call.Token.IsCancellationRequested, TimeSpan.FromMinutes(2));
        };
        call.End.SetResult();
        await await stopping.Task.WaitAsync(Cancel);
        using var second = await StartAndWait(Two.AddDays(1));
        Assert.False(_calls.Reader.TryPeek(out _));
    }

    [Theory]
    [InlineData("through")]
    [InlineData("pending")]
    [InlineData("lastSuccess")]
    public async Task A_lost_reply_to_a_job_record_write_neither_skips_nor_repeats_the_run(string wordInRecord)
    {
        var network = new AnswerLosingTransport(new(_ensemble), Encoding.UTF8.GetBytes(wordInRecord));
        using var host = await Start(network: network);
        // Wait until the leader has recorded the start of the schedule before advancing the clock. Schedules are not retroactive, so one
        // that started after 02:00 would miss the first run.
        if (wordInRecord == "through")
            await network.Lost.Task.WaitAsync(Cancel);
        else
            await Waits(Two);
        await AdvanceUntil(() => _calls.Reader.TryPeek(out _));
        var call = await NextCall();
        call.End.SetResult();
        await AdvanceUntil(() => IsLogged("is waiting until 2027-01-11"));
        Assert.True(network.Lost.Task.IsCompleted);
        Assert.Equal(1, call.Run.Attempt);
        Assert.True(call.Run.Leadership.MayAct);
        Assert.False(_calls.Reader.TryPeek(out _));
    }

    [Fact]
    public async Task A_failing_run_is_repeated_with_a_back_off_until_the_next_run_is_due()
    {
        using var metrics = new Metrics(_path);
        using var host = await StartAndWait(Two, EachMinute);
        foreach (var (second, next) in new[] { (0, 10), (10, 30), (30, 60) })
        {
            var call = await AdvanceToCall(Two.AddSeconds(second));
            Assert.Equal(Two, call.Run.DueTime);
            call.End.SetException(new TaskCanceledException("a timeout of its own"));
            await Waits(Two.AddSeconds(next));
            Assert.Equal(LeaseEndReason.Released, call.Run.Leadership.EndReason);
        }
        var failure = await _log.Has("Error: Job failed during the run due at 2027-01-10 02:00:00Z", Cancel);
        Assert.Contains("of its own", failure, StringComparison.Ordinal);
        var later = await AdvanceToCall(Two.AddMinutes(1));
        Assert.Equal((Two.AddMinutes(1), 1), (later.Run.DueTime, later.Run.Attempt));
        await _log.Has("Error: Job is abandoning the run due at 2027-01-10 02:00:00Z, which failed (3 in a row).", Cancel);
        Assert.Contains("quorate.client.job.dropped given_up 1", metrics.Points);
        Assert.Equal(HealthStatus.Degraded, (await AdvanceUntilHealth(host, "was abandoned.")).Status);
    }

    [Fact]
    public async Task An_attempt_is_cancelled_at_its_timeout_and_counts_as_failed()
    {
        using var host = await StartAndWait(Two, configure: static options => options.Timeout = TimeSpan.FromSeconds(5));
        var call = await AdvanceToCall(Two);
        call.Token.Register(() => call.End.SetResult());
        _ensemble.Advance(TimeSpan.FromSeconds(4.9));
        Assert.False(call.Token.IsCancellationRequested);
        _ensemble.Advance(TimeSpan.FromSeconds(0.1));
        await Waits(Two.AddSeconds(15));
        await _log.Has("exceeded its timeout of 00:00:05", Cancel);
        Assert.Equal(2, (await AdvanceToCall(Two.AddSeconds(15))).Run.Attempt);
    }

    [Fact]
    public async Task An_attempt_that_timed_out_keeps_the_lease_while_a_cancellation_callback_runs()
    {
        using var host = await StartAndWait(Two, configure: static options => options.Timeout = TimeSpan.FromSeconds(5));
        var call = await AdvanceToCall(Two);
        using var cleanup = new SemaphoreSlim(0);
        call.Token.Register(() =>
        {
            call.End.SetResult();
            cleanup.Wait(Cancel);
        });
        // With a manual clock, callbacks run on the thread that advances the time.
        var advancing = Task.Factory.StartNew(
            () => _ensemble.Advance(TimeSpan.FromSeconds(5)), Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await call.End.Task;
        await Task.Delay(300, Cancel);
        var endReason = call.Run.Leadership.EndReason;
        cleanup.Release();
        await advancing;
        Assert.Equal(LeaseEndReason.None, endReason);
        await Waits(Two.AddSeconds(15));
    }

    [Fact]
    public async Task An_attempt_that_ignores_its_timeout_loses_the_leadership_to_another_instance()
    {
        using var first = await StartAndWait(Two, configure: static options => options.Timeout = TimeSpan.FromSeconds(5));
        using var second = await Start();
        var call = await AdvanceToCall(Two);
        await AdvanceUntil(() => _calls.Reader.TryPeek(out _));
        Assert.True(_ensemble.Time.Provider.GetUtcNow() >= Two.AddSeconds(35));
        Assert.Equal(LeaseEndReason.Released, call.Run.Leadership.EndReason);
        await _log.Has("Job is still running 30 s after its timeout", Cancel);
        Assert.Equal(HealthStatus.Unhealthy, await StatusOf(first));
        await AdvanceUntilHealth(second, "has failed (1 in a row).");
    }

    [Fact]
    public async Task A_ResignAfter_deadline_is_cleared_when_the_attempt_completes()
    {
        using var host = await StartAndWait(Two);
        var call = await AdvanceToCall(Two);
        call.Run.Leadership.ResignAfter(TimeSpan.FromSeconds(2));
        call.End.SetResult();
        await Waits(Two.AddDays(1));
        _ensemble.Advance(TimeSpan.FromSeconds(5));
        Assert.Null(call.Run.Leadership.Resignation);
    }

    [Fact]
    public async Task Runs_missed_during_an_outage_are_caught_up_to_CatchUpLimit_even_if_the_schedule_changed()
    {
        using var metrics = new Metrics(_path);
        using (var first = await StartAndWait(Two, EachMinute))
            await first.StopAsync(Cancel);
        _ensemble.Advance(TimeSpan.FromMinutes(4.5));
        using var second = await Start("1 2 * * *", static options => options.CatchUpLimit = 2);
        foreach (var minute in new[] { 3, 4 })
        {
            var call = await NextCall();
            Assert.Equal(Two.AddMinutes(minute), call.Run.DueTime);
            call.End.SetResult();
        }
        await Waits(Two.AddDays(1).AddMinutes(1));
        await _log.Has("Warning: Job is skipping the missed runs from 2027-01-10 02:00:00Z to 2027-01-10 02:02:00Z", Cancel);
        Assert.Contains("quorate.client.job.dropped skipped 3", metrics.Points);
    }

    [Fact]
    public async Task An_unparsable_job_record_is_reported_and_deleting_it_restarts_the_schedule()
    {
        await using var connection = new QuorateConnection(_ensemble.ConnectionString);
        await connection.EnsureExistsAsync($"{_path}/record", Cancel);
        using var host = await Start();
        Assert.Contains("delete this znode", await _log.Has("Error: Job failed", Cancel), StringComparison.Ordinal);
        await AdvanceUntilHealth(host, "is not a scheduled job record");
        await connection.DeleteAsync($"{_path}/record", cancellationToken: Cancel);
        await AdvanceUntil(() => IsLogged("Job follows the schedule '0 2 * * *' in UTC"));
    }

    [Theory]
    [InlineData("{}", "'through'")]
    [InlineData("""{"schedule":{"cron":"0 2 * * *","timeZone":"UTC"},"through":"yesterday"}""", "$.through")]
    [InlineData("""{"schedule":{"cron":"0 2 * * *","timeZone":"UTC"},"through":"9999-12-31T23:59:59Z"}""", "'through' is 9999")]
    public async Task An_invalid_job_record_degrades_the_health_check_which_names_the_bad_field(string record, string mistake)
    {
        await using var connection = new QuorateConnection(_ensemble.ConnectionString);
        await connection.EnsureExistsAsync(_path, Cancel);
        await connection.CreateAsync($"{_path}/record", Encoding.UTF8.GetBytes(record), cancellationToken: Cancel);
        using var host = await Start();
        await AdvanceUntil(() => IsLogged("Rejoining the election in 4 s"));
        await AdvanceUntilHealth(host, mistake);
        Assert.Equal(HealthStatus.Degraded, await StatusOf(host));
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task A_host_shutdown_does_not_count_as_a_job_failure_even_if_the_job_ignores_cancellation(bool stopsInTime)
    {
        await using var connection = new QuorateConnection(_ensemble.ConnectionString);
        using (var first = await StartAndWait(Two))
            await first.StopAsync(Cancel);
        _ensemble.Advance(TimeSpan.FromSeconds(2));
        for (var attempt = 1; attempt <= JobRules.UnrecordedMax + 2; attempt++)
        {
            using var host = await Start(configure: static options => options.MaxFailures = 1);
            var call = await NextCall();
            Assert.Equal(attempt, call.Run.Attempt);
            var (_, recorded) = await (await connection.GetSessionAsync(Cancel)).WatchDataAsync($"{_path}/record", Cancel);
            if (stopsInTime)
                call.Token.Register(call.End.SetResult);
            using var patience = new CancellationTokenSource();
            var stopping = host.StopAsync(patience.Token);
            await recorded.WaitAsync(TimeSpan.FromMinutes(2), Cancel);
            await patience.CancelAsync();
            await stopping;
        }
    }

    [Theory]
    [InlineData("jobs", Nightly, "does not begin with a slash")]
    [InlineData("/", Nightly, "its own path")]
    [InlineData("/taken", Nightly, "Another job already uses the path /taken")]
    [InlineData("/job", " ", "It is empty")]
    [InlineData("/job", "0 2 * *", "such as '0 2 * * *'")]
    [InlineData("/job", "0 24 * * *", "Hours")]
    [InlineData("/job", "H 2 * * *", "The schedule 'H 2 * * *' for Job is invalid")]
    [InlineData("/job", "0 0 30 2 *", "No date matches")]
    public void AddScheduledJob_rejects_an_invalid_path_or_schedule(string path, string schedule, string message)
    {
        var services = new ServiceCollection().AddScheduledJob<Job>("/taken", "@daily");
        var refusal = Assert.Throws<ArgumentException>(() => services.AddScheduledJob<Job>(path, schedule));
        Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void AddScheduledJob_rejects_invalid_options()
    {
        Refused("TimeZone is null", static options => options.TimeZone = null!);
        Refused("CatchUpLimit is 0", static options => options.CatchUpLimit = 0);
        Refused("MaxFailures is 0", static options => options.MaxFailures = 0);
        Refused("Timeout is 50.", static options => options.Timeout = TimeSpan.FromDays(50));
        Refused(" RetryDelay is 00:00:00", static options => options.RetryDelay = TimeSpan.Zero);
        Refused("MaxRetryDelay is 00:15:00", static options => options.RetryDelay = TimeSpan.FromHours(1));

        static void Refused(string message, Action<ScheduledJobOptions> configure)
        {
            var refusal = Assert.Throws<ArgumentException>(() => new ServiceCollection().AddScheduledJob<Job>("/job", Nightly, configure));
            Assert.Contains(message, refusal.Message, StringComparison.Ordinal);
        }
    }

    private bool IsLogged(string words) => _log.All.Any(line => line.Contains(words, StringComparison.Ordinal));

    /// <summary>
    /// Completes once the leader logs that it is waiting for the given time. Its timer is set by then, so the test can safely advance the
    /// clock.
    /// </summary>
    private Task<string> Waits(DateTimeOffset until) => _log.Has($"Job is waiting until {until:u}", Cancel);

    private Task<Call> NextCall() => _calls.Reader.ReadAsync(Cancel).AsTask().WaitAsync(TimeSpan.FromMinutes(2), Cancel);

    private Task<Call> AdvanceToCall(DateTimeOffset time)
    {
        _ensemble.Advance(time - _ensemble.Time.Provider.GetUtcNow());
        return NextCall();
    }

    private Task AdvanceUntil(Func<bool> hasHappened) => AdvanceUntil(() => Task.FromResult(hasHappened()));

    private async Task AdvanceUntil(Func<Task<bool>> hasHappened)
    {
        for (var begun = Environment.TickCount64; !await hasHappened(); await Task.Delay(1, Cancel))
        {
            Assert.True(Environment.TickCount64 - begun < 120_000, string.Join('\n', _log.All));
            _ensemble.Advance(TimeSpan.FromMilliseconds(100));
        }
    }

    /// <summary>Heals the network. Without a connection, disposing the host would wait for a timeout on the manual clock.</summary>
    private Task Reconnect(IHost host, MemoryTransport network)
    {
        network.Heal();
        return AdvanceUntil(() => host.Services.GetRequiredService<QuorateConnection>().Current is { State: SessionState.Connected });
    }

    private async Task<HealthReportEntry> AdvanceUntilHealth(IHost host, string words)
    {
        await AdvanceUntil(async () => (await HealthOf(host)).Description!.Contains(words, StringComparison.Ordinal));
        return await HealthOf(host);
    }

    private async Task<HealthReportEntry> HealthOf(IHost host, string? check = null) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel)).Entries[check ?? $"quorate_job:{_path}"];

    private static async Task<HealthStatus> StatusOf(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(Cancel)).Status;

    private async Task<IHost> StartAndWait(DateTimeOffset until, string schedule = Nightly, Action<ScheduledJobOptions>? configure = null)
    {
        var host = await Start(schedule, configure);
        await Waits(until);
        return host;
    }

    private async Task<IHost> Start(
        string schedule = Nightly, Action<ScheduledJobOptions>? configure = null, ClientTransport? network = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(new());
        // Silence the framework's logs: its health check service would repeat the messages that the tests search for.
        builder.Logging.AddProvider(new LogLinesProvider(_log)).AddFilter("Microsoft", LogLevel.None);
        builder.Services.UseTransport(network ?? new MemoryTransport(_ensemble)).AddSingleton(_calls);
        builder.Services.AddScheduledJob<Job>(_path, schedule, configure);
        builder.AddQuorateClient("quorate", static options => options.ConnectionString = "member-1");
        var host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }

    /// <summary>One invocation of the scheduled job, which keeps running until the test completes <c>End</c>.</summary>
    private sealed record Call(Job Service, ScheduledRun Run, TaskCompletionSource End)
    {
        public CancellationToken Token => Run.Leadership.CancellationToken;
    }

    private sealed class Job(Channel<Call> calls) : IScheduledJob, IDisposable
    {
        public bool IsDisposed { get; private set; }

        public ValueTask RunAsync(ScheduledRun run)
        {
            var call = new Call(this, run, new());
            calls.Writer.TryWrite(call);
            return new(call.End.Task);
        }

        public void Dispose() => IsDisposed = true;
    }

    /// <summary>Collects the metrics of one job as strings of the form "instrument outcome value".</summary>
    private sealed class Metrics : IDisposable
    {
        private readonly MeterListener _listener = new();
        private readonly string _path;

        public Metrics(string path)
        {
            _path = path;
            _listener.InstrumentPublished = static (instrument, listener) =>
            {
                if (instrument.Name.StartsWith("quorate.client.job.", StringComparison.Ordinal))
                    listener.EnableMeasurementEvents(instrument);
            };
            _listener.SetMeasurementEventCallback<long>(Add);
            _listener.SetMeasurementEventCallback<double>(Add);
            _listener.Start();
        }

        public ConcurrentQueue<string> Points { get; } = new();

        public void Dispose() => _listener.Dispose();

        private void Add<T>(Instrument instrument, T value, ReadOnlySpan<KeyValuePair<string, object?>> tags, object? state)
        {
            if (_path.Equals(tags[0].Value))
                Points.Enqueue(string.Join(' ', [instrument.Name, .. tags[1..].ToArray().Select(static tag => tag.Value), value]));
        }
    }

    /// <summary>A transport that drops the reply to the first request containing a given word, and closes that connection.</summary>
    private sealed class AnswerLosingTransport(MemoryTransport network, byte[] word) : ClientTransport
    {
        public TaskCompletionSource Lost { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        internal override TimeProvider Time => network.Time;

        internal override IClientLink Connect(ServerAddress server, ILinkOwner owner)
        {
            var link = new Link(this, owner);
            link.Inner = network.Connect(server, link);
            return link;
        }

        private bool TakeLoss(ReadOnlySpan<byte> request) => request.IndexOf(word) >= 0 && Lost.TrySetResult();

        private sealed class Link(AnswerLosingTransport transport, ILinkOwner owner) : IClientLink, ILinkOwner
        {
            private volatile bool _losesAnswer;
            private bool _isBroken;

            public IClientLink? Inner { get; set; }

            public void Send(ReadOnlySpan<byte> bytes)
            {
                if (transport.TakeLoss(bytes))
                    _losesAnswer = true;
                Inner!.Send(bytes);
            }

            public void Close() => Inner!.Close();

            public void Opened() => owner.Opened();

            public void Received(ReadOnlySpan<byte> bytes)
            {
                if (_losesAnswer)
                    Closed("the answer is lost");
                else
                    owner.Received(bytes);
            }

            public void Closed(string reason)
            {
                if (_isBroken)
                    return;
                _isBroken = true;
                Inner!.Close();
                owner.Closed(reason);
            }
        }
    }
}
