namespace Quorate.Simulation;

/// <summary>
/// Checks that the work of one step, or of the end of a batch, is linear in the size of the server's state, input and replies. Each item
/// and each byte may be touched a fixed number of times, so a quadratic loop exceeds the limit long before it becomes slow.
/// </summary>
/// <param name="server">The server before the step.</param>
/// <param name="inputBytes">
/// The size of the step's input. It counts in addition to the state, because a server that replays its journal does not keep the entries
/// that it has applied.
/// </param>
internal readonly struct StepWork(Server server, int inputBytes)
{
    private const int TouchesEach = 16, VisitsAnyway = 1024;

    private readonly long _work = server.Work, _holdings = server.Holdings, _sent = server.BytesSent;
    private readonly (long Visits, long Count) _items = server.Items;

    /// <summary>
    /// The work since this value was created. Clamped at zero, because installing a snapshot resets the server's counter.
    /// </summary>
    public long Done => Math.Max(0, server.Work - _work);

    /// <summary>Returns a violation message if the server has done too much work since this value was created, or null otherwise.</summary>
    public string? Check()
    {
        // Visits to entries, proposals and sessions are bounded separately. With a large tree, the byte limit below is so high that it
        // would miss a quadratic loop over these items.
        var visits = server.Items.Visits - _items.Visits;
        var items = Math.Max(_items.Count, server.Items.Count) + inputBytes / WorkMeter.ItemBytes;
        if (visits > VisitsAnyway + TouchesEach * items)
            return $"made {visits} visits to {items} entries, proposals and sessions.";
        var work = server.Work - _work;
        var size = Math.Max(_holdings, server.Holdings) + inputBytes + Math.Max(0, server.BytesSent - _sent);
        return work <= VisitsAnyway * WorkMeter.ItemBytes + TouchesEach * size ? null
            : $"touched {work} bytes, with {size} bytes of state, input and replies.";
    }
}
