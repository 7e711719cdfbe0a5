namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of token order: a resource never accepts an older fencing token after a newer one, however long a program was paused. Each
/// resource has its own checker.
/// </summary>
internal sealed class TokenOrder : Checker
{
    private Zxid _highest;

    /// <inheritdoc/>
    public override string Name => nameof(FencedResource);

    /// <summary>
    /// Checks that the given action, if the resource accepted it, has no older fencing token than any action accepted before.
    /// </summary>
    public void Acted(Act act)
    {
        if (!act.Accepted)
            return;
        if (act.Token < _highest)
            Report($"{act}, at {act.At}, and was accepted, although the newer token {_highest} had been accepted before.");
        _highest = act.Token > _highest ? act.Token : _highest;
    }
}
