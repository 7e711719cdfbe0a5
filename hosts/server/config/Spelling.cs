namespace Quorate.Hosts.Embedded;

/// <summary>The rule for suggesting a configuration key, a command or an option in place of a misspelled one.</summary>
internal static class Spelling
{
    /// <summary>The cost is quadratic, and the number in a configuration key can have any length.</summary>
    private const int LengthLimit = 100;

    /// <summary>Returns whether a word differs from a name by at most one extra, missing, wrong or misplaced character.</summary>
    public static bool IsTypo(string name, string word) =>
        name.Length < LengthLimit && Math.Abs(name.Length - word.Length) <= 1 && Variants(name).Intersect(Variants(word)).Any();

    private static IEnumerable<string> Variants(string text) => text.Select((_, index) => text.Remove(index, 1)).Append(text);
}
