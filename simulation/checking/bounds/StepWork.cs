namespace Quorate.Simulation;

/// <summary>
/// The work of a step, or of the end of a batch, compared with the state of the server and the size of its input and its replies. Each
/// item and each byte may be touched a fixed number of times. Nested loops over them exceed this limit long before they become slow.
/// </summary>
/// <param name="server">The server before the step.</param>
/// <param name="inputBytes">
/// The bytes of the input. They count as well, since a server that reads its journal does not keep the entries that it has applied.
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

    /// <summary>Returns what is wrong with the step that began when this value was created, or null.</summary>
    public string? Check()
    {
        // Entries, proposals and sessions have a bound of their own, so that a large tree does not hide a nested loop over them.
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
