namespace Quorate;

public sealed partial class QuorateSession
{
    /// <summary>Checks the kernel's session and contenders. Only the simulator calls it, while the event loop is idle.</summary>
    internal void CheckInvariants()
    {
        _client.CheckInvariants();
        _runs.CheckInvariants(static run => run.Contender);
    }
}
