namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that periodically deletes another client's znode without warning: either the head of a lock queue or a registered service
/// instance.
/// </summary>
internal sealed class Evictor(ClientPlan plan, IActorPorts ports, LockHistory locks, ClientSettings settings)
    : PeriodicClient(plan, ports, settings)
{
    public const string Name = "evictor";

    private static readonly string[] Queues = [.. LockWorkload.All.Select(static workload => workload.Queue), Registrant.Service];

    protected override TimeSpan NextInterval() => Ports.Random.Between(TimeSpan.Zero, 2 * Plan.ThinkTime);

    protected override void Step() => Ask(new Request.Read(OpCode.GetChildren, RequestGenerator.Any(Ports.Random, Queues)));

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (notification.Outcome != Fate.Answered || notification.Error != ErrorCode.Ok)
            return;
        if (request is Request.Delete delete)
            locks.Revocation.Evicted(delete.Path, notification.Zxid);
        else if (request is Request.Read read && FirstOf(notification.Bytes) is { } first)
        {
            locks.Evicting($"{read.Path}/{first}");
            Ask(new Request.Delete($"{read.Path}/{first}", -1));
        }
    }

    /// <summary>Returns the child with the lowest sequence number.</summary>
    private static string? FirstOf(byte[] body)
    {
        var reader = new JuteReader(body);
        var names = new List<string>();
        foreach (var name in ChildrenReply.Read(ref reader, OpCode.GetChildren).Children)
            names.Add(Encoding.UTF8.GetString(name));
        return names.MinBy(static name => name[^Math.Min(10, name.Length)..], StringComparer.Ordinal);
    }
}
