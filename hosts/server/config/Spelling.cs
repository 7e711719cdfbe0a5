namespace Quorate.Hosts.Embedded;

/// <summary>Detects typos, in order to suggest the configuration key, command or option that the user meant.</summary>
internal static class Spelling
{
    /// <summary>
    /// Names of this length or more are not checked for typos. The check takes quadratic time, and a numbered key such as server.N can be
    /// arbitrarily long.
    /// </summary>
    private const int LengthLimit = 100;

    /// <summary>Returns whether a word differs from a name by at most one extra, missing, wrong or misplaced character.</summary>
    public static bool IsTypo(string name, string word) =>
        name.Length < LengthLimit && Math.Abs(name.Length - word.Length) <= 1 && Variants(name).Intersect(Variants(word)).Any();

    /// <summary>Returns a name without punctuation, in upper case.</summary>
    public static string Bare(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();

    private static IEnumerable<string> Variants(string text) => text.Select((_, index) => text.Remove(index, 1)).Append(text);
}
