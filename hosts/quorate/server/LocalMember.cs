using Quorate.Cli.Jobs;

namespace Quorate.Cli;

/// <summary>
/// One member of the local cluster that quorate ensemble runs. Manages the member's directory, configuration and server process.
/// </summary>
/// <param name="id">The id of the member.</param>
/// <param name="folder">The member's directory, which contains zoo.cfg and data/myid.</param>
internal sealed class LocalMember(byte id, string folder)
{
    private const string ConfigName = "zoo.cfg";
    private const string FolderPrefix = "member-";

    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(5);

    private Process? _process;
    private volatile bool _hasStarted;   // Set once the server process has printed its whole startup message.

    public byte Id => id;

    public string Folder => folder;

    public string Config => Path.Combine(folder, ConfigName);

    /// <summary>The file with the output of the process.</summary>
    public string Log => Path.Combine(folder, "log");

    /// <summary>The address of the web console; null if the member has none. It is known once the member serves.</summary>
    public string? ConsoleUrl { get; private set; }

    /// <summary>Whether the member is running without a control socket, so that commands such as quorate status cannot reach it.</summary>
    public bool LacksControlSocket => _hasStarted && !_process!.HasExited && !ControlSocketPath.Exists(DataDir);

    public int ProcessId => _process!.Id;

    /// <summary>The exit code of the process; 128 plus the number of the signal if it was killed.</summary>
    public int ExitCode => _process!.ExitCode;

    /// <summary>A description of how the process ended.</summary>
    public string ExitText => ExitCode > InterruptSignal.Signalled
        ? $"was killed by signal {ExitCode - InterruptSignal.Signalled}"
        : $"exited with code {ExitCode}";

    private string DataDir => field ??= ZooKeeperFiles.Folders(Config).DataDir!;

    /// <summary>Returns the members whose member-N subdirectory of <paramref name="directory"/> contains a zoo.cfg, sorted by id.</summary>
    public static List<LocalMember> Found(string directory)
    {
        var found = Enumerable.Range(1, byte.MaxValue - 1).Select(id => At(directory, (byte)id))
            .Where(static member => File.Exists(member.Config)).ToList();
        found.ForEach(static member => PrivateFiles.RefuseLink(member.Folder));
        found.ForEach(static member => PrivateFiles.RefuseLink(member.Config));
        return found.Find(static member => FileStatus.Of(member.Config)?.IsForeign() == true) is not { } foreign ? found
            : throw new StartRefusedException(
                $"{foreign.Config} is owned by another user, who could change any setting. Run this as that user, or change --dir.");
    }

    /// <summary>Returns the member with the given id. Its directory need not exist yet.</summary>
    public static LocalMember At(string directory, byte id) => new(id, Path.Combine(Path.GetFullPath(directory), $"{FolderPrefix}{id}"));

    /// <summary>Writes the configuration of the member.</summary>
    /// <param name="clientPort">The member's client port, which listens only on loopback.</param>
    /// <param name="servers">The server lines of all members.</param>
    /// <param name="secretFile">The file with the secret that all members share; null for none.</param>
    public void Write(int clientPort, string servers, string? secretFile)
    {
        var data = Path.Combine(folder, "data");
        PrivateFiles.RefuseLink(folder);
        PrivateFiles.RefuseLink(data);
        FileSync.CreateFolder(data);
        FileSync.WriteText(Path.Combine(data, "myid"), $"{id}\n");
        var secret = secretFile is null ? "" : $"quorate.peerSecretFile={PropertiesFile.Quote(secretFile)}\n";
        FileSync.WriteText(Config, $"# Member {id} of an experimental cluster, created by quorate ensemble.\ntickTime=2000\n"
            + $"dataDir={PropertiesFile.Quote(data)}\nclientPort={clientPort}\nclientPortAddress=127.0.0.1\n"
            + $"4lw.commands.whitelist=*\n{secret}{servers}");
    }

    /// <summary>Returns the port that clientPort sets.</summary>
    public string ClientPort() => ZooKeeperFiles.Pairs(Config).FindLast(static pair => pair.Key == "clientPort").Value?.Trim() ?? "";

    /// <summary>Starts quorate serve for this member as a child process, with the current executable and runtime configuration.</summary>
    public void Start()
    {
        var start = OwnProgram.With("serve", Config, Serve.ConsoleOption);
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        _process = Process.Start(start)!;
    }

    /// <summary>Creates the file for the output of the process.</summary>
    public TextWriter CreateLog()
    {
        var file = PrivateFiles.Replace(Log, FileShare.Read);
        FolderAccess.Inherit(Log);
        return TextWriter.Synchronized(new StreamWriter(file) { AutoFlush = true });
    }

    /// <summary>Returns whether the member serves clients now.</summary>
    public async Task<bool> IsServing()
    {
        if (!_hasStarted)
            return false;
        try
        {
            using var running = new RunningMember(DataDir, TimeSpan.Zero);
            return (await running.Status(CancellationToken.None)).Self?.Mode is { Length: > 0 };
        }
        catch (Exception e) when (e is StartRefusedException or SocketException or PlatformNotSupportedException)
        {
            return await IsServingOnClientPort();   // the member may have no control socket
        }
    }

    /// <summary>Calls <paramref name="line"/> for each line of the server's stdout and stderr, until the server process exits.</summary>
    public async Task Read(Action<string> line)
    {
        await Task.WhenAll(Read(_process!.StandardOutput, RecordStartup + line), Read(_process.StandardError, line));
        await _process.WaitForExitAsync();
    }

    /// <summary>Asks the process to stop.</summary>
    public void RequestStop()
    {
        if (_process!.HasExited)
            return;
        if (OperatingSystem.IsWindows())
            _process.Kill();
        else
            UnixProcess.Signal(_process.Id, UnixProcess.Terminate);
    }

    public void Kill() => _process!.Kill();

    /// <summary>
    /// Checks whether the member is serving by sending the four-letter command srvr. The reply contains a Mode line only if it is.
    /// </summary>
    private async Task<bool> IsServingOnClientPort()
    {
        if (!ushort.TryParse(ClientPort(), CultureInfo.InvariantCulture, out var port))
            return false;
        using var late = new CancellationTokenSource(ReplyTimeout);
        using var client = new TcpClient(AddressFamily.InterNetwork);
        try
        {
            await client.ConnectAsync(IPAddress.Loopback, port, late.Token);
            await client.GetStream().WriteAsync("srvr"u8.ToArray(), late.Token);
            using var reader = new StreamReader(client.GetStream());
            var reply = await reader.ReadToEndAsync(late.Token);
            return reply.Contains("\nMode: ", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is SocketException or IOException or OperationCanceledException)
        {
            return false;
        }
    }

    private void RecordStartup(string line)
    {
        if (line.StartsWith(StartupMessage.ConsoleRow, StringComparison.Ordinal))
            ConsoleUrl = line[StartupMessage.ConsoleRow.Length..];
        if (line.Length == 0)
            _hasStarted = true;
    }

    private static async Task Read(StreamReader output, Action<string> line)
    {
        while (await output.ReadLineAsync() is { } text)
            line(text);
    }
}
