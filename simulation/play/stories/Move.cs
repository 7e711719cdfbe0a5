namespace Quorate.Simulation.Stories;

/// <summary>The actions with which a player of <c>quorate play</c> injects or ends faults.</summary>
internal enum MoveKind
{
    /// <summary>Kills a process.</summary>
    Kill,
    /// <summary>Starts a killed process.</summary>
    Start,
    /// <summary>Cuts a computer off from all others.</summary>
    Cut,
    /// <summary>Reconnects a machine that <see cref="Cut"/> has isolated.</summary>
    Connect,
    /// <summary>Pauses a process for <see cref="MoveRules.PauseTime"/>.</summary>
    Pause,
    /// <summary>Makes the clock of a lock or election client run at 40 % of its normal speed.</summary>
    Slow,
    /// <summary>Restores the clock speed after <see cref="Slow"/>.</summary>
    Correct,
    /// <summary>Fills the disk of a member.</summary>
    Fill,
    /// <summary>Frees the disk space used up by <see cref="Fill"/>.</summary>
    Free,
    /// <summary>Cuts a group of computers off from the rest.</summary>
    Split,
    /// <summary>Ends all faults except pauses. This move takes no target nodes.</summary>
    Repair,
}

/// <summary>A player's action and the nodes that it targets. Its text form, such as <c>cut-3-6</c>, appears in shareable URLs.</summary>
internal sealed record Move(MoveKind Kind, params int[] Nodes)
{
    /// <summary>Parses a move in a world with the given number of nodes.</summary>
    /// <exception cref="FormatException">The text is not a move, or names a node that does not exist.</exception>
    public static Move Parse(string text, int nodeCount)
    {
        var words = text.Split('-');
        int[] nodes = [.. words[1..].Select(ScenarioValueText.ParseInt).Distinct()];
        return nodes.All(node => node < nodeCount)
            ? new(ScenarioValueText.ParseName<MoveKind>(words[0], "move"), nodes)
            : throw new FormatException($"'{text}' names a machine that does not exist. Use 0 to {nodeCount - 1}");
    }

    /// <summary>Returns the move as it appears in shareable URLs, such as <c>cut-3-6</c>.</summary>
    public override string ToString() => ScenarioValueText.Name(Kind) + string.Concat(Nodes.Select(static node => $"-{node}"));
}
