namespace Quorate.Simulation;

/// <summary>
/// Tracks the <c>NaiveJob</c> clients that believe that they are the leader. These clients are deliberately unsafe, so overlapping
/// leaderships are counted but not reported as violations.
/// </summary>
internal sealed class NaiveLeaders(World world)
{
    private readonly List<HeldLock> _leaders = [];

    /// <summary>
    /// The number of pairs of leaderships that overlapped in time. A paused leader counts, because it acts as soon as it resumes.
    /// </summary>
    public int Overlaps { get; private set; }

    /// <summary>The most recently elected leader, or null.</summary>
    public HeldLock? Newest => _leaders.MaxBy(static leader => leader.Token.Value);

    public void Elected(string who, Zxid token)
    {
        var leader = new HeldLock(NaiveJob.Path, who, NaiveJob.Path, token, LockSharing.Exclusive, Places: 1) { MayAct = static _ => true };
        Overlaps += _leaders.Count;
        _leaders.Add(leader);
        world.DiagramData?.LockAcquired(world.LockHistory.NodeOf(who), leader);
    }

    /// <summary>Ends a client's leadership, if it has one. The reason is null if its process has exited.</summary>
    public void Ended(string who, LeaseEndReason? reason)
    {
        if (_leaders.Find(leader => leader.Owner == who) is not { } ended)
            return;
        _leaders.Remove(ended);
        world.DiagramData?.Ended(ended, reason);
    }
}
