namespace Quorate.Simulation;

/// <summary>
/// Represents a program's attempt to access an external resource that a lock protects, and whether the resource accepted it.
/// </summary>
/// <param name="Resource">The name of the resource.</param>
/// <param name="Who">The name of the machine that performed the action.</param>
/// <param name="Token">The fencing token of the action.</param>
/// <param name="MayAct">Whether the program believed it was allowed to act.</param>
/// <param name="Accepted">Whether the resource accepted the action, because it had seen no newer token.</param>
/// <param name="What">A description of the action.</param>
/// <param name="At">The true time of the action.</param>
public sealed record Act(string Resource, string Who, Zxid Token, bool MayAct, bool Accepted, string What, TrueTime At)
{
    /// <summary>
    /// Gets or initializes a value indicating whether the action was delayed in transit. In that case, the program could not recheck that
    /// it was allowed to act, so only the token protects the resource.
    /// </summary>
    public bool IsLate { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Who} acts on {Resource} with token {Token}"
        + $"{(What.Length == 0 ? "" : $" ({What})")}{(IsLate ? ", late" : "")}{(MayAct ? "" : ", outside of its lease")}"
        + $"{(Accepted ? "" : ": refused")}";
}
