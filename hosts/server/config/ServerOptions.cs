namespace Quorate.Hosts.Embedded;

/// <summary>Provides options for a TCP server. Set them directly or load them with <see cref="ZooConfig"/>.</summary>
public sealed record ServerOptions
{
    /// <summary>Gets or initializes the kernel settings.</summary>
    public Settings Settings { get; init; } = new();

    /// <summary>
    /// Gets or initializes the server limits. The defaults depend on the memory available to this process. To change one limit, copy the
    /// defaults: <c>options with { Limits = options.Limits with { Znodes = 1000 } }</c>.
    /// </summary>
    public Limits Limits { get; init; } = MemoryBudgets.Apply(new(), ProcessMemory.Available);

    /// <summary>Gets or initializes the data directory.</summary>
    public string DataDir { get; init; } = "data";

    /// <summary>
    /// Gets or initializes the journal (write-ahead log) directory, or <see langword="null"/> to use <see cref="DataDir"/>.
    /// </summary>
    public string? DataLogDir { get; init; }

    /// <summary>The zoo.cfg from which the options were read, for error messages; null if there was none.</summary>
    internal string? ConfigFile { get; init; }

    /// <summary>
    /// The container image's default for <see cref="DataDir"/>, which is on its volume; null when not running in the image.
    /// </summary>
    internal string? ImageDataDir { get; init; }

    /// <summary>
    /// A function that rereads the configuration as a restart would; null if the configuration cannot be reread. The function may block,
    /// and throws if the configuration is invalid.
    /// </summary>
    internal Func<ServerOptions>? ReadAgain { get; init; }

    /// <summary>
    /// Whether this server has the process to itself, rather than being embedded in an application. Only then may it force garbage
    /// collections.
    /// </summary>
    internal bool OwnsHeap { get; init; }

    /// <summary>Gets or initializes the listen address for plaintext clients, or <see langword="null"/> for none.</summary>
    public ListenAddress? Clients { get; init; } = new("127.0.0.1", 2181, "clientPort");

    /// <summary>Gets or initializes the listen address for TLS clients, or <see langword="null"/> for none.</summary>
    public ListenAddress? SecureClients { get; init; }

    /// <summary>Gets or initializes the TLS options for <see cref="SecureClients"/>.</summary>
    public TlsOptions? Tls { get; init; }

    /// <summary>
    /// Gets or initializes a value indicating whether to abort a TLS handshake early if the remote certificate's signatures do not chain to
    /// the trust store, or if a caller on a peer port with a secret presents a certificate that no member would generate.
    /// </summary>
    /// <remarks>
    /// Without this check, a forged certificate can take seconds to process. The check requires Linux with OpenSSL 3, and adds a callback
    /// to every TLS context that the process subsequently creates, including the application's own. <c>quorate serve</c> enables it.
    /// Because .NET caches one context per certificate, the application must not serve TLS with the same certificate before the server
    /// starts.
    /// </remarks>
    public bool ScreensCertificates { get; init; }

    /// <summary>The options for the authentication of clients with SASL; null if it is not configured.</summary>
    internal SaslOptions? Sasl { get; init; }

    /// <summary>
    /// Gets or initializes the file that lists the digest identities to treat as verified, one USER:HASH per line, or
    /// <see langword="null"/> for none.
    /// </summary>
    public string? DigestFile { get; init; }

    /// <summary>Gets or initializes the peer connection options, or <see langword="null"/> in a single-member cluster.</summary>
    public PeerOptions? Peers { get; init; }

    /// <summary>Gets or initializes the maximum number of connections waiting to be accepted, or -1 for the system limit.</summary>
    public int ListenBacklog { get; init; } = -1;

    /// <summary>Gets or initializes a value indicating whether to log each client's changes, attempted changes and denied reads.</summary>
    public bool AuditsRequests { get; init; }

    /// <summary>Gets or initializes the threshold above which a flush is logged as slow.</summary>
    public TimeSpan SlowFlush { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or initializes how long the server may take to finish outstanding work during shutdown.</summary>
    public TimeSpan StopTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// An optional hook for taking over from a running ZooKeeper. It runs after recovery, while ZooKeeper still holds the ports, and must
    /// bind those ports before it returns.
    /// </summary>
    internal Func<RecoveredServer, CancellationToken, Task>? BeforeServing { get; init; }

    /// <summary>The HTTP ports for operators; null for none.</summary>
    internal HttpOptions? Http { get; init; }

    /// <summary>A variant of <see cref="Http"/> that opens the web console by default; null if the configuration rules that out.</summary>
    internal HttpOptions? HttpWithConsole { get; init; }

    /// <summary>Notes about the configuration, for the log.</summary>
    internal IReadOnlyList<ConfigNote> Notes { get; init; } = [];

    /// <summary>Returns the data directory and addresses, omitting secrets.</summary>
    public override string ToString() =>
        $"ServerOptions {{ DataDir = {DataDir}, Clients = {Clients}, SecureClients = {SecureClients}, Peers = {Peers} }}";
}
