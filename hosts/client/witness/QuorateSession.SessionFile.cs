using System.Runtime.Versioning;

namespace Quorate;

// Support for QuorateOptions.SessionDirectory: writing this session's file, and closing the sessions of processes that have exited.
public sealed partial class QuorateSession
{
    private string? _sessionFile;

    /// <summary>
    /// Whether to write a session file. In-memory servers need none because they exit with this process, and a simulation must not touch
    /// real files.
    /// </summary>
    [SupportedOSPlatformGuard("linux")]
    private bool UsesSessionDirectory => OperatingSystem.IsLinux() && _options.SessionDirectory is not null && _transport is TcpTransport;

    /// <summary>
    /// Closes the sessions that this user's exited processes left on these servers. Waits up to <see cref="QuorateOptions.CloseTimeout"/>,
    /// so that the caller finds their locks free. Does not wait for sessions that have a lock delay.
    /// </summary>
    private async Task ClosePredecessors(CancellationToken cancellationToken)
    {
        if (!UsesSessionDirectory)
            return;
        var scope = Linux.Self().Scope;
        var closings = new List<Task>();
        foreach (var (path, status) in WatchedSession.In(_options.SessionDirectory!))
            try
            {
                using var session = status.User == Linux.User() ? new WatchedSession(path, status, scope, _servers.Servers) : null;
                if (session?.IsProvenDead() != true)
                    continue;
                var closing = session.CloseAsync(_options with { ConnectTimeout = SessionTimeout }, CancellationToken.None);
                if (session.File.LockDelay == TimeSpan.Zero)
                    closings.Add(closing);
            }
            catch (Exception e) when (e is IOException or FormatException)
            {
                // Leave that session to be closed by a witness, or to expire.
            }
        await Task.WhenAll(closings).WaitAsync(_options.CloseTimeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private void WriteSessionFile()
    {
        try
        {
            if (UsesSessionDirectory)
                _sessionFile = new SessionFile(_servers.Servers, Id, SessionPassword, Linux.Self(), _options.LockDelay)
                    .WriteTo(_options.SessionDirectory!);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new ArgumentException(
                $"Cannot write a session file to {_options.SessionDirectory}: {e.Message} Set SessionDirectory to a local directory that " +
                "this user can write to, or leave it unset.", e);
        }
    }

    /// <summary>
    /// Deletes the session file. Call it only if the session is known to be closed or expired; otherwise a witness needs the file.
    /// </summary>
    private void DeleteSessionFile()
    {
        if (_sessionFile is not null)
            SessionFile.Delete(_sessionFile);
    }
}
