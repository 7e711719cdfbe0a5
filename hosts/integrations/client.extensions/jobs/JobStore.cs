namespace Quorate;

/// <summary>Reads and writes a scheduled job's znodes. Writes are guarded, so they succeed only while the leadership is held.</summary>
internal sealed class JobStore(JobDefinition job, Leadership leadership)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The znode version of the job record as last read or written, for conditional updates; null if the znode does not exist.
    /// </summary>
    private int? _version;

    /// <summary>
    /// The session that holds the job's leadership. Its reads cannot miss any writes of the previous job leader, because this session has
    /// already seen that leader's election znode disappear.
    /// </summary>
    private QuorateSession Client => leadership.Handle.Client;

    /// <summary>Reads the job record from its znode. Returns null if the job has never been started.</summary>
    public async Task<JobRecord?> Read(CancellationToken cancellationToken)
    {
        try
        {
            var (data, stat) = await Retry(() => Client.GetDataAsync(job.RecordPath, cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            _version = stat.Version;
            return JobRecord.Parse(data, job.RecordPath);
        }
        catch (NoNodeException)
        {
            _version = null;
            return null;
        }
    }

    /// <summary>Replaces the record. Returns false if someone else has changed or deleted it since it was read.</summary>
    public async Task<bool> TrySave(JobRecord record, CancellationToken cancellationToken)
    {
        if (await TryCommit(write => Replace(write, record), cancellationToken).ConfigureAwait(false) is { } saved)
        {
            _version = saved.Stat?.Version ?? 0;
            return true;
        }
        // The conflict may be with this very write: if it succeeded but its reply was lost, the retry fails the version check. Reread the
        // record, and report success if it has the intended content.
        return await Read(cancellationToken).ConfigureAwait(false) == record;
    }

    /// <summary>
    /// Reads this machine's clock and the cluster's clock. The ZooKeeper protocol has no request for the time, so this writes to a znode
    /// and uses the resulting mtime.
    /// </summary>
    public async Task<JobClocks> ReadClocks(CancellationToken cancellationToken)
    {
        while (true)
        {
            var touched = await TryCommit(write => write.SetData(job.ClockPath, default), cancellationToken).ConfigureAwait(false);
            if (touched?.Stat is { } stat)
                return new(Client.Time.GetUtcNow(), DateTimeOffset.FromUnixTimeMilliseconds(stat.Mtime));
            await TryCommit(write => write.Create(job.ClockPath), cancellationToken).ConfigureAwait(false);
        }
    }

    private QuorateTransaction Replace(QuorateTransaction write, JobRecord record) => _version is { } version
        ? write.SetData(job.RecordPath, record.ToBytes(), version)
        : write.Create(job.RecordPath, record.ToBytes());

    /// <summary>
    /// Commits one write in a transaction that succeeds only while the leadership is held. Returns null on a conflict: BadVersion,
    /// NodeExists or NoNode.
    /// </summary>
    private async Task<TransactionResult?> TryCommit(Func<QuorateTransaction, QuorateTransaction> add, CancellationToken cancellationToken)
    {
        try
        {
            var results = await Retry(() => add(leadership.Transaction()).CommitAsync(cancellationToken), cancellationToken)
                .ConfigureAwait(false);
            return results[0];
        }
        catch (TransactionFailedException conflict) when (IsConflict(conflict))
        {
            return null;
        }
    }

    private async Task<T> Retry<T>(Func<ValueTask<T>> request, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                return await request().ConfigureAwait(false);
            }
            catch (QuorateException lost) when (lost is UnknownOutcomeException or { IsTransient: true } && leadership.Handle.MayAct)
            {
                await Task.Delay(RetryPause, Client.Time, cancellationToken).ConfigureAwait(false);
            }
    }

    private static bool IsConflict(TransactionFailedException failure) =>
        failure.FailedIndex != TransactionFailedException.GuardIndex
        && failure.Code is ErrorCode.BadVersion or ErrorCode.NodeExists or ErrorCode.NoNode;
}
