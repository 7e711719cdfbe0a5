namespace Quorate.Kernel;

/// <summary>The bytes that a host buffers for clients, and how its share of the client memory budget is split.</summary>
/// <remarks>Replies or requests may each use all free memory. Each has a guaranteed minimum, so neither can starve the other.</remarks>
/// <param name="Replies">Replies and events that clients have not read.</param>
/// <param name="PartialRequests">Partially received requests.</param>
/// <param name="Other">Buffers with separate limits: queued and unread requests, logins, and connections awaiting admission.</param>
internal readonly record struct HostBuffers(long Replies, long PartialRequests, long Other)
{
    /// <summary>
    /// The accounting factor for request buffers. They grow by doubling, and the discarded buffers add up to the same size again.
    /// </summary>
    public const int RequestWeight = 2;

    /// <summary>The unit to which reports are rounded, so that most batches need no report.</summary>
    private const long UnitBytes = 64 << 10;

    /// <summary>How often a host polls its sockets while memory is scarce. Socket buffers drain without producing a server input.</summary>
    public static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The shortest time between two reports that the same slow client has read a part of its replies.</summary>
    public static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);

    public long Total => Replies + RequestWeight * PartialRequests + Other;

    /// <summary>Returns the report for these numbers of bytes.</summary>
    public static HostBuffers Rounded(long replies, long partialRequests, long other) =>
        new(replies / UnitBytes * UnitBytes, partialRequests / UnitBytes * UnitBytes, other / UnitBytes * UnitBytes);

    /// <summary>Returns how long a client may make no progress while others need its memory.</summary>
    public static TimeSpan StallTimeout(Settings settings) => settings.FlowControlTimeout / 4;

    /// <summary>
    /// Returns the unread bytes above which a client is disconnected: the largest list reply plus the events queued after it.
    /// </summary>
    public static long RepliesOfOneMax(Limits limits)
    {
        var list = Math.Min(limits.ListBytes, limits.ClientBytes / 2);
        var events = Math.Min(limits.ClientBytes / 8, 32 << 20);
        return Math.Max(list + events, 2L * limits.FrameBytes);
    }

    /// <summary>Returns the limit for <see cref="Replies"/>, given the total budget for all buffers.</summary>
    public long RepliesMax(Limits limits, long room) => Math.Max(room - Total + Replies, Floor(limits, divisor: 16));

    /// <summary>Returns the limit for <see cref="PartialRequests"/>, given the total budget for all buffers.</summary>
    public long PartialRequestsMax(Limits limits, long room) =>
        Math.Max((room - Replies - Other) / RequestWeight, Floor(limits, divisor: 32));

    /// <summary>
    /// Returns the limit for the operating system's socket buffers, which share the budget with these in-process buffers.
    /// </summary>
    /// <remarks>The minimum is high because socket buffers are outside the heap.</remarks>
    public long SocketsMax(Limits limits, long room) => Math.Max(room - Total, Floor(limits, divisor: 2));

    /// <summary>Returns whether so little of the budget is free that memory must be reclaimed from stalled clients.</summary>
    public bool AreScarce(long room) => Total > room / 4 * 3;

    private static long Floor(Limits limits, int divisor) => Math.Max(limits.ClientBytes / divisor, 4L * limits.FrameBytes);
}
