using System.Globalization;
using System.Text.RegularExpressions;

namespace Quorate;

/// <summary>The checks of typed values that would otherwise silently mean something else.</summary>
internal static partial class TypedValues
{
    /// <summary>Parses a duration. The framework alone would read 30 as days, 00:30 as minutes, and 48:00:00 as 48 days.</summary>
    /// <exception cref="FormatException">The text is malformed or ambiguous.</exception>
    public static TimeSpan Duration(string text) =>
        FullDuration().IsMatch(text.Trim()) && TimeSpan.TryParse(text, CultureInfo.InvariantCulture, out var duration)
            ? duration
            : throw new FormatException($"'{text}' is not a duration in the form [days.]hours:minutes:seconds. "
                + "Write 00:00:30 for 30 seconds, or 1.00:00:00 for 24 hours.");

    /// <summary>Returns why a chroot or root path is probably not the znode that was meant, as the end of a sentence; or null.</summary>
    public static string? RootFault(string path) =>
        path.Split('/').Any(HasInvisibleEnd) ? "has a space or an invisible character at the start or end of a name"
        : TextAfterPath().IsMatch(path) ? "is followed by a quote, a comment or another server"
        : Variable().IsMatch(path) ? "contains a variable that was not expanded"
        : null;

    /// <summary>Returns what is wrong with a digest credential, as the end of a sentence that does not quote it; or null.</summary>
    public static string? CredentialFault(string credential) => credential.Split(':') switch
    {
        [_] or ["", ..] => "is not in the form user:password",
        [var scheme, _, _, ..] when scheme.ToUpperInvariant() is "DIGEST" or "SASL" => "begins with a scheme: write only user:password",
        _ => null,
    };

    /// <summary>
    /// Returns what a file or a variable has probably added to a credential, as the end of a sentence that does not quote it; or null.
    /// The server accepts any password, so the client would silently get another identity.
    /// </summary>
    public static string? StrayText(string credential) =>
        credential is ['"' or '\'', ..] ? "is enclosed in quotes, which would be part of the identity: remove them"
        : credential.Split(':', 2).Any(HasInvisibleEnd) ? "has a space or a line break around the user or the password: remove it"
        : null;

    private static bool HasInvisibleEnd(string text) => InvisibleEnd().IsMatch(text);

    [GeneratedRegex(@"^-?(0|([0-9]+[.:])?([01]?[0-9]|2[0-3]):[0-9]{1,2}:[0-9]{1,2}(\.[0-9]+)?)$")]
    private static partial Regex FullDuration();

    [GeneratedRegex(@"\A[\s\p{Cf}]|[\s\p{Cf}]\z")]
    private static partial Regex InvisibleEnd();

    [GeneratedRegex("""["']$|\s(#|\S+:[0-9]+)""")]
    private static partial Regex TextAfterPath();

    [GeneratedRegex(@"\$[{(]|\{\{|\$[A-Z][A-Z_]|%[A-Z_]{3,}%")]
    private static partial Regex Variable();
}
