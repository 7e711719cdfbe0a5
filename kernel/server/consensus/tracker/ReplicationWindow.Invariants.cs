namespace Quorate.Kernel.Consensus;

internal sealed partial class ReplicationWindow
{
    public void CheckInvariants()
    {
        Invariant.Holds(_floor <= Bytes && Bytes <= Math.Max(InitialBytes, limits.InflightBytes));
        Invariant.Holds(FrameBytes <= Bytes && FrameBytes <= limits.PeerFrameBytes);
    }
}
