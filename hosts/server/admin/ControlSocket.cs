using System.Text.Json;
using Quorate.Kernel.Scans;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// A Unix domain socket in the data directory, through which administrative commands on the same machine reach the server. It needs no
/// authentication, because a user who can open the socket can also read all the data files.
/// </summary>
/// <remarks>
/// The first line is the request:
/// <para><c>backup</c>: the replies are <c>lag N</c> or <c>no leader</c> while it is in progress, then <c>ready SNAPSHOT HEADER</c> (the
/// number of the snapshot, and the header in Base64) or <c>failed WHY</c>. The snapshot is kept until the connection is closed.</para>
/// <para><c>status</c>: the reply is a <see cref="ServerStatus"/> as JSON. <c>top</c>: each second a <see cref="TrafficSample"/>.</para>
/// <para><c>serves</c>: the kernel's thread replies <c>ready</c> if clients are served, otherwise <c>no</c>.</para>
/// <para><c>sessions ORDER COUNT SEARCH</c>, <c>subtrees ORDER COUNT PATH</c>: the reply is a <see cref="SessionRanking"/> or a
/// <see cref="SubtreeRanking"/> as JSON. The last word is escaped as in a URL.</para>
/// <para><c>move ID</c>: leadership is transferred to this member, or with 0 to the most advanced one. The reply is <c>ready</c>.</para>
/// <para><c>probe ID ADDRESS</c>: the reply is <c>ready</c> if that server answers at the peer address, otherwise the reason.</para>
/// <para><c>examine ID</c>: the reply is a <see cref="NewcomerStatus"/> as JSON.</para>
/// <para><c>commit-upgrade</c>: the upgrade is committed if the last status had no obstacles. The reply is <c>ready</c>.</para>
/// <para><c>stop-writes</c>: the reply is <c>ready</c> if the ensemble has stopped all writes, otherwise <c>pending</c>.</para>
/// <para><c>log-level NAME</c>: the log has messages of this level and above. The reply is <c>ready</c>.</para>
/// <para><c>client</c>: after the reply <c>ready</c> the connection is one of a ZooKeeper client, as the super user who may also change the
/// members.</para>
/// </remarks>
internal sealed class ControlSocket : IDisposable
{
    private const int Backlog = 4;

    private static readonly TimeSpan StatusInterval = TimeSpan.FromSeconds(1);

    private readonly ControlSocketPath _path;
    private readonly BackupRequests _backups;
    private readonly OperatorQueries _queries;
    private readonly ClientServices _clients;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Lock _gate = new();
    private Socket? _socket;

    private ControlSocket(
        ControlSocketPath place, BackupRequests backups, OperatorQueries queries, ClientServices clients, ILogger log)
    {
        _path = place;
        _backups = backups;
        _queries = queries;
        _clients = clients;
        _log = log;
        // This process holds the data directory's lock, so an existing socket file is left over from an earlier run, and is safe to delete.
        SafePaths.Delete(place.Path);
        Listen();
    }

    public string Path => _path.Path;

    /// <summary>
    /// Opens the control socket in the given data directory, which this process must have locked. On failure, logs the reason and returns
    /// null, and the server runs without a control socket.
    /// </summary>
    public static ControlSocket? In(
        string folder, BackupRequests backups, OperatorQueries queries, ClientServices clients, ILogger log)
    {
        ControlSocketPath? place = null;
        try
        {
            place = ControlSocketPath.In(folder);
            if (place is not null)
                return new(place, backups, queries, clients, log);
            HostLog.NoControl(log, ControlSocketPath.TooLong(folder));
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            place?.Dispose();
            HostLog.NoControl(
                log, $"Cannot create a socket in {folder}: {e.Message} quorate status, members and snapshot cannot reach this server.");
        }
        return null;
    }

    /// <summary>
    /// Recreates the socket file if it was deleted, for example by a job that cleans up old files. This method may block on the file
    /// system.
    /// </summary>
    public void Restore()
    {
        try
        {
            if (!File.Exists(Path))
                lock (_gate)
                    if (!_stopping.IsCancellationRequested)
                        Listen();
        }
        catch (Exception e) when (e is SocketException or IOException or UnauthorizedAccessException or StartRefusedException)
        {
            _socket?.Dispose();   // removes the file, so that the next call tries again
        }
    }

    public void Dispose()
    {
        // Ignore repeated calls: the generic host disposes a service once for each interface under which it is registered.
        if (_stopping.IsCancellationRequested)
            return;
        _stopping.Cancel();
        lock (_gate)
            _socket?.Dispose();
        _path.Dispose();
        _stopping.Dispose();
    }

    private void Listen()
    {
        _socket?.Dispose();   // before binding, because disposal deletes the socket file
        _socket = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        PrivateFiles.RestrictUnbound(_socket);
        _socket.Bind(_path.Endpoint);
        PrivateFiles.Restrict(Path);   // for systems other than Linux
        FolderAccess.Inherit(Path);
        _socket.Listen(Backlog);
        _ = Accept(_socket, _stopping.Token);
    }

    private async Task Accept(Socket socket, CancellationToken over)
    {
        while (!over.IsCancellationRequested)
        {
            try
            {
                _ = Serve(await socket.AcceptAsync(over), over);
            }
            catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
            {
                if (e is not SocketException { SocketErrorCode: not SocketError.OperationAborted })
                    return;
                HostLog.AcceptFailed(_log, _path.Path, e.Message);
                await Task.Delay(StatusInterval, CancellationToken.None);
            }
        }
    }

    private async Task Serve(Socket caller, CancellationToken over)
    {
        await Task.Yield();
        using var stream = new NetworkStream(caller, ownsSocket: true);
        using var reader = new StreamReader(stream, Encoding.UTF8);
        try
        {
            var request = await reader.ReadLineAsync(over);
            // Continue on the thread pool, so that handling the request does not block the thread that polls the sockets.
            await Task.Yield();
            switch (request?.Split(' '))
            {
                case ["backup"] when await HostConnector.OnOwnThread(_queries.FindMovedFolder) is { } moved:
                    await Send(stream, $"failed {moved}", over);
                    break;
                case ["backup"]:
                    await Backup(stream, reader, over);
                    break;
                case ["top"]:
                    await _queries.Watch(
                        sample => Send(stream, JsonSerializer.Serialize(sample, ControlJson.Default.TrafficSample), over), over);
                    break;
                case ["client"]:
                    await Send(stream, "ready", over);
                    await ServeClient(caller);
                    break;
                case var words:
                    var reply = Reply(words);
                    await ((Task)reply).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    // Reply even on failure: the caller treats a close without a reply as a server shutdown.
                    await Send(stream, reply.Exception?.InnerException is { } failure and not ServerEndedException
                        ? $"failed The server is running but could not respond: {failure.Message}" : await reply, over);
                    break;
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // The client has disconnected, or the server stops.
        }
    }

    /// <summary>Carries out a request that has a single reply.</summary>
    private async Task<string> Reply(string[]? words) => words switch
    {
        ["status"] => JsonSerializer.Serialize(await _queries.Status(), ControlJson.Default.ServerStatus),
        ["move", var id] when byte.TryParse(id, out var to) => Request(OperatorRequest.MoveLeadership, to),
        ["probe", var id, var address] when byte.TryParse(id, out var of) =>
            JsonSerializer.Serialize(await _queries.Probe(new(of), address), ControlJson.Default.ProbeFailure!),
        ["examine", var id] when byte.TryParse(id, out var of) =>
            JsonSerializer.Serialize(await _queries.Examine(new(of)), ControlJson.Default.NewcomerStatus),
        ["sessions", var by, var rows, var search] when Enum.TryParse(by, out SessionOrder order) && int.TryParse(rows, out var count) =>
            JsonSerializer.Serialize(
                await _queries.RankSessions(order, count, Uri.UnescapeDataString(search)), ControlJson.Default.SessionRanking),
        ["subtrees", var by, var rows, var path] when Enum.TryParse(by, out SubtreeOrder order) && int.TryParse(rows, out var count) =>
            JsonSerializer.Serialize(
                await _queries.RankSubtrees(order, count, Uri.UnescapeDataString(path)), ControlJson.Default.SubtreeRanking),
        ["serves"] => await _queries.Serves() ? "ready" : "no",
        ["stop-writes"] => await _queries.StopWrites() ? "ready" : "pending",
        ["commit-upgrade"] => Request(OperatorRequest.CommitUpgrade),
        ["log-level", var name] when LogThreshold.TrySet(name) => "ready",
        _ => "failed The server does not recognize this request. Use a quorate binary of the same version.",
    };

    private string Request(OperatorRequest request, params ReadOnlySpan<byte> bytes)
    {
        _clients.Mailbox.PutUrgent(QueuedInput.Of(request, bytes));
        return "ready";
    }

    /// <summary>Serves the connection as a ZooKeeper client connection until it closes.</summary>
    private async Task ServeClient(Socket caller)
    {
        var identity = new Arena(64);
        ClientOrigin.WriteOperator(identity);
        var gone = new TaskCompletionSource();
        await new ClientSocket(new PlainTransport(caller), new(IPAddress.Loopback, 0), identity.Written.ToArray(), _clients)
        {
            Ended = gone.SetResult,
        }.Run();
        await gone.Task;
    }

    private async Task Backup(NetworkStream stream, StreamReader reader, CancellationToken over)
    {
        using var gone = CancellationTokenSource.CreateLinkedTokenSource(over);
        var hearing = WaitForDisconnect(reader, gone);
        try
        {
            await _backups.Begin(gone.Token);
            try
            {
                HostLog.BackupBegun(_log);
                await SendStatus(stream, gone.Token);
                await hearing;   // Keep the snapshot until the client has copied it and disconnected.
            }
            finally
            {
                _backups.End();
            }
        }
        finally
        {
            await gone.CancelAsync();
            await hearing;
        }
    }

    private async Task SendStatus(NetworkStream stream, CancellationToken gone)
    {
        while (true)
        {
            var news = await _backups.Next(StatusInterval, gone);
            await Send(stream, Line(news), gone);
            if (news.IsFinal)
                return;
        }
    }

    private static string Line(in BackupStatus news) =>
        news.Ready is { } ready
            ? string.Create(CultureInfo.InvariantCulture, $"ready {ready.Snapshot} {Convert.ToBase64String(ready.Header)}")
        : news.Failure is { } failure ? $"failed {failure}"
        : news.Lag is { } lag ? string.Create(CultureInfo.InvariantCulture, $"lag {lag}") : "no leader";

    /// <summary>Waits until the client disconnects. It sends nothing more, so the read completes only when the connection closes.</summary>
    private static async Task WaitForDisconnect(StreamReader reader, CancellationTokenSource gone)
    {
        await ((Task)reader.ReadLineAsync(gone.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await gone.CancelAsync();
    }

    private static async Task Send(NetworkStream stream, string line, CancellationToken cancel) =>
        await stream.WriteAsync(Encoding.UTF8.GetBytes(line + "\n"), cancel);
}
