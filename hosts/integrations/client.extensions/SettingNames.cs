using System.Reflection;
using static Quorate.Hosts.Embedded.Spelling;

namespace Quorate;

/// <summary>
/// The check for client settings that nothing reads. A misspelled or misplaced one would silently turn off TLS, the credential or the ACL.
/// </summary>
internal static class SettingNames
{
    public static readonly string[] TlsFiles = ["CaFile", "CertificateFile", "KeyFile"];

    private const string Section = OptionsBinding.Section, ServerSection = "Quorate";
    private const string Tls = nameof(QuorateOptions.Tls), Acl = nameof(QuorateOptions.DefaultAcl);

    /// <summary>The paths of all settings, relative to a connection's section.</summary>
    private static readonly string[] Keys =
    [
        .. typeof(QuorateOptions).GetProperties(BindingFlags.Instance | BindingFlags.Public).Select(static option => option.Name)
            .Except([Tls, nameof(QuorateOptions.CallbackFailed), nameof(QuorateOptions.Transport), nameof(QuorateOptions.Seed)]),
        .. TlsFiles.Select(static file => $"{Tls}:{file}"),
    ];

    /// <exception cref="InvalidOperationException">A setting of the given connection would have no effect.</exception>
    public static void Check(IConfiguration settings, string connectionName)
    {
        var common = settings.GetSection(Section);
        foreach (var child in common.GetChildren())
        {
            if (Same(child.Key, connectionName))
                RejectUnknown(child, child);
            else if (!IsOtherConnection(settings, child))
                RejectUnknown(child, common);
        }
        foreach (var section in settings.GetChildren().Where(static section => !Same(section.Key, Section) && ResemblesOurs(section.Key)))
            foreach (var path in PathsWithValues(section))
                RejectMisplaced(path, connectionName);
    }

    /// <summary>Whether a child of the client's section configures another connection, which is checked when it is bound.</summary>
    private static bool IsOtherConnection(IConfiguration settings, IConfigurationSection child)
    {
        if (IsOption(child.Key) || !string.IsNullOrEmpty(child.Value))
            return false;
        if ((settings.GetConnectionString(child.Key) ?? child[nameof(QuorateOptions.ConnectionString)]) is not null)
            return true;
        var misspellsDefault = !Same(child.Key, OptionsBinding.DefaultConnectionName) && child.Key.All(char.IsLetter)
            && Resembles(OptionsBinding.DefaultConnectionName, child.Key);
        return !misspellsDefault && child.GetChildren().Any(static setting => IsOption(setting.Key));
    }

    /// <summary>Rejects a value at or below <paramref name="setting"/> that is no option of the given connection's section.</summary>
    private static void RejectUnknown(IConfigurationSection setting, IConfigurationSection connection)
    {
        foreach (var path in PathsWithValues(setting))
        {
            var key = path[connection.Path.Length..].TrimStart(':');
            if (!IsRead(key) && !key.Split(':').Any(IsComment))
                throw new InvalidOperationException($"{path} is not a setting. {Advice(key.Split(':')[0], connection.Path)}");
        }
    }

    private static bool IsRead(string key) => Array.Exists(Keys, known => Same(known, key)) || key.Split(':') switch
    {
        [var acl, ..] when Same(acl, Acl) => true,   // The parser of ACLs reports a malformed entry.
        [var list, _] => Same(list, nameof(QuorateOptions.Services)),
        _ => false,
    };

    private static string Advice(string name, string section)
    {
        var isAboutTls = Resembles(Tls, name) || TlsFiles.Any(file => Resembles(file, name))
            || name.Contains("ssl", StringComparison.OrdinalIgnoreCase);
        if (isAboutTls)
            return $"Set {section}:UseTls=true, or {section}:Tls:CaFile, CertificateFile and KeyFile.";
        if (IsOption(name))
            return $"{section}:{name} takes a single value.";
        return Array.Find(Keys, key => Resembles(key, name)) is { } meant
            ? $"Did you mean {section}:{meant}?"
            : "Check its spelling, or remove it.";
    }

    /// <summary>Rejects a client setting in the server's section, or in one whose name is a near miss of the client's.</summary>
    private static void RejectMisplaced(string path, string connectionName)
    {
        var letters = Bare(path.TrimEnd("0123456789".ToCharArray()));
        foreach (var key in Keys.Where(key => letters.EndsWith(Bare(key), StringComparison.Ordinal)))
        {
            var prefix = letters[..^Bare(key).Length];
            // An application may read a variable such as QUORATE_ZONE itself, so among those only the protections count.
            var isVariable = !path.Contains(':', StringComparison.Ordinal) && path.Contains('_', StringComparison.Ordinal);
            var isNearMiss = IsNear(Section) || (IsNear(ServerSection) && (!isVariable || Protects(key)));
            if (isNearMiss)
                throw new InvalidOperationException($"{path} has no effect. The setting is {Section}:{key}. "
                    + "In the name of an environment variable, write each colon as two underscores.");

            // A numbered section, such as QuorateClient2, is the application's own.
            bool IsNear(string section) =>
                Bare(section + connectionName) == prefix || (Resembles(section, prefix) && !char.IsDigit(prefix[^1]));
        }
    }

    private static bool Protects(string key) =>
        key is Acl or nameof(QuorateOptions.Credential) || key.Contains(Tls, StringComparison.Ordinal);

    private static bool ResemblesOurs(string section) => Resembles(ServerSection, string.Concat(Bare(section).Take(ServerSection.Length)));

    private static IEnumerable<string> PathsWithValues(IConfigurationSection section) =>
        section.AsEnumerable().Where(static setting => !string.IsNullOrEmpty(setting.Value)).Select(static setting => setting.Key);

    private static bool IsOption(string name) => Array.Exists(Keys, key => Same(key.Split(':')[0], name));

    /// <summary>Whether a key is one of those that stand in for comments in JSON, such as // or _comment.</summary>
    private static bool IsComment(string name) =>
        name is ['/' or '#' or '$', ..] || name.TrimStart('_').StartsWith("comment", StringComparison.OrdinalIgnoreCase);

    private static bool Resembles(string known, string given) => IsTypo(Bare(known), Bare(given));

    private static bool Same(string one, string other) => one.Equals(other, StringComparison.OrdinalIgnoreCase);
}
