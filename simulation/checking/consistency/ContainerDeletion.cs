namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that the leader deletes only eligible containers and TTL znodes (kernel/docs/semantics.md#containers-and-ttls). Both must be
/// childless. A container must not be one that is kept for its data, and must have had children or be older than <c>ContainerNeverUsed</c>.
/// A TTL znode must have expired.
/// </summary>
/// <remarks>
/// A container keeps data that was set, unless its last change is the expiry of a TTL child that left it empty. The model derives that from
/// zxids. <see cref="FinalTree"/> checks the converse: the leader keeps no other container.
/// The leader decides from its applied state, which lags the log, so it suffices that the znode was eligible at any earlier zxid of the
/// term.
/// </remarks>
internal sealed class ContainerDeletion(CommittedHistory history, ServiceRules rules) : CommittedHistoryChecker(history)
{
    internal override void EntryCommitted(CommittedEntry entry)
    {
        if (entry.Kind != CommandKind.DeleteUnused)
            return;

        // Start at the state just before this entry, which is normally one zxid back. While writes are stopped, the entry is skipped and
        // consumes no zxid, so entry.Zxid already names that state.
        var ownZxids = CommittedHistory.Model.WritesAreStopped ? 0u : 1u;
        for (var back = ownZxids; back <= Math.Min(entry.Zxid.Counter, 1 << 20); back++)
            if (CommittedHistory.Model.Find(entry.Path, new(entry.Zxid.Value - back)) is { Children.Count: 0, IsKeptContainer: false } znode
                && entry.Czxid == znode.Czxid && IsDue(znode, age: entry.Time.Milliseconds - znode.Mtime))
                return;
        Report($"Member {entry.Origin} deletes {entry.Path} in entry {entry.Index}, but it is no container or TTL znode that is due.");
    }

    private bool IsDue(Znode znode, long age)
    {
        if (znode.Kind == ZnodeKind.Ttl)
            return age > znode.Ttl;
        var wasUsed = znode.Creates > CommittedHistory.Model.FirstSequenceNumber;
        var unusedAgeMax = rules.Settings.ContainerNeverUsed.TotalMilliseconds;
        var isTooOld = unusedAgeMax > 0 && age > unusedAgeMax;
        return znode.Kind == ZnodeKind.Container && (wasUsed || isTooOld);
    }
}
