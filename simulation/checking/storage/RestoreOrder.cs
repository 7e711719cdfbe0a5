namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that zxids after a restore or import exceed all zxids of the previous cluster, so that fencing tokens keep increasing.
/// </summary>
internal sealed class RestoreOrder : Checker
{
    private Zxid _highest;
    private Zxid? _former;

    /// <inheritdoc/>
    public override void CutOver(LogIndex start, bool losesWrites) => _former = _highest;

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Zxid <= _former)
            Report($"Member {member} is at zxid {entry.Zxid}, but a previous cluster had reached {_former}.");
        _highest = entry.Zxid > _highest ? entry.Zxid : _highest;
    }
}
