using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>Everything that the <c>quorate play</c> page shows in one animation frame.</summary>
/// <param name="World">The world.</param>
/// <param name="Guide">The player's progress through the guided story.</param>
/// <param name="Moves">The actions that the player can take on each node.</param>
/// <param name="SplitOff">The nodes that a network split has cut off from the rest.</param>
internal sealed record Frame(WorldSnapshot World, GuideView Guide, MoveKind[][] Moves, int[] SplitOff);

/// <summary>The state of a guided story in <c>quorate play</c>.</summary>
internal enum GuideState
{
    /// <summary>The story is waiting for the player to make the proposed move.</summary>
    Proposing,
    /// <summary>The player has made the proposed move, and the story is waiting for its expected result.</summary>
    Watching,
    /// <summary>All steps of the story are complete.</summary>
    Done,
    /// <summary>The player has left the story by making a move other than the proposed one.</summary>
    Free,
}

/// <summary>The player's progress through a guided story.</summary>
/// <param name="State">What the story waits for.</param>
/// <param name="StepsDone">The number of completed steps.</param>
/// <param name="Step">The name of the current step, or null after the last.</param>
/// <param name="Proposal">The text of the proposed move, or null.</param>
/// <param name="Subjects">The nodes targeted by the last proposed move that the player made.</param>
internal sealed record GuideView(GuideState State, int StepsDone, string? Step, string? Proposal, int[] Subjects);
