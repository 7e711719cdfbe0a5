using System.Text;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;
using Fate = Quorate.Kernel.Clients.RequestOutcome;
using Request = Quorate.Simulation.Histories.Request;

namespace Quorate.Simulation.Actors;

/// <summary>
/// Deletes znodes of other clients without notice: sometimes the first in a queue, which mostly holds the lock, or an instance of a
/// service.
/// </summary>
internal sealed class Evictor(ClientPlan plan, IActorPorts ports, LockHistory locks, ClientSettings settings) : ClientActor(ports)
{
    /// <summary>The name of the workload.</summary>
    public const string Name = "evictor";

    private static readonly string[] Queues = [.. LockWorkload.All.Select(static workload => workload.Queue), Registrant.Service];

    private Instant _nextStep;

    public override Instant NextDeadline => Instant.Earlier(Driver.NextDeadline, IsFinishing ? Instant.Never : _nextStep);

    public override bool IsFinished => IsFinishing && Unanswered == 0;

    public override void Start()
    {
        Driver.Begin(settings);
        Wait();
    }

    public override void Tick()
    {
        Driver.Tick();
        if (_nextStep <= Now && !IsFinishing)
        {
            Wait();
            Ask(new Request.Read(OpCode.GetChildren, Queues[(int)Ports.Random.Below((ulong)Queues.Length)]));
        }
        Continue();
    }

    protected override void Continue()
    {
        if (Driver.IsOver)
            Driver.Begin(settings);
    }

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

    private void Wait() => _nextStep = Now + Ports.Random.Between(TimeSpan.Zero, 2 * plan.ThinkTime);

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
