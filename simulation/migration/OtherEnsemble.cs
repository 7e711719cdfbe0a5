namespace Quorate.Simulation;

/// <summary>
/// A second cluster with the same server ids and addresses as the main cluster, and with its own client and checkers. Faults connect its
/// members ("strangers") to the main cluster's members.
/// </summary>
internal sealed class OtherEnsemble
{
    private readonly World _world;
    private readonly Dictionary<(int Stranger, int Member), int> _faults = [];   // active faults per pair of nodes

    public OtherEnsemble(World world)
    {
        var (own, settings) = (world.Scenario, world.Scenario.Settings);
        _world = world;
        World = new(
            new()
            {
                Seed = own.Choice("other ensemble").Next(),
                Members = own.Members,
                Observers = own.Observers,
                HasAuditLog = own.HasAuditLog,
                Settings = new() { ElectionTimeout = settings.ElectionTimeout, HeartbeatInterval = settings.HeartbeatInterval },
                ZooKeeper = own.OtherZooKeeper,
                Clients = [new() { Number = 1, Workload = Writer.Name, ThinkTime = TimeSpan.FromMilliseconds(100) }],
            },
            host: world);
    }

    public World World { get; }

    /// <summary>
    /// Begins or ends a wrong-address fault: a member is connected to the other cluster's server instead of its peer with that id.
    /// </summary>
    /// <remarks>
    /// The other cluster's leadership is moved to the wrongly connected server, because a foreign leader can do the most harm.
    /// </remarks>
    public void Misdirect(int stranger, int member, bool isOn)
    {
        if (stranger >= World.Members.Length || member >= World.Members.Length)
            return;   // one of the nodes is a spare, which has no counterpart in the other cluster
        SwitchLink(stranger, member, isOn);
        if (isOn)
            World.Leader?.Ask(OperatorRequest.MoveLeadership, World.Members[stranger].Id.Value);
    }

    /// <summary>
    /// Begins or ends a fault in which the given member runs on another cluster's disk. To simulate that, the member is stopped, and the
    /// other cluster's server with the same id takes over its network links.
    /// </summary>
    public void Swap(MemberComputer member, bool isOn)
    {
        if (member.Node >= World.Members.Length)
            return;
        var stranger = World.Members[member.Node];
        stranger.ForceDown(mode: null);
        if (isOn)
            member.ForceDown(mode: null);
        foreach (var other in World.Members.Where(other => other != stranger))
            SwitchLink(stranger.Node, other.Node, isOn);
        if (!isOn)
            member.AllowUp();
        stranger.AllowUp();
    }

    private void SwitchLink(int stranger, int member, bool isOn)
    {
        var active = _faults[(stranger, member)] = _faults.GetValueOrDefault((stranger, member)) + (isOn ? 1 : -1);
        if (isOn && active == 1)
        {
            var link = new PeerLink(_world, _world.Network, member, stranger, World);
            _world.Network.Divert(member, stranger, link);
            World.Network.Divert(stranger, member, link);
            link.Began();
        }
        else if (active == 0)
        {
            _world.Network.EndDiversion(member, stranger);
            World.Network.EndDiversion(stranger, member);
        }
        World.QuorumHealth.Update();
    }
}
