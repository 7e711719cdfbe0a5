using System.Globalization;
using System.Net.Security;
using Quorate.Hosts;

namespace Quorate;

/// <summary>
/// Binds <see cref="QuorateOptions"/> to configuration by hand. The framework's reflection-based binder would silently ignore the
/// certificate settings, and its source-generated binder does not compile for this options type.
/// </summary>
internal static class OptionsBinding
{
    public const string Section = "QuorateClient";
    public const string DefaultConnectionName = "quorate";

    /// <summary>
    /// Reads the options from <c>QuorateClient</c>, then <c>QuorateClient:NAME</c>, then <c>ConnectionStrings:NAME</c>, where NAME is
    /// <paramref name="connectionName"/>. Later values override earlier ones.
    /// </summary>
    /// <exception cref="InvalidOperationException">A setting is unknown, misplaced or invalid. The message names it.</exception>
    public static void Bind(QuorateOptions options, IConfiguration? settings, string connectionName)
    {
        options.ConnectionName = connectionName;
        if (settings is null)
            return;
        SettingNames.Check(settings, connectionName);
        var common = settings.GetSection(Section);
        var named = common.GetSection(connectionName);
        foreach (var section in (ReadOnlySpan<IConfigurationSection>)[common, named])
        {
            RejectOverrides(settings, section);
            BindConnection(options, section);
            BindRegistry(options, section);
            BindHosting(options, section);
        }
        BindCredential(options, common.GetSection(nameof(options.Credential)), named.GetSection(nameof(options.Credential)));
        options.Tls = ReadTls(common.GetSection(nameof(options.Tls)), named.GetSection(nameof(options.Tls))) ?? options.Tls;
        options.ConnectionString = settings.GetConnectionString(connectionName) ?? options.ConnectionString;
    }

    /// <summary>Rejects a later configuration source whose value would silently leave a protection off.</summary>
    private static void RejectOverrides(IConfiguration settings, IConfigurationSection section)
    {
        // Arrays are merged by index, so a shorter array would keep the last entries of the one that it overrides.
        var acl = section.GetSection(nameof(QuorateOptions.DefaultAcl));
        var last = Sources(settings).LastOrDefault(source => source.TryGet(acl.Path, out _) || source.GetChildKeys([], acl.Path).Any());
        if (string.IsNullOrEmpty(acl.Value) && last?.GetChildKeys([], acl.Path).Distinct().Count() < acl.GetChildren().Count())
            throw new InvalidOperationException($"{acl.Path} is an array whose entries come from several configuration sources. "
                + "Write it as one string in each source, such as auth::cdrwa,world:anyone:r.");

        var useTls = section.GetSection(nameof(QuorateOptions.UseTls));
        if (useTls.Value is "" && Sources(settings).Any(source => source.TryGet(useTls.Path, out var text) && text is { Length: > 0 }))
            throw new InvalidOperationException($"{useTls.Path} is overridden with an empty value. Set it to true or false.");
    }

    private static IEnumerable<IConfigurationProvider> Sources(IConfiguration settings) =>
        ((settings as IConfigurationRoot)?.Providers ?? [])
            .SelectMany(static source => source is ChainedConfigurationProvider chain ? Sources(chain.Configuration) : [source]);

    /// <summary>Reads the credential. An empty one in a connection's own section turns off the one that it would inherit.</summary>
    private static void BindCredential(QuorateOptions options, IConfigurationSection common, IConfigurationSection named)
    {
        var setting = named.Value is null ? common : named;
        if (setting.Value is not { } credential)
            return;
        if (TypedValues.StrayText(credential) is { } fault)
            throw new InvalidOperationException($"{setting.Path} {fault}. (The value is not shown.)");
        var isTurnedOff = named.Value is "" && common.Value is not null;
        options.Credential = isTurnedOff ? null : credential;
        options.IsCredentialInherited = setting == common;
    }

    private static void BindConnection(QuorateOptions options, IConfigurationSection section)
    {
        options.ConnectionString = section[nameof(options.ConnectionString)] ?? options.ConnectionString;
        options.DefaultAcl = ReadAcl(section.GetSection(nameof(options.DefaultAcl))) ?? options.DefaultAcl;
        options.UseTls = Read(section, nameof(options.UseTls), options.UseTls);
        options.SessionTimeout = Read(section, nameof(options.SessionTimeout), options.SessionTimeout);
        options.ConnectTimeout = Read(section, nameof(options.ConnectTimeout), options.ConnectTimeout);
        options.RequestTimeout = Read(section, nameof(options.RequestTimeout), options.RequestTimeout);
        options.CloseTimeout = Read(section, nameof(options.CloseTimeout), options.CloseTimeout);
        options.ClockDrift = Read(section, nameof(options.ClockDrift), options.ClockDrift);
        options.MaxOutstandingRequests = Read(section, nameof(options.MaxOutstandingRequests), options.MaxOutstandingRequests);
        options.MaxRequestBytes = Read(section, nameof(options.MaxRequestBytes), options.MaxRequestBytes);
        options.MaxReplyBytes = Read(section, nameof(options.MaxReplyBytes), options.MaxReplyBytes);
        options.MaxQueuedEvents = Read(section, nameof(options.MaxQueuedEvents), options.MaxQueuedEvents);
        options.CreateChroot = Read(section, nameof(options.CreateChroot), options.CreateChroot);
        options.SessionDirectory = ReadDirectory(section, nameof(options.SessionDirectory), options.SessionDirectory);
        options.LockDelay = Read(section, nameof(options.LockDelay), options.LockDelay);
    }

    private static void BindRegistry(QuorateOptions options, IConfigurationSection section)
    {
        options.ServicesRoot = section[nameof(options.ServicesRoot)] ?? options.ServicesRoot;
        options.ServicesLayout = Read(section, nameof(options.ServicesLayout), options.ServicesLayout, ParseLayout);
        options.Zone = section[nameof(options.Zone)]?.Trim() ?? options.Zone;
        options.SuspectTimeout = Read(section, nameof(options.SuspectTimeout), options.SuspectTimeout);
        options.CacheDirectory = ReadDirectory(section, nameof(options.CacheDirectory), options.CacheDirectory);
        options.CacheMaxAge = Read(section, nameof(options.CacheMaxAge), options.CacheMaxAge);
    }

    private static void BindHosting(QuorateOptions options, IConfigurationSection section)
    {
        options.ServiceEndpoint = Read(section, nameof(options.ServiceEndpoint), options.ServiceEndpoint, ParseUri);
        options.DrainTime = Read(section, nameof(options.DrainTime), options.DrainTime);
        options.Services = [.. options.Services, .. Items(section.GetSection(nameof(options.Services))).SelectMany(SplitAtCommas)];
        options.ConnectToSuspects = Read(section, nameof(options.ConnectToSuspects), options.ConnectToSuspects);
        options.CertificatesNameInstances = Read(section, nameof(options.CertificatesNameInstances), options.CertificatesNameInstances);
        options.HealthCheckPeriod = Read(section, nameof(options.HealthCheckPeriod), options.HealthCheckPeriod);
        options.DisableHealthChecks = Read(section, nameof(options.DisableHealthChecks), options.DisableHealthChecks);
        options.DisableTracing = Read(section, nameof(options.DisableTracing), options.DisableTracing);
        options.DisableMetrics = Read(section, nameof(options.DisableMetrics), options.DisableMetrics);
    }

    private static T Read<T>(IConfigurationSection section, string key, T current) where T : IParsable<T> =>
        Read(section, key, current, static text => T.Parse(text, CultureInfo.InvariantCulture));

    private static TimeSpan Read(IConfigurationSection section, string key, TimeSpan current) =>
        Read(section, key, current, TypedValues.Duration);

    /// <summary>Parses the setting with the given key, or returns <paramref name="current"/> if it is missing or empty.</summary>
    private static T Read<T>(IConfigurationSection section, string key, T current, Func<string, T> parse)
    {
        var setting = section.GetSection(key);
        return setting.Value is { Length: > 0 } text ? Convert(setting, () => parse(text)) : current;
    }

    /// <summary>
    /// Reads a file system path setting. An empty string yields null, so that an environment variable can unset a path that a configuration
    /// file has set.
    /// </summary>
    private static string? ReadPath(IConfigurationSection section, string key, string? current) => section[key] switch
    {
        null => current,
        "" => null,
        var path => path,
    };

    private static string? ReadDirectory(IConfigurationSection section, string key, string? current) =>
        section[key] is { } path && TypedPath.Fault(path) is { } fault
            ? throw new InvalidOperationException($"{section.Path}:{key} is invalid: {fault}.")
            : ReadPath(section, key, current);

    /// <summary>
    /// Parses an ACL setting, or returns null if it is absent. An empty value is an error, because ignoring it would silently leave new
    /// znodes accessible to everyone.
    /// </summary>
    private static AclRule[]? ReadAcl(IConfigurationSection setting) =>
        setting.Exists() ? Convert(setting, () => AclText.Parse(Items(setting))) : null;

    /// <summary>Builds TLS options from the configured PEM files, or returns null if no file is configured.</summary>
    private static SslClientAuthenticationOptions? ReadTls(IConfigurationSection common, IConfigurationSection named)
    {
        var files = Array.ConvertAll(SettingNames.TlsFiles, key => ReadPath(named, key, ReadPath(common, key, null)));
        return files switch
        {
            [null, null, null] => null,
            [_, null, not null] => throw new InvalidOperationException($"{Section}:Tls:KeyFile needs a {Section}:Tls:CertificateFile."),
            _ => Convert(common, () => ClientTls.FromPem(files[0], files[1], files[2])),
        };
    }

    /// <summary>
    /// Reads a setting that is either a single value or an array. Throws if it is both, which happens when two configuration sources use
    /// different forms, because neither then overrides the other.
    /// </summary>
    private static string[] Items(IConfigurationSection setting)
    {
        string[] items = [.. setting.GetChildren().Select(static item => item.Value ?? "")];
        if (items.Length == 0)
            return setting.Value is { } value ? [value] : [];
        if (!string.IsNullOrEmpty(setting.Value))
            throw new InvalidOperationException($"{setting.Path} is both a single value and an array. Use one form in all sources.");
        return items;
    }

    private static string[] SplitAtCommas(string list) =>
        list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Parses a layout. The framework alone would accept any number, and combine a list into one value.</summary>
    private static ServiceLayout ParseLayout(string text) =>
        !text.Contains(',', StringComparison.Ordinal) && Enum.TryParse<ServiceLayout>(text, ignoreCase: true, out var layout)
        && Enum.IsDefined(layout)
            ? layout
            : throw new FormatException($"Expected one of {string.Join(", ", Enum.GetNames<ServiceLayout>())}.");

    private static Uri? ParseUri(string text) => new(text, UriKind.RelativeOrAbsolute);

    private static T Convert<T>(IConfigurationSection setting, Func<T> convert)
    {
        try
        {
            return convert();
        }
        catch (Exception problem) when (problem is FormatException or OverflowException or ArgumentException)
        {
            throw new InvalidOperationException($"{setting.Path} is invalid: {problem.Message}", problem);
        }
    }
}
