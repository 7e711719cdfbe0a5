namespace Quorate.Simulation;

/// <summary>The failpoints of a member: the branches that faults have enabled, and the faults that wait for a failpoint.</summary>
/// <remarks>Both persist across server restarts.</remarks>
internal sealed class FailpointSwitches(MemberComputer member)
{
    private readonly List<(Failpoint Point, Action Then)> _awaited = [];
    private readonly int[] _faults = new int[(int)Failpoints.FirstMoment];   // the active faults of each branch
    private uint _enabled;
    private uint _taken;   // the branches that were taken since they were enabled; each counts once for each fault

    /// <summary>When a failpoint last made the member start an election without a pre-vote.</summary>
    public TrueTime ForcedElectionAt { get; private set; }

    public bool IsAnyEnabled => _enabled != 0;

    /// <summary>Enables a branch starting with the next batch.</summary>
    public void Enable(Failpoint branch)
    {
        _faults[(int)branch]++;
        (_enabled, _taken) = (_enabled | Bit(branch), _taken & ~Bit(branch));
    }

    /// <summary>Disables a branch from the next batch on, unless another fault still enables it.</summary>
    public void Disable(Failpoint branch)
    {
        if (--_faults[(int)branch] == 0)
            _enabled &= ~Bit(branch);
    }

    /// <summary>Calls a function once, when the failpoint fires next.</summary>
    public void Await(Failpoint point, Action then) => _awaited.Add((point, then));

    /// <summary>Passes the enabled branches to the server, before a batch.</summary>
    public void Apply(Raft raft) => (raft.Failpoints ??= new()).Enabled = _enabled;

    /// <summary>Counts the failpoints that have fired since the last call, and begins the faults that wait for them.</summary>
    public void Collect(Raft raft)
    {
        var failpoints = raft.Failpoints!;
        for (var fired = failpoints.Fired & ~_taken; fired != 0; fired &= fired - 1)
            Fired((Failpoint)BitOperations.TrailingZeroCount(fired));
        failpoints.Fired = 0;
    }

    private void Fired(Failpoint point)
    {
        member.World.Counts.Fired(point);
        if (point == Failpoint.CampaignNow)
            ForcedElectionAt = member.World.Now;
        if (point < Failpoints.FirstMoment)
        {
            _taken |= Bit(point);
            member.World.Counts.Fired(FaultClass.RareBranch);
            member.World.Checkers.Write($"{member.Name} takes the branch {ScenarioValueText.Name(point)}.", member.Id);
            if (point >= Failpoints.FirstSingle)
                _enabled &= ~Bit(point);
        }
        var due = _awaited.FindAll(awaited => awaited.Point == point);
        _awaited.RemoveAll(awaited => awaited.Point == point);
        foreach (var (_, then) in due)
            then();
    }

    private static uint Bit(Failpoint point) => 1u << (int)point;
}
