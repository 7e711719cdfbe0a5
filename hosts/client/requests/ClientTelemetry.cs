using System.Diagnostics.Metrics;

namespace Quorate;

/// <summary>
/// Provides metrics and activities for all clients in the process, covering operations, sessions, locks and leadership. Names follow the
/// OpenTelemetry database conventions. Operations are measured only while a listener is attached.
/// </summary>
public static class ClientTelemetry
{
    /// <summary>The name of the meter and the activity source.</summary>
    public const string Name = "Quorate.Client";

    internal const string PathTag = "quorate.path";

    private const string System = "zookeeper";

    internal static readonly ActivitySource Source = new(Name);
    internal static readonly Meter Meter = new(Name);

    private static readonly Histogram<double> Durations = Meter.CreateHistogram<double>(
        "db.client.operation.duration", "s", "Operation duration, from call to response.",
        advice: new() { HistogramBucketBoundaries = [0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1, 5, 10] });

    private static readonly Counter<long> Sessions = Meter.CreateCounter<long>("quorate.client.sessions", "{session}", "Sessions opened.");

    private static readonly Counter<long> Interruptions = Meter.CreateCounter<long>(
        "quorate.client.interruptions", "{interruption}", "Connections lost while their session may still have been alive.");

    private static readonly Counter<long> Expirations = Meter.CreateCounter<long>(
        "quorate.client.expirations", "{session}", "Sessions that expired.");

    /// <summary>
    /// Whether requests are measured. Never in a simulation: measuring adds a continuation to each request, and any test in the process can
    /// attach a listener, so runs would not be deterministic.
    /// </summary>
    internal static bool IsObserved => HasListeners && !IsSimulated && SimulatedTransport is null;

    private static bool HasListeners => Durations.Enabled || Source.HasListeners();

    /// <summary>Counts a change of a session's state.</summary>
    internal static void Became(SessionState state, SessionState before)
    {
        if (state == SessionState.Connected && before == SessionState.Connecting)
            Sessions.Add(1);
        else if (state == SessionState.Suspended)
            Interruptions.Add(1);
        else if (state == SessionState.Expired && before != SessionState.Connecting)
            Expirations.Add(1);
    }

    internal static Observation Begin(OpCode operation, string? path, TimeProvider time)
    {
        var name = operation.ToString().TrimEnd('2');   // Create2 and GetChildren2 differ from Create and GetChildren only on the wire
        var activity = Source.StartActivity(name, ActivityKind.Client);
        if (activity is { IsAllDataRequested: true })
            activity.SetTag("db.system.name", System).SetTag("db.operation.name", name).SetTag(PathTag, path);
        return new(activity, name, time, time.GetTimestamp());
    }

    internal static string? ErrorType(Exception problem) =>
        problem is QuorateException refusal ? refusal.Code.ToString() : problem.GetType().FullName;

    /// <summary>Whether an exception is an answer that correct programs expect, such as that a znode exists already.</summary>
    private static bool IsExpected(Exception problem) => problem is OperationCanceledException or QuorateException
    {
        Code: ErrorCode.NoNode or ErrorCode.NodeExists or ErrorCode.BadVersion or ErrorCode.NotEmpty or ErrorCode.NoWatcher,
    };

    /// <summary>An operation that is measured.</summary>
    internal sealed class Observation(Activity? activity, string operation, TimeProvider time, long begun) : IDisposable
    {
        private string? _status, _error;

        public void Fail(Exception problem)
        {
            _status = (problem as QuorateException)?.Code.ToString();
            activity?.SetTag("db.response.status_code", _status);
            if (IsExpected(problem))
                return;
            _error = ErrorType(problem);
            activity?.SetStatus(ActivityStatusCode.Error, problem.Message).SetTag("error.type", _error);
        }

        public void Dispose()
        {
            activity?.Dispose();
            var tags = new TagList { { "db.system.name", System }, { "db.operation.name", operation } };
            if (_status is not null)
                tags.Add("db.response.status_code", _status);
            if (_error is not null)
                tags.Add("error.type", _error);
            Durations.Record(time.GetElapsedTime(begun).TotalSeconds, tags);
        }
    }
}
