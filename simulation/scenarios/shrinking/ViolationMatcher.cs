namespace Quorate.Simulation.Shrinking;

/// <summary>
/// Decides whether two violations are the same: they have the same checker and the same text except for names and numbers. A reduced
/// scenario may have a different violation, which says nothing about the original one. For a liveness failure, only the description of the
/// underlying wait is compared.
/// </summary>
internal sealed class ViolationMatcher(Violation violation)
{
    /// <summary>The minimum percentage of words that both texts must have in common.</summary>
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
