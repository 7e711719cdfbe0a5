namespace Quorate.Kernel;

/// <summary>The memory that a host retains for clients, and the division of the room that the server leaves for it, in bytes.</summary>
/// <remarks>Replies and requests can each take all the room that is free. Each has a floor, so that neither stops the other.</remarks>
/// <param name="Replies">Replies and events that clients have not read.</param>
/// <param name="PartialRequests">Requests that are received in part.</param>
/// <param name="Other">What has a limit of its own: queued and unread requests, logins, and connections that wait to be admitted.</param>
internal readonly record struct HostBuffers(long Replies, long PartialRequests, long Other)
{
    /// <summary>The weight of the buffer of a request. The buffer has grown by doubling, which leaves holes of the same size.</summary>
    public const int RequestWeight = 2;

    /// <summary>The unit to which reports are rounded, so that most batches need no report.</summary>
    private const long UnitBytes = 64 << 10;

    /// <summary>Sockets take bytes without an input for the server. So a host measures them this often while memory is scarce.</summary>
    public static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>The shortest time between two reports that the same slow client has read a part of its replies.</summary>
    public static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(250);

    public long Total => Replies + RequestWeight * PartialRequests + Other;

    /// <summary>Returns the report for these numbers of bytes.</summary>
    public static HostBuffers Rounded(long replies, long partialRequests, long other) =>
        new(replies / UnitBytes * UnitBytes, partialRequests / UnitBytes * UnitBytes, other / UnitBytes * UnitBytes);

    /// <summary>Returns how long a client may make no progress while others need its memory.</summary>
    public static TimeSpan StallTimeout(Settings settings) => settings.FlowControlTimeout / 4;

    /// <summary>Returns the unread bytes above which one client is closed: the longest list, and the events behind it.</summary>
    public static long RepliesOfOneMax(Limits limits)
    {
        var list = Math.Min(limits.ListBytes, limits.ClientBytes / 2);
        var events = Math.Min(limits.ClientBytes / 8, 32 << 20);
        return Math.Max(list + events, 2L * limits.FrameBytes);
    }

    /// <summary>Returns the limit of <see cref="Replies"/>, if all buffers together have this much room.</summary>
    public long RepliesMax(Limits limits, long room) => Math.Max(room - Total + Replies, Floor(limits, divisor: 16));

    /// <summary>Returns the limit of <see cref="PartialRequests"/>, if all buffers together have this much room.</summary>
    public long PartialRequestsMax(Limits limits, long room) =>
        Math.Max((room - Replies - Other) / RequestWeight, Floor(limits, divisor: 32));

    /// <summary>Returns the limit of what the system retains in sockets, beside these buffers of the process.</summary>
    /// <remarks>The floor is high: that memory lies outside of the heap.</remarks>
    public long SocketsMax(Limits limits, long room) => Math.Max(room - Total, Floor(limits, divisor: 2));

    /// <summary>Returns whether so little of the room is free that clients which make no progress must give their part back.</summary>
    public bool AreScarce(long room) => Total > room / 4 * 3;

    private static long Floor(Limits limits, int divisor) => Math.Max(limits.ClientBytes / divisor, 4L * limits.FrameBytes);
}
