namespace Quorate.Simulation.Timelines;

/// <summary>An action on a resource, with its send and arrival times.</summary>
internal sealed record TimedAct(string Resource, string Who, long? Token, bool MayAct, string What, TrueTime Sent, bool IsDelayed)
{
    /// <summary>When the action arrived; <see cref="TrueTime.Never"/> while it is on its way.</summary>
    public TrueTime Arrived { get; set; } = TrueTime.Never;

    public bool IsAccepted { get; set; }

    /// <summary>Whether the action was lost on its way. Then <see cref="Arrived"/> says when it would have arrived.</summary>
    public bool IsLost { get; set; }

    /// <summary>
    /// Whether this is an uninteresting action, such as a transaction rollback, that a report omits when it lists the actions leading up to
    /// a failure.
    /// </summary>
    public bool IsRoutine { get; set; }

    /// <summary>Text appended to the report's line about the arrival, such as the reason for a rejection.</summary>
    public string Remark { get; set; } = "";
}

/// <summary>
/// The first action that violated a resource's mutual exclusion or fencing token order, with the name and message of the checker that
/// reported it.
/// </summary>
internal sealed record StaleAct(string Name, string Text, TrueTime At, TimedAct Act);
