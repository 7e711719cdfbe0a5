using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>A guided demo in <c>quorate play</c>: a scenario, and the steps that lead the player through it.</summary>
/// <param name="Name">The name that identifies the story in URLs.</param>
/// <param name="Scenario">The text of the scenario, without the player's faults.</param>
/// <param name="Steps">The steps.</param>
internal sealed record Story(string Name, string Scenario, IReadOnlyList<StoryStep> Steps);

/// <summary>One step of a guided story: a move to propose to the player, and the result that completes the step.</summary>
/// <param name="Name">The key under which the page looks up the step's captions.</param>
/// <param name="Propose">Returns the move.</param>
/// <param name="IsDone">Returns whether the expected result has occurred, given the current state and the move's target nodes.</param>
internal sealed record StoryStep(string Name, Func<WorldSnapshot, Move> Propose, Func<WorldSnapshot, int[], bool> IsDone);
