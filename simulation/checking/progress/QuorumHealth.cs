namespace Quorate.Simulation;

/// <summary>
/// The simulator's view of cluster health: which voters form a healthy majority, and which members a working leader can reach. Members
/// count only if they are connected in both directions and their disks run at full speed. In scenarios that change the membership, any
/// server may be a voter, so a majority requires all servers except the <see cref="AbsentServers"/>.
/// </summary>
internal sealed class QuorumHealth(World world)
{
    /// <summary>The highest frame loss rate, in parts per million, at which the cluster is still required to make progress.</summary>
    private const int LossMax = 1000;

    private uint _majority;   // the majority as a bit mask by node; 0 if there is none
    private UInt128 _led;     // a working leader and the members that it can reach, as a bit mask
    private TimeSpan _ledBefore;

    /// <summary>
    /// The time since which the same majority has been healthy, or <c>TrueTime.Never</c> if there is no healthy majority.
    /// </summary>
    public TrueTime Since { get; private set; } = TrueTime.Never;

    public TrueTime ElectedAt { get; set; }

    /// <summary>When the set of members that a working leader can reach last changed.</summary>
    public TrueTime ChangedAt { get; private set; }

    /// <summary>
    /// The total time for which the cluster has had a working leader. It stops advancing while there is none, but is never reset.
    /// </summary>
    public TimeSpan LedTime => _ledBefore + (_led == 0 ? TimeSpan.Zero : world.Now - ChangedAt);

    /// <summary>
    /// Returns whether the given member is the working leader (a healthy leader that can reach a majority) or is connected to it.
    /// </summary>
    public bool IsLed(MemberComputer member) => (_led >> member.Node & 1) != 0;

    /// <summary>Returns whether a member belongs to the healthy majority.</summary>
    public bool IsInMajority(MemberComputer member) => (_majority >> member.Node & 1) != 0;

    private bool IsProgressPossible =>
        (world.Scenario.Network.Loss <= LossMax || world.Phase >= Phase.Calm) && world.FaultAtlas.Loss is null;

    /// <summary>Recomputes the healthy majority. Call it after any change to a member, role, disk or link.</summary>
    public void Update()
    {
        var connected = ConnectedVoters();
        if (FindLed(connected.Length) is var led && led != _led)
            (_ledBefore, _led, ChangedAt) = (LedTime, led, world.Now);
        if (IsMajority(_majority, connected.Length) && IsFullyConnected(_majority, connected))
            return;
        _majority = FindMajority(connected);
        Since = _majority != 0 ? world.Now : TrueTime.Never;
    }

    /// <summary>
    /// Returns a bit mask of the working leader and the members that it can reach, or 0 if they are not a majority. Members with an enabled
    /// failpoint are excluded, because a failpoint can delay a member indefinitely.
    /// </summary>
    private UInt128 FindLed(int voters)
    {
        if (world.Leader is not { Switches.IsAnyEnabled: false } leader || !CanVote(leader) || !IsProgressPossible)
            return 0;
        if (world.StoppedWrites.HaveStopped)
            return 0;   // once writes are stopped, no leader may serve clients or expire sessions, so none counts as working
        if (world.TakeoverRule?.IsUndecided == true)
            return 0;   // nor may a leader do so before the members have agreed on one of their differing imports
        var led = UInt128.One << leader.Node;
        foreach (var member in world.Members)
            if (member != leader && CanVote(member) && !member.Switches.IsAnyEnabled && world.Network.IsClear(leader.Node, member.Node)
                && world.Network.Between(leader.Node, member.Node).IsUp)
                led |= UInt128.One << member.Node;
        return IsMajority((uint)(led & ((UInt128.One << voters) - 1)), voters) ? led : 0;
    }

    private bool IsMajority(uint group, int voters) =>
        group != 0 && BitOperations.PopCount(group) > (world.Scenario.ChangesMembers ? voters - Unneeded - 1 : voters / 2);

    private int Unneeded => Outsiders + world.AbsentServers.Count;

    /// <summary>
    /// The number of servers that no quorum needs, because neither their own configuration file nor their stored membership lists them.
    /// Servers whose disk was wiped are not counted.
    /// </summary>
    private int Outsiders =>
        world.Orchestrator is { } orchestrator ? world.Members.Count(member => orchestrator.HasNoLine(member) && !member.IsWiped) : 0;

    /// <summary>Returns, for each voter, a bit mask of the healthy voters that it can reach. An unhealthy voter's mask is 0.</summary>
    private uint[] ConnectedVoters()
    {
        var voters = world.Scenario.ChangesMembers ? world.Scenario.Servers : world.Scenario.Members;
        var connected = new uint[voters];
        if (!IsProgressPossible)
            return connected;
        for (var a = 0; a < voters; a++)
            for (var b = 0; b < voters && CanVote(world.Members[a]); b++)
                if (a == b || (CanVote(world.Members[b]) && world.Network.IsClear(a, b)))
                    connected[a] |= 1u << b;
        return connected;
    }

    /// <summary>Returns whether a member can help to commit. A member that is far behind cannot help until it has caught up.</summary>
    private bool CanVote(MemberComputer member) => member.IsHealthy && !member.IsFarBehind && !world.FaultAtlas.MayNotKnowLoss(member);

    private static bool IsFullyConnected(uint group, uint[] connected)
    {
        for (var rest = group; rest != 0; rest &= rest - 1)
            if ((connected[BitOperations.TrailingZeroCount(rest)] & group) != group)
                return false;
        return true;
    }

    /// <summary>
    /// Finds a fully connected majority by repeatedly dropping the voter with the fewest connections. Returns it as a bit mask, or 0 if too
    /// few voters remain.
    /// </summary>
    private uint FindMajority(uint[] connected)
    {
        var group = 0u;
        for (var voter = 0; voter < connected.Length; voter++)
            group |= connected[voter] == 0 ? 0 : 1u << voter;
        while (IsMajority(group, connected.Length))
        {
            if (IsFullyConnected(group, connected))
                return group;
            var worst = -1;
            for (var voter = 0; voter < connected.Length; voter++)
                if ((group >> voter & 1) != 0
                    && (worst < 0 || BitOperations.PopCount(connected[voter] & group) < BitOperations.PopCount(connected[worst] & group)))
                    worst = voter;
            group &= ~(1u << worst);
        }
        return 0;
    }
}
