namespace Quorate.Hosts.Embedded;

/// <summary>Options of a server over TCP. Set them directly, or read them with <see cref="ZooConfig"/>.</summary>
public sealed record ServerOptions
{
    /// <summary>The settings of the kernel.</summary>
    public Settings Settings { get; init; } = new();

    /// <summary>
    /// The limits of the server. By default they depend on the memory that this process may use. To change one of them, copy the default
    /// values: <c>options with { Limits = options.Limits with { Znodes = 1000 } }</c>.
    /// </summary>
    public Limits Limits { get; init; } = MemoryBudgets.Apply(new(), MemoryBudgets.Available);

    /// <summary>The folder of the data.</summary>
    public string DataDir { get; init; } = "data";

    /// <summary>The folder of the journal; null for <see cref="DataDir"/>.</summary>
    public string? DataLogDir { get; init; }

    /// <summary>The zoo.cfg from which the options were read, for error messages; null if there was none.</summary>
    internal string? ConfigFile { get; init; }

    /// <summary>The default of <see cref="DataDir"/> in the volume of the image; null outside of the image.</summary>
    internal string? ImageDataDir { get; init; }

    /// <summary>Reads the configuration as a restart would; null if that is impossible. It may block, and throw as a start does.</summary>
    internal Func<ServerOptions>? ReadAgain { get; init; }

    /// <summary>The address for clients without encryption; null for none.</summary>
    public ListenAddress? Clients { get; init; } = new("127.0.0.1", 2181, "clientPort");

    /// <summary>The address for clients with TLS; null for none.</summary>
    public ListenAddress? SecureClients { get; init; }

    /// <summary>The TLS options of <see cref="SecureClients"/>.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>Whether a TLS handshake ends early unless the signatures of the trust store lead to the other side.</summary>
    /// <remarks>
    /// Without it, a made-up certificate can cost seconds. It needs Linux with OpenSSL 3, and adds a callback to every TLS context that
    /// the process creates from then on, also to those of the application. The command <c>quorate serve</c> sets it. .NET keeps
    /// a context for each certificate, so the application must not serve TLS with the same certificate before the server starts.
    /// </remarks>
    public bool ScreensCertificates { get; init; }

    /// <summary>The options for the authentication of clients with SASL; null if it is not configured.</summary>
    internal SaslOptions? Sasl { get; init; }

    /// <summary>The file with the digest identities that count as verified, a line USER:HASH for each; null for none.</summary>
    public string? DigestFile { get; init; }

    /// <summary>The options of the links with other members; null in an ensemble of one.</summary>
    public PeerOptions? Peers { get; init; }

    /// <summary>The largest number of connections that wait to be accepted; -1 for the limit of the system.</summary>
    public int ListenBacklog { get; init; } = -1;

    /// <summary>Whether the log says what each client has changed or tried to change, and what it was not permitted to read.</summary>
    public bool AuditsRequests { get; init; }

    /// <summary>A flush that takes longer is logged.</summary>
    public TimeSpan SlowFlush { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long the server may take to finish outstanding work when it is stopped.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>What runs after recovery, while another program still has the ports; null for nothing. It binds them at its end.</summary>
    internal Func<RecoveredServer, CancellationToken, Task>? BeforeServing { get; init; }

    /// <summary>The HTTP ports for operators; null for none.</summary>
    internal HttpOptions? Http { get; init; }

    /// <summary>What can replace <see cref="Http"/> to open the web console unasked; null if the configuration rules that out.</summary>
    internal HttpOptions? HttpWithConsole { get; init; }

    /// <summary>Notes about the configuration, for the log.</summary>
    internal IReadOnlyList<ConfigNote> Notes { get; init; } = [];

    /// <summary>Returns the folder and the addresses, and no secret.</summary>
    public override string ToString() =>
        $"ServerOptions {{ DataDir = {DataDir}, Clients = {Clients}, SecureClients = {SecureClients}, Peers = {Peers} }}";
}
