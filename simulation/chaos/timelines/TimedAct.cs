namespace Quorate.Simulation.Timelines;

/// <summary>An action from the decision of its program to its arrival at the resource.</summary>
internal sealed record TimedAct(string Resource, string Who, long? Token, bool MayAct, string What, TrueTime Sent, bool IsDelayed)
{
    /// <summary>When the action arrived; <see cref="TrueTime.Never"/> while it is on its way.</summary>
    public TrueTime Arrived { get; set; } = TrueTime.Never;

    public bool IsAccepted { get; set; }

    /// <summary>Whether the action was lost on its way. Then <see cref="Arrived"/> says when it would have arrived.</summary>
    public bool IsLost { get; set; }

    /// <summary>Whether the action explains no other action, as the rollback of a transaction does not.</summary>
    public bool IsRoutine { get; set; }

    /// <summary>The end of the sentence about the arrival, such as the reason for a refusal.</summary>
    public string Remark { get; set; } = "";
}

/// <summary>The first action that has violated a checker of its resource, with the name and the finding of that checker.</summary>
internal sealed record StaleAct(string Name, string Text, TrueTime At, TimedAct Act);
