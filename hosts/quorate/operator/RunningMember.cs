using Quorate.Kernel.Scans;

namespace Quorate.Cli;

/// <summary>A client for the control socket in the data directory of a running server on this machine.</summary>
/// <param name="folder">The server's data directory.</param>
/// <param name="waitMax">The total time to wait for the server to accept a connection, complete a backup, or stop writes.</param>
internal sealed class RunningMember(string folder, TimeSpan waitMax) : IDisposable
{
    private const int WaitSeconds = 60;
    private const string Ready = "ready", Failed = "failed ";
    private static readonly TimeSpan RetryEvery = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReplyTimeout = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The timeout for ranking sessions or subtrees. The server pauses these scans to serve clients, so they are slow on a large, busy
    /// server.
    /// </summary>
    private static readonly TimeSpan ScanTimeout = TimeSpan.FromMinutes(2);

    private readonly Stopwatch _waited = Stopwatch.StartNew();
    private readonly ControlSocketPath _path = ControlSocketPath.In(folder)
        ?? throw new StartRefusedException(ControlSocketPath.TooLong(folder));
    private Socket? _backup;
    private string _lastStatus = "";

    /// <summary>Creates the --wait option, which limits how many seconds a command waits for a running member.</summary>
    public static Option<int> Wait(
        string description = "How long to wait for a running member to catch up and create the backup.", int byDefault = WaitSeconds) =>
        ValueOption.Wait(description, byDefault, least: 0);

    /// <summary>Returns the state of the server.</summary>
    /// <exception cref="StartRefusedException">The server does not answer. The message says why.</exception>
    public async Task<ServerStatus> Status(CancellationToken cancel) =>
        JsonSerializer.Deserialize(await Call("status", cancel), ControlJson.Default.ServerStatus)!;

    /// <summary>Returns whether the server serves clients.</summary>
    /// <exception cref="StartRefusedException">The server does not answer. The message says why.</exception>
    public async Task<bool> Serves(CancellationToken cancel) => await Call("serves", cancel) == Ready;

    /// <summary>Asks the server to connect to a peer with this id and address. Returns the failure; null on success.</summary>
    /// <exception cref="StartRefusedException">The server does not answer. The message says why.</exception>
    public async Task<ProbeFailure?> Probe(int id, string address, CancellationToken cancel)
    {
        var failure = JsonSerializer.Deserialize(await Call($"probe {id} {address}", cancel), ControlJson.Default.ProbeFailure);
        if (failure is { RunsAlone: true })
            throw new ArgumentException(failure.Why);
        return failure;
    }

    /// <summary>
    /// Asks the server whether there are reasons not to add server <paramref name="id"/> to the cluster. It can tell only if the two
    /// servers are connected.
    /// </summary>
    public async Task<NewcomerStatus> Examine(int id, CancellationToken cancel) =>
        JsonSerializer.Deserialize(await Call($"examine {id}", cancel), ControlJson.Default.NewcomerStatus)!;

    /// <summary>Ranks the sessions whose id or client address contains <paramref name="search"/>.</summary>
    /// <exception cref="StartRefusedException">The server does not answer, or serves no clients. The message says why.</exception>
    public async Task<SessionRanking> RankSessions(SessionOrder order, int count, string search, CancellationToken cancel)
    {
        using var reader = await Ask($"sessions {order} {count} {Uri.EscapeDataString(search)}", cancel);
        return JsonSerializer.Deserialize(await OnlyReply(reader, ScanTimeout, cancel), ControlJson.Default.SessionRanking)!;
    }

    /// <summary>
    /// Ranks the subtrees at and below the path <paramref name="top"/>. The ranking is empty if that znode does not exist.
    /// </summary>
    /// <exception cref="StartRefusedException">The server does not answer, or serves no clients. The message says why.</exception>
    public async Task<SubtreeRanking> RankSubtrees(SubtreeOrder order, int count, string top, CancellationToken cancel)
    {
        using var reader = await Ask($"subtrees {order} {count} {Uri.EscapeDataString(top)}", cancel);
        return JsonSerializer.Deserialize(await OnlyReply(reader, ScanTimeout, cancel), ControlJson.Default.SubtreeRanking)!;
    }

    /// <summary>Streams the server's client request statistics, one sample per second.</summary>
    /// <exception cref="StartRefusedException">The server does not answer, or has stopped. The message says why.</exception>
    public async IAsyncEnumerable<TrafficSample> Watch(
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancel)
    {
        using var reader = await Ask("top", cancel);
        while (true)
            yield return JsonSerializer.Deserialize(await Line(reader, cancel), ControlJson.Default.TrafficSample)!;
    }

    /// <summary>Requests a leadership transfer to member <paramref name="to"/>. With 0, the leader chooses its successor.</summary>
    /// <exception cref="StartRefusedException">The server does not answer. The message says why.</exception>
    public Task MoveLeadership(int to, CancellationToken cancel) => Call($"move {to}", cancel);

    /// <summary>Asks the server to commit the pending format upgrade. Poll the server's status to see whether that succeeded.</summary>
    /// <exception cref="StartRefusedException">The server does not answer. The message says why.</exception>
    public Task CommitUpgrade(CancellationToken cancel) => Call("commit-upgrade", cancel);

    /// <summary>Permanently stops the cluster from accepting writes, and waits until this member has applied all earlier writes.</summary>
    /// <exception cref="StartRefusedException">The ensemble has not confirmed it. The message says why.</exception>
    /// <param name="requested">Called once the request is sent. From then on, writes may stop even if this call fails.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task StopWrites(Action requested, CancellationToken cancel)
    {
        while (true)
        {
            using var reader = await Ask("stop-writes", cancel);
            requested();
            if (await OnlyReply(reader, ReplyTimeout, cancel) == Ready)
                return;
            if (_waited.Elapsed > waitMax)
                throw new StartRefusedException($"The cluster did not stop writes within {waitMax.TotalSeconds:0} s, but may still do so. "
                    + "It needs a leader, and any pending upgrade must be committed. Check quorate status, then run the command again.");
            await Task.Delay(RetryEvery / 10, cancel);
        }
    }

    /// <summary>Returns a transport that opens superuser sessions through the control socket.</summary>
    public static TcpTransport TransportTo(string folder) => new(folder, async (_, closed) =>
    {
        using var member = new RunningMember(folder, TimeSpan.Zero);
        return await member.OpenClient(closed);
    });

    /// <summary>Opens a superuser session through the control socket.</summary>
    /// <exception cref="ConnectionLossException">The ensemble opened no session.</exception>
    public ValueTask<QuorateSession> OpenSession(CancellationToken cancel) => QuorateSession.ConnectAsync(
        new QuorateOptions
        {
            ConnectionString = "localhost",   // A placeholder: the transport ignores it, and connects to the control socket.
            ConnectTimeout = ConnectTimeout,
            Transport = TransportTo(folder),
        },
        cancel);

    /// <summary>
    /// Requests a backup from the server. Returns the snapshot to copy, and its header. The server keeps the snapshot until this object is
    /// disposed.
    /// </summary>
    /// <exception cref="StartRefusedException">The backup failed. The message says why.</exception>
    public async Task<PreparedBackup> Backup(CancellationToken cancel)
    {
        _backup = await Send("backup", cancel);
        using var stream = new NetworkStream(_backup, ownsSocket: false);
        using var reader = new StreamReader(stream, Encoding.UTF8);
        while (true)
        {
            using var late = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            late.CancelAfter(waitMax > _waited.Elapsed ? waitMax - _waited.Elapsed : TimeSpan.Zero);
            try
            {
                _lastStatus = await Line(reader, late.Token);
            }
            catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
            {
                throw new StartRefusedException(TimeoutText());
            }
            catch (StartRefusedException e)
            {
                throw new StartRefusedException($"The server did not create the backup: {e.Message}", e);
            }
            if (_lastStatus.Split(' ', 3) is [Ready, var snapshot, var header])
                return new(ulong.Parse(snapshot, CultureInfo.InvariantCulture), Convert.FromBase64String(header));
        }
    }

    public void Dispose()
    {
        _backup?.Dispose();
        _path.Dispose();
    }

    private async Task<Socket> OpenClient(CancellationToken cancel)
    {
        var socket = await Send("client", cancel);
        // Read byte by byte, to avoid consuming session data that follows the reply line.
        var next = new byte[1];
        do
            if (await socket.ReceiveAsync(next, cancel) == 0)
                throw new IOException("The server closed the connection.");
        while (next[0] != '\n');
        return socket;
    }

    public Task SetLogLevel(string name, CancellationToken cancel) => Call($"log-level {name}", cancel);

    /// <summary>Sends a request over the control socket, and returns its single-line reply.</summary>
    private async Task<string> Call(string request, CancellationToken cancel)
    {
        using var reader = await Ask(request, cancel);
        return await OnlyReply(reader, ReplyTimeout, cancel);
    }

    /// <summary>Reads a reply with a timeout, because the OS accepts connections even if the server is hung.</summary>
    private async Task<string> OnlyReply(StreamReader reader, TimeSpan timeout, CancellationToken cancel)
    {
        try
        {
            return await Line(reader, cancel).WaitAsync(timeout, cancel);
        }
        catch (TimeoutException e)
        {
            throw new StartRefusedException(
                $"The server on {folder} has not responded for {timeout.TotalSeconds:0} s: the process is hung or overloaded. "
                + "Run quorate status on another member's host. If this persists, restart this server.", e);
        }
    }

    /// <summary>Sends a request, and returns the reader of the replies.</summary>
    private async Task<StreamReader> Ask(string request, CancellationToken cancel) =>
        new(new NetworkStream(await Send(request, cancel), ownsSocket: true), Encoding.UTF8);

    private static async Task<string> Line(StreamReader reader, CancellationToken cancel)
    {
        try
        {
            if (await reader.ReadLineAsync(cancel) is { } line)
                return !line.StartsWith(Failed, StringComparison.Ordinal) ? line : throw new StartRefusedException(line[Failed.Length..]);
        }
        catch (IOException)
        {
            // Treat a broken connection like a closed one: report below that the server has stopped.
        }
        throw new StartRefusedException("The server has stopped.");
    }

    private async Task<Socket> Send(string request, CancellationToken cancel)
    {
        var socket = await Connect(cancel);
        await socket.SendAsync(Encoding.ASCII.GetBytes(request + "\n"), cancel);
        return socket;
    }

    /// <summary>Connects to the socket. Retries, since a server that was just started may not listen yet.</summary>
    private async Task<Socket> Connect(CancellationToken cancel)
    {
        while (true)
        {
            SafePaths.RefusePlanted(_path.Path);
            var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            try
            {
                await socket.ConnectAsync(_path.Endpoint, cancel);
                return socket;
            }
            catch (SocketException e)
            {
                socket.Dispose();
                if (e.SocketErrorCode == SocketError.AccessDenied)
                    throw new StartRefusedException(
                        $"Permission denied for {_path.Path}. Run the command as the server's user: sudo -u USER quorate ...", e);
                if (_waited.Elapsed > waitMax)
                    throw new StartRefusedException(
                        $"No server is responding at {_path.Path}: {(File.Exists(_path.Path) ? e.Message : "the socket does not exist")}. "
                        + "If the server is still starting, check its log: startup stalls if myid is wrong or its hostname resolves to "
                        + "another machine. A server recreates a deleted socket unless it is hung or has lost its data directory. "
                        + "In a cluster, run quorate status on another member.", e);
            }
            await Task.Delay(RetryEvery, cancel);
        }
    }

    private string TimeoutText() => _lastStatus switch
    {
        "no leader" =>
            $"This member has had no leader for {waitMax.TotalSeconds:0} s, so it cannot tell which writes it is missing. Nothing was "
            + "written. Bring a majority back, or run quorate snapshot on a member that has a leader. If the majority is permanently lost, "
            + "stop this member and rerun the command to back up its local data (hosts/docs/operating/recovery.md, Lost majority).",
        "lag 0" or "" => $"The backup did not complete within {waitMax.TotalSeconds:0} s. If quorate status reports no problem with this "
            + "server, allow more time: --wait SECONDS.",
        _ => $"This member is {_lastStatus["lag ".Length..]} entries behind and did not catch up within {waitMax.TotalSeconds:0} s. Use "
            + "another member, or allow more time: --wait SECONDS.",
    };
}
