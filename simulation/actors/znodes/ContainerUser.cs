namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that empties nested container znodes, and then writes to them or recreates them. These writes race with the leader's cleanup of
/// empty containers.
/// </summary>
internal sealed class ContainerUser(ClientPlan plan, IActorPorts ports) : ProtocolClient(plan, ports)
{
    public const string Name = "containers";

    private const string Outer = "/jobs", Inner = "/jobs/nightly", Child = "/jobs/nightly/lock";

    private bool _hasEmptied;

    protected override void Act()
    {
        Ping(Plan.ThinkTime);
        if (Unanswered > 0)
            return;
        if (_hasEmptied)
            UseAgain();
        else
            LeaveEmpty();
        _hasEmptied = !_hasEmptied;
    }

    private void LeaveEmpty()
    {
        Create(Outer);
        Create(Inner);
        SendRequest(new Request.SetData(Inner, []));
        Create(Child);
        SendRequest(new Request.Delete(Child));
    }

    private void UseAgain()
    {
        if (Ports.Random.Below(2) == 0)
        {
            SendRequest(new Request.SetData(Inner, [1]));
            return;
        }
        SendRequest(new Request.Delete(Inner));
        Create(Inner);
    }

    private void Create(string path) =>
        SendRequest(new Request.Create(OpCode.CreateContainer, path, [2], Acl.Open, (int)ZnodeKind.Container));
}
