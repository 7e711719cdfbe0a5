namespace Quorate.Simulation.Timelines;

/// <summary>An action on a resource, with its send and arrival times.</summary>
internal sealed record TimedAct(string Resource, string Who, long? Token, bool MayAct, string What, TrueTime Sent, bool IsDelayed)
{
    /// <summary>When the action arrived; <see cref="TrueTime.Never"/> while it is on its way.</summary>
    public TrueTime Arrived { get; set; } = TrueTime.Never;

    public bool IsAccepted { get; set; }

    /// <summary>Whether the action was lost on its way. Then <see cref="Arrived"/> says when it would have arrived.</summary>
    public bool IsLost { get; set; }

    /// <summary>Whether the action is omitted as context for other actions in a report, such as a transaction rollback.</summary>
    public bool IsRoutine { get; set; }

    /// <summary>Text appended to the report's line about the arrival, such as the reason for a rejection.</summary>
    public string Remark { get; set; } = "";
}

/// <summary>The first action that has violated a checker of its resource, with the name and the finding of that checker.</summary>
internal sealed record StaleAct(string Name, string Text, TrueTime At, TimedAct Act);
