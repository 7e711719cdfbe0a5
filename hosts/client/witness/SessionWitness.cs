using System.Runtime.Versioning;

namespace Quorate;

/// <summary>
/// Implements <c>quorate witness</c>: waits for each process that has a session file in a directory to exit, and closes its session.
/// Without proof that the process has exited, it does nothing, and the session timeout applies.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SessionWitness
{
    /// <summary>Keeps one user from exhausting the file descriptors. Each watched process and each pending close uses one.</summary>
    internal const int SessionsPerUserMax = 1000;

    /// <summary>The polling interval. It matters only if pidfd or inotify is unavailable.</summary>
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long shutdown waits for pending session closes.</summary>
    private static readonly TimeSpan ClosingTimeout = TimeSpan.FromSeconds(5);

    private readonly string _folder;
    private readonly QuorateOptions _options;
    private readonly IReadOnlyList<ServerAddress> _servers;
    private readonly Action<string> _log;
    private readonly ProcessScope _scope = Linux.Self().Scope;
    private readonly Dictionary<(string Path, Linux.FileStatus Status), WatchedSession> _watched = [];
    private readonly List<(uint User, Task Done)> _closings = [];
    private HashSet<(string Path, Linux.FileStatus Status)> _seen = [];

    /// <summary>Creates a witness, and its directory if that does not exist.</summary>
    /// <param name="folder">The <see cref="QuorateOptions.SessionDirectory"/> of the clients.</param>
    /// <param name="options">
    /// The TLS options and credentials. <see cref="QuorateOptions.ConnectTimeout"/> limits how long to try to close a session. For other
    /// users' files, only the servers in the connection string are contacted; this user's files may name any server.
    /// </param>
    /// <param name="log">Receives a line for each ignored file and each exited process, on any thread.</param>
    /// <exception cref="IOException">The directory cannot be created, or /proc does not show this process.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not create or list the directory.</exception>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public SessionWitness(string folder, QuorateOptions options, Action<string> log)
    {
        ArgumentNullException.ThrowIfNull(options);
        _folder = Path.GetFullPath(folder);
        _options = options.Validated();
        _log = log;
        _servers = ConnectionString.Parse(options.ConnectionString).Servers;
        SessionFile.CreateFolder(_folder);
        _ = Directory.EnumerateFiles(_folder).Any();   // fail fast: later scans treat an unreadable directory as empty
    }

    /// <summary>Watches the directory, and blocks the calling thread until the witness has stopped. Call it once.</summary>
    /// <param name="grace">
    /// How long to keep running after a stop request while processes are watched or closes are pending. The shutdown that stops the witness
    /// often kills those processes next.
    /// </param>
    /// <param name="stopping">Asks the witness to stop.</param>
    public void Run(TimeSpan grace, CancellationToken stopping)
    {
        using var graceOver = new CancellationTokenSource();
        using var ended = new CancellationTokenSource();
        using var registration = stopping.Register(() => graceOver.CancelAfter(grace));
        using var notifications = Linux.OpenNotifications();
        while (!graceOver.IsCancellationRequested)
        {
            if (notifications is not null)
                Linux.AwaitNewFiles(notifications, _folder);
            Scan();
            if (stopping.IsCancellationRequested && _watched.Count == 0 && _closings.Count == 0)
                break;
            CloseSessionsOfDead(ended.Token);
            Linux.AnyIsReadable([notifications, .. _watched.Values.Select(static session => session.Process)], ScanInterval);
            CloseSessionsOfDead(ended.Token);   // before the scan, which takes longer
        }
        foreach (var session in _watched.Values)
            session.Dispose();
        Task.WaitAny([Task.WhenAll(_closings.Select(static closing => closing.Done))], ClosingTimeout);
        ended.Cancel();
    }

    /// <summary>Stops watching files that were deleted or changed, and reads new and changed files.</summary>
    private void Scan()
    {
        var files = WatchedSession.In(_folder).ToHashSet();
        foreach (var (file, session) in _watched)
            if (!files.Contains(file) && _watched.Remove(file))
                session.Dispose();
        _closings.RemoveAll(static closing => closing.Done.IsCompleted);
        foreach (var (path, status) in files.Except(_seen))
            try
            {
                var users = _watched.Keys.Select(static file => file.Status.User).Concat(_closings.Select(static closing => closing.User));
                if (users.Count(user => user == status.User) >= SessionsPerUserMax)
                    throw new IOException($"user {status.User} already has {SessionsPerUserMax} sessions here; use a second witness");
                _watched.Add((path, status), new(path, status, _scope, status.User == Linux.User() ? null : _servers));
            }
            catch (Exception e) when (e is IOException or FormatException)
            {
                Log($"{path} is ignored, so its session is left to expire: {e.Message}.");
            }
        _seen = files;
    }

    private void CloseSessionsOfDead(CancellationToken cancellationToken)
    {
        foreach (var (file, session) in _watched)
            if (session.IsProvenDead() && _watched.Remove(file))
            {
                session.Dispose();
                _closings.Add((file.Status.User, Close(session, cancellationToken)));
            }
    }

    private async Task Close(WatchedSession session, CancellationToken cancellationToken)
    {
        var result = await session.CloseAsync(_options, cancellationToken).ConfigureAwait(false);
        Log($"Process {session.File.Owner.Pid} has exited. Its session {session.File.Session} {result}");
    }

    /// <summary>
    /// Logs a line with control characters replaced, because other users choose the file names and could inject log lines.
    /// </summary>
    private void Log(string line) => _log(string.Concat(line.Select(static letter => char.IsControl(letter) ? '?' : letter)));
}
