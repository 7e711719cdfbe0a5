namespace Quorate.Simulation.Net;

/// <summary>A simulated host's accounting for the client memory budget (kernel/docs/design/flow.md#the-budget-of-clients).</summary>
/// <remarks>A reply takes memory until its client has read it, as if neither socket had a buffer.</remarks>
internal sealed class SimClientMemory(MemberComputer member)
{
    private long _unreadReplies, _unreadRequests;
    private TrueTime _piledUpAt;

    /// <summary>When the host must look at its buffers again.</summary>
    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <summary>When unread replies last took more than a 64th of the budget. Below that share no read may wait for memory.</summary>
    public TrueTime RepliesPiledUpAt => AreRepliesPiledUp ? member.World.Now : _piledUpAt;

    private bool AreRepliesPiledUp => Measure(queuedBytes: 0).Replies > member.Limits.ClientBytes / 64;

    /// <summary>Adds to the bytes of replies that clients have not read, and of requests that the host has not passed on.</summary>
    public void Count(long replies, long requests)
    {
        _piledUpAt = RepliesPiledUpAt;
        _unreadReplies += replies;
        _unreadRequests += requests;
    }

    /// <summary>Returns the buffer sizes to report to the server, including the bytes queued in the scheduler.</summary>
    public HostBuffers Measure(long queuedBytes) => HostBuffers.Rounded(_unreadReplies, 0, _unreadRequests + queuedBytes);

    /// <summary>Closes the clients that make no progress while memory is scarce. Call it at the end of a batch.</summary>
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
