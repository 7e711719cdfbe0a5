namespace Quorate.Hosts.Embedded;

/// <summary>The settings that have no effect. Each is reported, or rejected if running without it could be unsafe.</summary>
/// <param name="values">The settings from all sources that Quorate applies.</param>
/// <param name="builder">Collects the notes.</param>
internal sealed class IneffectiveLines(List<ConfigValue> values, ServerOptionsBuilder builder)
{
    /// <summary>The ignored settings, each under the key that the operator probably means.</summary>
    public List<ConfigValue> Ignored { get; } = [];

    public bool IsSet(string key) => values.Exists(value => value.Key == key);

    /// <summary>
    /// Rejects a line whose value contains a security setting, which would silently have no effect. This happens when a setting is appended
    /// to a file that lacks a trailing newline, or when a stray word precedes the key.
    /// </summary>
    public void RefuseKeyInValue(ConfigValue line)
    {
        foreach (var key in ConfigKeys.Honoured.Select(static it => it.Name))
        {
            if (line.Value.Split(key, 2) is not [var before, ['=' or ':' or ' ' or '\t', ..] after] || IsSet(key))
                continue;
            var isJvmOption = before.Contains("-D", StringComparison.Ordinal);
            var hidden = line with { Value = after.TrimStart('=', ':', ' ', '\t') };
            if (!isJvmOption && ProtectiveKeys.MustNotBeLost(key, hidden))
                throw line.Refused(
                    $"{key} is part of the value, where it provides no protection. Put each key at the start of its own line");
        }
    }

    /// <summary>Reports a key that has no effect, or rejects it if it is a misspelled security or membership key.</summary>
    public void Ignore(ConfigValue value)
    {
        var meant = KeyNames.Guess(value.Key);
        if (meant is null || IsSet(meant))
        {
            Ignored.Add(value);
        }
        else
        {
            RefuseMisspelling(value, meant);
            var isWeight = ProtectiveKeys.WeightedMember(value.Key) >= 0;
            Ignored.Add(isWeight ? value : value with { Key = meant });
        }
        ReportIgnored(value, meant);
    }

    private static void RefuseMisspelling(ConfigValue value, string meant)
    {
        if (ProtectiveKeys.MustNotBeLost(meant, value))
            throw value.Refused($"the key is spelled {meant}. Correct it, or the server would run without this protection");
        var definesMembers = meant == KeyNames.DynamicFile || meant.StartsWith(ServerLine.Prefix, StringComparison.Ordinal);
        if (definesMembers && meant != value.Key)
            throw value.Refused($"the key is spelled {meant}. Correct it, or the server would use a different quorum");
    }

    private void ReportIgnored(ConfigValue value, string? meant)
    {
        if (IgnoredKeys.Reason(value.Key) is { } reason)
            builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: {reason}.");
        else if (meant == value.Key)
            builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: Quorate has no such setting.");
        else if (value.Key == "requireClientAuthScheme")   // Many guides recommend this key, although ZooKeeper ignores it.
            builder.AddNote(LogLevel.Warning, $"{value.Origin}: {value.Key} has no effect, as in ZooKeeper. "
                + "To reject clients without SASL, set sessionRequireClientSASLAuth=true.");
        else if (meant is null)
            builder.AddNote(LogLevel.Warning, $"{value.Origin}: unknown key {value.Nameless().Key}; it has no effect.");
        else
            builder.AddNote(LogLevel.Warning, $"{value.Origin}: unknown key {value.Key}; it has no effect (did you mean {meant}?).");
    }
}
