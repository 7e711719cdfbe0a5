namespace Quorate.Kernel.Consensus;

internal sealed partial class PauseMonitor
{
    public void CheckInvariants(Instant now)
    {
        Invariant.Holds(_late >= TimeSpan.Zero && _windowEnd <= now + Window);
        Invariant.Holds(_unreliable is >= UnreliableMin and <= UnreliableMax);
        if (IsLate)
            Invariant.Holds(IsUnreliable(now) && _unreliable > UnreliableMin);
    }
}
