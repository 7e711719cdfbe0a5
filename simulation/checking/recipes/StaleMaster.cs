namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that no stale leader or lock holder acts on a protected resource. A program may act only while its lease is valid. No program may
/// act with an older fencing token after another has acted with a newer one, even if the resource would reject the action. Each resource
/// has its own checker.
/// </summary>
/// <remarks>
/// Actions are compared in true time. Actions that are delayed after the lease check are exempt, because only the fencing token can stop
/// them. The property holds under all pauses and partitions, as long as clock drift stays within the bound that clients assume.
/// </remarks>
internal sealed class StaleMaster : Checker
{
    private Act? _newest;

    /// <summary>Checks that the given action did not come from a stale holder, whether or not the resource accepted it.</summary>
    public void Acted(Act act)
    {
        if (act.IsLate)
            return;
        if (!act.MayAct)
            Report($"{act}, at {act.At}, although its lease had ended.");
        else if (_newest is { } newest && act.Token < newest.Token)
            Report($"Two clients act on {act.Resource}: {act.Who} with token {act.Token} at {act.At}, " +
                $"after {newest.Who} had acted with the newer token {newest.Token} at {newest.At}.");
        else if (_newest is { } same && act.Token == same.Token && act.Who != same.Who)
            Report($"Two clients act on {act.Resource} with token {act.Token}: {same.Who} at {same.At}, and {act.Who} at {act.At}.");
        if (_newest is null || act.Token >= _newest.Token)
            _newest = act;
    }
}
