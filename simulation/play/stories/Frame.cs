using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>All that the page shows at one moment.</summary>
/// <param name="World">The world.</param>
/// <param name="Guide">The position in the story.</param>
/// <param name="Moves">The possible moves, by node.</param>
/// <param name="SplitOff">The nodes that a split has cut off from the rest.</param>
internal sealed record Frame(WorldSnapshot World, GuideView Guide, MoveKind[][] Moves, int[] SplitOff);

/// <summary>What a story waits for.</summary>
internal enum GuideState
{
    /// <summary>The proposed move.</summary>
    Proposing,
    /// <summary>The result of the move.</summary>
    Watching,
    /// <summary>Nothing: all steps are done.</summary>
    Done,
    /// <summary>Nothing: the player has made another move than the proposed one.</summary>
    Free,
}

/// <summary>The position in a story.</summary>
/// <param name="State">What the story waits for.</param>
/// <param name="StepsDone">The number of completed steps.</param>
/// <param name="Step">The name of the current step, or null after the last.</param>
/// <param name="Proposal">The text of the proposed move, or null.</param>
/// <param name="Subjects">The nodes of the newest proposed move that the player has made.</param>
internal sealed record GuideView(GuideState State, int StepsDone, string? Step, string? Proposal, int[] Subjects);
