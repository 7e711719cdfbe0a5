using System.Collections;

namespace Quorate.Hosts.Embedded;

/// <summary>The ZOO_* and ZOOKEEPER_* variables, which configure the official, Bitnami and Confluent images of ZooKeeper.</summary>
internal static class ImageVariables
{
    public static string[] In(IDictionary variables) =>
        [.. variables.Keys.OfType<string>().Where(static name => name.Split('_') is ["ZOO" or "ZOOKEEPER", _, ..])];

    /// <summary>
    /// Translates an environment variable of a ZooKeeper container image into space-separated key=value settings. Returns an empty string
    /// if the variable is safe to ignore.
    /// </summary>
    public static string SettingsOf(string name, string text)
    {
        var isOn = text.ToUpperInvariant() is "YES" or "TRUE" or "1";
        var isOff = !isOn && text is not "";
        return name switch
        {
            "ZOO_CFG_EXTRA" => text,
            "ZOO_DATA_DIR" or "ZOOKEEPER_DATA_DIR" when text is not "" => $"dataDir={text}",
            "ZOO_ENABLE_AUTH" or "ZOOKEEPER_SASL_ENABLED" when isOn => "java.security.auth.login.config=FILE",
            "ZOOKEEPER_AUTH_PROVIDER_SASL" => "java.security.auth.login.config=FILE",
            "ZOO_DATADIR_AUTOCREATE_DISABLE" when text is not "" => JvmOptions.NoAutocreate,
            "ZOO_ADMINSERVER_ENABLED" or "ZOO_ENABLE_ADMIN_SERVER" when isOff => "admin.enableServer=false",
            "ZOO_MAX_CLIENT_CNXNS" or "ZOOKEEPER_MAX_CLIENT_CNXNS" when IsBelowDefault(text) => $"maxClientCnxns={text}",
            "ZOO_MAX_CNXNS" or "ZOOKEEPER_MAX_CNXNS" when IsPositive(text) => $"maxCnxns={text}",
            "ZOO_TLS_CLIENT_ENABLE" when isOn => "secureClientPort=PORT",
            "ZOO_TLS_QUORUM_ENABLE" when isOn => "sslQuorum=true",
            "ZOO_ENABLE_QUORUM_AUTH" when isOn => "quorum.auth.enableSasl=true",
            "ZOOKEEPER_GROUPS" => Numbered("group", text),
            "ZOOKEEPER_WEIGHTS" => Numbered("weight", text),
            _ => ProtectiveSettingLike(name, text),
        };

        static bool IsBelowDefault(string connections) => Regex.IsMatch(connections, "^[1-5]?[1-9]$|^[1-5]0$");   // 1 to 59

        static bool IsPositive(string number) => Regex.IsMatch(number, "^[1-9][0-9]*$");

        static string Numbered(string stem, string list)
        {
            var values = list.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
            return string.Join(' ', values.Select((value, index) => $"{stem}.{index + 1}={value}"));
        }
    }

    /// <summary>
    /// If the given environment variable is named after a configuration key that affects security or membership, returns it as key=value;
    /// otherwise an empty string.
    /// </summary>
    private static string ProtectiveSettingLike(string name, string text)
    {
        var corrected = name.Replace("OCPS", "OCSP", StringComparison.Ordinal);   // Confluent's image misspells it
        if (text is "" || KeyNames.KeyLike(corrected) is not { } key)
            return "";
        var matters = key == KeyNames.DynamicFile || ProtectiveKeys.Names.Contains(key)
            || ProtectiveKeys.Tightens(key, new(key, text, name));
        return matters ? $"{key}={text}" : "";
    }
}
