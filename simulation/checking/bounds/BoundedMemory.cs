namespace Quorate.Simulation.Checking;

/// <summary>The checker of memory limits. Inboxes, unsent data between members and undelivered data of hosts must stay bounded.</summary>
internal sealed class BoundedMemory(World world) : Checker
{
    /// <summary>
    /// Returns the limit on a server's pending disk requests: a few for each kind of file and for the chunks of a snapshot, and three for
    /// each record in the ring, since a single record can fill a segment of the journal.
    /// </summary>
    private static long DiskRequestsMax(MemberComputer member) =>
        1024 + 3 * Math.Min(member.Limits.LogRingEntries, member.Limits.LogRingBytes / Math.Max(128, member.Settings.SegmentBytes - 4096));

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        var limits = world.Scenario.Limits;
        // A paused member receives all unsent data of its peers and all unanswered requests of its clients.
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
