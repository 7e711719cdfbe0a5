namespace Quorate.Cli.Operating;

/// <summary>The result of one attempt at a membership change.</summary>
/// <param name="Text">What was done, or what the command waits for.</param>
/// <param name="IsDone">Whether the command has succeeded.</param>
/// <param name="Obstacle">The problem that blocks the change; null if the change is complete or is progressing normally.</param>
internal sealed record Attempt(string Text, bool IsDone, ChangeObstacle? Obstacle)
{
    public static Attempt Done(IEnumerable<string> lines) => new(string.Join('\n', lines), IsDone: true, Obstacle: null);

    public static Attempt Waiting(string text) => new(text, IsDone: false, Obstacle: null);

    public static Attempt Blocked(ChangeObstacle obstacle) => new(obstacle.ToString(), IsDone: false, obstacle);
}
