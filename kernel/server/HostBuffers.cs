namespace Quorate.Kernel;

/// <summary>The memory that a host holds for clients, and the division of the room that the server leaves for it, in bytes.</summary>
/// <remarks>Replies and requests can each take all the room that is free. Each has a floor, so that neither stops the other.</remarks>
/// <param name="Replies">Replies and events that clients have not read.</param>
/// <param name="PartialRequests">Requests that are received in part.</param>
/// <param name="Other">What the host cannot take back: queued requests, and connections that wait to be admitted.</param>
internal readonly record struct HostBuffers(long Replies, long PartialRequests, long Other)
{
    /// <summary>How often the buffer of a request counts. It has grown by doubling, which leaves holes of the same size.</summary>
    public const int RequestWeight = 2;

    public long Total => Replies + RequestWeight * PartialRequests + Other;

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

    /// <summary>Returns whether so little of the room is free that clients which make no progress must give their part back.</summary>
    public bool AreScarce(long room) => Total > room / 4 * 3;

    private static long Floor(Limits limits, int divisor) => Math.Max(limits.ClientBytes / divisor, 4L * limits.FrameBytes);
}
