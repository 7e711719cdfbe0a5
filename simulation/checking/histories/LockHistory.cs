namespace Quorate.Simulation;

/// <summary>
/// Records in true time which locks and leaderships the contenders claim to hold, and feeds the lock checkers. It also owns the protected
/// resources, and delays the actions that are sent to them.
/// </summary>
internal sealed class LockHistory : IEventTarget
{
    private readonly World _world;
    private readonly SortedDictionary<string, FencedResource> _resources = new(StringComparer.Ordinal);
    private readonly List<HeldLock> _inTransit = [];

    public LockHistory(World world)
    {
        _world = world;
        Exclusion = new(() => world.Now, world.Scenario.IsWithinBound);
        NaiveLeaders = new(world);
        Unprotected = new(NaiveJob.Path, () => world.Now, static _ => { }) { ComparesTokens = false };
        foreach (var workload in LockWorkload.All.Concat(LockWorkload.Special).DistinctBy(static workload => workload.Queue))
        {
            if (workload.HasResource)
                _resources.Add(workload.Queue, new(workload.Queue, () => world.Now, Acted));
            world.HistoryCheckers.Guarded.Watch(workload.GuardedPath, workload.HasOneWriter);
        }
    }

    /// <summary>The resource of naive jobs. It accepts all actions, and is not checked: these jobs are expected to overlap.</summary>
    public FencedResource Unprotected { get; }

    public NaiveLeaders NaiveLeaders { get; }

    public IEnumerable<FencedResource> Resources => _resources.Values.Append(Unprotected);

    /// <summary>The checker for two holders of an exclusive lock.</summary>
    public LockExclusion Exclusion { get; }

    /// <summary>The checker for holders whose znode was deleted by another client.</summary>
    public LockRevocation Revocation { get; } = new();

    /// <summary>The checker for the number of watches.</summary>
    public HerdEffect HerdEffect { get; } = new();

    /// <summary>Whether this world's sequential-znode counters start close to their maximum.</summary>
    public bool CountersMayEnd => _world.Scenario.FirstSequenceNumber != 0;

    /// <summary>The number of locks acquired and elections won.</summary>
    public long Acquisitions { get; private set; }

    /// <summary>The number of locks and leaderships that ended because the holder reached its fence.</summary>
    public long Fenced { get; private set; }

    /// <summary>The number of accepted actions.</summary>
    public long Acts { get; private set; }

    /// <summary>The number of refused actions.</summary>
    public long Refusals { get; private set; }

    /// <summary>
    /// The checkers that apply to this world. The stale leader check needs clocks within the assumed drift and no evictions, because a
    /// holder always learns late that its znode was deleted. Token order is always checked.
    /// </summary>
    public IEnumerable<Checker> ActiveCheckers
    {
        get
        {
            yield return Exclusion;
            yield return Revocation;
            yield return HerdEffect;
            foreach (var resource in _resources.Values)
            {
                yield return resource.TokenOrder;
                if (_world.Scenario.IsWithinBound && !_world.Scenario.HasEvictions)
                    yield return resource.StaleMaster;
            }
        }
    }

    /// <summary>The node of a client that holds a lock or leadership and may act, or null. Leaders come first, naive ones last.</summary>
    public int? Holder
    {
        get
        {
            var held = Exclusion.Holds.FirstOrDefault(held => held.MayAct(_world.Now) && held.Queue == LockWorkload.All[0].Queue)
                ?? Exclusion.Holds.FirstOrDefault(held => held.MayAct(_world.Now))
                ?? NaiveLeaders.Newest;
            return held is null ? null : NodeOf(held.Owner);
        }
    }

    /// <summary>Forgets the locks of a program whose process has exited.</summary>
    public void ProgramEnded(string who)
    {
        NaiveLeaders.Ended(who, reason: null);
        foreach (var held in Exclusion.Holds.Where(held => held.Owner == who).ToList())
        {
            _world.DiagramData?.Ended(held, reason: null);
            Exclusion.Ended(held);
        }
    }

    /// <summary>Records that a client has acquired a lock or leadership.</summary>
    public void Acquired(HeldLock held)
    {
        Acquisitions++;
        Log(held.Owner, $"{held}: acquired");
        _world.DiagramData?.LockAcquired(NodeOf(held.Owner), held);
        Exclusion.Acquired(held);
    }

    /// <summary>Records that a client has lost or released a lock or leadership.</summary>
    public void Ended(HeldLock held, LeaseEndReason reason)
    {
        Fenced += reason == LeaseEndReason.Fenced ? 1 : 0;
        Log(held.Owner, $"{held}: ended, {reason}");
        _world.DiagramData?.Ended(held, reason);
        Exclusion.Ended(held);
    }

    /// <summary>Records that a client is about to delete the znode of another client.</summary>
    public void Evicting(string znode) => Exclusion.Evicted(znode);

    /// <summary>Acts on the resource in the same event in which the holder checks that it may.</summary>
    public void Act(HeldLock held, bool mayAct) => _resources[held.Queue].Act(held.Owner, held.Token, mayAct, "");

    /// <summary>Acts on the resource some time after the holder checked that it may.</summary>
    public void ActLate(HeldLock held) => _resources[held.Queue].Act(held.Owner, held.Token, mayAct: true, "", isLate: true);

    /// <summary>Sends an action that arrives after a delay.</summary>
    public void Send(HeldLock held, TimeSpan takes)
    {
        _inTransit.Add(held);
        _world.Events.Add(_world.Now + takes, this, 0, (ulong)_inTransit.Count - 1);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes) => ActLate(_inTransit[(int)subject]);

    private void Acted(Act act)
    {
        (Acts, Refusals) = act.Accepted ? (Acts + 1, Refusals) : (Acts, Refusals + 1);
        if (!act.Accepted)
            Log(act.Who, act.ToString());
    }

    private void Log(string who, string text)
    {
        _world.Checkers.Write(text);
        _world.DiagramData?.AddNote(NodeOf(who), text);
    }

    public int NodeOf(string who) => _world.Actors.First(actor => actor.Name == who).Node;
}
