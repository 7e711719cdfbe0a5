namespace Quorate.Hosts.Embedded;

/// <summary>
/// Collects the values of all configuration keys, and builds the server options from them. A null property means that its key is not set.
/// </summary>
internal sealed class ServerOptionsBuilder
{
    /// <summary>The extra bytes that a peer frame needs in order to carry the largest client request.</summary>
    private const int PeerFrameRoom = 64 << 10;

    private readonly List<ConfigNote> _notes = [];

    /// <summary>The zoo.cfg that was read; null if there was none.</summary>
    public string? File { get; set; }

    /// <summary>
    /// The kernel settings that configuration keys set directly. <c>BuildSettings</c> adds those that are derived from several keys.
    /// </summary>
    public Settings Settings { get; set; } = new();

    public Package Package { get; set; } = Package.None;
    public string DefaultDataDir => Package.ImageDataDir ?? "data";
    public SaslOptions Sasl { get; set; } = new() { JaasFile = "" };
    public string? DataDir { get; set; }
    public string? DataLogDir { get; set; }
    public int? ClientPort { get; set; }
    public string? ClientPortAddress { get; set; }
    public int? SecureClientPort { get; set; }
    public string? SecureClientPortAddress { get; set; }
    public int Backlog { get; set; } = -1;
    public int? TickTime { get; set; }
    public int? MinSessionTimeout { get; set; }
    public int? MaxSessionTimeout { get; set; }
    public int? FrameBytes { get; set; }
    public int? SlowFlush { get; set; }
    public bool Audit { get; set; }
    public bool X509Scheme { get; set; }
    public string? JaasFile { get; set; }
    public bool SaslScheme { get; set; }
    public bool RequireSasl { get; set; }
    public List<string> SuperSasl { get; } = [];
    public bool CreatesFolders { get; set; } = true;
    public bool EnforceAuth { get; set; }
    public bool? Closed { get; set; }
    public bool IsClosed => Closed is true;
    public string? DigestFile { get; set; }
    public string[] Schemes { get; set; } = [];
    public int? LeaderlessTimeout { get; set; }
    public int? Heartbeat { get; set; }
    public TlsOptionsBuilder Tls { get; } = new("ssl.");
    public EnsembleOptionsBuilder Ensemble { get; } = new();
    public HttpOptionsBuilder Http { get; } = new();

    /// <summary>
    /// The configured overrides of the default limits. They are applied after all keys have been read, because the defaults depend on
    /// <see cref="FrameBytes"/>.
    /// </summary>
    public List<Func<Limits, Limits>> LimitChanges { get; } = [];

    public void AddNote(LogLevel level, string text) => _notes.Add(new(level, text));

    /// <summary>
    /// Reads a tuning value, and replaces it with the nearest supported one. ZooKeeper starts with any number for such a key.
    /// </summary>
    public int Nearest(ConfigValue value, int min, int max, string unit)
    {
        var number = value.Number(unit);
        var nearest = (int)Math.Clamp(number, min, max);
        if (nearest != number)
            AddNote(LogLevel.Information, string.Create(CultureInfo.InvariantCulture,
                $"{value.Origin}: {value.Key} is too {(number < min ? "small" : "large")}; using {nearest} {unit}."));
        return nearest;
    }

    /// <summary>Builds the options.</summary>
    /// <exception cref="StartRefusedException">A value is missing, or two keys contradict each other.</exception>
    public ServerOptions Build()
    {
        var dataDir = DataDir ?? DefaultDataDir;
        // Check this before reading myid. If dataDir is in the service's private temporary directory, the server cannot see the operator's
        // myid file, and would misleadingly report it as missing.
        CheckPersistent("dataDir", dataDir);
        CheckPersistent("dataLogDir", DataLogDir);
        Ensemble.Resolve(dataDir, DataLogDir ?? dataDir, AddNote);
        var settings = BuildSettings();
        var limits = BuildLimits();
        var clients = ClientAddress();
        var secure = Address(SecureClientPort ?? 0, SecureClientPortAddress, "secureClientPort");
        if (clients is null && secure is null)
            throw Refused("neither clientPort nor secureClientPort is set. Set a client port, as in clientPort=2181");
        if (DataDir is null && File is not null && !Package.IsImage)
            throw Refused("dataDir is not set. Set the data directory, as in dataDir=/var/lib/quorate");
        if (!CreatesFolders && new[] { dataDir, DataLogDir ?? dataDir }.FirstOrDefault(static it => !Directory.Exists(it)) is { } missing)
            throw Refused($"{missing} does not exist, and datadir.autocreate is false. Mount its device, or create the directory. "
                + "If it does exist, give this user execute permission on its parent directories");

        // As in ZooKeeper, enable the x509 authentication scheme if clients can use TLS, or if its provider is configured explicitly.
        var hasTls = secure is not null || Tls.UnifiesPort;
        settings = settings with { X509Enabled = X509Scheme || hasTls };
        var options = new ServerOptions
        {
            Settings = settings,
            Limits = limits,
            DataDir = dataDir,
            DataLogDir = DataLogDir,
            ConfigFile = File,
            ImageDataDir = Package.ImageDataDir,
            Clients = clients is not null && ClientPortAddress is { } only && !ListenAddress.IsAny(only)
                ? clients with { Restriction = only } : clients,
            SecureClients = secure,
            Tls = hasTls ? BuildTls() : null,
            Sasl = BuildSasl(),
            DigestFile = DigestFile,
            Peers = Ensemble.HasPeers ? Ensemble.Build(dataDir) : null,
            ListenBacklog = Backlog,
            AuditsRequests = Audit,
            SlowFlush = TimeSpan.FromMilliseconds(SlowFlush ?? 1000),
            Http = Http.Build(AddNote),
            Notes = _notes,
        };
        if (IsClosed && options.Peers is { Secret: null, Insecure: false, Tls: null or { UnifiesPort: true } })
            throw Refused(
                "quorate.closed is true, but any process on this machine could act as a member. Set quorate.peerSecretFile=FILE");
        return options with
        {
            Settings = settings with
            {
                Version = $"{settings.Version}, built on {BuildDate.Text}",
                ConfLines = [.. ConfCommand.Lines(options, Ensemble.Own, TickMilliseconds).Select(static it => PrintableText.Escape(it))],
                HasJournalDirectory = ConfCommand.HasJournalDirectory(options),
                EnviLines = [.. EnviCommand.Lines.Select(static it => PrintableText.Escape(it))],
            },
        };
    }

    private int TickMilliseconds => TickTime ?? (File is null ? 2000 : 3000);

    private void CheckPersistent(string key, string? folder)
    {
        if (folder is not null && Package.Check(key, folder) is { } warning)
            AddNote(LogLevel.Warning, warning);
    }

    private Settings BuildSettings()
    {
        var shortest = TimeSpan.FromMilliseconds(MinSessionTimeout ?? 2L * TickMilliseconds);
        var longest = TimeSpan.FromMilliseconds(MaxSessionTimeout ?? 20L * TickMilliseconds);
        if (shortest > longest)
            throw Refused(string.Create(CultureInfo.InvariantCulture,
                $"minSessionTimeout ({shortest.TotalMilliseconds} ms) is larger than maxSessionTimeout ({longest.TotalMilliseconds} ms)"));
        if (IsClosed && Schemes.Length == 0)
            Schemes = JaasFile is null ? ["digest", "x509"] : ["digest", "x509", "sasl"];
        if (RequireSasl)
            (EnforceAuth, Schemes) = (true, ["sasl"]);   // As in ZooKeeper, sessionRequireClientSASLAuth overrides the enforce.auth.* keys.
        if (EnforceAuth && Schemes.Length == 0)
            throw Refused("enforce.auth.enabled is true, but enforce.auth.schemes is empty. Specify schemes such as sasl or x509. "
                + "The digest scheme accepts any password unless you set quorate.closed=true");
        if (!EnforceAuth && !IsClosed && Schemes.Length > 0)
            AddNote(LogLevel.Warning,
                "enforce.auth.schemes has no effect, so clients need not authenticate. Set enforce.auth.enabled=true.");
        var heartbeat = BuildHeartbeat(shortest);
        var election = Settings.ElectionTimeout;
        if (election < heartbeat * 2)
            throw Refused(string.Create(CultureInfo.InvariantCulture,
                $"quorate.electionTimeout ({election.TotalMilliseconds} ms) is shorter than two heartbeats (quorate.heartbeat, "
                + $"{heartbeat.TotalMilliseconds} ms)"));
        var leaderless = Milliseconds(LeaderlessTimeout)
            ?? (6 * election > Settings.LeaderlessTimeout ? 6 * election : Settings.LeaderlessTimeout);
        if (leaderless < 2 * election)
            throw Refused(string.Create(CultureInfo.InvariantCulture,
                $"quorate.leaderlessTimeout ({leaderless.TotalMilliseconds} ms) is shorter than two election timeouts "
                + $"(quorate.electionTimeout, {election.TotalMilliseconds} ms): increase it, or every election will disconnect clients"));
        if (Settings.SkipAcl)
            AddNote(LogLevel.Warning, "skipACL=yes: access control lists are ignored. Any connected client can read and change all data.");
        if (Settings.SuperDigest is { } identity && Tcp.DigestFile.FaultOf(identity, Settings.DigestAlgorithm) is { } fault)
            AddNote(LogLevel.Warning, $"No password matches DigestAuthenticationProvider.superDigest: {fault}");

        return Settings with
        {
            Id = Ensemble.Own?.Id ?? Settings.Id,
            Ensemble = Ensemble.Members,
            MinSessionTimeout = shortest,
            MaxSessionTimeout = longest,
            HeartbeatInterval = heartbeat,
            LeaderlessTimeout = leaderless,
            StandaloneEnabled = Ensemble.StandaloneEnabled,
            Autopilot = Ensemble.Autopilot is not null,
            AcceptsNewDisks = Ensemble.AcceptsNewDisks,
            MembersFile = Ensemble.MembersFile,
            MayFoundEnsemble = Ensemble.MayFoundEnsemble(),
            IsOwnLineStored = Ensemble.IsOwnFromFolder,
            SaslEnabled = SaslScheme || JaasFile is not null,
            SuperSasl = SuperSasl,
            RequiredSchemes = EnforceAuth || IsClosed ? Schemes : [],
            ClosedRoot = IsClosed,
            RequiresVerifiedIdentity = IsClosed,
            OpensCluster = Closed is false,
            // Read-only mode enables the isro command, because clients of a read-only server send it to find a server that accepts writes.
            FourLetterWordsAllowed = Settings.ReadOnlyMode ? [.. Settings.FourLetterWordsAllowed, "isro"] : Settings.FourLetterWordsAllowed,
        };
    }

    private Limits BuildLimits()
    {
        var frame = FrameBytes ?? new Limits().FrameBytes;
        var limits = MemoryBudgets.Apply(new() { FrameBytes = frame }, ProcessMemory.Available);
        limits = Audit ? limits with { UncommittedBytes = LogPacer.UncommittedBytes } : limits;
        foreach (var change in LimitChanges)
            limits = change(limits);
        CheckHoldsFrame(limits.RequestBytesPerConnection, "quorate.maxRequestBytesPerConnection", "request", frame);
        CheckHoldsFrame(limits.ClientBytes, "quorate.maxClientBytes", "request", frame);
        // ReserveMin allows for the descriptors that the server's own open files use.
        if (limits.ReservedDescriptors > FileDescriptors.Max - FileDescriptors.ReserveMin)
            throw Refused($"quorate.reservedDescriptors ({limits.ReservedDescriptors}) leaves no descriptors for clients: "
                + $"the process is limited to {FileDescriptors.Max} files and connections (ulimit -n, LimitNOFILE)");
        return (limits with
        {
            PeerFrameBytes = Math.Max(limits.PeerFrameBytes, frame + limits.IdentityBytes + PeerFrameRoom),
            RequestsPerConnection = Math.Min(limits.RequestsPerConnection, limits.RequestsOutstanding),
        }).Validated();
    }

    private void CheckHoldsFrame(long limit, string key, string what, int frame)
    {
        if (limit < frame)
            throw Refused(string.Create(CultureInfo.InvariantCulture,
                $"{key} ({limit}) is smaller than jute.maxbuffer ({frame}): it must be large enough for any {what} a client can send"));
    }

    private TimeSpan BuildHeartbeat(TimeSpan shortestSession)
    {
        var longest = TimeSpan.FromTicks(shortestSession.Ticks / 6);   // rounded down
        if (Milliseconds(Heartbeat) is not { } heartbeat)
            return longest < Settings.HeartbeatInterval ? longest : Settings.HeartbeatInterval;
        return heartbeat <= longest ? heartbeat : throw Refused(string.Create(CultureInfo.InvariantCulture,
            $"quorate.heartbeat ({heartbeat.TotalMilliseconds} ms) is longer than a sixth of minSessionTimeout "
            + $"({shortestSession.TotalMilliseconds} ms)"));
    }

    /// <summary>
    /// Returns the listen address of the plaintext client port, from this member's server line or from clientPort and clientPortAddress;
    /// null if the port is disabled.
    /// </summary>
    private ListenAddress? ClientAddress()
    {
        if (Ensemble.Own is not { ClientPort: { } port } own)
            return ClientAddressOfKeys();
        if ((ClientPort ?? port) == port && own.ClientHost is null && ClientPortAddress is { } only && !ListenAddress.IsAny(only))
        {
            AddNote(LogLevel.Warning,
                $"clientPortAddress={only} restricts the client port of {own.Source.Key}. ZooKeeper would ignore it.");
            return Address(port, only, "clientPort");
        }
        var differsFromKeys = (ClientPort ?? port) != port || (ClientPortAddress is { } host && !own.ServesClientsAt(host));
        // This server line comes from the data directory, where the operator cannot edit it. So let clientPort and clientPortAddress win,
        // instead of failing.
        if (differsFromKeys && Ensemble.IsOwnFromFolder)
            return Address(ClientPort ?? port, ClientPort == 0 ? null : ClientPortAddress ?? own.ClientHost, "clientPort");
        if (differsFromKeys)
            throw own.Source.Refused(
                "its client address differs from clientPort and clientPortAddress. Use the same host and port in both places");
        if (own.ClientHost is null)
            ReportEveryAddress("client port", port);
        return new(own.ClientHost, port, "client port") { Line = own.Source.Key };
    }

    private ListenAddress? ClientAddressOfKeys()
    {
        // clientPort=0 disables the port even if clientPortAddress is set. That lets a command-line option, for example, disable a port
        // that zoo.cfg configures with an address.
        if (ClientPort == 0)
            return null;
        // In the container image, the default plaintext port listens on all addresses. Leave it closed if secureClientPort is set, so that
        // clients cannot bypass TLS.
        var isImageWithTls = Package.IsImage && SecureClientPort > 0;
        var hasDefaultPort = File is null && Ensemble.Own is null && !isImageWithTls;
        return Address(ClientPort ?? (hasDefaultPort ? 2181 : 0), ClientPortAddress, "clientPort");
    }

    private ListenAddress? Address(int port, string? host, string key)
    {
        if (port == 0)
            return host is null ? null : throw Refused($"{key}Address is set, but {key} is not: set the port, as in {key}=2181");
        // In a container, listen on all addresses by default, because its loopback address is unreachable from outside.
        if (host is null && Package.IsImage)
            return new("0.0.0.0", port, key);
        if (host is null && File is not null)
            ReportEveryAddress(key, port);
        if (host is null && File is null)
            return new("127.0.0.1", port, key) { HasBothLoopbacks = true };
        return new(host, port, key);
    }

    private void ReportEveryAddress(string key, int port) => AddNote(LogLevel.Information, string.Create(CultureInfo.InvariantCulture,
        $"{key}={port} without an address: listening for clients on all addresses."));

    private TlsOptions BuildTls()
    {
        var tls = Tls.Build(SecureClientPort > 0 ? "secureClientPort is set" : "client.portUnification=true");
        if (tls.Clients is ClientCertificates.None && (tls.CheckRevocation || tls.VerifiesClientHosts))
            AddNote(LogLevel.Warning,
                "With ssl.clientAuth=none, clients do not present certificates, so revocation and hostname checks have no effect.");
        return tls is not { TrustStore: null, Clients: not ClientCertificates.None } ? tls : throw Refused(
            "ssl.trustStore.location is not set, so a client certificate from any public CA would be accepted. "
            + "Set it to a file containing your own CA. If clients have no certificates, set ssl.clientAuth=none");
    }

    private SaslOptions? BuildSasl()
    {
        if (JaasFile is not null)
            return Sasl with { JaasFile = JaasFile };
        const string Missing =
            "java.security.auth.login.config is not set: specify the JAAS file that defines the users or the Kerberos keytab";
        if ((EnforceAuth || IsClosed) && Schemes is ["sasl"])
            throw Refused("clients must authenticate with SASL, but " + Missing);
        if (SaslScheme || Array.IndexOf(Schemes, "sasl") >= 0 || SuperSasl.Count > 0)
            AddNote(LogLevel.Warning, $"Clients cannot authenticate with SASL. {Missing}.");
        return null;
    }

    private StartRefusedException Refused(string why) => new((File is null ? "" : File + ": ") + why + ".");

    private static TimeSpan? Milliseconds(int? value) => value is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null;
}
