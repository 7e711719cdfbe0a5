using System.Collections;
using static Quorate.Hosts.Embedded.Spelling;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// The environment variables that select a command's session, and their near misses. With one of those, a command would silently use the
/// default server, no identity, or no TLS.
/// </summary>
internal static class SessionVariables
{
    public const string Server = "QUORATE_SERVER", Auth = "QUORATE_AUTH", Tls = "QUORATE_TLS";
    public const string Authority = "QUORATE_TLS_CA", Certificate = "QUORATE_TLS_CERT", Key = "QUORATE_TLS_KEY";

    private const string Prefix = "QUORATE";

    /// <summary>The names that other products use for each variable, without the prefix and punctuation.</summary>
    private static readonly (string Variable, string Pattern)[] Guesses =
    [
        (Server, "(SERVERS?)?(HOST|ADDR|ADDRESS|ENDPOINT|UR[IL])(E?S)?|SERVERLIST|CONNECT(ION)?(STRING)?|ENSEMBLE"),
        (Auth, "AUTH(ENTICATION|ORIZATION)|CRED(ENTIAL)?S?|PASS(WORD|WD)?|DIGEST"),
        (Tls, "(USE|ENABLE)?(TLS|SSL)(ENABLED?)?|SECURE"),
        (Authority, "(TLS|SSL)?(CA(CERTS?|BUNDLE)?|ROOTCERT)(FILE|PATH)?"),
        (Certificate, "(TLS|SSL)?(CLIENT)?(CERT(IFICATE)?|CRT)(FILE|PATH)?"),
        (Key, "(TLS|SSL|CLIENT)+KEY(FILE|PATH)?|KEYFILE"),
    ];

    /// <summary>Rejects a near miss of a variable whose option has no value. Otherwise a script may be using that name itself.</summary>
    /// <exception cref="ArgumentException">There is such a variable.</exception>
    public static void RejectNearMisses(IDictionary variables, Func<string, bool> hasValue)
    {
        foreach (var name in variables.Keys.OfType<string>().Order(StringComparer.Ordinal))
            if (variables[name] is string { Length: > 0 } value && Meant(name, value) is { } meant && !hasValue(meant))
                throw new ArgumentException($"The environment variable {name} has no effect. Did you mean {meant}? Rename or unset it.");
    }

    private static string? Meant(string name, string value)
    {
        if (Array.Exists(Guesses, guess => guess.Variable == name))
            return null;
        var bare = Bare(name);
        if (!bare.StartsWith(Prefix, StringComparison.Ordinal))
            return Array.Find(Guesses, guess => IsTypo(Bare(guess.Variable), bare)).Variable;

        var suffix = bare[Prefix.Length..];
        var isOfServer = KeyNames.KeyLike(suffix) is not null;
        if (isOfServer || ServiceLinks.IsOne(name, value))
            return null;
        return Array.Find(Guesses, guess => Regex.IsMatch(suffix, $"^({guess.Pattern})$")).Variable
            ?? Array.Find(Guesses, guess => Misspells(Bare(guess.Variable)[Prefix.Length..], suffix)).Variable;
    }

    /// <summary>Whether a word is a typo of a name. Short names are also one letter away from words such as PATH and TTL.</summary>
    private static bool Misspells(string name, string word) => IsTypo(name, word) && word is not ("PATH" or "TTL" or "AUTO");
}
