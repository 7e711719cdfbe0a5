using System.Net.Security;
using System.Text;

namespace Quorate;

/// <summary>Options of an application's client, from the section <c>QuorateClient</c> of its configuration.</summary>
public sealed class QuorateClientOptions
{
    /// <summary>The name of the section.</summary>
    public const string Section = "QuorateClient";

    internal const string DefaultConnectionName = "quorate";

    /// <summary>The servers and the chroot: <c>host:2181,host:2181/chroot</c>. Required.</summary>
    public string ConnectionString { get; set; } = "";

    /// <summary>The session timeout to request.</summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>How long each attempt to open a session may take.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <inheritdoc cref="ZooClientOptions.RequestTimeout"/>
    public TimeSpan RequestTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>Whether to create the chroot if it does not exist.</summary>
    public bool CreateChroot { get; set; }

    /// <inheritdoc cref="ZooClientOptions.SessionFolder"/>
    public string? SessionFolder { get; set; }

    /// <inheritdoc cref="ZooClientOptions.LockDelay"/>
    public TimeSpan LockDelay { get; set; }

    /// <summary>The znode below which services are registered.</summary>
    public string ServicesRoot { get; set; } = ServiceRegistry.DefaultRoot;

    /// <summary>The paths and data of the registered instances.</summary>
    public ServiceLayout ServicesLayout { get; set; }

    /// <summary>
    /// The URI at which clients reach this application if it is registered as an instance of a service, such as
    /// <c>http://10.0.0.7:8080</c>. If null, all ports of the web server are registered.
    /// </summary>
    public Uri? ServiceEndpoint { get; set; }

    /// <summary>How long a registered application still answers calls after it has left the registry at a stop.</summary>
    public TimeSpan DrainTime { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>The zone of this application. It is registered with it, and prefers the instances in it. Null for none.</summary>
    public string? Zone { get; set; }

    /// <summary>Services to follow from the application's start. A name with a dot is looked up only if it is listed.</summary>
    public IList<string> Services { get; } = [];

    /// <summary>A folder for the last known instances and settings, for a start during an outage. Null for none.</summary>
    public string? ServicesCacheDirectory { get; set; }

    /// <summary>The age from which a list in <see cref="ServicesCacheDirectory"/> is ignored, and later deleted.</summary>
    public TimeSpan ServicesCacheMaxAge { get; set; } = TimeSpan.FromDays(1);

    /// <summary>Whether to connect to suspects if TLS does not check the service's name. Another program may have their address.</summary>
    public bool ConnectToSuspects { get; set; }

    /// <summary>Whether the certificates of instances have their registered host or IP address, instead of the service's name.</summary>
    public bool CertificatesNameInstances { get; set; }

    /// <summary>How often the health checks run on which a registration or a leader service depends.</summary>
    public TimeSpan HealthCheckPeriod { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>An identity for every session, in the scheme digest: <c>user:password</c>. Null for none.</summary>
    public string? Credential { get; set; }

    /// <summary>Whether to use TLS. The system must trust the servers' certificates.</summary>
    public bool UseTls { get; set; }

    /// <summary>Whether to leave the connection and its leader services out of the application's health checks.</summary>
    public bool DisableHealthChecks { get; set; }

    /// <summary>Whether to leave the client's spans out of OpenTelemetry. All connections share them, so set it for all.</summary>
    public bool DisableTracing { get; set; }

    /// <summary>Whether to leave the client's metrics out of OpenTelemetry. All connections share them, so set it for all.</summary>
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
        var options = new ZooClientOptions
        {
            ConnectionString = ConnectionString,
            SessionTimeout = SessionTimeout,
            ConnectTimeout = ConnectTimeout,
            RequestTimeout = RequestTimeout,
            CreateChroot = CreateChroot,
            SessionFolder = SessionFolder is "" ? null : SessionFolder,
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
