namespace Quorate.Simulation.Checking;

/// <summary>Checks that each member's inbox, pending disk requests and undelivered client data stay within their limits.</summary>
internal sealed class BoundedMemory(World world) : Checker
{
    /// <summary>
    /// Returns the limit on a server's pending disk requests: a fixed allowance for snapshot chunks and the various files, plus three for
    /// each record that fits in the in-memory log, since a single record can fill a whole journal segment.
    /// </summary>
    private static long DiskRequestsMax(MemberComputer member) =>
        1024 + 3 * Math.Min(member.Limits.LogRingEntries, member.Limits.LogRingBytes / Math.Max(128, member.Settings.SegmentBytes - 4096));

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        var limits = world.Scenario.Limits;
        // In the worst case, the inbox of a paused member holds everything that its peers and clients may have in flight to it.
        var inbox = (long)world.Scenario.Network.Capacity * world.Members.Length
            + world.Actors.Count * (long)(limits.RequestBytesPerConnection + limits.FrameBytes) + limits.SnapshotBytesInFlight;
        foreach (var member in world.Members)
        {
            if (member.InboxBytes > inbox)
                Report($"{member.InboxBytes} bytes wait at member {member.Id}.");
            if (member.Disk.Waiting > DiskRequestsMax(member))
                Report($"{member.Disk.Waiting} disk requests of member {member.Id} are pending.");
        }
        foreach (var link in world.Network.Clients)
            if (link.Unread > limits.RequestBytesPerConnection + limits.FrameBytes)
                Report($"{link.Unread} bytes of {link.Client.Name} wait undelivered at member {link.Member.Id}.");
    }
}
