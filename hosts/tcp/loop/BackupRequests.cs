namespace Quorate.Hosts.Tcp;

/// <summary>A finished backup: the snapshot file to copy, and the header that precedes it.</summary>
/// <param name="Snapshot">The number of the snapshot.</param>
/// <param name="Header">The header.</param>
internal sealed record PreparedBackup(ulong Snapshot, byte[] Header);

/// <summary>The status of a backup: in progress, ready, or failed.</summary>
/// <param name="Lag">How many entries the member is behind; null if it has no leader.</param>
/// <param name="Ready">The finished backup; null until it is ready.</param>
/// <param name="Failure">Why the backup failed; null if it did not.</param>
internal readonly record struct BackupStatus(long? Lag, PreparedBackup? Ready, string? Failure)
{
    public bool IsFinal => Ready is not null || Failure is not null;
}

/// <summary>Passes the operator's backup requests to the kernel thread, and the status back. Backups run one at a time.</summary>
internal sealed class BackupRequests(Mailbox<QueuedInput> mailbox) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _oneAtATime = new(1);
    private TaskCompletionSource _changed = NewChange();
    private ulong _begun;         // number of backups requested; the last one is in progress
    private BackupStage _stage, _reportedStage;
    private BackupStatus _status;
    private volatile bool _isWatching;

    public bool IsWatching => _isWatching;

    /// <summary>Reads the server's status after each batch while a backup is in progress. Kernel thread only.</summary>
    public void Observe(Server server)
    {
        lock (_gate)
        {
            if (server.Backup.Begun != _begun)
                return;   // the server has not processed this request yet
            var isChanged = _stage != server.Backup.Stage;
            _stage = server.Backup.Stage;
            _status = new(
                server.Backup.Lag,
                _stage != BackupStage.Ready ? null : _status.Ready ?? new(server.Backup.Snapshot, server.Backup.HeaderBytes),
                server.Backup.Failure);
            if (!isChanged)
                return;
            _changed.SetResult();
            _changed = NewChange();
        }
    }

    /// <summary>Waits until no other backup is in progress, then requests one. Call <see cref="End"/> afterwards.</summary>
    public async Task Begin(CancellationToken cancel)
    {
        await _oneAtATime.WaitAsync(cancel);
        lock (_gate)
            (_begun, _stage, _reportedStage, _status) = (_begun + 1, BackupStage.None, BackupStage.None, default);
        _isWatching = true;
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.Backup));
    }

    /// <summary>Waits until the backup reaches a new stage or <paramref name="waitMax"/> elapses, and returns its status.</summary>
    public async Task<BackupStatus> Next(TimeSpan waitMax, CancellationToken cancel)
    {
        Task changed;
        lock (_gate)
            changed = _stage != _reportedStage ? Task.CompletedTask : _changed.Task;
        // A timeout is not an error. The stage is unchanged, but the caller still gets the current replication lag.
        await changed.WaitAsync(waitMax, cancel).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancel.ThrowIfCancellationRequested();
        lock (_gate)
        {
            _reportedStage = _stage;
            return _status;
        }
    }

    /// <summary>
    /// Ends the current backup, once it has been copied or abandoned. The kernel processes this before the next backup request.
    /// </summary>
    public void End()
    {
        _isWatching = false;
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.EndBackup));
        _oneAtATime.Release();
    }

    public void Dispose() => _oneAtATime.Dispose();

    private static TaskCompletionSource NewChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
