namespace Quorate.Simulation;

/// <summary>
/// Controls one member's failpoints. It tracks which rarely taken code branches the scenario's faults have forced on, and which faults are
/// waiting for a failpoint to trigger them.
/// </summary>
/// <remarks>This state persists across server restarts.</remarks>
internal sealed class FailpointSwitches(MemberComputer member)
{
    private readonly List<(Failpoint Point, Action Then)> _awaited = [];
    private readonly int[] _faults = new int[(int)Failpoints.FirstMoment];   // for each branch, the number of active faults that enable it
    private uint _enabled;
    private uint _taken;   // A bit mask of the branches taken since they were last enabled, so that each is counted only once per fault.

    /// <summary>When a failpoint last made the member start an election without a pre-vote.</summary>
    public TrueTime ForcedElectionAt { get; private set; }

    /// <summary>When a failpoint last cut short the member's work on a snapshot or on committed entries.</summary>
    public TrueTime SlowedAt { get; private set; }

    public bool IsAnyEnabled => _enabled != 0;

    /// <summary>Forces the server to take the given failpoint branch, starting with its next batch.</summary>
    public void Enable(Failpoint branch)
    {
        _faults[(int)branch]++;
        (_enabled, _taken) = (_enabled | Bit(branch), _taken & ~Bit(branch));
    }

    /// <summary>Stops forcing the given failpoint branch from the next batch on, unless another fault still enables it.</summary>
    public void Disable(Failpoint branch)
    {
        if (--_faults[(int)branch] == 0)
            _enabled &= ~Bit(branch);
    }

    /// <summary>Registers a callback that runs once, the next time the given failpoint fires.</summary>
    public void Await(Failpoint point, Action then) => _awaited.Add((point, then));

    /// <summary>Copies the set of enabled failpoints into the server's Raft instance. Called before each batch.</summary>
    public void Apply(Raft raft)
    {
        raft.Failpoints ??= new();
        raft.Failpoints.Enabled = _enabled;
        raft.Failpoints.HasRealCounter = member.World.HasRealCounter(raft.Term);
    }

    /// <summary>Counts the failpoints that have fired since the last call, and begins the faults that wait for them.</summary>
    public void Collect(Raft raft)
    {
        var failpoints = raft.Failpoints!;
        if ((failpoints.Fired & (Bit(Failpoint.SlowSnapshot) | Bit(Failpoint.SlowApply))) != 0)
            SlowedAt = member.World.Now;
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
