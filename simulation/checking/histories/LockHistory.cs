namespace Quorate.Simulation;

/// <summary>
/// Records in true time which locks and leaderships the clients claim to hold, and feeds the lock checkers. It also owns the simulated
/// resources that the locks protect, and delivers the holders' delayed actions to them.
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

    /// <summary>
    /// The resource that <c>NaiveJob</c> leaders act on. It ignores fencing tokens and is not checked, because these deliberately unsafe
    /// leaders are expected to overlap.
    /// </summary>
    public FencedResource Unprotected { get; }

    public NaiveLeaders NaiveLeaders { get; }

    public IEnumerable<FencedResource> Resources => _resources.Values.Append(Unprotected);

    /// <summary>Checks that an exclusive lock never has two holders at the same time.</summary>
    public LockExclusion Exclusion { get; }

    /// <summary>Checks that a lock holder stops acting after another client has deleted its znode.</summary>
    public LockRevocation Revocation { get; } = new();

    /// <summary>Checks that lock contenders do not set so many watches that they cause a thundering herd.</summary>
    public HerdEffect HerdEffect { get; } = new();

    /// <summary>Whether this world's sequential-znode counters start close to their maximum.</summary>
    public bool CountersMayEnd => _world.Scenario.FirstSequenceNumber != 0;

    /// <summary>The number of locks acquired and elections won.</summary>
    public long Acquisitions { get; private set; }

    /// <summary>
    /// The number of locks and leaderships that ended because the holder reached its fence, the deadline for relying on its session.
    /// </summary>
    public long Fenced { get; private set; }

    /// <summary>The number of lock holders' actions that the protected resources accepted.</summary>
    public long Acts { get; private set; }

    /// <summary>The number of lock holders' actions that the protected resources rejected.</summary>
    public long Refusals { get; private set; }

    /// <summary>The lock checkers that apply to this scenario. Fencing token order is always checked.</summary>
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
                if (_world.Scenario.ChecksStaleHolders)
                    yield return resource.StaleMaster;
            }
        }
    }

    /// <summary>
    /// The network node of a client that currently holds a lock or leadership, or null. Election leaders are preferred, then lock holders,
    /// then <c>NaiveJob</c> leaders.
    /// </summary>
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

    /// <summary>Ends the checks that assume bounded clock drift, after an added fault has taken a clock beyond that bound.</summary>
    public void LeaveDriftBound()
    {
        Exclusion.IsWithinBound = false;
        foreach (var resource in _resources.Values)
            resource.StaleMaster.Reported = null;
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

    /// <summary>Performs a holder's action on the protected resource, with no delay after the holder's check of its lease.</summary>
    public void Act(HeldLock held, bool mayAct) => _resources[held.Queue].Act(held.Owner, held.Token, mayAct, "");

    /// <summary>
    /// Performs a holder's action on the protected resource some time after the holder checked its lease, which may have ended since.
    /// </summary>
    public void ActLate(HeldLock held) => _resources[held.Queue].Act(held.Owner, held.Token, mayAct: true, "", isLate: true);

    /// <summary>Schedules a holder's action to reach the protected resource after the given delay.</summary>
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
