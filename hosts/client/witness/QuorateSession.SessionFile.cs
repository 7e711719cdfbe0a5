using System.Runtime.Versioning;

namespace Quorate;

// The client's part in QuorateOptions.SessionDirectory: its own file, and those of its predecessors.
public sealed partial class QuorateSession
{
    private string? _sessionFile;

    /// <summary>Whether the session has a file. Servers in this process end with it, and a simulation must not touch real files.</summary>
    [SupportedOSPlatformGuard("linux")]
    private bool UsesSessionDirectory => OperatingSystem.IsLinux() && _options.SessionDirectory is not null && _transport is TcpTransport;

    /// <summary>
    /// Closes the sessions that dead processes of this user had with these servers. Waits for that, so that the caller finds their locks
    /// free, but not for a lock delay, and for at most <see cref="QuorateOptions.CloseTimeout"/>.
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
                // That session is left to a witness, or to its timeout.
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

    /// <summary>Deletes the file of a session that is over for certain. Any other file stays, so that a witness ends the session.</summary>
    private void DeleteSessionFile()
    {
        if (_sessionFile is not null)
            SessionFile.Delete(_sessionFile);
    }
}
