using System.Collections;
using System.Text.Unicode;
using Microsoft.Extensions.Configuration;
using Quorate.Kernel.Consensus;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Reads server configuration using ZooKeeper's keys. The sources are zoo.cfg, the Quorate section of appsettings.json, environment
/// variables prefixed with QUORATE_, and the command line. Later sources override earlier ones.
/// </summary>
/// <remarks>
/// Keys that ZooKeeper reads as system properties accept the <c>zookeeper.</c> prefix. ZooKeeper ignores such lines in zoo.cfg, so they are
/// rejected there if they would disable a safeguard. Environment variable names cannot contain dots, so they are matched ignoring case and
/// punctuation: QUORATE_CLIENT_PORT maps to clientPort, and QUORATE_SERVER_1 to server.1. The prefix of Quorate-specific keys can be
/// omitted: QUORATE_PEER_SECRET maps to quorate.peerSecret.
/// </remarks>
public sealed class ZooConfig
{
    internal const string EnvironmentPrefix = "QUORATE_";

    /// <summary>The section name in appsettings.json.</summary>
    public const string Section = "Quorate";

    /// <summary>
    /// The key in the Quorate section of appsettings.json that gives the path of a zoo.cfg. The file is read first, so the section's other
    /// keys override it.
    /// </summary>
    internal const string FileKey = "config";

    private const string OwnPrefix = "quorate.";

    /// <summary>The prefixes of keys that end in a number, such as server.1.</summary>
    private static readonly string[] NumberedKeys = [ServerLine.Prefix, "group.", "weight."];

    /// <summary>QUORATE_ variables that the quorate command reads itself. They are not configuration keys.</summary>
    private static readonly string[] CommandVariables =
    [
        "QUORATE_SERVER", "QUORATE_AUTH", "QUORATE_LOG_FORMAT", "QUORATE_LOG_LEVEL", "QUORATE_FENCING_TOKEN", "QUORATE_LEASE",
        Package.ImageDataDirVariable, Package.ImageConfigFileVariable, Package.TemporaryFoldersVariable,
    ];

    private const string DynamicFileKey = "dynamicConfigFile", SuperUserKey = "superUser";
    internal const string ProviderKey = "authProvider", OwnProviders = "org.apache.zookeeper.server.auth.";
    private const string OtlpKey = "quorate.otlpEndpoint";

    /// <summary>The standard OpenTelemetry variable for the collector endpoint.</summary>
    private const string OtlpVariable = "OTEL_EXPORTER_OTLP_ENDPOINT";

    private const string ImagesUnread = "Quorate does not take settings from ZooKeeper's image and script variables";

    private readonly ServerOptionsBuilder _builder = new();
    private readonly List<ConfigValue> _values = [], _ignored = [];
    private IDictionary? _variables;
    private bool _hasUnreadAdminKey;   // Whether an admin.* key is set in a source that Quorate does not apply, such as JVM options.

    /// <summary>Adds a zoo.cfg file.</summary>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public ZooConfig AddFile(string path)
    {
        try
        {
            AddPairs(path);
        }
        catch (FormatException e)
        {
            throw new StartRefusedException($"{path}: {e.Message}.", e);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            var advice = DiskErrors.IsWrongPlace(e) ? "" : " Specify a file that this user can read.";
            throw new StartRefusedException($"The configuration file {path} cannot be read: {e.Message}{advice}", e);
        }
        _builder.File = path;
        return this;
    }

    /// <summary>Adds an application configuration section. Nested names are joined with dots.</summary>
    /// <exception cref="StartRefusedException">A value is an array, or the referenced zoo.cfg cannot be read.</exception>
    public ZooConfig AddSection(IConfigurationSection section)
    {
        if (section[FileKey] is { Length: > 0 } file)
            AddFile(file);
        foreach (var (name, value) in section.AsEnumerable(makePathsRelative: true))
        {
            var isArray = section[$"{name}:0"] is not null;
            if (value is not null && !name.Equals(FileKey, StringComparison.OrdinalIgnoreCase))
                AddLoosely(name.Replace(':', '.'), value, $"{section.Path}:{name}");
            else if (isArray && KeyLike(name) is not (null or SuperUserKey))
                throw new StartRefusedException($"{section.Path}:{name} is an array. Use a single comma-separated string.");
        }
        return this;
    }

    /// <summary>Adds the QUORATE_ environment variables and the standard OpenTelemetry endpoint variable.</summary>
    /// <remarks><see cref="Build"/> then rejects security settings that appear only in JVM options, such as SERVER_JVMFLAGS.</remarks>
    /// <exception cref="StartRefusedException">Two variables give one key different values.</exception>
    internal ZooConfig AddEnvironment(IDictionary variables)
    {
        _variables = variables;
        _builder.Package = Package.Of(variables);
        if (variables[OtlpVariable] is string { Length: > 0 } collector)
            Add(OtlpKey, collector, $"environment variable {OtlpVariable}");
        var first = _values.Count;
        foreach (var name in variables.Keys.OfType<string>().Order(StringComparer.Ordinal))
        {
            var isKey = name.StartsWith(EnvironmentPrefix, StringComparison.OrdinalIgnoreCase) && !CommandVariables.Contains(name);
            if (isKey && variables[name] is string value && !ServiceLinks.IsOne(name, value))
                AddLoosely(name[EnvironmentPrefix.Length..], value, $"environment variable {name}");
        }
        RefuseContradictions(_values[first..]);
        return this;
    }

    /// <summary>Adds a key from the command line; <paramref name="option"/> is the name of the option if it differs from the key.</summary>
    public ZooConfig AddOption(string key, string value, string? option = null)
    {
        _values.Add(new(JvmOptions.Bare(key), value.Trim(), option ?? $"--{key}") { IsOnCommandLine = true });
        return this;
    }

    /// <summary>Builds the options from all sources.</summary>
    /// <exception cref="StartRefusedException">A value is invalid or conflicts with another value.</exception>
    public ServerOptions Build()
    {
        if (_values.FindLast(static value => value.Key == DynamicFileKey) is { } dynamic)
            AddDynamicFile(dynamic);
        var last = _values.GroupBy(static value => value.Key).ToDictionary(static same => same.Key, static same => same.Last());

        // Apply the effective values in the order in which they were read, so that the first invalid one is reported. Only dataDir is
        // parsed earlier, because Apply needs it.
        var dataDir = last.GetValueOrDefault("dataDir")?.Folder() ?? _builder.DefaultDataDir;
        foreach (var value in _values.Where(value => ReferenceEquals(last[value.Key], value)))
            Apply(value, dataDir);
        WarnOfOverriddenLines(last);

        var pasted = _ignored.SelectMany(JvmOptions.PastedInto).ToArray();
        var ofJvm = pasted.Concat(_variables is null ? [] : JvmOptions.Find(_variables, _builder.File)).ToArray();
        RefuseFlawedLines(last.Values, Array.ConvertAll(ofJvm, static option => option.Setting));
        foreach (var option in ofJvm)
            if (!last.TryGetValue(option.Setting.Key, out var own) || JvmOptions.Overrules(option.Setting, own))
                CheckJvmOption(option);
        if (_variables is not null)
            CheckUnreadVariables(_variables);
        if (!_values.Exists(IsServerLine) && last.Values.FirstOrDefault(NeedsEnsemble) is { } ofEnsemble)
            throw ofEnsemble.Refused(
                "without server lines this server would run standalone. Add a line for each member, or remove the key");

        var options = _builder.Build();
        ProtectiveKeys.Check(_ignored, _builder, options);
        if (!AllowsDefaultConsole(options))
            return options;
        return options with { HttpWithConsole = _builder.Http.Options with { HasDefaultConsole = true } };
    }

    /// <summary>
    /// Reads the autopilot's desired members from the given dynamic configuration file. This method may block on the file system.
    /// </summary>
    /// <exception cref="StartRefusedException">The file is missing, empty or malformed. The message says which.</exception>
    internal static Membership ReadMembers(string path)
    {
        var config = new ZooConfig();
        config.AddDynamicFile(new(DynamicFileKey, path, "quorate.autopilot"));
        foreach (var line in config._values.Where(IsServerLine))
            config._builder.Ensemble.Add(line);
        return config._builder.Ensemble.WantedMembers();
    }

    /// <summary>
    /// Rejects two environment variables that set the same key to different values, such as QUORATE_CLIENT_PORT and QUORATE_clientPort.
    /// Environment variables are unordered, so neither can override the other.
    /// </summary>
    private static void RefuseContradictions(List<ConfigValue> variables)
    {
        foreach (var variable in variables)
            if (variables.Find(it => it.Key == variable.Key && it.Value != variable.Value) is { } other)
                throw new StartRefusedException(   // The message omits the values, because they may be secrets.
                    $"{variable.Origin} and {other.Origin} set {variable.Key} to different values. Remove one of them.");
    }

    /// <summary>Warns about lines that are overridden later in the same source, because an operator may be relying on them.</summary>
    private void WarnOfOverriddenLines(Dictionary<string, ConfigValue> last)
    {
        foreach (var line in _values)
        {
            var later = last[line.Key];
            if (line.Value != later.Value && Source(line) == Source(later))   // the warning omits the values, because they can be secret
                _builder.AddNote(LogLevel.Warning, $"{line.Origin}: {line.Key} has no effect, because {later.Origin} overrides it.");
        }
    }

    /// <summary>
    /// Rejects a line that ZooKeeper would ignore, if applying it would disable a safeguard or contradict a setting that ZooKeeper uses.
    /// </summary>
    private void RefuseFlawedLines(IEnumerable<ConfigValue> lines, ConfigValue[] ofJvm)
    {
        foreach (var line in lines.Where(static line => line.Flaw is not null))
        {
            var liftsProtection = JvmOptions.Lifts().IsMatch($"{line.Key}={line.Value}");
            var contradicts = _values.Concat(ofJvm).Any(other => other.Key == line.Key && other.Flaw is null && other.Value != line.Value);
            if (liftsProtection || contradicts)
                throw line.Refused($"ZooKeeper does not apply a line that contains {line.Flaw}. Correct or remove the line");
        }
    }

    /// <summary>
    /// Whether the given setting makes sense only with server lines: standaloneEnabled=false, or a group.N with several members.
    /// </summary>
    private static bool NeedsEnsemble(ConfigValue line) =>
        Regex.IsMatch($"{line.Key}={line.Value}", @"^(standaloneEnabled=(?i)false|group\.\d+=.*:)");

    /// <summary>
    /// Whether the web console may open without being configured. It may not if the operator has configured the HTTP ports, or requires
    /// clients to use TLS or to authenticate.
    /// </summary>
    private bool AllowsDefaultConsole(ServerOptions options)
    {
        var configuresHttp = options.Http?.Metrics is not null || _hasUnreadAdminKey || _values.Exists(IsAdminKey);
        var servesStrangers = options is { Clients: not null, Settings: { RequiredSchemes.Count: 0, RequiresVerifiedIdentity: false } };
        return servesStrangers && !configuresHttp;
    }

    private static bool IsAdminKey(ConfigValue value) => value.Key.StartsWith("admin", StringComparison.OrdinalIgnoreCase);

    /// <summary>Adds the members from a dynamic configuration file. As in ZooKeeper, no other source may then define members.</summary>
    private void AddDynamicFile(ConfigValue named)
    {
        if (_values.Find(IsServerLine) is { } line)
            throw named.Refused($"{line.Key} is set outside that file ({line.Origin}). Keep all server lines in one place");
        var before = _values.Count;
        try
        {
            AddPairs(named.Text("a file"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException)
        {
            throw named.Refused($"expected a file of server lines that this user can read ({e.Message.TrimEnd('.')})");
        }
        const string AllowedKeys = @"^(server\.|group|weight|version$|quorate\.founders$)";
        if (_values[before..].Find(static it => !Regex.IsMatch(it.Key, AllowedKeys)) is { } other)
        {
            // Redact an unknown key and its value in the error message, in case dynamicConfigFile points to a password file by mistake.
            var shown = ConfigKeys.Find(other.Key) is null ? other with { Key = "…", Value = "…" } : other;
            throw shown.Refused($"a {DynamicFileKey} may contain only server lines. Correct the line, or move it into the zoo.cfg");
        }
        if (!_values.Exists(IsServerLine))
            throw named.Refused("the file has no server lines, so this server would run standalone. Add a line for each member");
    }

    private void AddPairs(string path)
    {
        // Pipes are normally rejected as configuration files. Allow them at these paths, where only the process that started the server can
        // have supplied one, as in: quorate serve <(...)
        var isOfCaller = path is "/dev/stdin" or "/dev/null" || Path.GetDirectoryName(path) is "/dev/fd" or "/proc/self/fd";
        var bytes = isOfCaller ? File.ReadAllBytes(path) : ConfigFiles.ReadBytes(path);
        // Accept both UTF-8 and ISO 8859-1, which ZooKeeper uses. They can be told apart because non-ASCII ISO 8859-1 text is hardly ever
        // valid UTF-8.
        var encoding = Utf8.IsValid(bytes) ? Encoding.UTF8 : Encoding.Latin1;
        using var text = new StreamReader(new MemoryStream(bytes), encoding);
        foreach (var (key, value, number) in PropertiesFile.Read(text))
        {
            var line = ParseLine(key, value, $"{path}:{number}") with { SourceFile = path };
            _values.Add(line);
            CheckCase(line);
        }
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
            && variable.StartsWith(EnvironmentPrefix, StringComparison.Ordinal))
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

    private void Add(string key, string value, string origin) => _values.Add(new(JvmOptions.Bare(key), value.Trim(), origin));

    /// <summary>
    /// Returns the names of the ZOO_* and ZOOKEEPER_* environment variables, which configure the official, Bitnami and Confluent container
    /// images of ZooKeeper.
    /// </summary>
    internal static string[] ImageVariables(IDictionary variables) =>
        [.. variables.Keys.OfType<string>().Where(static name => name.Split('_') is ["ZOO" or "ZOOKEEPER", _, ..])];

    /// <summary>
    /// Rejects or reports environment variables that look like configuration but have no effect: those of ZooKeeper's container images, and
    /// names that users guess, such as QUORATE_SERVERS.
    /// </summary>
    private void CheckUnreadVariables(IDictionary variables)
    {
        foreach (var name in ImageVariables(variables))
            CheckImageVariable(name, variables[name] as string ?? "");
        if (variables["QUORATE_SERVERS"] is string servers)
            RefuseLargerEnsemble("QUORATE_SERVERS", servers);
        foreach (var name in (string[])["QUORATE_CONFIG", "QUORATE_CONFIG_FILE"])
            if (_builder.File is null && variables[name] is string { Length: > 0 } file)
                throw new StartRefusedException($"{name} has no effect, so the server would run without {file}. "
                    + "Pass the file as an argument, as in: quorate serve zoo.cfg");
    }

    private void CheckImageVariable(string name, string text)
    {
        if (name is "ZOO_SERVERS" or "ZOOKEEPER_SERVERS")
            RefuseLargerEnsemble(name, text);
        var advice = $"{ImagesUnread}. Set the key in a zoo.cfg or a QUORATE_ variable";
        var settings = ServiceLinks.IsOne(name, text) ? "" : SettingsOfImageVariable(name, text);
        foreach (var setting in settings.Split())
            if (JvmOptions.Bare(setting).Split('=', 2) is [var key, var value] && !IsSet(key))
                CheckUnread(new(key, value, $"environment variable {name}"), advice);
        var substitute = name is "ZOO_MY_ID" or "ZOO_SERVER_ID" or "ZOOKEEPER_SERVER_ID" ? " QUORATE_MY_ID sets the id." : "";
        _builder.AddNote(LogLevel.Information, $"environment variable {name} is ignored: {ImagesUnread}.{substitute}");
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
        var configured = Math.Max(1, _values.Count(IsServerLine));
        if (listed <= configured)
            return;
        var how = configured == 1 ? "standalone" : "in a different cluster";
        throw new StartRefusedException($"{name} defines a cluster, but the variable has no effect, so this server would run {how}. "
            + "Set a line for each member, as in QUORATE_SERVER_1=host1:2888:3888, and a client port, as in QUORATE_CLIENT_PORT=2181. "
            + "If the variable is not meant for this server, remove it.");
    }

    /// <summary>
    /// Translates an environment variable of a ZooKeeper container image into space-separated key=value settings. Returns an empty string
    /// if the variable is safe to ignore.
    /// </summary>
    private static string SettingsOfImageVariable(string name, string text)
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
        if (text is "" || KeyLike(corrected) is not { } key)
            return "";
        var matters = key == DynamicFileKey || ProtectiveKeys.Names.Contains(key) || ProtectiveKeys.Tightens(key, new(key, text, name));
        return matters ? $"{key}={text}" : "";
    }

    private void CheckJvmOption(JvmOption option)
    {
        const string Why = "Quorate does not take settings from JVM options";
        var setting = option.Setting;
        if (option.MayBeOfOtherProgram)
            _builder.AddNote(LogLevel.Warning,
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
        _hasUnreadAdminKey |= IsAdminKey(value);
        var wouldHaveEffect = ConfigKeys.Find(NameOf(value.Key)) is not null
            || value.Key.StartsWith(ProviderKey, StringComparison.Ordinal)
            || (IsServerLine(value) && char.IsAsciiDigit(value.Key[^1]));
        if (!wouldHaveEffect)
        {
            Ignore(value);
            return;
        }

        var isHarmless = JvmOptions.Harmless().IsMatch(value.Key);
        var isForUnusedPort = value.Key.StartsWith("admin.", StringComparison.Ordinal) && !_builder.Http.IsAdminWanted;
        var turnsProtectionOff = value.Value == "false" && ProtectiveKeys.Tightens(value.Key, value with { Value = "true" });
        if (!isHarmless && !isForUnusedPort && !turnsProtectionOff)
            throw value.Refused($"the server would run without it, because {advice}. If it is not meant for this server, remove it");
        _builder.AddNote(LogLevel.Warning, $"{value.Origin}: {value.Key} has no effect. {advice}.");
    }

    private bool IsSet(string key) => _values.Exists(value => value.Key == key);

    private static bool IsServerLine(ConfigValue value) =>
        value.Key.StartsWith(ServerLine.Prefix, StringComparison.Ordinal) && value.Key is not ("server.principal" or "server.realm");

    private static string Source(ConfigValue value) => value.SourceFile ?? value.Origin;

    private static string NameOf(string key) => key.StartsWith(SuperUserKey + ".", StringComparison.Ordinal) ? SuperUserKey : key;

    /// <summary>
    /// Normalizes a zoo.cfg key or a QUORATE_ variable name to the configuration key that it sets. An unknown variable name is returned
    /// unchanged.
    /// </summary>
    internal static string KeyOf(string name)
    {
        if (name.StartsWith(EnvironmentPrefix, StringComparison.Ordinal))
            return KeyLike(name[EnvironmentPrefix.Length..]) ?? name;
        return NameOf(JvmOptions.Bare(name));
    }

    private void AddLoosely(string name, string value, string origin) => Add(KeyLike(name) ?? name, value, origin);

    /// <summary>
    /// Returns the known key that matches <paramref name="name"/> when case, punctuation and the "zookeeper." or "quorate." prefix are
    /// ignored; null if there is none. <paramref name="allowsTypo"/> also tolerates a one-character typo.
    /// </summary>
    internal static string? KeyLike(string name, bool allowsTypo = false)
    {
        var bare = Bare(name);
        var number = bare[bare.AsSpan().TrimEnd("0123456789").Length..];
        var numberedKeys = number is "" ? [] : NumberedKeys.Select(stem => stem + number);
        var providerKey = $"{ProviderKey}.{name.Split('_', '.')[^1].ToLowerInvariant()}";
        var keys = ConfigKeys.Honoured.Select(static it => it.Name).Concat(ProtectiveKeys.Names).Concat(numberedKeys).Append(providerKey);
        return keys.FirstOrDefault(key => Same(key, bare) || Same(JvmOptions.Prefix + key, bare) || Same(key, Bare(OwnPrefix) + bare));

        bool Same(string key, string given) => allowsTypo ? Spelling.IsTypo(Bare(key), given) : Bare(key) == given;
    }

    private void Apply(ConfigValue value, string dataDir)
    {
        RefuseKeyInValue(value);
        var shown = ConfigKeys.Find(value.Key) is null ? Nameless(value) : value;
        if (SecretExposure.Check(shown, dataDir) is { } note)
            _builder.AddNote(note.Level, note.Text);

        var isLeftByTemplate = value.Value is "" && Regex.IsMatch(value.Key, @"^ssl\..*(passwordPath|keyStore\.location)$|\.superDigest$");
        if (isLeftByTemplate)
            _builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: it is empty.");
        else if (ConfigKeys.Find(NameOf(value.Key)) is { } key)
            key.Apply(_builder, value);
        else if (IsServerLine(value))
            _builder.Ensemble.Add(value);
        else if (value.Key.StartsWith(ProviderKey, StringComparison.Ordinal))
            ReportProvider(value);
        else
            Ignore(value);
    }

    /// <summary>
    /// Rejects a line whose value contains a security setting, which would silently have no effect. This happens when a setting is appended
    /// to a file that lacks a trailing newline, or when a stray word precedes the key.
    /// </summary>
    private void RefuseKeyInValue(ConfigValue line)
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
    private void Ignore(ConfigValue value)
    {
        var meant = GuessKey(value.Key);
        if (meant is null || IsSet(meant))
        {
            _ignored.Add(value);
        }
        else
        {
            RefuseMisspelling(value, meant);
            var isWeight = ProtectiveKeys.WeightedMember(value.Key) >= 0;
            _ignored.Add(isWeight ? value : value with { Key = meant });
        }
        ReportIgnored(value, meant);
    }

    /// <summary>Returns the key that the operator probably means; null if none is similar.</summary>
    private static string? GuessKey(string name)
    {
        var isJvmOption = name is ['-', ..];   // A pasted -D option is not a typo. CheckJvmOption reports it with more specific advice.
        if ((KeyLike(name) ?? KeyLike(name, allowsTypo: !isJvmOption)) is { } similar)
            return similar;
        if (name.ToUpperInvariant().Split(['.', '_'], 2) is ["QUORATE" or "QUORUM" or "ZK" or "ZOO", var withoutPrefix])
            return KeyLike(withoutPrefix);
        return KeyLike(Regex.Replace(name, @"(?i)[._:]enabled?$", ""));
    }

    private static void RefuseMisspelling(ConfigValue value, string meant)
    {
        if (ProtectiveKeys.MustNotBeLost(meant, value))
            throw value.Refused($"the key is spelled {meant}. Correct it, or the server would run without this protection");
        var definesMembers = meant == DynamicFileKey || meant.StartsWith(ServerLine.Prefix, StringComparison.Ordinal);
        if (definesMembers && meant != value.Key)
            throw value.Refused($"the key is spelled {meant}. Correct it, or the server would use a different quorum");
    }

    private void ReportIgnored(ConfigValue value, string? meant)
    {
        if (IgnoredKeys.Reason(value.Key) is { } reason)
            _builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: {reason}.");
        else if (meant == value.Key)
            _builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: Quorate has no such setting.");
        else if (value.Key == "requireClientAuthScheme")   // Many guides recommend this key, although ZooKeeper ignores it.
            _builder.AddNote(LogLevel.Warning, $"{value.Origin}: {value.Key} has no effect, as in ZooKeeper. "
                + "To reject clients without SASL, set sessionRequireClientSASLAuth=true.");
        else if (meant is null)
            _builder.AddNote(LogLevel.Warning, $"{value.Origin}: unknown key {Nameless(value).Key}; it has no effect.");
        else
            _builder.AddNote(LogLevel.Warning, $"{value.Origin}: unknown key {value.Key}; it has no effect (did you mean {meant}?).");
    }

    /// <summary>
    /// Redacts the key of a line that has no value, before it is logged. Such a "key" may be a password that ended up on its own line.
    /// </summary>
    private static ConfigValue Nameless(ConfigValue line) => line.Value.Trim('=') is "" ? line with { Key = "…" } : line;

    private void ReportProvider(ConfigValue value)
    {
        _builder.SaslScheme |= Is("SASL");
        _builder.X509Scheme |= Is("X509");
        if (Is("Ensemble"))
            _builder.Settings = _builder.Settings with { EnsembleNames = _builder.Settings.EnsembleNames ?? [] };
        else if (Is("X509") || Is("Digest") || Is("IP"))
            _builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: world, ip, digest and x509 are built in.");
        else if (!Is("SASL"))
            throw value.Refused("Quorate cannot run Java classes, and this one may replace a built-in scheme with a stricter one. "
                + "Remove the line if digest, x509, ip and sasl are enough");

        bool Is(string scheme) => value.Value == $"{OwnProviders}{scheme}AuthenticationProvider";
    }

    /// <summary>Returns a name without punctuation, in upper case.</summary>
    private static string Bare(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToUpperInvariant();
}
