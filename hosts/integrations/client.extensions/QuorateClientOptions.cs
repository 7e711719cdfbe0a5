using System.Net.Security;
using System.Text;

namespace Quorate;

/// <summary>Provides client options, bound from the <c>QuorateClient</c> configuration section.</summary>
public sealed class QuorateClientOptions
{
    /// <summary>The name of the configuration section.</summary>
    public const string Section = "QuorateClient";

    internal const string DefaultConnectionName = "quorate";

    /// <summary>Gets or sets the servers and the chroot: <c>host:2181,host:2181/chroot</c>. Required.</summary>
    public string ConnectionString { get; set; } = "";

    /// <summary>Gets or sets the session timeout to request.</summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets or sets the timeout for each attempt to open a session.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="QuorateOptions.RequestTimeout"/>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Gets or sets a value indicating whether to create the chroot if it does not exist.</summary>
    public bool CreateChroot { get; set; }

    /// <inheritdoc cref="QuorateOptions.SessionDirectory"/>
    public string? SessionDirectory { get; set; }

    /// <inheritdoc cref="QuorateOptions.LockDelay"/>
    public TimeSpan LockDelay { get; set; }

    /// <summary>Gets or sets the znode under which services are registered.</summary>
    public string ServicesRoot { get; set; } = ServiceRegistry.DefaultRoot;

    /// <summary>Gets or sets the path layout and data format of registered instances.</summary>
    public ServiceLayout ServicesLayout { get; set; }

    /// <summary>
    /// Gets or sets the URI to advertise when this application registers as a service instance, such as <c>http://10.0.0.7:8080</c>. If
    /// <see langword="null"/>, all of the web server's ports are registered.
    /// </summary>
    public Uri? ServiceEndpoint { get; set; }

    /// <summary>Gets or sets how long the application keeps serving calls after it deregisters during shutdown.</summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// Gets or sets the application's zone, or <see langword="null"/> for none. The application registers in this zone and prefers to call
    /// instances in it.
    /// </summary>
    public string? Zone { get; set; }

    /// <summary>Gets the services to track from startup. A name that contains a dot is resolved only if it is listed here.</summary>
    public IList<string> Services { get; } = [];

    /// <summary>
    /// Gets or sets the directory that caches the last known instances and settings for starting up during an outage, or
    /// <see langword="null"/> for none.
    /// </summary>
    public string? ServicesCacheDirectory { get; set; }

    /// <summary>
    /// Gets or sets the maximum age of a list in <see cref="ServicesCacheDirectory"/>. Older lists are ignored and eventually deleted.
    /// </summary>
    public TimeSpan ServicesCacheMaxAge { get; set; } = TimeSpan.FromDays(1);

    /// <summary>
    /// Gets or sets a value indicating whether to connect to suspects when TLS does not verify the service name. Another process may have
    /// taken over a suspect's address.
    /// </summary>
    public bool ConnectToSuspects { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether instance certificates are issued for the registered host name or IP address rather than the
    /// service name.
    /// </summary>
    public bool CertificatesNameInstances { get; set; }

    /// <summary>Gets or sets how often to run the health checks that a registration or leader service depends on.</summary>
    public TimeSpan HealthCheckPeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Gets or sets the digest credential (<c>user:password</c>) to add to every session, or <see langword="null"/> for none.
    /// </summary>
    public string? Credential { get; set; }

    /// <summary>Gets or sets a value indicating whether to use TLS. The system must trust the servers' certificates.</summary>
    public bool UseTls { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether to exclude the connection and its leader services from the application's health checks.
    /// </summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether to exclude the client's spans from OpenTelemetry. Tracing is shared, so set this on every
    /// connection.
    /// </summary>
    public bool DisableTracing { get; set; }

    /// <summary>
    /// Gets or sets a value indicating whether to exclude the client's metrics from OpenTelemetry. Metrics are shared, so set this on every
    /// connection.
    /// </summary>
    public bool DisableMetrics { get; set; }

    /// <summary>The name under which the options were read.</summary>
    internal string ConnectionName { get; private set; } = DefaultConnectionName;

    /// <summary>Reads the settings of all connections, then those of the named connection, then its connection string.</summary>
    internal void Read(IConfiguration? settings, string connectionName)
    {
        ConnectionName = connectionName;
        if (settings is null)
            return;
        settings.GetSection(Section).Bind(this);
        settings.GetSection(Section).GetSection(connectionName).Bind(this);
        ConnectionString = settings.GetConnectionString(connectionName) ?? ConnectionString;
    }

    /// <summary>Creates a connection with these options.</summary>
    /// <param name="transport">The transport; null for TCP.</param>
    /// <param name="callbackFailed">Receives the exceptions of callbacks.</param>
    internal QuorateConnection Connect(ClientTransport? transport, Action<Exception>? callbackFailed = null)
    {
        var options = new QuorateOptions
        {
            ConnectionString = ConnectionString,
            SessionTimeout = SessionTimeout,
            ConnectTimeout = ConnectTimeout,
            RequestTimeout = RequestTimeout,
            CreateChroot = CreateChroot,
            SessionDirectory = SessionDirectory is "" ? null : SessionDirectory,
            LockDelay = LockDelay,
            Tls = UseTls ? new SslClientAuthenticationOptions() : null,
            Transport = transport,
            CallbackFailed = callbackFailed,
        };
        return Credential is not { } credential
            ? new(options)
            : new(options, (client, cancel) => client.AddAuthAsync("digest", Encoding.UTF8.GetBytes(credential), cancel));
    }
}
