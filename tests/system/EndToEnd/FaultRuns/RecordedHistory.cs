using System.Collections.Concurrent;
using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.FaultRuns;

/// <summary>
/// Records the operations of all clients. The clients run in this process and share one monotonic clock, so their timestamps are
/// comparable.
/// </summary>
/// <param name="print">Prints each progress message that is passed to <c>Note</c>.</param>
internal sealed class RecordedHistory(Action<string> print)
{
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly ConcurrentQueue<Observation> _observations = new();

    public TimeSpan Now => Stopwatch.GetElapsedTime(_start);

    public IEnumerable<Observation> Observations => _observations;

    /// <summary>Records an observation. Its return time defaults to now.</summary>
    public void Add(string client, TimeSpan call, Observation observation, TimeSpan? returned = null) =>
        _observations.Enqueue(observation with { Client = client, Call = call, Return = returned ?? Now });

    public void Note(string what)
    {
        Add("test", Now, new Note(what));
        print($"{Now.TotalSeconds,7:F1} s  {what}");
    }
}
