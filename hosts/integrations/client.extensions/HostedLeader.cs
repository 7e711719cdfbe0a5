using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>The hosted service that runs an <see cref="ILeaderService"/>, in a new scope for each leadership, and its health.</summary>
internal sealed partial class HostedLeader(
    string service, Func<IServiceProvider, ILeaderService> resolve, LeaderElection election, HealthProbe? probe, TimeSpan probePeriod,
    TimeProvider time, IServiceProvider services, ILogger<LeaderElection> logger) : BackgroundService, IHealthCheck
{
    private const int FailuresOfALoop = 3;

    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(32);

    private volatile Failure? _failure;
    private volatile Leadership? _running;

    /// <summary>The last of some failures in a row.</summary>
    private sealed record Failure(Exception Problem, int Count, long At)
    {
        public TimeSpan Pause => TimeSpan.FromTicks(Math.Min(FirstPause.Ticks << Math.Min(Count - 1, 16), LongestPause.Ticks));
    }

    /// <summary>Whether the service is a scheduled job, which waits for the host to start.</summary>
    public bool IsJob { get; init; }

    /// <summary>A job's leader fails on the record that all instances share, and a load balancer would remove them all.</summary>
    private HealthStatus StatusOfALoop => IsJob ? HealthStatus.Degraded : HealthStatus.Unhealthy;

    /// <summary>The last failure, until the candidate has led or waited for a while without another.</summary>
    private Failure? RecentFailure => _failure is { } last && time.GetElapsedTime(last.At) < last.Pause + LongestPause ? last : null;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(CheckHealth());

    private HealthCheckResult CheckHealth()
    {
        if (_running is { Resignation: { } reason })
        {
            var description = $"{service} has resigned from {election.Path} but is still running. {reason.Message}";
            return HealthCheckResult.Unhealthy(description, reason);
        }
        if (RecentFailure is not { } last)
            return HealthCheckResult.Healthy($"{service} leads {election.Path}, or is a candidate.");
        var status = last.Count < FailuresOfALoop ? HealthStatus.Degraded : StatusOfALoop;
        var failure = $"{service} failed as the leader of {election.Path} ({last.Count} in a row): {last.Problem.Message}";
        return new(status, failure, last.Problem);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await using var withdrawing = election.ConfigureAwait(false);
        if (IsJob)
            await WaitForHostStart(stoppingToken).ConfigureAwait(false);
        Waits(service, election.Path);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                await election.RunAsync((leadership, ending) => Lead(leadership, ending, stoppingToken), stoppingToken)
                    .ConfigureAwait(false);
            }
            catch (Exception stop) when (
                stop is OperationCanceledException or ObjectDisposedException && stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception problem)
            {
                var failure = _failure = new(problem, (RecentFailure?.Count ?? 0) + 1, time.GetTimestamp());
                var pausing = Task.Delay(failure.Pause, time, stoppingToken);
                Failed(service, election.Path, failure.Pause.TotalSeconds, problem);
                await pausing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task WaitForHostStart(CancellationToken stopping)
    {
        if (services.GetService<IHostApplicationLifetime>() is not { } lifetime)
            return;
        using var startedOrStopping = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStarted, stopping);
        await Task.Delay(Timeout.InfiniteTimeSpan, startedOrStopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async ValueTask Lead(Leadership leadership, CancellationToken ending, CancellationToken stopping)
    {
        if (probe is not null)
        {
            if (await probe.FaultAsync(ending).ConfigureAwait(false) is { } fault)
                throw new InvalidOperationException(fault);
            _ = ResignWhenUnhealthy(probe, leadership, ending);
        }
        Leads(service, election.Path, leadership.FencingToken);
        try
        {
            await RunService(leadership, ending).ConfigureAwait(false);
            leadership.ResignAfter(Timeout.InfiniteTimeSpan);
            await Task.Delay(Timeout.InfiniteTimeSpan, ending).ConfigureAwait(false);   // to log the end of the leadership
        }
        finally
        {
            _running = null;
            if (stopping.IsCancellationRequested)
                Stops(service, election.Path);
            else if (leadership.Resignation is null && (ending.IsCancellationRequested || !leadership.MayAct))
                Lost(service, election.Path, Describe(leadership.EndReason));
        }
    }

    private async Task ResignWhenUnhealthy(HealthProbe health, Leadership leadership, CancellationToken ending)
    {
        string? fault;
        do
            await Task.Delay(probePeriod, time, ending).ConfigureAwait(false);
        while ((fault = await health.FaultAsync(ending).ConfigureAwait(false)) is null);
        leadership.Resign(new InvalidOperationException(fault));
    }

    private async Task RunService(Leadership leadership, CancellationToken ending)
    {
        _running = leadership;
        using var overrun = leadership.CancellationToken.Register(() =>
        {
            if (leadership.Resignation is { } reason)
                Hangs(service, election.Path, reason.Message);
            else if (leadership.EndReason == LeaseEndReason.Fenced)
                Overran(service, election.Path);
        });
        var scope = services.CreateAsyncScope();
        await using var disposingScope = scope.ConfigureAwait(false);
        await resolve(scope.ServiceProvider).LeadAsync(leadership, ending).ConfigureAwait(false);
    }

    private static string Describe(LeaseEndReason ending) => ending switch
    {
        LeaseEndReason.None or LeaseEndReason.Fenced => "no server confirmed the session in time",
        LeaseEndReason.Released => "it released leadership",
        LeaseEndReason.Deleted => "its znode was deleted",
        LeaseEndReason.SessionOver => "the session has ended",
        _ => "a server rejected a request",
    };

    [LoggerMessage(41, LogLevel.Information, "{Service} is a candidate for {Path}.")]
    private partial void Waits(string service, string path);

    [LoggerMessage(42, LogLevel.Information, "{Service} leads {Path} with fencing token {FencingToken}.")]
    private partial void Leads(string service, string path, long fencingToken);

    [LoggerMessage(43, LogLevel.Warning, "{Service} no longer leads {Path}: {Reason}. Rejoining the election.")]
    private partial void Lost(string service, string path, string reason);

    [LoggerMessage(44, LogLevel.Information, "{Service} is giving up {Path} because the application is stopping.")]
    private partial void Stops(string service, string path);

    [LoggerMessage(45, LogLevel.Error, "{Service} failed and is not leading {Path}. Rejoining the election in {Seconds} s.")]
    private partial void Failed(string service, string path, double seconds, Exception problem);

    [LoggerMessage(46, LogLevel.Warning,
        "{Service} is still running past the deadline for {Path}, and another instance may be leader. The process was paused, or the " +
        "service ignores its cancellation token. Pass the token to every call that waits.")]
    private partial void Overran(string service, string path);

    [LoggerMessage(47, LogLevel.Error,
        "{Service} has resigned from {Path} but is ignoring its cancellation token. It is not a candidate until it returns. {Reason}")]
    private partial void Hangs(string service, string path, string reason);
}
