namespace Quorate.Kernel.Members;

internal sealed partial class LeaderlessMode
{
    /// <summary>
    /// Checks that a leaderless member keeps clients waiting only until a deadline, and that a serving member does not reject them.
    /// </summary>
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
