namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that announces workers as Curator's PersistentTtlNode does: each is a container with data and a TTL child. It lets the children
/// expire, and writes to some containers around that time. The container above each worker has data too, and must stay.
/// </summary>
internal sealed class TtlNodeOwner(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "ttl-nodes";

    private const int Pools = 3;

    protected override void Act()
    {
        Ping(Plan.ThinkTime);
        if (Unanswered > 0)
            return;
        var pool = $"/pool{Ports.Random.Below(Pools)}";
        var worker = $"{pool}/worker";
        if (Ports.Random.Below(3) > 0)
        {
            SendRequest(new Request.SetData(worker, [2]));
            return;
        }
        CreateAndSet(pool);
        CreateAndSet(worker);
        var ttl = (long)Plan.ThinkTime.TotalMilliseconds;
        SendRequest(new Request.Create(OpCode.CreateTtl, $"{worker}/touch", [], Acl.Open, (int)ZnodeKind.PersistentTtl, ttl));
    }

    private void CreateAndSet(string path)
    {
        SendRequest(new Request.Create(OpCode.CreateContainer, path, [], Acl.Open, (int)ZnodeKind.Container));
        SendRequest(new Request.SetData(path, [1]));
    }
}
