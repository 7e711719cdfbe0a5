namespace Quorate.Simulation;

/// <summary>A member's CPU. It converts the work counted in a batch into simulated time (docs/world.md#cpu-time).</summary>
internal sealed class Processor(Scenario scenario)
{
    private readonly HashSet<ulong> _sockets = [];
    private Server? _server;
    private long _workBefore;
    private int _inputs;

    /// <summary>The total CPU time spent on batches and new connections so far, accumulated across server restarts.</summary>
    public TimeSpan Busy { get; private set; }

    public TimeSpan LongestBatch { get; private set; }

    /// <summary>The time that the current batch has taken so far; zero between batches.</summary>
    /// <remarks>The work is clamped at zero, because installing a snapshot resets the server's work counter.</remarks>
    public TimeSpan Spent => _server is null ? TimeSpan.Zero : new(scenario.Slowdown * (scenario.InputTime.Ticks * _inputs
        + scenario.SendTime.Ticks * _sockets.Count + scenario.WorkTime.Ticks * Math.Max(0, _server.Work - _workBefore) / 1000));

    public void BeginBatch(Server server) => (_server, _workBefore, _inputs) = (server, server.Work, 0);

    public void CountInput() => _inputs++;

    /// <summary>Counts a send. Each socket counts once per batch, because a host coalesces its writes.</summary>
    public void CountSend(ulong socket) => _sockets.Add(socket);

    /// <summary>
    /// Charges CPU time for work outside of batches. Returns the work's duration after applying the scenario's slowdown factor, ignoring
    /// contention with batches.
    /// </summary>
    public TimeSpan Spend(TimeSpan work)
    {
        var time = new TimeSpan(scenario.Slowdown * work.Ticks);
        Busy += time;
        return time;
    }

    public TimeSpan EndBatch()
    {
        var time = Spent + new TimeSpan(scenario.Slowdown * scenario.BatchTime.Ticks);
        (Busy, LongestBatch, _server) = (Busy + time, time > LongestBatch ? time : LongestBatch, null);
        _sockets.Clear();
        return time;
    }
}
