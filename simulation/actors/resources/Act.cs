namespace Quorate.Simulation;

/// <summary>An action on a resource, accepted or refused.</summary>
/// <param name="Resource">The name of the resource.</param>
/// <param name="Who">The name of the computer that acted.</param>
/// <param name="Token">The fencing token of the action.</param>
/// <param name="MayAct">Whether the program believed that it may act.</param>
/// <param name="Accepted">Whether the resource accepted the action, because it had seen no newer token.</param>
/// <param name="What">A description of the action.</param>
/// <param name="At">The true time of the action.</param>
public sealed record Act(string Resource, string Who, Zxid Token, bool MayAct, bool Accepted, string What, TrueTime At)
{
    /// <summary>
    /// Whether the action was sent earlier and arrived now. The program could then no longer check that it may act, and only the token
    /// protects the resource.
    /// </summary>
    public bool IsLate { get; init; }

    /// <inheritdoc/>
    public override string ToString() => $"{Who} acts on {Resource} with token {Token}"
        + $"{(What.Length == 0 ? "" : $" ({What})")}{(IsLate ? ", late" : "")}{(MayAct ? "" : ", outside of its lease")}"
        + $"{(Accepted ? "" : ": refused")}";
}
