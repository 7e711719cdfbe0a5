namespace Quorate.Simulation.Timelines;

/// <summary>
/// The identifier that a failure message is about, such as "a7f3" in "Payment a7f3 is stored 2 times." This heuristic only selects the
/// events to report. It assumes that the user's failure message, action descriptions and log lines use the same identifier.
/// </summary>
internal sealed class Subject
{
    private readonly string? _word;

    /// <summary>
    /// Guesses the id in the failure message <paramref name="finding"/>: of its words that contain a digit and occur in
    /// <paramref name="texts"/>, the one that occurs there least often.
    /// </summary>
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
