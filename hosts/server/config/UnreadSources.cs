using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>The sources that ZooKeeper applies but Quorate only checks: JVM options, and the variables of container images.</summary>
/// <param name="values">The settings from all sources that Quorate applies.</param>
/// <param name="builder">Collects the notes.</param>
/// <param name="ineffective">Handles the settings that would have no effect in any source.</param>
internal sealed class UnreadSources(List<ConfigValue> values, ServerOptionsBuilder builder, IneffectiveLines ineffective)
{
    private const string ImagesUnread = "Quorate does not take settings from ZooKeeper's image and script variables";

    /// <summary>Whether one of these sources sets an admin.* key.</summary>
    public bool HasAdminKey { get; private set; }

    /// <summary>Checks the sources against the effective value of each key. Without an environment, checks only pasted options.</summary>
    public void Check(Dictionary<string, ConfigValue> effective, IDictionary? variables)
    {
        var pasted = ineffective.Ignored.SelectMany(JvmOptions.PastedInto).ToArray();
        var ofJvm = pasted.Concat(variables is null ? [] : JvmOptions.Find(variables, builder.File)).ToArray();
        RefuseFlawedLines(effective.Values, Array.ConvertAll(ofJvm, static option => option.Setting));
        foreach (var option in ofJvm)
            if (!effective.TryGetValue(option.Setting.Key, out var own) || JvmOptions.Overrules(option.Setting, own))
                CheckJvmOption(option);
        if (variables is not null)
            CheckUnreadVariables(variables);
    }

    /// <summary>
    /// Rejects a line that ZooKeeper would ignore, if applying it would disable a safeguard or contradict a setting that ZooKeeper uses.
    /// </summary>
    private void RefuseFlawedLines(IEnumerable<ConfigValue> lines, ConfigValue[] ofJvm)
    {
        foreach (var line in lines.Where(static line => line.Flaw is not null))
        {
            var liftsProtection = JvmOptions.Lifts().IsMatch($"{line.Key}={line.Value}");
            var contradicts = values.Concat(ofJvm).Any(other => other.Key == line.Key && other.Flaw is null && other.Value != line.Value);
            if (liftsProtection || contradicts)
                throw line.Refused($"ZooKeeper does not apply a line that contains {line.Flaw}. Correct or remove the line");
        }
    }

    /// <summary>
    /// Rejects or reports environment variables that look like configuration but have no effect: those of ZooKeeper's container images, and
    /// names that users guess, such as QUORATE_SERVERS.
    /// </summary>
    private void CheckUnreadVariables(IDictionary variables)
    {
        foreach (var name in ImageVariables.In(variables))
            CheckImageVariable(name, variables[name] as string ?? "");
        if (variables["QUORATE_SERVERS"] is string servers)
            RefuseLargerEnsemble("QUORATE_SERVERS", servers);
        foreach (var name in (string[])["QUORATE_CONFIG", "QUORATE_CONFIG_FILE"])
            if (builder.File is null && variables[name] is string { Length: > 0 } file)
                throw new StartRefusedException($"{name} has no effect, so the server would run without {file}. "
                    + "Pass the file as an argument, as in: quorate serve zoo.cfg");
    }

    private void CheckImageVariable(string name, string text)
    {
        if (name is "ZOO_SERVERS" or "ZOOKEEPER_SERVERS")
            RefuseLargerEnsemble(name, text);
        var advice = $"{ImagesUnread}. Set the key in a zoo.cfg or a QUORATE_ variable";
        var settings = ServiceLinks.IsOne(name, text) ? "" : ImageVariables.SettingsOf(name, text);
        foreach (var setting in settings.Split())
            if (JvmOptions.Bare(setting).Split('=', 2) is [var key, var value] && !ineffective.IsSet(key))
                CheckUnread(new(key, value, $"environment variable {name}"), advice);
        var substitute = name is "ZOO_MY_ID" or "ZOO_SERVER_ID" or "ZOOKEEPER_SERVER_ID" ? " QUORATE_MY_ID sets the id." : "";
        builder.AddNote(LogLevel.Information, $"environment variable {name} is ignored: {ImagesUnread}.{substitute}");
    }

    /// <summary>
    /// Fails startup if an ignored variable such as ZOO_SERVERS lists more servers than are configured, because this server would then run
    /// standalone or in the wrong cluster.
    /// </summary>
    private void RefuseLargerEnsemble(string name, string servers)
    {
        // Count the servers in the list. A semicolon can separate two servers, or a server from its client address, so skip items of the
        // form [host:]port.
        var listed = Regex.Split(servers, @"[\s,;]").Count(static it => !Regex.IsMatch(it, @"^((\[.*\]|[^:]*):)?\d*$"));
        var configured = Math.Max(1, values.Count(static value => value.IsServerLine));
        if (listed <= configured)
            return;
        var how = configured == 1 ? "standalone" : "in a different cluster";
        throw new StartRefusedException($"{name} defines a cluster, but the variable has no effect, so this server would run {how}. "
            + "Set a line for each member, as in QUORATE_SERVER_1=host1:2888:3888, and a client port, as in QUORATE_CLIENT_PORT=2181. "
            + "If the variable is not meant for this server, remove it.");
    }

    private void CheckJvmOption(JvmOption option)
    {
        const string Why = "Quorate does not take settings from JVM options";
        var setting = option.Setting;
        if (option.MayBeOfOtherProgram)
            builder.AddNote(LogLevel.Warning,
                $"{setting.Origin}: {setting.Key} has no effect. {Why}. If it is meant for this server, move it into the zoo.cfg.");
        else
            CheckUnread(setting, $"{Why}. Move it into the zoo.cfg, without -D and the prefix");
    }

    /// <summary>
    /// Handles a setting from a source that ZooKeeper applies but Quorate does not, such as JVM options. Fails startup if running without
    /// the setting could be unsafe, and otherwise logs that it has no effect.
    /// </summary>
    private void CheckUnread(ConfigValue value, string advice)
    {
        HasAdminKey |= value.IsAdminKey;
        var wouldHaveEffect = ConfigKeys.Find(KeyNames.NameOf(value.Key)) is not null
            || value.Key.StartsWith(KeyNames.Provider, StringComparison.Ordinal)
            || (value.IsServerLine && char.IsAsciiDigit(value.Key[^1]));
        if (!wouldHaveEffect)
        {
            ineffective.Ignore(value);
            return;
        }

        var isHarmless = JvmOptions.Harmless().IsMatch(value.Key);
        var isForUnusedPort = value.Key.StartsWith("admin.", StringComparison.Ordinal) && !builder.Http.IsAdminWanted;
        var turnsProtectionOff = value.Value == "false" && ProtectiveKeys.Tightens(value.Key, value with { Value = "true" });
        if (!isHarmless && !isForUnusedPort && !turnsProtectionOff)
            throw value.Refused($"the server would run without it, because {advice}. If it is not meant for this server, remove it");
        builder.AddNote(LogLevel.Warning, $"{value.Origin}: {value.Key} has no effect. {advice}.");
    }
}
