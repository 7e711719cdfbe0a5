namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of zxid order. Along the entries that a member applies, indexes increase by one, and zxids do not decrease. A new epoch
/// begins with counter 0. Within an epoch the counter grows by at most one per entry and stays below its limit
/// (kernel/docs/design/proposals.md#counter-rollover). Timestamps never decrease, except in a single jump of more than 20 minutes
/// (kernel/docs/design/statemachine.md#leader-time).
/// </summary>
/// <param name="counterLimitOf">Returns the counter value at which a term ends; null for the real counter.</param>
internal sealed class ZxidOrder(Func<Term, uint>? counterLimitOf = null) : Checker
{
    private const long WaitMillisecondsMax = 20 * 60_000;

    private readonly Dictionary<ServerId, (LogIndex Index, Zxid Zxid, WallTime Time)> _last = [];

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        var (index, zxid) = (entry.Index, entry.Zxid);
        if (_last.TryGetValue(member, out var last))
        {
            if (index != last.Index.Next)
                Report($"Member {member} applied entry {index} after entry {last.Index}.");
            if (zxid < last.Zxid)
                Report($"Member {member} is at zxid {zxid} after {last.Zxid} (entry {index}).");
            else if (zxid.Epoch != last.Zxid.Epoch ? zxid.Counter != 0 : zxid.Counter - last.Zxid.Counter > 1)
                Report($"Member {member} went from zxid {last.Zxid} to {zxid} by one entry ({index}).");
            if (last.Time.Milliseconds - entry.Time.Milliseconds is > 0 and <= WaitMillisecondsMax)
                Report($"Entry {index} has the time {entry.Time.Milliseconds} ms, and the one before it {last.Time.Milliseconds} ms.");
        }
        var counterLimit = counterLimitOf?.Invoke(zxid.Epoch) ?? uint.MaxValue;
        if (zxid.Counter >= counterLimit)
            Report($"Entry {index} has zxid {zxid}, but a term must end before its counter reaches {counterLimit}.");
        _last[member] = (index, zxid, entry.Time);
    }

    /// <inheritdoc/>
    public override void Imported(ServerId member, LogIndex index, Zxid zxid, Digest digest) => _last[member] = (index, zxid, default);

    /// <inheritdoc/>
    public override void DiscardedImport(ServerId member) => _last.Remove(member);

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        if (_last.TryGetValue(member, out var last) && zxid < last.Zxid)
            Report($"Member {member} installed a snapshot at zxid {zxid} although it was at {last.Zxid}.");
        _last[member] = (index, zxid, default);
    }

    /// <summary>Forgets the member's last applied entry, because a restarted member may resume applying from an earlier index.</summary>
    public override void Started(ServerId member) => _last.Remove(member);
}
