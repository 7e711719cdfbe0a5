namespace Quorate.Kernel.Frontend;

internal partial struct ConnectionStatistics
{
    public readonly void CheckInvariants()
    {
        Invariant.Holds(Served <= Sent);
        Invariant.Holds(0 <= MinLatency && MinLatency <= LastLatency && LastLatency <= MaxLatency);
        Invariant.Holds(Served * MinLatency <= TotalLatency && TotalLatency <= Served * MaxLatency && MaxLatency <= TotalLatency);
    }
}
