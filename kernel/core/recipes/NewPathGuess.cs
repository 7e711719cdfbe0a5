namespace Quorate.Kernel.Recipes;

/// <summary>Predicts how many components of a session's next lock path do not exist yet, based on its previous locks.</summary>
/// <remarks>
/// With one lock per entity, such as /orders/17/lock, every path is new, so the first create would always fail with NoNode and waste a Raft
/// commit. A contender that expects missing parents pipelines their creates ahead of the create of its own znode. If the parents already
/// exist, the extra creates fail harmlessly and add no round trip.
/// </remarks>
internal sealed class NewPathGuess
{
    /// <summary>
    /// The number of consecutive wrong guesses after which the session stops creating parents speculatively. It is more than one, so that
    /// guessing continues if an application alternates between an existing lock path and new ones.
    /// </summary>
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
