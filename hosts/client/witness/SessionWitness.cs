using System.Runtime.Versioning;

namespace Quorate;

/// <summary>
/// A witness: it waits for the end of each process that has a session file in a folder, and closes its session. This is
/// <c>quorate witness</c>. Without proof that a process has ended it does nothing, and the session timeout applies.
/// </summary>
[SupportedOSPlatform("linux")]
internal sealed class SessionWitness
{
    /// <summary>Each process and each close takes a descriptor, and one user must not be able to use them all up.</summary>
    internal const int SessionsPerUserMax = 1000;

    /// <summary>The longest time between two looks. Only a witness that gets no pidfd or no inotify descriptor depends on it.</summary>
    private static readonly TimeSpan ScanInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a witness that stops waits for the closes that it has begun.</summary>
    private static readonly TimeSpan ClosingTimeout = TimeSpan.FromSeconds(5);

    private readonly string _folder;
    private readonly QuorateOptions _options;
    private readonly IReadOnlyList<ServerAddress> _servers;
    private readonly Action<string> _log;
    private readonly ProcessScope _scope = Linux.Self().Scope;
    private readonly Dictionary<(string Path, Linux.FileStatus Status), WatchedSession> _watched = [];
    private readonly List<(uint User, Task Done)> _closings = [];
    private HashSet<(string Path, Linux.FileStatus Status)> _seen = [];

    /// <summary>Creates a witness, and its folder if that does not exist.</summary>
    /// <param name="folder">The <see cref="QuorateOptions.SessionDirectory"/> of the clients.</param>
    /// <param name="options">
    /// TLS, the credentials, and in <see cref="QuorateOptions.ConnectTimeout"/> how long to try to close a session. The files of other
    /// users may lead only to the servers of the connection string; those of this user may lead to any.
    /// </param>
    /// <param name="log">Gets a line for each file that is ignored and each process that has ended, on any thread.</param>
    /// <exception cref="IOException">The folder cannot be created, or /proc does not show this process.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not create or list the folder.</exception>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    public SessionWitness(string folder, QuorateOptions options, Action<string> log)
    {
        ArgumentNullException.ThrowIfNull(options);
        _folder = Path.GetFullPath(folder);
        _options = options.Validated();
        _log = log;
        _servers = ConnectionString.Parse(options.ConnectionString).Servers;
        SessionFile.CreateFolder(_folder);
        _ = Directory.EnumerateFiles(_folder).Any();   // fails now; later a folder that cannot be listed counts as empty
    }

    /// <summary>Watches the folder, and blocks the calling thread until the token is cancelled. Call it once.</summary>
    /// <param name="grace">
    /// How much longer it stays while it watches a process or closes a session. What stops a witness often kills those processes next.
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

    /// <summary>Forgets the files that are gone or have changed, and reads each other file once.</summary>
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

    /// <summary>Logs a line. Other users choose the names of files, which must not be able to forge lines.</summary>
    private void Log(string line) => _log(string.Concat(line.Select(static letter => char.IsControl(letter) ? '?' : letter)));
}
