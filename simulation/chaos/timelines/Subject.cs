namespace Quorate.Simulation.Timelines;

/// <summary>
/// What a finding is about, such as "a7f3" in "Payment a7f3 is stored 2 times." It only chooses the events that a story shows: the user
/// writes the finding, the actions and the log, and names a thing in the same way in all of them.
/// </summary>
internal sealed class Subject
{
    private readonly string? _word;

    /// <summary>Takes the word with a digit that the fewest texts mention, because that is most likely an id.</summary>
    public Subject(string finding, IEnumerable<string> texts)
    {
        var candidates = Words(finding).Where(static word => word.Any(char.IsAsciiDigit)).ToList();
        _word = texts.SelectMany(Words).Where(candidates.Contains).CountBy(static word => word)
            .OrderBy(static counted => counted.Value).FirstOrDefault().Key;
    }

    public bool IsIn(string text) => Words(text).Contains(_word);

    private static IEnumerable<string> Words(string text) =>
        text.Split([' ', ',', ';', ':', '/', '(', ')', '"', '\'', '=', '[', ']', '{', '}', '#', '!', '?'])
            .Select(static word => word.TrimEnd('.'));
}
