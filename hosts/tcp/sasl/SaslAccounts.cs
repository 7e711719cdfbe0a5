namespace Quorate.Hosts.Tcp;

/// <summary>The users and the Kerberos key for SASL, from the section of a JAAS file.</summary>
internal sealed class SaslAccounts
{
    private const string UserPrefix = "user_";

    private SaslAccounts(SaslOptions options, IReadOnlyList<JaasModule> modules)
    {
        var passwords = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (module, moduleOptions) in modules)
        {
            AddPasswords(moduleOptions, passwords);   // of any module: Kafka's guides use one of Kafka for ZooKeeper
            if (module.EndsWith(".Krb5LoginModule", StringComparison.Ordinal))
                Kerberos = new(moduleOptions.GetValueOrDefault("keyTab"), moduleOptions.GetValueOrDefault("principal"), options);
        }
        Passwords = passwords;
        if (passwords.Count == 0 && Kerberos is null)
            throw new FormatException(
                $"the section {options.Section} has neither a user, as in user_bob=\"password\", nor a Krb5LoginModule");
    }

    /// <summary>The passwords for DIGEST-MD5, by user.</summary>
    public IReadOnlyDictionary<string, string> Passwords { get; }

    /// <summary>The service that clients authenticate to with GSSAPI; null if that is not configured.</summary>
    public KerberosService? Kerberos { get; }

    /// <summary>Reads the file, and again when it has changed.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message has no passwords.</exception>
    public static Reloadable<SaslAccounts> Read(SaslOptions options) =>
        new($"java.security.auth.login.config={options.JaasFile}", [options.JaasFile], isWatched: true, () => Parse(options));

    private static SaslAccounts Parse(SaslOptions options)
    {
        try
        {
            var modules = JaasFile.ReadSection(ConfigValue.ReadFile(options.JaasFile), options.Section)
                ?? throw new FormatException($"there is no section {options.Section} (sasl.serverconfig)");
            var accounts = new SaslAccounts(options, modules);
            accounts.Kerberos?.UseKeyTab();
            return accounts;
        }
        catch (FormatException e)
        {
            throw new StartRefusedException($"{options.JaasFile}: {e.Message}.", e);
        }
    }

    private static void AddPasswords(IReadOnlyDictionary<string, string> options, Dictionary<string, string> passwords)
    {
        foreach (var (name, password) in options)
            if (name.Length > UserPrefix.Length && name.StartsWith(UserPrefix, StringComparison.Ordinal))
                passwords[name[UserPrefix.Length..]] = password;
    }
}
