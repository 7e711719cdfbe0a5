namespace Quorate;

/// <summary>Reads and writes a scheduled job's znodes. Writes are guarded, so they succeed only while the leadership is held.</summary>
internal sealed class JobStore(JobDefinition job, Leadership leadership)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(100);

    /// <summary>The version of the record that was read or saved last; null if there is no record.</summary>
    private int? _version;

    /// <summary>
    /// The leader's session. It has observed the previous leader's departure, so its reads include all of that leader's writes.
    /// </summary>
    private QuorateSession Client => leadership.Handle.Client;

    /// <summary>Returns the record; null before the first start of the job.</summary>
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
        // After a lost reply, the retry conflicts with its own first attempt. Reread the record to detect that case.
        return await Read(cancellationToken).ConfigureAwait(false) == record;
    }

    /// <summary>Reads both clocks. The protocol exposes the cluster's time only as an mtime, so this writes to a znode.</summary>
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

    /// <summary>Carries out a single write. Returns null after a conflict.</summary>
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
