using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>A world, and the steps that guide a player through it.</summary>
/// <param name="Name">The name in links.</param>
/// <param name="Scenario">The text of the scenario, without the player's faults.</param>
/// <param name="Steps">The steps.</param>
internal sealed record Story(string Name, string Scenario, IReadOnlyList<StoryStep> Steps);

/// <summary>A move that a story proposes, and the result for which it then waits.</summary>
/// <param name="Name">The key under which the page looks up the step's captions.</param>
/// <param name="Propose">Returns the move.</param>
/// <param name="IsDone">Returns whether the result is there. It also gets the nodes of the move.</param>
internal sealed record StoryStep(string Name, Func<WorldSnapshot, Move> Propose, Func<WorldSnapshot, int[], bool> IsDone);
