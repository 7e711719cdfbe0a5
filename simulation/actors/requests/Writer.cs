namespace Quorate.Simulation.Actors;

/// <summary>A client that repeatedly writes to its own znode, and counts the acknowledged writes.</summary>
internal sealed class Writer(ClientPlan plan, IActorPorts ports, ClientSettings settings, WorkloadProgress progress)
    : PeriodicClient(plan, ports, settings)
{
    public const string Name = "writer";

    /// <summary>The number of steps without a confirmed write after which the writer counts as stalled.</summary>
    private const int StallSteps = 2;

    private bool _exists;
    private Instant _stallsAt;

    public override ActorStatus StatusAt(Instant now) =>
        new(now < _stallsAt ? Activity.Working : Activity.Stalled) { Confirmed = progress.Step };

    protected override void Step()
    {
        var path = $"/counter-{Plan.Number}";
        if (IsConnected && Unanswered == 0)
            Ask(_exists ? new Request.SetData(path, []) : new Request.Create(OpCode.Create, path, null, Acl.Open));
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (notification is not { Outcome: Fate.Answered, Error: ErrorCode.Ok or ErrorCode.NodeExists })
            return;
        progress.Step += _exists ? 1 : 0;
        (_exists, _stallsAt) = (true, Now + StallSteps * Plan.ThinkTime);
    }
}
