namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker for stale leaders. A program acts on a resource only before its own fence, and no program acts with an older token after
/// another has acted with a newer one, even if the resource would refuse it. Each resource has its own checker.
/// </summary>
/// <remarks>
/// Actions are compared in true time. Delayed actions are left to the fencing token. The property holds under all pauses and partitions, as
/// long as the clock drift stays within the bound that clients assume.
/// </remarks>
internal sealed class StaleMaster : Checker
{
    private Act? _newest;

    /// <summary>Checks an action, accepted or refused.</summary>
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
