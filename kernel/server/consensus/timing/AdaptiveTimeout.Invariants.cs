namespace Quorate.Kernel.Consensus;

internal sealed partial class AdaptiveTimeout
{
    public void CheckInvariants(Instant now)
    {
        var needed = Math.Max(_needed.Ticks, _neededBefore.Ticks);
        Invariant.Holds(Value.Ticks == Math.Clamp(needed, settings.ElectionTimeout.Ticks, settings.ElectionTimeoutMax.Ticks));
        Invariant.Holds(_windowEnd <= now + Window);
    }
}
