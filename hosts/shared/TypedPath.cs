using System.Text.RegularExpressions;

namespace Quorate.Hosts;

/// <summary>
/// The mistakes in a configured directory path that nothing else reports, because the path is valid and the directory is created.
/// </summary>
internal static partial class TypedPath
{
    /// <summary>Returns why a path probably names another directory than its author meant, and the remedy; null if it does not.</summary>
    public static string? Fault(string path)
    {
        var typed = WithoutExistingParent(path);
        return Quote().IsMatch(typed) ? "the quotes would be part of the directory's name. Remove them"
            : Unexpanded().IsMatch(typed) ? "~ and variables are not expanded here. Write the full path"
            : Comment().IsMatch(typed) ? "the comment would be part of the directory's name. Move it to a line of its own"
            : LostBackslash().IsMatch(typed) ? @"a backslash was read as an escape character. Write / or \\"
            : Invisible().IsMatch(typed) ? "a space or an invisible character would be part of the directory's name. Remove it"
            : typed.StartsWith("file:", StringComparison.Ordinal) ? "it is a URL. Write a path, such as /var/lib/quorate"
            : null;
    }

    /// <summary>Removes the existing parent from an absolute path. Its name is no mistake, however odd it looks.</summary>
    private static string WithoutExistingParent(string path)
    {
        if (!Path.IsPathFullyQualified(path))
            return path;
        var parent = Path.GetDirectoryName(Path.TrimEndingDirectorySeparator(path));
        while (parent is not null && !Directory.Exists(parent))
            parent = Path.GetDirectoryName(parent);
        return path[(parent?.Length ?? 0)..];
    }

    [GeneratedRegex("""^["'`“”„‘’]|["'`“”‘’]$""")]
    private static partial Regex Quote();

    [GeneratedRegex(@"^~|\$[\p{L}_{(]|%\w+%|\{\{")]
    private static partial Regex Unexpanded();

    [GeneratedRegex(@"\s(#|!|;|//)")]
    private static partial Regex Comment();

    /// <summary>Matches what a properties file makes of C:\data or .\new.</summary>
    [GeneratedRegex(@"^[A-Za-z]:[^/\\]|[\t\n\r\f].")]
    private static partial Regex LostBackslash();

    [GeneratedRegex(@"^\s|\s\z|\p{Cf}")]
    private static partial Regex Invisible();
}
