using System.Text.RegularExpressions;

namespace Quorate;

/// <summary>ACL entries as text, as zkCli.sh writes them: <c>scheme:id:permissions</c>, with the letters c, d, r, w and a.</summary>
internal static partial class AclText
{
    private static readonly (char Letter, Permissions Permission)[] Letters =
    [
        ('c', Permissions.Create), ('d', Permissions.Delete), ('r', Permissions.Read), ('w', Permissions.Write), ('a', Permissions.Admin),
    ];

    public static string Write(AclRule rule) => $"{rule.Scheme}:{rule.Id}:{WritePermissions(rule.Permissions)}";

    public static string WritePermissions(Permissions permissions) =>
        string.Concat(Letters.Where(each => (permissions & each.Permission) != 0).Select(static each => each.Letter));

    /// <summary>Parses entries. A text may have several, separated by commas. An id may contain colons and commas.</summary>
    /// <exception cref="ArgumentException">An entry is malformed.</exception>
    public static AclRule[] Parse(IEnumerable<string> texts) =>
        [.. texts.SelectMany(static text => CommaAfterPermissions().Split(text.Trim())).Select(ParseEntry)];

    private static AclRule ParseEntry(string text)
    {
        var first = text.IndexOf(':', StringComparison.Ordinal);
        var last = text.LastIndexOf(':');
        var permissions = Permissions.None;
        foreach (var letter in text[(last + 1)..])
        {
            var permission = Array.Find(Letters, each => each.Letter == letter).Permission;
            if (permission == Permissions.None)
                throw Malformed(text);
            permissions |= permission;
        }
        var hasSchemeAndId = first > 0 && last > first;
        if (!hasSchemeAndId || permissions == Permissions.None || OtherSeparator().IsMatch(text))
            throw Malformed(text);
        return new(permissions, text[..first], text[(first + 1)..last]);
    }

    private static ArgumentException Malformed(string text) =>
        new($"'{text}' is not a valid ACL entry. Expected: scheme:id:permissions, for example world:anyone:r or digest:user:hash:cdrwa. "
            + "Separate entries with commas.");

    [GeneratedRegex(@"(?<=:[cdrwa]+)\s*,\s*")]
    private static partial Regex CommaAfterPermissions();

    /// <summary>Matches a second entry after a semicolon or a space. It would become part of the id, which auth ignores.</summary>
    [GeneratedRegex(@":[cdrwa]+[;\s]+\w+:")]
    private static partial Regex OtherSeparator();
}
