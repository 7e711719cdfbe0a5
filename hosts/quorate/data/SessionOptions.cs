namespace Quorate.Cli.Data;

/// <summary>The options for the session of a command: the servers, TLS, the identities and the timeout.</summary>
internal sealed class SessionOptions
{
    private const string ServerVariable = SessionVariables.Server;
    private const string IdentityVariable = SessionVariables.Auth;
    private const string LocalServer = "127.0.0.1:2181";
    private const int WaitSeconds = 10;

    /// <summary>
    /// The maximum reply size. It is large enough to list millions of children, yet small enough that a TLS or HTTP response, whose first
    /// bytes would be read as a length prefix, is rejected.
    /// </summary>
    private const int ReplyBytesMax = 256 << 20;

    private readonly Option<string> _server = new("--server", "-s")
    {
        Description = $"The servers, as host:port,host:port/chroot. Environment variable: {ServerVariable}.",
        HelpName = "SERVERS",
        DefaultValueFactory =
            static _ => Environment.GetEnvironmentVariable(ServerVariable) is { Length: > 0 } servers ? servers : LocalServer,
    };

    private readonly Option<string?> _folder = ValueOption.Of<string?>("--dir", "PATH",
        "The data directory or zoo.cfg of a local server. Connects as the superuser, without a password.");

    private readonly Option<string[]> _identities = ValueOption.Of<string[]>("--auth", "SCHEME:CREDENTIAL",
        $"Credentials, such as digest:user:password. To hide them from other users, set {IdentityVariable} instead.");

    private readonly Option<int> _wait = ValueOption.Wait("How long to wait for a server to respond.", WaitSeconds, least: 1);

    private readonly Option<bool> _tls = new("--tls")
    {
        Description = "Connect with TLS. Implied by the other TLS options and by QUORATE_TLS=true.",
        DefaultValueFactory = static _ => Environment.GetEnvironmentVariable(SessionVariables.Tls)?.Trim().ToUpperInvariant()
            is not (null or "" or "FALSE" or "NO" or "OFF" or "0"),
    };

    private readonly Option<string?> _authority =
        PemFile("--tls-ca", SessionVariables.Authority, "CA certificates to trust instead of the system trust store.");

    private readonly Option<string?> _certificate = PemFile("--tls-cert", SessionVariables.Certificate, "The client certificate.");
    private readonly Option<string?> _key = PemFile("--tls-key", SessionVariables.Key,
        "The client's private key, if it is in a separate file.");

    /// <summary>The session that all commands share inside <c>quorate shell</c>; null when not running in the shell.</summary>
    public static QuorateSession? Shared { get; set; }

    public SessionOptions(Command command)
    {
        foreach (var option in All)
            command.Add(option);
    }

    private Option[] All => [_server, _folder, _identities, _wait, _tls, _authority, _certificate, _key];

    /// <summary>
    /// Converts the explicitly given connection options back into arguments for a child quorate process. Defaults are omitted, because the
    /// child has the same environment variables.
    /// </summary>
    public IEnumerable<string> ArgumentsOf(ParseResult parsed) =>
        All.Select(parsed.GetResult).Where(static given => given is { Implicit: false }).SelectMany(static given =>
            given!.Tokens.Select(token => $"{given.Option.Name}={token.Value}").DefaultIfEmpty(given.Option.Name));

    /// <summary>
    /// Returns whether the given argument, such as --server or --server=host, is an option that selects the servers, TLS settings or
    /// credentials.
    /// </summary>
    public static bool SelectsSession(string option) => Regex.IsMatch(option, "^--(server|dir|auth|tls(-ca|-cert|-key)?)(=|$)");

    /// <summary>
    /// Returns the name of the first server, TLS or credential option that was given explicitly on the command line. Returns null if there
    /// is none, or if the command does not open a session.
    /// </summary>
    public static string? FindGiven(ParseResult parsed)
    {
        var options = parsed.CommandResult.Command.Options;
        var hasSession = options.Any(static it => it.Name is "--auth");
        if (!hasSession)
            return null;
        return options.FirstOrDefault(it => SelectsSession(it.Name) && parsed.GetResult(it) is { Implicit: false })?.Name;
    }

    /// <summary>Builds the client options from the parsed command line.</summary>
    /// <exception cref="ArgumentException">A file for TLS cannot be used, a credential is malformed, or a variable misspelled.</exception>
    public QuorateOptions OptionsOf(ParseResult parsed)
    {
        if (parsed.GetValue(_folder) is null)
            SessionVariables.RejectNearMisses(Environment.GetEnvironmentVariables(), variable => HasValue(parsed, variable));
        return Read(parsed);
    }

    /// <summary>Whether the given variable or its option is set.</summary>
    private bool HasValue(ParseResult parsed, string variable) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } || variable switch
        {
            SessionVariables.Server => parsed.GetResult(_server) is { Implicit: false },
            SessionVariables.Auth => parsed.GetValue(_identities) is [_, ..],
            SessionVariables.Tls => parsed.GetValue(_tls) || (parsed.GetValue(_authority) ?? parsed.GetValue(_certificate)) is not null,
            SessionVariables.Authority => parsed.GetValue(_authority) is not null,
            SessionVariables.Certificate => parsed.GetValue(_certificate) is not null,
            _ => parsed.GetValue(_key) is not null,
        };

    private QuorateOptions Read(ParseResult parsed) => new()
    {
        // With --dir, ignore QUORATE_SERVER, so that a chroot in that variable does not apply.
        ConnectionString = parsed.GetValue(_folder) is null ? parsed.GetValue(_server)! : LocalServer,
        ConnectTimeout = TimeSpan.FromSeconds(parsed.GetValue(_wait)),
        // Allow the largest possible request, and let the server enforce its own jute.maxbuffer. See DataInput.CheckLength.
        MaxRequestBytes = Limits.FrameBytesMax,
        MaxReplyBytes = ReplyBytesMax,
        OtherCredentials = CredentialsOf(parsed),
        Tls = TlsOf(parsed),
        Transport = parsed.GetValue(_folder) is not { } place ? null
            : parsed.GetResult(_server) is { Implicit: false } ? throw new ArgumentException("--server and --dir are mutually exclusive.")
            : RunningMember.TransportTo(MemberFolder.OfRunning(place)),
    };

    /// <summary>Opens a session with the default timeout.</summary>
    public ValueTask<QuorateSession> ConnectAsync(ParseResult parsed, CancellationToken cancel) =>
        QuorateSession.ConnectAsync(OptionsOf(parsed), cancel);

    private (string Scheme, byte[] Credential)[] CredentialsOf(ParseResult parsed) => Array.ConvertAll(
        parsed.GetValue(_identities) is { Length: > 0 } given ? given : IdentitiesOfVariable(),
        static identity => identity.Split(':', 2) is [{ Length: > 0 } scheme, var credential]
            ? (scheme, Encoding.UTF8.GetBytes(credential))
            : throw new ArgumentException(
                $"The credentials in --auth or {IdentityVariable} have no scheme. Expected: digest:user:password."));

    private static string[] IdentitiesOfVariable()
    {
        if (Environment.GetEnvironmentVariable(IdentityVariable) is not { Length: > 0 } identity)
            return [];
        if (identity.Contains(InputText.Replacement, StringComparison.Ordinal))
            throw new ArgumentException($"{IdentityVariable} is not valid UTF-8. Convert it, for example with iconv.");
        if ((TypedValues.StrayText(identity) ?? TypedValues.StrayText(identity.Split(':', 2)[^1])) is { } fault)
            throw new ArgumentException($"{IdentityVariable} {fault}.");
        return [identity];
    }

    private static Option<string?> PemFile(string name, string variable, string description) => ValueOption.Of<string?>(
        name, "PEM_FILE", $"{description} Environment variable: {variable}.",
        () => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } file ? file : null);

    private PemTlsOptions? TlsOf(ParseResult parsed)
    {
        var authority = parsed.GetValue(_authority);
        var certificate = parsed.GetValue(_certificate);
        var key = parsed.GetValue(_key);
        // CommandLines checks only the paths on the command line. Check these here, because they can also come from environment variables.
        Array.ForEach<string?>([authority, certificate, key], SafePaths.RefusePlanted);
        if (certificate is null && key is not null)
            throw new ArgumentException($"The key '{key}' has no certificate. Specify one with --tls-cert.");
        var usesTls = (authority ?? certificate) is not null || parsed.GetValue(_tls);
        return usesTls ? new PemTlsOptions(authority, certificate, key, SafePaths.OpenRead) : null;
    }
}
