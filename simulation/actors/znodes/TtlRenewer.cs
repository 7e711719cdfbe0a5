namespace Quorate.Simulation.Actors;

/// <summary>A client that renews a TTL znode just too late, so that its writes race with the leader's deletion.</summary>
internal sealed class TtlRenewer(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "renewer";

    private const string Path = "/renewed";

    protected override void Act()
    {
        Ping(Plan.ThinkTime);
        if (Unanswered > 0)
            return;
        var ttl = (long)Plan.ThinkTime.TotalMilliseconds * 3 / 4;
        SendRequest(new Request.Create(OpCode.CreateTtl, Path, [], Acl.Open, (int)ZnodeKind.PersistentTtl, ttl));
        SendRequest(new Request.SetData(Path, []));
    }
}
