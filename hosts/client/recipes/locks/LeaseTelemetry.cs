using System.Diagnostics.Metrics;

namespace Quorate;

/// <summary>Spans and metrics of locks and leaderships: waiting for them, holding them, and losing them.</summary>
internal static class LeaseTelemetry
{
    private const string KindTag = "quorate.lease.kind", OutcomeTag = "quorate.lease.outcome", EndingTag = "quorate.lease.ending";

    private static readonly InstrumentAdvice<double> Buckets = new()
    {
        HistogramBucketBoundaries = [0.001, 0.005, 0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60, 300, 3600, 86_400],
    };

    private static readonly Histogram<double> Waits = ClientTelemetry.Meter.CreateHistogram(
        "quorate.client.lease.wait.duration", "s", "Time spent waiting for a lock or leadership.", advice: Buckets);

    private static readonly Histogram<double> Holds = ClientTelemetry.Meter.CreateHistogram(
        "quorate.client.lease.hold.duration", "s", "How long locks and leaderships are held.", advice: Buckets);

    private static readonly UpDownCounter<long> Held = ClientTelemetry.Meter.CreateUpDownCounter<long>(
        "quorate.client.lease.held", "{lease}", "Locks and leaderships currently held.");

    private static readonly Counter<long> Losses = ClientTelemetry.Meter.CreateCounter<long>(
        "quorate.client.lease.losses", "{lease}", "Locks and leaderships lost before their holder had finished.");

    /// <summary>Measures an acquisition. Neither a busy lock nor a cancellation is recorded as an error.</summary>
    public static async Task<ContenderHandle?> ObserveWait(
        LeaseKind kind, string path, TimeProvider time, Func<Task<ContenderHandle?>> wait)
    {
        using var activity = Start("acquire", kind, path);
        var begun = time.GetTimestamp();
        var outcome = "canceled";
        try
        {
            var handle = await wait().ConfigureAwait(IsSimulated);
            outcome = handle is null ? "busy" : "acquired";
            return handle;
        }
        catch (Exception problem) when (problem is not OperationCanceledException)
        {
            outcome = "failed";
            activity?.SetStatus(ActivityStatusCode.Error, problem.Message).SetTag("error.type", ClientTelemetry.ErrorType(problem));
            throw;
        }
        finally
        {
            activity?.SetTag(OutcomeTag, outcome);
            var tags = Tags(kind, path);
            tags.Add(OutcomeTag, outcome);
            Waits.Record(time.GetElapsedTime(begun).TotalSeconds, tags);
        }
    }

    /// <summary>Measures a lease until it ends.</summary>
    public static void ObserveLease(LeaseKind kind, string path, ContenderHandle lease)
    {
        // Record the token as a string, because many telemetry backends store numbers as doubles.
        var activity = Start("hold", kind, path)?.SetTag("quorate.fencing_token", $"{lease.Token.Value}");
        var (begun, count) = (lease.Client.Now, Held.Enabled ? 1 : 0);   // a listener that attaches later must not see only the decrement
        Held.Add(count, Tags(kind, path));
        lease.Ended.UnsafeRegister(_ => End(), null);

        void End()
        {
            var tags = Tags(kind, path);
            var ending = NameOf(lease.Loss);
            Held.Add(-count, tags);
            tags.Add(EndingTag, ending);
            Holds.Record((lease.Client.Now - begun).TotalSeconds, tags);
            if (lease.Loss != LeaseEndReason.None)
            {
                Losses.Add(1, tags);
                activity?.SetStatus(ActivityStatusCode.Error, $"The {kind.Name} was lost.").SetTag("error.type", ending);
            }
            var current = Activity.Current;   // Stop overwrites Activity.Current, so restore the caller's afterward
            activity?.SetTag(EndingTag, ending).Stop();
            if (current != activity)
                Activity.Current = current;
        }
    }

    private static string NameOf(LeaseEndReason loss) => loss switch
    {
        LeaseEndReason.None => "released",
        LeaseEndReason.Fenced => "fenced",
        LeaseEndReason.Deleted => "deleted",
        LeaseEndReason.SessionOver => "session_over",
        _ => "rejected",
    };

    private static Activity? Start(string verb, LeaseKind kind, string path) =>
        ClientTelemetry.Source.StartActivity($"{verb} {kind.Name}")?.SetTag(KindTag, kind.Name).SetTag(ClientTelemetry.PathTag, path);

    /// <summary>Returns the metric tags. Lock paths are omitted, because they often contain ids and would cause high cardinality.</summary>
    private static TagList Tags(LeaseKind kind, string path) => kind.IsLeadership
        ? new TagList { { KindTag, kind.Name }, { ClientTelemetry.PathTag, path } }
        : new TagList { { KindTag, kind.Name } };
}
