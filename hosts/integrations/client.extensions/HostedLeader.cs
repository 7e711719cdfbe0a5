using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>
/// The hosted service that joins an election and runs an <see cref="ILeaderService"/>, in a new DI scope, whenever this instance is the
/// leader. It also serves as that service's health check.
/// </summary>
internal sealed partial class HostedLeader(
    string service, Func<IServiceProvider, ILeaderService> resolve, LeaderElection election, HealthProbe? probe, TimeSpan probePeriod,
    TimeProvider time, IServiceProvider services, ILogger<LeaderElection> logger)
    : EarlyStoppingService(services.GetService<IHostApplicationLifetime>()), IHealthCheck
{
    private volatile Failure? _failure;
    private volatile Leadership? _running;
    private volatile JobLeader? _jobLeader;

    /// <summary>The most recent of a series of consecutive failures.</summary>
    /// <param name="Problem">The service's exception; null if it returned early.</param>
    /// <param name="Backoff">The backoff that followed.</param>
    private sealed record Failure(Exception? Problem, LeaderBackoff Backoff);

    /// <summary>Whether the service is a scheduled job, which waits for the host to start.</summary>
    public bool IsJob { get; init; }

    /// <summary>
    /// The delay before rejoining the election after handing over leadership. A scheduled job needs none, because its schedule and retry
    /// backoff already limit how often it hands over.
    /// </summary>
    private TimeSpan HandoverPause => IsJob ? TimeSpan.Zero : LeaderBackoff.FirstPause;

    /// <summary>Whether a job's leader is only waiting, for the next run or for the cluster. The job is then not to blame.</summary>
    private bool IsJobIdle => IsJob && _jobLeader is not { IsJobRunning: true };

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(CheckHealth());

    private HealthCheckResult CheckHealth()
    {
        if (_running is { Resignation: { } reason } && !IsJobIdle)
        {
            var description = $"{service} has resigned from {election.Path} but is still running. {reason.Message}";
            return HealthCheckResult.Unhealthy(description, reason);
        }
        if (_failure is not { } last || !last.Backoff.IsRecent(time))
            return HealthCheckResult.Healthy($"{service} leads {election.Path}, or is a candidate.");
        var count = last.Backoff.Failures;
        var cause = last.Problem?.Message ?? "It returned before its cancellation token was cancelled.";
        // Report Degraded, not Unhealthy. Every instance usually hits the same failure when it becomes the leader, so Unhealthy would make
        // a load balancer remove all instances.
        return HealthCheckResult.Degraded($"{service} failed as the leader of {election.Path} ({count} in a row): {cause}", last.Problem);
    }

    protected override async Task RunAsync(CancellationToken stoppingToken)
    {
        await using var withdrawing = election.ConfigureAwait(false);
        if (IsJob)
            await WaitForHostStart(stoppingToken).ConfigureAwait(false);
        Waits(service, election.Path);
        while (!stoppingToken.IsCancellationRequested)
        {
            try
            {
                // A callback can resume the service inline. On the host's thread, a blocking cleanup would stall the whole shutdown.
                var hasReturnedEarly = await election
                    .LeadOnce(it => Lead(it, stoppingToken), static it => it.StopWorkInBackground(), HandoverPause, stoppingToken)
                    .ConfigureAwait(false);
                if (hasReturnedEarly)
                    await BackOff(problem: null, stoppingToken).ConfigureAwait(false);
            }
            catch (Exception stop) when (
                stop is OperationCanceledException or ObjectDisposedException && stoppingToken.IsCancellationRequested)
            {
                return;
            }
            catch (Exception problem)
            {
                await BackOff(problem, stoppingToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Records and logs a failure of the service, then waits before rejoining the election. A null <paramref name="problem"/> means that
    /// the service returned before it was cancelled.
    /// </summary>
    private async Task BackOff(Exception? problem, CancellationToken stopping)
    {
        var backoff = LeaderBackoff.After(_failure?.Backoff, time);
        _failure = new(problem, backoff);
        var pausing = Task.Delay(backoff.Pause, time, stopping);
        if (problem is null)
            ReturnedEarly(service, election.Path, backoff.Pause.TotalSeconds);
        else
            Failed(service, election.Path, backoff.Pause.TotalSeconds, problem);
        await pausing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task WaitForHostStart(CancellationToken stopping)
    {
        if (Lifetime is not { } lifetime)
            return;
        using var startedOrStopping = CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStarted, stopping);
        await Task.Delay(Timeout.InfiniteTimeSpan, startedOrStopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async ValueTask Lead(Leadership leadership, CancellationToken stopping)
    {
        if (probe is not null)
        {
            if (await probe.FaultAsync(leadership.CancellationToken).ConfigureAwait(false) is { } fault)
                throw new InvalidOperationException(fault);
            _ = ResignWhenUnhealthy(probe, leadership);
        }
        Leads(service, election.Path, leadership.FencingToken);
        try
        {
            await RunService(leadership).ConfigureAwait(false);
        }
        finally
        {
            _running = null;
            if (leadership.HasAbandonedCallbacks)
                CallbackOverran(service, QuorateSession.CallbacksTimeout.TotalSeconds);
            if (stopping.IsCancellationRequested)
                Stops(service, election.Path);
            else if (leadership.Resignation is null)
                ReportEnd(leadership);
        }
    }

    private async Task ResignWhenUnhealthy(HealthProbe health, Leadership leadership)
    {
        string? fault;
        do
            await Task.Delay(probePeriod, time, leadership.CancellationToken).ConfigureAwait(false);
        while ((fault = await health.FaultAsync(leadership.CancellationToken).ConfigureAwait(false)) is null);
        leadership.Resign(new InvalidOperationException(fault));
    }

    private async Task RunService(Leadership leadership)
    {
        _running = leadership;
        using var overrun = leadership.Handle.Ended.Register(() =>
        {
            if (IsJobIdle)
                return;
            if (leadership.Resignation is { } reason)
                Hangs(service, election.Path, reason.Message);
            else if (leadership.EndReason == LeaseEndReason.Fenced)
                Overran(service, election.Path);
        });
        var scope = services.CreateAsyncScope();
        await using var disposingScope = scope.ConfigureAwait(false);
        try
        {
            var leader = resolve(scope.ServiceProvider);
            _jobLeader = leader as JobLeader;
            await leader.LeadAsync(leadership).ConfigureAwait(false);
        }
        finally
        {
            await leadership.WaitForStopCallbacks().ConfigureAwait(false);   // they may use the scope's services
        }
    }

    /// <summary>Logs why leadership ended. Logs nothing if the service finished while it still held the lease.</summary>
    private void ReportEnd(Leadership leadership)
    {
        var reason = leadership.Handle.StopReason;
        if (reason == LeaseEndReason.Released)
            Released(service, election.Path);
        else if (reason != LeaseEndReason.None)
            Lost(service, election.Path, Describe(reason));
    }

    private static string Describe(LeaseEndReason ending) => ending switch
    {
        LeaseEndReason.Fenced => "no server confirmed the session in time",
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

    [LoggerMessage(48, LogLevel.Warning,
        "{Service} returned before it was cancelled, so it gave up {Path}. Rejoining the election in {Seconds} s. To remain the " +
        "leader, keep running until leadership.CancellationToken is cancelled.")]
    private partial void ReturnedEarly(string service, string path, double seconds);

    [LoggerMessage(49, LogLevel.Information, "{Service} has released {Path}. Rejoining the election.")]
    private partial void Released(string service, string path);

    [LoggerMessage(50, LogLevel.Warning,
        "A cancellation callback of {Service} did not return within {Seconds} s, and is no longer waited for. Do a longer cleanup in " +
        "the service's own method, before it returns.")]
    private partial void CallbackOverran(string service, double seconds);
}
