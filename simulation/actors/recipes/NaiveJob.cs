namespace Quorate.Simulation.Actors;

/// <summary>
/// A batch job whose leader election has a common mistake (stale-master.md#what-a-naive-client-does). It leads once it owns an ephemeral
/// znode, and stops only when a server tells it that it has lost the znode or its session. It therefore keeps acting as leader while it is
/// partitioned.
/// </summary>
internal sealed class NaiveJob(ClientPlan plan, IActorPorts ports, ClientSettings settings, LockHistory history)
    : PeriodicClient(plan, ports, settings)
{
    public const string Name = "naive";

    /// <summary>The znode of the leader.</summary>
    public const string Path = "/naive-leader";

    private Stat? _watched;

    private string ClientName => $"client {Plan.Number}";

    private bool Leads => _watched is { } znode && znode.EphemeralOwner == Driver.Client!.Session;

    public override ActorStatus StatusAt(Instant now) =>
        new(Leads ? Activity.Holding : IsConnected ? Activity.Waiting : Activity.Connecting);

    protected override void Step()
    {
        if (Leads)
            history.Unprotected.Act(ClientName, _watched!.Value.Czxid, mayAct: true, "");
        else if (_watched is null && IsConnected && Unanswered == 0)
        {
            Ask(new Request.Create(OpCode.Create, Path, null, Acl.Open, (int)ZnodeKind.Ephemeral));
            Ask(new Request.Read(OpCode.Exists, Path, Watch: true));
        }
    }

    protected override void Notified(ClientNotification notification)
    {
        if (notification.Kind != ClientEffectKind.Event && !Driver.IsOver)
            return;
        _watched = null;
        history.NaiveLeaders.Ended(ClientName, Driver.IsOver ? LeaseEndReason.SessionOver : LeaseEndReason.Deleted);
    }

    protected override void Answered(Request request, ClientNotification notification)
    {
        if (request is not Request.Read || notification is not { Outcome: Fate.Answered, Error: ErrorCode.Ok })
            return;
        var reader = new JuteReader(notification.Bytes);
        _watched = Stat.Read(ref reader);
        if (Leads)
            history.NaiveLeaders.Elected(ClientName, _watched.Value.Czxid);
    }
}
