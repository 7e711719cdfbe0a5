using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Quorate;

/// <summary>Spans and metrics of scheduled jobs.</summary>
internal static class JobTelemetry
{
    private const string OutcomeTag = "quorate.job.outcome";

    private static readonly Histogram<double> Durations = ClientTelemetry.Meter.CreateHistogram<double>(
        "quorate.client.job.duration", "s", "Duration of scheduled job attempts.",
        advice: new() { HistogramBucketBoundaries = [0.01, 0.1, 1, 5, 10, 30, 60, 300, 900, 3600, 14_400, 86_400] });

    private static readonly Counter<long> Dropped = ClientTelemetry.Meter.CreateCounter<long>(
        "quorate.client.job.dropped", "{run}", "Scheduled job runs that were skipped or abandoned.");

    private static readonly Gauge<long> LastSuccess = ClientTelemetry.Meter.CreateGauge<long>(
        "quorate.client.job.last_success", "s", "When a scheduled job last completed a run on any instance, as Unix time.");

    public static void CountSkipped(JobDefinition job, int count) => Dropped.Add(count, PathOf(job), Outcome("skipped"));

    public static void CountGivenUp(JobDefinition job) => Dropped.Add(1, PathOf(job), Outcome("given_up"));

    public static void SetLastSuccess(JobDefinition job, CompletedRun run) =>
        LastSuccess.Record(run.Completed.ToUnixTimeSeconds(), PathOf(job));

    private static KeyValuePair<string, object?> PathOf(JobDefinition job) => new(ClientTelemetry.PathTag, job.Path);

    private static KeyValuePair<string, object?> Outcome(string outcome) => new(OutcomeTag, outcome);

    /// <summary>
    /// Records the span and duration metric of one job attempt. The outcome is "interrupted" unless <c>Complete</c> or <c>Fail</c> is
    /// called before disposal.
    /// </summary>
    public sealed class Attempt(JobDefinition job, ScheduledRun run, TimeProvider time) : IDisposable
    {
        private readonly long _begun = time.GetTimestamp();
        private readonly Activity? _activity = ClientTelemetry.Source.StartActivity("run job")
            ?.SetTag(ClientTelemetry.PathTag, job.Path)
            .SetTag("quorate.job.due_time", $"{run.DueTime:O}")
            .SetTag("quorate.job.attempt", run.Attempt);

        private string _outcome = "interrupted";

        public TimeSpan Elapsed => time.GetElapsedTime(_begun);

        public void Complete() => _outcome = "completed";

        public void Fail(Exception problem)
        {
            _outcome = "failed";
            _activity?.SetStatus(ActivityStatusCode.Error, problem.Message).SetTag("error.type", problem.GetType().FullName);
        }

        public void Dispose()
        {
            Durations.Record(Elapsed.TotalSeconds, PathOf(job), Outcome(_outcome));
            _activity?.SetTag(OutcomeTag, _outcome);
            _activity?.Dispose();
        }
    }
}
