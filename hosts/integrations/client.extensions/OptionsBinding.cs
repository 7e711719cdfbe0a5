using System.Globalization;
using System.Net.Security;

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
    /// <exception cref="InvalidOperationException">A setting cannot be converted. The message names it.</exception>
    public static void Bind(QuorateOptions options, IConfiguration? settings, string connectionName)
    {
        options.ConnectionName = connectionName;
        if (settings is null)
            return;
        var common = settings.GetSection(Section);
        var named = common.GetSection(connectionName);
        foreach (var section in (ReadOnlySpan<IConfigurationSection>)[common, named])
        {
            BindConnection(options, section);
            BindRegistry(options, section);
            BindHosting(options, section);
        }
        options.Tls = ReadTls(common.GetSection(nameof(options.Tls)), named.GetSection(nameof(options.Tls))) ?? options.Tls;
        options.ConnectionString = settings.GetConnectionString(connectionName) ?? options.ConnectionString;
    }

    private static void BindConnection(QuorateOptions options, IConfigurationSection section)
    {
        options.ConnectionString = section[nameof(options.ConnectionString)] ?? options.ConnectionString;
        options.Credential = section[nameof(options.Credential)] ?? options.Credential;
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
        options.SessionDirectory = ReadPath(section, nameof(options.SessionDirectory), options.SessionDirectory);
        options.LockDelay = Read(section, nameof(options.LockDelay), options.LockDelay);
    }

    private static void BindRegistry(QuorateOptions options, IConfigurationSection section)
    {
        options.ServicesRoot = section[nameof(options.ServicesRoot)] ?? options.ServicesRoot;
        options.ServicesLayout = Read(section, nameof(options.ServicesLayout), options.ServicesLayout, ParseLayout);
        options.Zone = section[nameof(options.Zone)] ?? options.Zone;
        options.SuspectTimeout = Read(section, nameof(options.SuspectTimeout), options.SuspectTimeout);
        options.CacheDirectory = ReadPath(section, nameof(options.CacheDirectory), options.CacheDirectory);
        options.CacheMaxAge = Read(section, nameof(options.CacheMaxAge), options.CacheMaxAge);
    }

    private static void BindHosting(QuorateOptions options, IConfigurationSection section)
    {
        options.ServiceEndpoint = Read(section, nameof(options.ServiceEndpoint), options.ServiceEndpoint, ParseUri);
        options.DrainTime = Read(section, nameof(options.DrainTime), options.DrainTime);
        options.Services = [.. options.Services, .. Items(section.GetSection(nameof(options.Services))).Where(static name => name != "")];
        options.ConnectToSuspects = Read(section, nameof(options.ConnectToSuspects), options.ConnectToSuspects);
        options.CertificatesNameInstances = Read(section, nameof(options.CertificatesNameInstances), options.CertificatesNameInstances);
        options.HealthCheckPeriod = Read(section, nameof(options.HealthCheckPeriod), options.HealthCheckPeriod);
        options.DisableHealthChecks = Read(section, nameof(options.DisableHealthChecks), options.DisableHealthChecks);
        options.DisableTracing = Read(section, nameof(options.DisableTracing), options.DisableTracing);
        options.DisableMetrics = Read(section, nameof(options.DisableMetrics), options.DisableMetrics);
    }

    private static T Read<T>(IConfigurationSection section, string key, T current) where T : IParsable<T> =>
        Read(section, key, current, static text => T.Parse(text, CultureInfo.InvariantCulture));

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

    /// <summary>
    /// Parses an ACL setting, or returns null if it is absent. An empty value is an error, because ignoring it would silently leave new
    /// znodes accessible to everyone.
    /// </summary>
    private static AclRule[]? ReadAcl(IConfigurationSection setting) =>
        setting.Exists() ? Convert(setting, () => AclText.Parse(Items(setting))) : null;

    /// <summary>
    /// Builds TLS options from the configured PEM files, or returns null if no file is configured. An unknown key in the Tls section is an
    /// error.
    /// </summary>
    private static SslClientAuthenticationOptions? ReadTls(IConfigurationSection common, IConfigurationSection named)
    {
        string[] keys = ["CaFile", "CertificateFile", "KeyFile"];
        var unknown = common.AsEnumerable().Concat(named.AsEnumerable()).FirstOrDefault(setting =>
            !string.IsNullOrEmpty(setting.Value)
            && !keys.Contains(ConfigurationPath.GetSectionKey(setting.Key), StringComparer.OrdinalIgnoreCase));
        if (unknown.Key is not null)
            throw new InvalidOperationException(
                $"{unknown.Key} is not a setting. Set {Section}:UseTls=true, or {Section}:Tls:CaFile, CertificateFile and KeyFile.");
        var files = Array.ConvertAll(keys, key => ReadPath(named, key, ReadPath(common, key, null)));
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

    private static ServiceLayout ParseLayout(string text) => Enum.Parse<ServiceLayout>(text, ignoreCase: true);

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
