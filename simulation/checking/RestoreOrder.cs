using Quorate.Kernel;
using Quorate.Simulation.Times;

namespace Quorate.Simulation.Checking;

/// <summary>
/// The checker of a restored ensemble: its zxids and fencing tokens are greater than those of all ensembles before it, whichever backup
/// it started with (kernel/docs/design.md#cutover).
/// </summary>
/// <param name="world">The restored ensemble.</param>
/// <param name="former">The highest zxid of the ensembles before it.</param>
internal sealed class RestoreOrder(World world, Zxid former) : Checker
{
    /// <summary>The highest zxid so far, of this ensemble or a former one.</summary>
    public Zxid Highest => _last > former ? _last : former;

    private Zxid _last;

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Zxid <= former)
            Report($"Member {member} is at zxid {entry.Zxid}, but a former ensemble had reached {former}.");
        _last = entry.Zxid > _last ? entry.Zxid : _last;
    }

    /// <inheritdoc/>
    public override void Inspect(TrueTime now)
    {
        foreach (var held in world.LockHistory.Exclusion.Holds)
            if (held.Token <= former)
                Report($"{held} holds the lock, but a former ensemble had reached zxid {former}.");
    }
}
