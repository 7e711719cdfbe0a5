namespace Quorate.Hosts.Tcp;

/// <summary>The users and the Kerberos key for SASL, from the section of a JAAS file.</summary>
/// <param name="Passwords">The passwords for DIGEST-MD5, by user.</param>
/// <param name="Kerberos">The service that clients authenticate to with GSSAPI; null if that is not configured.</param>
internal sealed record SaslAccounts(IReadOnlyDictionary<string, string> Passwords, KerberosService? Kerberos)
{
    private const string UserPrefix = "user_";

    /// <summary>Loads the JAAS file, and reloads it whenever it changes.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message has no passwords.</exception>
    public static Reloadable<SaslAccounts> Read(SaslOptions options) =>
        new([("java.security.auth.login.config", options.JaasFile)], isWatched: true, () => Parse(options));

    /// <summary>Validates the JAAS file and its keytab, without changing the Kerberos keys that this process uses.</summary>
    /// <exception cref="StartRefusedException">The file cannot be used. The message has no passwords.</exception>
    public static SaslAccounts Check(SaslOptions options) => Parse(options, isDryRun: true);

    private static SaslAccounts Parse(SaslOptions options, bool isDryRun = false)
    {
        try
        {
            var modules = JaasFile.ReadSection(ConfigFiles.ReadFile(options.JaasFile), options.Section)
                ?? throw new FormatException($"there is no section {options.Section} (sasl.serverconfig)");
            var passwords = new Dictionary<string, string>(StringComparer.Ordinal);
            KerberosService? kerberos = null;
            foreach (var (module, moduleOptions) in modules)
            {
                // Accept passwords from any login module, because Kafka's guides configure ZooKeeper with one of Kafka's own modules.
                AddPasswords(moduleOptions, passwords);
                var keyTab = module.StartsWith("com.ibm.", StringComparison.Ordinal) ? "useKeytab" : "keyTab";
                // As in ZooKeeper, only the first Krb5LoginModule is used.
                if (module.EndsWith(".Krb5LoginModule", StringComparison.Ordinal))
                    kerberos ??= new(moduleOptions.GetValueOrDefault(keyTab), moduleOptions.GetValueOrDefault("principal"), options);
            }
            kerberos?.UseKeyTab(isDryRun);
            return passwords.Count > 0 || kerberos is not null ? new(passwords, kerberos) : throw new FormatException(
                $"the section {options.Section} has neither a user, as in user_bob=\"password\", nor a Krb5LoginModule");
        }
        catch (FormatException e)
        {
            throw new StartRefusedException($"{options.JaasFile}: {e.Message}.", e);
        }
    }

    private static void AddPasswords(IReadOnlyDictionary<string, string> options, Dictionary<string, string> passwords)
    {
        foreach (var (name, password) in options)
        {
            if (name.Length <= UserPrefix.Length || !name.StartsWith(UserPrefix, StringComparison.Ordinal))
                continue;
            if (password is "")   // can result from a template with an unset variable
                throw new FormatException($"{name} has an empty password, which would let any client log in. Set one");
            if (ConfigFiles.HasLostBytes(name + password))
                throw new FormatException($"{name} or its password is not valid UTF-8. Save the file in that encoding");
            passwords[name[UserPrefix.Length..]] = password;
        }
    }
}
