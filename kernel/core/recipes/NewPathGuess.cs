namespace Quorate.Kernel.Recipes;

/// <summary>A session's guess of how much of its next lock path is missing, based on its previous locks.</summary>
/// <remarks>
/// With one lock per entity, such as /orders/17/lock, every path is new, and a create that fails to find its parent costs a commit. A
/// contender that expects this sends the creates of the parents together with its own. A wrong guess costs rejected requests, but no round
/// trip.
/// </remarks>
internal sealed class NewPathGuess
{
    /// <summary>More than one, so that an application can alternate between a fixed lock and a lock per entity.</summary>
    private const int WrongGuessesMax = 2;

    private int _wrongGuesses;

    /// <summary>The number of znodes at the end of the path that are probably missing: 2 for paths like /orders/17/lock.</summary>
    public int MissingParents { get; private set; }

    /// <summary>Records how many parents a contender had to create to join its queue.</summary>
    public void Record(int createdParents)
    {
        if (createdParents > 0)
        {
            MissingParents = createdParents;
            _wrongGuesses = 0;
            return;
        }
        if (MissingParents == 0)
            return;
        _wrongGuesses++;
        if (_wrongGuesses == WrongGuessesMax)
            MissingParents = 0;
    }
}
