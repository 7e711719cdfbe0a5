namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that registers workers as Curator's PersistentTtlNode does: each worker is a container znode with data and a TTL child. The
/// client lets the children expire, and writes to some containers around that time. Each worker's parent is also a container with data, and
/// must not be deleted along with the worker.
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
