namespace Quorate.Simulation.Shrinking;

/// <summary>
/// Decides whether a shrunk scenario still has the original violation, rather than an unrelated one. Two violations match if they come from
/// the same checker and their messages are similar, ignoring names and numbers. For a liveness failure, only the description of what is
/// being waited for is compared.
/// </summary>
internal sealed class ViolationMatcher(Violation violation)
{
    /// <summary>The minimum percentage of words that two violation messages must share in order to match.</summary>
    private const int CommonMin = 60;

    private readonly HashSet<string> _words = Words(violation);

    public bool Matches(Violation other)
    {
        if (other.Checker != violation.Checker)
            return false;
        var words = Words(other);
        var common = words.Count(_words.Contains);
        return common * 100 >= CommonMin * (words.Count + _words.Count - common);
    }

    private static HashSet<string> Words(Violation violation) =>
        [.. (violation.Wait?.Text ?? violation.Text)
            .Split([' ', ',', ';', ':', '.', '(', ')', '[', ']'], StringSplitOptions.RemoveEmptyEntries)
            .Where(static word => word.All(char.IsLetter)).Select(static word => word.ToLowerInvariant())];
}
