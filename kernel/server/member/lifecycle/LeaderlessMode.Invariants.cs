namespace Quorate.Kernel.Members;

internal sealed partial class LeaderlessMode
{
    /// <summary>Checks that clients wait for a leader only until a deadline, and are not turned away once there is one.</summary>
    public void CheckInvariants()
    {
        var now = context.Now.Instant;
        if (lifecycle.IsServing)
            Invariant.Holds(!_isLeaderless && !RefusesClients && !lifecycle.IsReadOnly && Deadline == Instant.Never);
        else if (lifecycle.State is ServerState.Looking && !lifecycle.IsExcluded)
        {
            Invariant.Holds(_isLeaderless && now < Deadline && _lostLeaderAt <= now);
            Invariant.Holds(RefusesClients || Deadline <= _lostLeaderAt + _settings.LeaderlessTimeoutMax);
        }
        Invariant.Holds(!lifecycle.IsReadOnly || _settings.ReadOnlyMode);
    }
}
