using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Quorate;

/// <summary>A session file that passed the checks, and the process that it names. Witnesses and restarted processes use it.</summary>
[SupportedOSPlatform("linux")]
internal sealed class WatchedSession : IDisposable
{
    private readonly string _path;
    private readonly Linux.FileStatus _status;
    private readonly ProcessScope _scope;
    private long? _startTime;

    /// <summary>Reads and checks a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="status">Its status.</param>
    /// <param name="scope">The scope of this process.</param>
    /// <param name="allowed">
    /// The servers that may be contacted; null for any. Restricted because they receive this process's credentials.
    /// </param>
    /// <exception cref="IOException">The file is of no use here. The message says why.</exception>
    /// <exception cref="FormatException">The text is invalid.</exception>
    public WatchedSession(string path, Linux.FileStatus status, ProcessScope scope, IReadOnlyList<ServerAddress>? allowed)
    {
        // Anyone who can write to the file could pair a dead process's pid with a live session's password.
        if (!status.IsPrivateFile || status.Size > SessionFile.BytesMax)
            throw new IOException($"it is not a regular file with one hard link, mode 0600 and at most {SessionFile.BytesMax} bytes");
        var file = SessionFile.Parse(Encoding.UTF8.GetString(Linux.Read(path, status)));
        _path = path;
        _status = status;
        _scope = scope;
        File = allowed is null ? file : file with { Servers = [.. file.Servers.Intersect(allowed)] };
        if (!ProofOfDeath.CanSee(scope, file.Owner.Scope))
            throw new IOException("it is from another machine, boot or PID namespace; run a witness alongside its process, or delete it");
        if (File.Servers.Count == 0)
            throw new IOException($"it belongs to user {status.User} and lists none of {string.Join(", ", allowed!)}; add its servers");
    }

    public SessionFile File { get; }

    /// <summary>A pidfd for whichever process had the owner's pid when the pidfd was opened; null until one is opened.</summary>
    public SafeFileHandle? Process { get; private set; }

    /// <summary>Returns the session files in a directory; none if it cannot be listed.</summary>
    public static List<(string Path, Linux.FileStatus Status)> In(string folder)
    {
        try
        {
            return
            [
                .. from path in Directory.EnumerateFiles(folder, "*" + SessionFile.Extension)
                let status = Linux.StatusOf(path)
                where status is not null
                select (path, status.Value),
            ];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>Returns whether the session's owner has provably exited.</summary>
    public bool IsProvenDead()
    {
        var pid = File.Owner.Pid;
        // Open the pidfd before reading the start time. A matching start time then proves that the pidfd refers to the owner, not to a
        // reused pid.
        if (Process is null)
            (Process, _startTime) = (Linux.OpenProcess(pid), Linux.StartTimeOf(pid));
        var isGone = Process is null ? Linux.IsFree(pid) : Linux.AnyIsReadable([Process], TimeSpan.Zero);
        return ProofOfDeath.Exists(File.Owner, new(_scope, isGone, _startTime));
    }

    /// <summary>Closes the session of a dead owner after its lock delay, and deletes the file. Returns the outcome for the log.</summary>
    public async Task<string> CloseAsync(QuorateOptions options, CancellationToken cancellationToken)
    {
        await Task.Delay(File.LockDelay, cancellationToken).ConfigureAwait(false);
        // Recheck the file now that the owner has exited: it may have deleted the file to hand its session over to another process.
        if (Linux.StatusOf(_path) != _status)
            return "was left open because its file was removed.";
        try
        {
            options = options with { ConnectionString = string.Join(',', File.Servers) };
            var closed = await QuorateSession.CloseSessionAsync(options, File.Session, File.Password, cancellationToken)
                .ConfigureAwait(false);
            SessionFile.Delete(_path);
            return closed ? "was closed." : "had already ended.";
        }
        catch (AuthFailedException)
        {
            SessionFile.Delete(_path);   // each further attempt would renew the session
            return "is left to expire: the servers reject the witness's credentials. Give it a credential they accept.";
        }
        catch (QuorateException e)
        {
            return $"could not be closed. {e.Message}";
        }
    }

    public void Dispose() => Process?.Dispose();
}
