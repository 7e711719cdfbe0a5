using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Quorate;

/// <summary>
/// Reports a scheduled job's health and its last-success metric. Every instance, not only the leader, polls the job's record znode for
/// this.
/// </summary>
internal sealed class JobMonitor(JobDefinition job, QuorateConnection connection, IHostApplicationLifetime? lifetime)
    : EarlyStoppingService(lifetime), IHealthCheck
{
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(10);

    private volatile Reading _last = new(Record: null, Problem: null);

    /// <summary>The last job record that was read successfully, and the error of the latest read, or null if that read succeeded.</summary>
    private sealed record Reading(JobRecord? Record, Exception? Problem);

    // Report Degraded at worst, never Unhealthy. All instances read the same job record, so Unhealthy would make a load balancer remove all
    // of them.
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        var (record, unreadable) = _last;
        var problem = unreadable is null ? FindProblem(record) : $"Its record cannot be read. {unreadable.Message}";
        var success = record?.LastSuccess is { } last
            ? $"{job.Name} last succeeded at {last.Completed:u}, in the run due at {last.Due:u}."
            : $"No successful run of {job.Name} is on record.";
        return Task.FromResult(problem is null
            ? HealthCheckResult.Healthy(success, DataOf(record))
            : HealthCheckResult.Degraded($"{success} {problem}", unreadable, DataOf(record)));
    }

    protected override async Task RunAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            _last = await Read(stoppingToken).ConfigureAwait(false);
            if (_last.Record?.LastSuccess is { } success)
                JobTelemetry.SetLastSuccess(job, success);
            await Task.Delay(Period, connection.Time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<Reading> Read(CancellationToken stopping)
    {
        try
        {
            var (data, _) = await connection.GetDataAsync(job.RecordPath, stopping).ConfigureAwait(false);
            return new(JobRecord.Parse(data, job.RecordPath), Problem: null);
        }
        catch (NoNodeException)
        {
            return new(Record: null, Problem: null);
        }
        catch (OperationCanceledException) when (stopping.IsCancellationRequested)
        {
            return _last;
        }
        catch (Exception problem)
        {
            return _last with { Problem = problem };
        }
    }

    private string? FindProblem(JobRecord? record) => record is null ? null : job.Rules.FindProblem(record, connection.Time.GetUtcNow());

    private Dictionary<string, object> DataOf(JobRecord? record)
    {
        var data = new Dictionary<string, object>();
        if (record?.LastSuccess is { } last)
            data["lastSuccess"] = last.Completed;
        if (record is not null && job.Rules.NextDue(record) is { } next)
            data["nextDue"] = next;
        return data;
    }
}
