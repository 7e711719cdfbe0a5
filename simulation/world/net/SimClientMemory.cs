namespace Quorate.Simulation.Net;

/// <summary>A simulated host's accounting for the client memory budget (kernel/docs/design/flow.md#the-budget-of-clients).</summary>
/// <remarks>A reply takes memory until its client has read it, as if neither socket had a buffer.</remarks>
internal sealed class SimClientMemory(MemberComputer member)
{
    private long _unreadReplies, _unreadRequests;
    private TrueTime _piledUpAt;

    /// <summary>When the host must next check for clients that are not reading their replies.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>
    /// The last time at which unread replies used more than 1/64 of the client memory budget. Below that level, the server must not delay
    /// read requests for lack of memory.
    /// </summary>
    public TrueTime RepliesPiledUpAt => AreRepliesPiledUp ? member.World.Now : _piledUpAt;

    private bool AreRepliesPiledUp => Measure(queuedBytes: 0).Replies > member.Limits.ClientBytes / 64;

    /// <summary>
    /// Adjusts two byte counts by the given deltas: replies that clients have not yet read, and requests that the host has not yet
    /// delivered to the server.
    /// </summary>
    public void Count(long replies, long requests)
    {
        _piledUpAt = RepliesPiledUpAt;
        _unreadReplies += replies;
        _unreadRequests += requests;
    }

    /// <summary>Returns the buffer sizes to report to the server, including the bytes queued in the scheduler.</summary>
    public HostBuffers Measure(long queuedBytes) => HostBuffers.Rounded(_unreadReplies, 0, _unreadRequests + queuedBytes);

    /// <summary>
    /// While memory is scarce, disconnects the clients that have stopped reading their replies. Call this at the end of each batch.
    /// </summary>
    public void Enforce(Server server, IEnumerable<ClientLink> links, Instant now)
    {
        NextDeadline = Instant.Never;
        if (server.ClientBudget is not { } budget || !(server.ReadsAwaitMemory || budget.Host.AreScarce(budget.HostRoom)))
            return;
        var stallTimeout = HostBuffers.StallTimeout(member.Settings);
        foreach (var link in links.Where(link => link.HasReadNothingFor(stallTimeout)).OrderBy(static link => link.Id.Value))
            link.Evict();
        NextDeadline = now + HostBuffers.LookInterval;
    }
}
