using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

internal sealed partial class Expiry
{
    /// <summary>Checks that an established leader has exactly one timer for each session.</summary>
    /// <param name="sessions">The replicated sessions.</param>
    /// <param name="isLogApplied">Whether all entries that this leader has appended have been applied.</param>
    /// <param name="now">The current time.</param>
    public void CheckInvariants(Sessions sessions, bool isLogApplied, Instant now)
    {
        Invariant.Holds(_sessions == sessions);
        _deadlines.CheckInvariants();
        for (var row = 0; row < sessions.Rows; row++)
        {
            ref readonly var session = ref sessions.Peek(row);
            var timer = row < _timers.Length ? _timers[row] : default;
            var checkAt = _deadlines.Of(row);
            Invariant.Holds(timer.Id == session.Id);
            if (session.Id == SessionId.None)
                Invariant.Holds(checkAt == Instant.Never);
            else if (timer.IsClosing)
                Invariant.Holds(checkAt != Instant.Never || !isLogApplied);
            else
            {
                Invariant.Holds(timer.Touched <= now && checkAt <= Instant.Later(timer.ExpiresAt, timer.PostponedUntil));
                CheckTimer(timer, session, isLogApplied);
            }
        }
    }

    public void CheckBaseline() => Invariant.Holds(_deadlines.Count == 0);

    private static void CheckTimer(in Timer timer, in Session session, bool isLogApplied)
    {
        Invariant.Holds(timer.GrantedMilliseconds == session.TimeoutMilliseconds && timer.TimeoutMilliseconds >= timer.GrantedMilliseconds);
        Invariant.Holds(timer.Postponements <= PostponementsMax);
        if (isLogApplied)
            Invariant.Holds(timer.IsLogged == (session.SilentMilliseconds > 0) && timer.Postponements == session.Postponements);
    }
}
