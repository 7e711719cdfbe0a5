namespace Quorate.Kernel;

/// <summary>The memory that a host uses for client I/O buffers, and the limits for each kind of buffer.</summary>
/// <remarks>
/// Either replies or requests may use all of the free budget, but each has a guaranteed minimum, so neither can starve the other.
/// </remarks>
/// <param name="Replies">Replies and events that clients have not read.</param>
/// <param name="PartialRequests">Partially received requests.</param>
/// <param name="Other">Buffers with separate limits: queued and unread requests, logins, and connections awaiting admission.</param>
internal readonly record struct HostBuffers(long Replies, long PartialRequests, long Other)
{
    /// <summary>
    /// Partially received requests are charged at twice their size, because their buffers grow by doubling, and the discarded smaller
    /// buffers add up to the same size again.
    /// </summary>
    public const int RequestWeight = 2;

    /// <summary>
    /// Buffer sizes are rounded down to a multiple of this, so that the host need not report every small change to the server.
    /// </summary>
    private const long UnitBytes = 64 << 10;

    /// <summary>
    /// How often a host checks its socket buffer usage while memory is scarce. It has to poll, because no event signals that a socket
    /// buffer has drained.
    /// </summary>
    public static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The minimum interval at which the host tells the server that a given slow client is still reading its replies.</summary>
    public static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);

    public long Total => Replies + RequestWeight * PartialRequests + Other;

    /// <summary>Rounds the given buffer sizes down to multiples of <c>UnitBytes</c>, for reporting to the server.</summary>
    public static HostBuffers Rounded(long replies, long partialRequests, long other) =>
        new(replies / UnitBytes * UnitBytes, partialRequests / UnitBytes * UnitBytes, other / UnitBytes * UnitBytes);

    /// <summary>Returns how long a stalled client may keep its buffers while memory is scarce.</summary>
    public static TimeSpan StallTimeout(Settings settings) => settings.FlowControlTimeout / 4;

    /// <summary>
    /// Returns how many bytes of unread replies one client may accumulate before it is disconnected. The limit leaves space for the largest
    /// getChildren reply plus the watch events queued after it.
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
    /// Returns the limit for the operating system's socket buffers: the part of the budget that in-process buffers do not use.
    /// </summary>
    /// <remarks>The guaranteed minimum can be generous, because socket buffers do not take up space in the managed heap.</remarks>
    public long SocketsMax(Limits limits, long room) => Math.Max(room - Total, Floor(limits, divisor: 2));

    /// <summary>Returns whether so little of the budget is free that memory must be reclaimed from stalled clients.</summary>
    public bool AreScarce(long room) => Total > room / 4 * 3;

    private static long Floor(Limits limits, int divisor) => Math.Max(limits.ClientBytes / divisor, 4L * limits.FrameBytes);
}
