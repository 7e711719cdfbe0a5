namespace Quorate.Hosts.Embedded;

/// <summary>The settings in a zoo.cfg or a dynamic configuration file.</summary>
internal static class ZooCfgFile
{
    public static List<ConfigValue> Read(string path)
    {
        // Pipes are normally rejected as configuration files. Allow them at these paths, where only the process that started the server can
        // have supplied one, as in: quorate serve <(...)
        var isOfCaller = path is "/dev/stdin" or "/dev/null" || Path.GetDirectoryName(path) is "/dev/fd" or "/proc/self/fd";
        var bytes = isOfCaller ? File.ReadAllBytes(path) : ConfigFiles.ReadBytes(path);
        var lines = new List<ConfigValue>();
        foreach (var (key, value, number) in PropertiesFile.Read(bytes))
        {
            var line = ParseLine(key, value, $"{path}:{number}") with { SourceFile = path };
            lines.Add(line);
            CheckCase(line);
        }
        return lines;
    }

    /// <summary>Reads the members from the dynamic configuration file that the given setting names.</summary>
    public static List<ConfigValue> ReadDynamic(ConfigValue named)
    {
        List<ConfigValue> lines;
        try
        {
            lines = Read(named.Text("a file"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw named.Refused($"expected a file of server lines that this user can read ({e.Message.TrimEnd('.')})");
        }
        const string AllowedKeys = @"^(server\.|group|weight|version$|quorate\.founders$)";
        if (lines.Find(static it => !Regex.IsMatch(it.Key, AllowedKeys)) is { } other)
        {
            // Redact an unknown key and its value in the error message, in case dynamicConfigFile points to a password file by mistake.
            var shown = ConfigKeys.Find(other.Key) is null ? other with { Key = "…", Value = "…" } : other;
            throw shown.Refused($"a {KeyNames.DynamicFile} may contain only server lines. Correct the line, or move it into the zoo.cfg");
        }
        if (!lines.Exists(static line => line.IsServerLine))
            throw named.Refused("the file has no server lines, so this server would run standalone. Add a line for each member");
        return lines;
    }

    /// <summary>
    /// Parses a zoo.cfg line leniently, into the setting that the operator intended. If ZooKeeper would not read the line that way, the
    /// result's Flaw says why.
    /// </summary>
    private static ConfigValue ParseLine(string key, string value, string origin)
    {
        // Handle "export QUORATE_X=value" pasted from a shell script. Treat the variable name as a misspelled key, so that a security
        // setting fails startup instead of being ignored.
        if (key == "export" && value.Split('=', 2) is [var variable, var assigned]
            && variable.StartsWith(KeyNames.EnvironmentPrefix, StringComparison.Ordinal))
        {
            key = variable;
            value = assigned;
        }

        // Text copied from a web page may separate the key and value with a no-break space, or with a full-width colon or equals sign.
        var parts = key.Split(['\u00a0', '\uff1a', '\uff1d'], 2);
        var hasOddSeparator = parts is [not "", _];
        if (hasOddSeparator)
        {
            key = parts[0];
            value = parts[1] + value;
        }

        var line = new ConfigValue(JvmOptions.Bare(key), value.Trim(), origin);
        if (line.Key != key)
            return line with { Flaw = "the zookeeper. prefix" };
        if (hasOddSeparator)
            return line with { Flaw = "a non-ASCII separator" };
        if (line.Value != value)
            return line with { Flaw = "an invisible space" };
        return line;
    }

    /// <summary>
    /// Rejects values such as skipACL=YES, which would disable a safeguard in Quorate but not in ZooKeeper. ZooKeeper disables these
    /// safeguards only if the value is lowercase.
    /// </summary>
    private static void CheckCase(ConfigValue line)
    {
        var (lifts, keeps) = line.Key switch
        {
            "skipACL" => ("yes", "no"),
            "forceSync" => ("no", "yes"),
            "kerberos.removeHostFromPrincipal" or "kerberos.removeRealmFromPrincipal" => ("true", "false"),
            _ => (line.Value, line.Value),
        };
        if (line.Value != lifts && line.Value.Equals(lifts, StringComparison.OrdinalIgnoreCase))
            throw line.Refused($"ZooKeeper reads that as {keeps}. Write {keeps} to keep its behaviour, or {lifts} in lower case");
    }
}
