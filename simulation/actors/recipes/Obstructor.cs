using static Quorate.Simulation.Actors.RequestGenerator;

namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that interferes with the znodes of lock recipes. It deletes empty lock directories, and adds children that belong to no
/// contender. It also recreates lock directories and their parent as ephemeral znodes, under which contenders cannot create children. All
/// its znodes are deleted when its session ends.
/// </summary>
internal sealed class Obstructor(ClientPlan plan, IActorPorts ports, ClientSettings settings) : PeriodicClient(plan, ports, settings)
{
    public const string Name = "obstructor";

    private bool _hasZnodes;

    protected override void Step()
    {
        if (Unanswered > 0)
            return;
        var queue = Any<LockWorkload>(Ports.Random, [.. LockWorkload.All]).Queue;
        if (Ports.Random.Below(12) == 0)
            CloseSession();
        else
            Replace(Any(Ports.Random, PathRules.Parent(queue), queue, $"{queue}/{ForeignName()}"));
    }

    protected override void Continue()
    {
        if (IsFinishing && _hasZnodes)
            CloseSession();
        base.Continue();
    }

    protected override void Answered(Request request, ClientNotification notification) { }

    private string ForeignName() =>
        Any(Ports.Random, "latch-", "lock-", "__lock__", "lease-") + Any(Ports.Random, "1", "not-digits", "000000000x");

    private void Replace(string path)
    {
        _hasZnodes = true;
        Ask(new Request.Delete(path));
        Ask(new Request.Create(OpCode.Create, path, null, Acl.Open, (int)ZnodeKind.Ephemeral));
    }

    private void CloseSession()
    {
        _hasZnodes = false;
        Ask(new Request.Plain(OpCode.CloseSession));
    }
}
