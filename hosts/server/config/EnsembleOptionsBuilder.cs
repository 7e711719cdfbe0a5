using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Hosts.Embedded;

/// <summary>Builds the options of an ensemble: the members, which of them this server is, and how they authenticate.</summary>
internal sealed class EnsembleOptionsBuilder
{
    private const int VotersMax = 32;

    /// <summary>
    /// The maximum combined size of all members' addresses. The superblock file stores them, and they must fit in a single block.
    /// </summary>
    private const int AddressBytesMax = 3000;
    private const int AddressBytesEach = 8;

    private const string MyId = "myid";

    private readonly SortedDictionary<byte, ServerLine> _lines = [];

    public bool StandaloneEnabled { get; set; } = true;
    public bool? IsObserver { get; set; }
    public bool ListenOnAll { get; set; }
    public ConfigValue? Secret { get; set; }
    public ConfigValue? SecretFile { get; set; }
    public bool Insecure { get; set; }
    public bool IsEncrypted { get; set; }
    public bool VerifyHostNames { get; set; } = true;
    public TlsOptionsBuilder Tls { get; } = new("ssl.quorum.");
    public ConfigValue? LinesFile { get; set; }
    public ConfigValue? Founders { get; set; }
    public ConfigValue? OwnId { get; set; }

    /// <summary>The quorate.autopilot=true setting, kept for error messages; null if the autopilot is off.</summary>
    public ConfigValue? Autopilot { get; private set; }
    public bool AcceptsNewDisks { get; private set; } = true;

    /// <summary>The file from which the autopilot takes the members; null for none.</summary>
    public string? MembersFile => Autopilot is null ? null : LinesFile?.Value;

    public void SetAutopilot(ConfigValue value)
    {
        AcceptsNewDisks = value.Boolean();
        Autopilot = AcceptsNewDisks ? value : null;
    }

    /// <summary>This server's own line; null if there are no server lines, and before <see cref="Resolve"/>.</summary>
    public ServerLine? Own { get; private set; }

    /// <summary>
    /// Whether <see cref="Own"/> was read from the member list in the data directory, because the configuration has no server line for this
    /// server.
    /// </summary>
    public bool IsOwnFromFolder { get; private set; }

    /// <summary>Whether this server uses peer connections, as opposed to running standalone.</summary>
    public bool HasPeers { get; private set; }

    /// <summary>The configured members, as passed to the kernel; empty for a standalone server.</summary>
    public IReadOnlyList<EnsembleMember> Members => HasPeers
        ? [.. _lines.Values.Select(
            line => new EnsembleMember(line.Id, IsReachable(line) ? line.PeerAddress : "", line.ClientAddress, line.IsObserver))]
        : [];

    /// <summary>Adds a server line.</summary>
    public void Add(ConfigValue value)
    {
        var line = ServerLine.Parse(value);
        if (!_lines.TryAdd(line.Id.Value, line))
            throw value.Refused($"member {line.Id} is defined twice, also in {_lines[line.Id.Value].Source.Origin}");
    }

    /// <summary>Returns whether this configuration allows servers with empty data directories to bootstrap a new cluster.</summary>
    /// <remarks>
    /// The autopilot's members file allows bootstrapping only together with quorate.founders. The file may list only new, empty servers
    /// while the current members still hold the data, and bootstrapping would then create a second cluster.
    /// </remarks>
    public bool MayFoundEnsemble()
    {
        if (IsOwnFromFolder)
            return false;
        if (Founders is not { } founders)
            return MembersFile is null;
        var ids = founders.List().Select(id => (byte)(founders with { Value = id }).Number(1, byte.MaxValue, "ids from the server lines"));
        return ids.ToHashSet().SetEquals(_lines.Keys);
    }

    /// <summary>Converts the server lines into the autopilot's desired membership. At least one server line must have been added.</summary>
    /// <exception cref="StartRefusedException">No ensemble can have these members.</exception>
    public Membership WantedMembers()
    {
        CheckLines();
        if (_lines.Values.FirstOrDefault(static line => line.IsUnspecified) is { } unspecified)
            throw unspecified.Source.Refused(
                "autopilot needs identical lines on all members. Specify this member's host, and set quorumListenOnAllIPs=true");
        var servers = _lines.Values.Select(static it => new ServerSpec(new(it.Id, it.PeerAddress, it.ClientAddress), it.IsObserver));
        return Reconfiguration.Apply(Membership.Empty, [.. servers], leaving: [])
            ?? throw _lines.Values.Last().Source.Refused("the server lines use the same host and port twice, or are too long in total");
    }

    /// <summary>Determines which member this server is, and checks the server lines.</summary>
    /// <param name="dataDir">The folder with the file myid.</param>
    /// <param name="dataLogDir">The folder of the journal.</param>
    /// <param name="addNote">Receives notes about the configuration.</param>
    public void Resolve(string dataDir, string dataLogDir, Action<LogLevel, string> addNote)
    {
        // Validate the peer secret on a standalone server too. Otherwise a mistake would surface only when members are added.
        SecretText();
        if (_lines.Count == 0)
        {
            if ((Autopilot ?? Founders) is { } key)
                throw key.Refused("it needs server lines, even for a single member. Add them, or remove the key");
            if (IsObserver == true)
                throw new StartRefusedException(
                    "peerType=observer, but there are no server lines: a single-member cluster cannot have observers.");
            return;
        }
        CheckLines();
        if (MembersFile is not null)
            WantedMembers();
        var needsPeers = _lines.Count > 1 || !StandaloneEnabled || Autopilot is not null || !MayFoundEnsemble();
        var hasId = OwnId is not null || File.Exists(Path.Combine(dataDir, MyId));
        Own = needsPeers || hasId ? OwnLine(dataDir, dataLogDir, addNote) : _lines.First().Value;
        IsOwnFromFolder = _lines.TryAdd(Own.Id.Value, Own);
        HasPeers = needsPeers || IsOwnFromFolder;
        if (IsObserver is { } isObserver && isObserver != Own.IsObserver)
            addNote(
                LogLevel.Warning,
                $"peerType is {Word(isObserver)}, but {Own.Source.Key} makes this server {Word(Own.IsObserver)}; the server line is used.");
        if (!HasPeers)
        {
            addNote(
                LogLevel.Information,
                $"{Own.Source.Origin}: {Own.Source.Key} is the only server line. The cluster has one member, "
                + "which does not listen for others.");
            return;
        }
        CheckHosts(addNote);
        CheckAuthentication(addNote);
        addNote(LogLevel.Information,
            "Members elect their leader over the peer port; the election ports in the server lines are not used.");
        if (_lines.Values.Count(static line => !line.IsObserver) == 2)
            addNote(
                LogLevel.Warning,
                "A cluster of two participants is unavailable if either one is down. Three participants tolerate the loss of one.");
    }

    /// <summary>Builds the options of the links with the other members.</summary>
    public PeerOptions Build(string dataDir)
    {
        var own = Own!;
        return new()
        {
            Listen = new(ListenOnAll || !IsReachable(own) ? null : own.Host, own.PeerPort, ListenAddress.PeerKey)
            {
                Line = own.Source.Key,
            },
            Secret = SecretText(),
            SecretFile = SecretFile?.Value,
            Tls = IsEncrypted ? Tls.Build("sslQuorum=true") : Tls.UnifiesPort ? Tls.Build("portUnification=true") : null,
            DialsPlain = !IsEncrypted,
            VerifyHostNames = VerifyHostNames,
            Insecure = Insecure,
            KeepsId = () => KeepsId(dataDir),
        };
    }

    private bool KeepsId(string dataDir)
    {
        try
        {
            var id = ReadId(dataDir);
            if (IsOwnFromFolder)
                return id is null || id == Own!.Id;
            return StartRule.FindOwnLine(ConfiguredLines, id, Dns.GetHostName(), readFolder: static () => new())?.Id == Own!.Id;
        }
        catch (StartRefusedException)
        {
            return false;
        }
    }

    private void CheckLines()
    {
        var last = _lines.Values.Last();
        var voters = _lines.Values.Count(static line => !line.IsObserver);
        if (voters == 0)
            throw last.Source.Refused("all server lines are observers, but at least one participant is needed");
        if (voters > VotersMax)
            throw last.Source.Refused(
                $"there are {voters} participants, but at most {VotersMax} are allowed. Additional members can be observers");
        if (_lines.Values.Sum(static line => AddressBytesEach + Encoding.UTF8.GetByteCount(line.PeerAddress + line.ClientAddress))
            > AddressBytesMax)
            throw last.Source.Refused(
                $"the combined length of all member addresses exceeds {AddressBytesMax} bytes. Use shorter names or fewer members");
        var places = new Dictionary<string, ServerLine>(StringComparer.OrdinalIgnoreCase);
        foreach (var line in _lines.Values)
        {
            var place = string.Create(CultureInfo.InvariantCulture, $"{line.Host}:{line.PeerPort}");
            if (!places.TryAdd(place, line))
                throw line.Source.Refused($"{places[place].Source.Key} has the same host and port");
        }
    }

    private bool IsRemote(ServerLine line) => !line.IsLoopback && !(line == Own && line.IsUnspecified);

    /// <summary>
    /// Whether other members can connect to the address in the given server line, which is not the case for 0.0.0.0, for example. If this
    /// server's own line is unusable, it learns its address from the other members.
    /// </summary>
    private bool IsReachable(ServerLine line) => !line.IsUnspecified && !(line == Own && line.IsLoopback && _lines.Values.Any(IsRemote));

    private void CheckHosts(Action<LogLevel, string> addNote)
    {
        foreach (var line in _lines.Values)
            if (line != Own && line.IsUnspecified)
                throw line.Source.Refused(
                    $"{line.Host} is valid only in a server's own line, and this server is {Own!.Source.Key} (according to its myid). "
                    + $"If this server is member {line.Id}, write {line.Id} to its myid. Otherwise use the address or name at which this "
                    + $"server reaches member {line.Id}, as in {line.Source.Key}=host{line.Id}:{line.PeerPort}:{line.ElectionPort}");
        if (!IsReachable(Own!))
            addNote(LogLevel.Information,
                $"{Own!.Source.Origin}: {Own.Source.Key}={Own.Source.Value}: this server listens for members on all addresses; "
                + "the others tell it which address they use.");
        if (_lines.Values.FirstOrDefault(line => line != Own && line.IsLoopback) is { } near
            && _lines.Values.FirstOrDefault(IsRemote) is { } far)
            addNote(LogLevel.Warning,
                $"{near.Source.Origin}: {near.Source.Key}={near.Source.Value}: only members on the same machine can reach {near.Host}, "
                + $"but {far.Source.Key} is at {far.Host}. If that is another machine, use the member's network address.");
    }

    private EnsembleMember[] ConfiguredLines => [.. _lines.Values.Select(static line => new EnsembleMember(line.Id, line.PeerAddress))];

    private ServerLine OwnLine(string dataDir, string dataLogDir, Action<LogLevel, string> addNote)
    {
        var id = ReadId(dataDir);
        var own = StartRule.FindOwnLine(ConfiguredLines, id, Dns.GetHostName(), () => ReadMembers(dataDir, dataLogDir))
            ?? throw NoOwnLine(dataDir, id);
        if (!_lines.TryGetValue(own.Id.Value, out var line))
        {
            line = ServerLine.Of(own, origin: dataDir);
            addNote(LogLevel.Warning, $"The configuration has no {line.Source.Key} line, "
                + $"but the data directory identifies this server as that member. Using the line stored there: {line.Source.Value}");
        }
        else if (id is null)
        {
            addNote(LogLevel.Information,
                $"{Path.Combine(dataDir, MyId)} is missing. This server is {line.Source.Key}, because that line matches its hostname.");
        }
        return line;
    }

    private static FolderMembers ReadMembers(string dataDir, string dataLogDir)
    {
        var members = new FolderMembers();
        if (!Directory.Exists(dataDir))
            return members;
        using var files = new ReadOnlyFiles(dataDir, dataLogDir);
        new DirectDisk(files).Run(members.Reader.Begin, members.Reader.Completed);
        return members;
    }

    private StartRefusedException NoOwnLine(string dataDir, ServerId? id)
    {
        if (OwnId is { } key)
            return key.Refused($"there is no line server.{id}. Add that line, or correct the id");
        var path = Path.Combine(dataDir, MyId);
        if (id is not null)
            return new($"{path} contains {id}, but there is no line server.{id}, only "
                + $"{string.Join(", ", _lines.Keys.Select(static id => ServerLine.Prefix + id))}. "
                + $"Add that line to the configuration of every member, or correct {path}.");
        var create = Directory.Exists(dataDir) ? "" : "create the directory, owned by the server's user, and ";
        return new($"{path} is missing. Like QUORATE_MY_ID, it identifies the server's own server line, which could not be determined from "
            + $"the hostname. If the directory is on an unmounted volume, mount it. Otherwise {create}write {DescribeId(path)}.");
    }

    private static string DescribeId(string path) =>
        $"this server's id, the N in its own server.N line, as in: echo N > {ShellText.Quoted(path)}";

    /// <summary>Returns this server's id from quorate.myId or the myid file; null if neither exists.</summary>
    private ServerId? ReadId(string dataDir)
    {
        if (OwnId is not { } key)
            return ReadMyId(dataDir);
        var id = new ServerId((byte)key.Number(1, byte.MaxValue, "the N in this server's own server.N line"));
        var path = Path.Combine(dataDir, MyId);
        if (File.Exists(path) && ReadMyId(dataDir) is { } ofFile && ofFile != id)
            throw key.Refused($"{path} contains {ofFile}. If that directory belongs to member {ofFile}, "
                + "give this server its own directory. Otherwise correct the id or the file");
        return id;
    }

    private static ServerId? ReadMyId(string dataDir)
    {
        var path = Path.Combine(dataDir, MyId);
        SafePaths.RefusePlanted(path);
        string text;
        try
        {
            // As in ZooKeeper, only the first line counts.
            text = ConfigFiles.ReadFile(path).TrimStart().Split('\n', '\r')[0].TrimEnd();
        }
        catch (StartRefusedException e) when (e.InnerException is FileNotFoundException or DirectoryNotFoundException)
        {
            JournalLocation.NoJournalFolder(dataDir);
            return null;
        }
        catch (StartRefusedException e) when (e.InnerException is UnauthorizedAccessException)
        {
            // If the whole data directory is inaccessible, for example because another user owns it, report that rather than blaming myid.
            FolderAccess.Check(dataDir, "dataDir");
            if (!File.Exists(path))
                throw;
            var file = ShellText.Quoted(path);
            throw new StartRefusedException($"{e.Message} Run as root: chown {FolderAccess.UserName} {file} && chmod u+r {file}", e);
        }
        if (!byte.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id) || id == 0)
            throw new StartRefusedException($"{path}: \"{Shown(text)}\" is not allowed: expected {DescribeId(path)}.");
        return new(id);
    }

    private void CheckAuthentication(Action<LogLevel, string> addNote)
    {
        if (Secret is not null || SecretFile is not null || (IsEncrypted && !Tls.UnifiesPort))
            return;
        if (Autopilot is not null)
            throw Autopilot.Refused("any process that can reach a peer port could become a member. On all members, "
                + "set quorate.peerSecretFile=FILE, or sslQuorum=true with its related keys and without portUnification");
        if (Insecure)
            addNote(LogLevel.Warning,
                "quorate.peerInsecure=true: any process that can reach a peer port can act as a member. Restrict that network to members.");
        else if (_lines.Values.FirstOrDefault(IsRemote) is { } far)
            throw new StartRefusedException(
                $"{far.Source.Origin}: {far.Source.Key}={far.Source.Value}: members on different machines must authenticate to each other. "
                + "On all members, set quorate.peerSecretFile=FILE, or sslQuorum=true with its related keys and without portUnification. "
                + "On a network that only members can reach, you can set quorate.peerInsecure=true instead.");
    }

    private string? SecretText()
    {
        if (Secret is not null && SecretFile is not null)
            throw Secret.Refused($"quorate.peerSecretFile is set as well ({SecretFile.Origin}). Set only one of the two");
        var (text, source) = SecretFile is not null ? (SecretFile.FileText(), SecretFile) : (Secret?.Value, Secret);
        return source is null || PeerSecrets.AreValid(text!) ? text : throw source.Refused(PeerSecrets.Expected);
    }

    private static string Word(bool isObserver) => isObserver ? "observer" : "participant";

    private static string Shown(string text) => text.Length <= 20 ? text : text[..20] + "…";
}
