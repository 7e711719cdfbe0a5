using static Quorate.Hosts.Embedded.Spelling;

namespace Quorate.Hosts.Embedded;

/// <summary>The mapping from names, as users spell them, to configuration keys.</summary>
internal static class KeyNames
{
    public const string EnvironmentPrefix = "QUORATE_";
    public const string DynamicFile = "dynamicConfigFile", SuperUser = "superUser", Provider = "authProvider";

    private const string OwnPrefix = "quorate.";

    /// <summary>The prefixes of keys that end in a number, such as server.1.</summary>
    private static readonly string[] NumberedKeys = [ServerLine.Prefix, "group.", "weight."];

    public static string NameOf(string key) => key.StartsWith(SuperUser + ".", StringComparison.Ordinal) ? SuperUser : key;

    /// <summary>
    /// Normalizes a zoo.cfg key or a QUORATE_ variable name to the configuration key that it sets. An unknown variable name is returned
    /// unchanged.
    /// </summary>
    public static string KeyOf(string name)
    {
        if (name.StartsWith(EnvironmentPrefix, StringComparison.Ordinal))
            return KeyLike(name[EnvironmentPrefix.Length..]) ?? name;
        return NameOf(JvmOptions.Bare(name));
    }

    /// <summary>
    /// Returns the known key that matches <paramref name="name"/> when case, punctuation and the "zookeeper." or "quorate." prefix are
    /// ignored; null if there is none. <paramref name="allowsTypo"/> also tolerates a one-character typo.
    /// </summary>
    public static string? KeyLike(string name, bool allowsTypo = false)
    {
        var bare = Bare(name);
        var number = bare[bare.AsSpan().TrimEnd("0123456789").Length..];
        var numberedKeys = number is "" ? [] : NumberedKeys.Select(stem => stem + number);
        var providerKey = $"{Provider}.{name.Split('_', '.')[^1].ToLowerInvariant()}";
        var keys = ConfigKeys.Honoured.Select(static it => it.Name).Concat(ProtectiveKeys.Names).Concat(numberedKeys).Append(providerKey);
        return keys.FirstOrDefault(key => Same(key, bare) || Same(JvmOptions.Prefix + key, bare) || Same(key, Bare(OwnPrefix) + bare));

        bool Same(string key, string given) => allowsTypo ? IsTypo(Bare(key), given) : Bare(key) == given;
    }

    /// <summary>Returns the key that the operator probably means; null if none is similar.</summary>
    public static string? Guess(string name)
    {
        var isJvmOption = name is ['-', ..];   // A pasted -D option is not a typo. CheckJvmOption reports it with more specific advice.
        if ((KeyLike(name) ?? KeyLike(name, allowsTypo: !isJvmOption)) is { } similar)
            return similar;
        if (name.ToUpperInvariant().Split(['.', '_'], 2) is ["QUORATE" or "QUORUM" or "ZK" or "ZOO", var withoutPrefix])
            return KeyLike(withoutPrefix);
        return KeyLike(Regex.Replace(name, @"(?i)[._:]enabled?$", ""));
    }
}
