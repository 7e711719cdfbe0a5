using System.Collections;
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
    /// <summary>The section name in appsettings.json.</summary>
    public const string Section = "Quorate";

    /// <summary>
    /// The key in the Quorate section of appsettings.json that gives the path of a zoo.cfg. The file is read first, so the section's other
    /// keys override it.
    /// </summary>
    internal const string FileKey = "config";

    /// <summary>QUORATE_ variables that the quorate command reads itself. They are not configuration keys.</summary>
    private static readonly string[] CommandVariables =
    [
        SessionVariables.Server, SessionVariables.Auth, "QUORATE_LOG_FORMAT", "QUORATE_LOG_LEVEL", "QUORATE_FENCING_TOKEN", "QUORATE_LEASE",
        Package.ImageDataDirVariable, Package.ImageConfigFileVariable, Package.TemporaryFoldersVariable,
    ];

    internal const string OwnProviders = "org.apache.zookeeper.server.auth.";

    private readonly ServerOptionsBuilder _builder = new();
    private readonly List<ConfigValue> _values = [];
    private IDictionary? _variables;

    /// <summary>Adds a zoo.cfg file.</summary>
    /// <exception cref="StartRefusedException">The file cannot be read.</exception>
    public ZooConfig AddFile(string path)
    {
        try
        {
            _values.AddRange(ZooCfgFile.Read(path));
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
            else if (isArray && KeyNames.KeyLike(name) is not (null or KeyNames.SuperUser))
                throw new StartRefusedException($"{section.Path}:{name} is an array. Use a single comma-separated string.");
        }
        return this;
    }

    /// <summary>Adds the QUORATE_ environment variables and the standard OpenTelemetry variables.</summary>
    /// <remarks><see cref="Build"/> then rejects security settings that appear only in JVM options, such as SERVER_JVMFLAGS.</remarks>
    /// <exception cref="StartRefusedException">Two variables give one key different values.</exception>
    internal ZooConfig AddEnvironment(IDictionary variables)
    {
        _variables = variables;
        _builder.Package = Package.Of(variables);
        if (OtelVariables.Apply(variables, _builder.Http, _builder.AddNote))
            _values.RemoveAll(static value => value.Key == OtelVariables.Key);
        var first = _values.Count;
        foreach (var name in variables.Keys.OfType<string>().Order(StringComparer.Ordinal))
        {
            var isKey = name.StartsWith(KeyNames.EnvironmentPrefix, StringComparison.OrdinalIgnoreCase) && !CommandVariables.Contains(name);
            if (isKey && variables[name] is string value && !ServiceLinks.IsOne(name, value))
                AddLoosely(name[KeyNames.EnvironmentPrefix.Length..], value, $"environment variable {name}");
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
        if (_values.FindLast(static value => value.Key == KeyNames.DynamicFile) is { } dynamic)
            AddDynamicFile(dynamic);
        var last = _values.GroupBy(static value => value.Key).ToDictionary(static same => same.Key, static same => same.Last());

        // Apply the effective values in the order in which they were read, so that the first invalid one is reported. Only dataDir is
        // parsed earlier, because Apply needs it.
        var dataDir = last.GetValueOrDefault("dataDir")?.Folder() ?? _builder.DefaultDataDir;
        var ineffective = new IneffectiveLines(_values, _builder);
        foreach (var value in _values.Where(value => ReferenceEquals(last[value.Key], value)))
            Apply(value, dataDir, ineffective);
        WarnOfOverriddenLines(last);

        var unread = new UnreadSources(_values, _builder, ineffective);
        unread.Check(last, _variables);
        if (!_values.Exists(static value => value.IsServerLine) && last.Values.FirstOrDefault(NeedsEnsemble) is { } ofEnsemble)
            throw ofEnsemble.Refused(
                "without server lines this server would run standalone. Add a line for each member, or remove the key");

        var options = _builder.Build();
        ProtectiveKeys.Check(ineffective.Ignored, _builder, options);
        if (unread.HasAdminKey || !AllowsDefaultConsole(options))
            return options;
        return options with { HttpWithConsole = _builder.Http.Options with { HasDefaultConsole = true } };
    }

    /// <summary>
    /// Reads the autopilot's desired members from the given dynamic configuration file. This method may block on the file system.
    /// </summary>
    /// <exception cref="StartRefusedException">The file is missing, empty or malformed. The message says which.</exception>
    internal static Membership ReadMembers(string path)
    {
        var ensemble = new ServerOptionsBuilder().Ensemble;
        var lines = ZooCfgFile.ReadDynamic(new(KeyNames.DynamicFile, path, "quorate.autopilot"));
        foreach (var line in lines.Where(static line => line.IsServerLine))
            ensemble.Add(line);
        return ensemble.WantedMembers();
    }

    /// <summary>Adds the members from a dynamic configuration file. As in ZooKeeper, no other source may then define members.</summary>
    private void AddDynamicFile(ConfigValue named)
    {
        if (_values.Find(static value => value.IsServerLine) is { } line)
            throw named.Refused($"{line.Key} is set outside that file ({line.Origin}). Keep all server lines in one place");
        _values.AddRange(ZooCfgFile.ReadDynamic(named));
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
        var configuresHttp = options.Http?.Metrics is not null || _values.Exists(static value => value.IsAdminKey);
        var servesStrangers = options is { Clients: not null, Settings: { RequiredSchemes.Count: 0, RequiresVerifiedIdentity: false } };
        return servesStrangers && !configuresHttp;
    }

    private void Add(string key, string value, string origin) => _values.Add(new(JvmOptions.Bare(key), value.Trim(), origin));

    private static string Source(ConfigValue value) => value.SourceFile ?? value.Origin;

    private void AddLoosely(string name, string value, string origin) => Add(KeyNames.KeyLike(name) ?? name, value, origin);

    private void Apply(ConfigValue value, string dataDir, IneffectiveLines ineffective)
    {
        ineffective.RefuseKeyInValue(value);
        var shown = ConfigKeys.Find(value.Key) is null ? value.Nameless() : value;
        if (SecretExposure.Check(shown, dataDir) is { } note)
            _builder.AddNote(note.Level, note.Text);

        var isLeftByTemplate = value.Value is "" && Regex.IsMatch(value.Key, @"^ssl\..*(passwordPath|keyStore\.location)$|\.superDigest$");
        if (isLeftByTemplate)
            _builder.AddNote(LogLevel.Information, $"{value.Origin}: {value.Key} is ignored: it is empty.");
        else if (ConfigKeys.Find(KeyNames.NameOf(value.Key)) is { } key)
            key.Apply(_builder, value);
        else if (value.IsServerLine)
            _builder.Ensemble.Add(value);
        else if (value.Key.StartsWith(KeyNames.Provider, StringComparison.Ordinal))
            ReportProvider(value);
        else
            ineffective.Ignore(value);
    }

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
}
