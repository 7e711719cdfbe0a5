namespace Quorate;

/// <summary>Serves one session's dequeue calls on one queue.</summary>
/// <remarks>
/// Items leave a queue in order, so concurrent calls would only compete for the same item. Instead, the oldest call sends the requests, and
/// takes items for the calls that wait behind it in the same transaction. Between sessions, the loser of a race backs off.
/// </remarks>
internal sealed partial class QueueConsumer
{
    private const int BatchMax = 32;

    /// <summary>The number of lost races after which a call aims at items behind the first, and how far behind at most.</summary>
    private const int StarvedAfter = 8, AimMax = 2;

    private static readonly TimeSpan BackoffMax = TimeSpan.FromMilliseconds(250);

    private readonly QuorateSession _session;

    // Only the oldest call uses these two, or the idle timer while there is no call.
    private readonly QueueBacklog _backlog;
    private readonly QueueReceipts _receipts;

    /// <summary>Takes the first item for the oldest call. Returns null if the queue is empty.</summary>
    private async Task<byte[]?> Serve(CancellationToken cancellationToken)
    {
        var losses = 0;
        var hasSkipped = false;
        while (await HasBacklog(cancellationToken).ConfigureAwait(IsSimulated))
        {
            var aim = Math.Min(AimAfter(losses), _backlog.Count - 1);
            var paths = _backlog.Paths(0, aim + Math.Min(CallCount, BatchMax));
            var begun = _session.Time.GetTimestamp();
            var items = await Read(paths, cancellationToken).ConfigureAwait(IsSimulated);
            if (items.Length == 0 && !hasSkipped)
            {
                await _backlog.SkipTaken(cancellationToken).ConfigureAwait(IsSimulated);
                hasSkipped = _backlog.Count > 0;
                continue;
            }
            aim = Math.Min(aim, items.Length - 1);
            if (aim >= 0 && await TryTake(paths[aim..], items[aim..], older: paths[..aim], cancellationToken).ConfigureAwait(IsSimulated))
                return items[aim];
            hasSkipped = false;
            losses++;
            var isContended = _backlog.Count > 1;
            if (isContended)
                await BackOff(losses, _session.Time.GetElapsedTime(begun), cancellationToken).ConfigureAwait(IsSimulated);
        }
        return null;
    }

    /// <summary>
    /// Returns how many items to leave to other consumers. One that never pauses always has a request for the first item in flight, so a
    /// call that aims only at that item could lose until the queue is empty.
    /// </summary>
    private static int AimAfter(int losses) => losses < StarvedAfter ? 0 : (losses - StarvedAfter + 1) % (AimMax + 1);

    private async ValueTask<bool> HasBacklog(CancellationToken cancellationToken)
    {
        if (_backlog.Count > 0)
            return true;
        var newest = NewestCall;
        await _backlog.Load(cancellationToken).ConfigureAwait(IsSimulated);
        if (_backlog.Count == 0)
            ReportEmpty(newest);
        return _backlog.Count > 0;
    }

    /// <summary>Reads the data of the given items, up to the first that is gone.</summary>
    private async Task<byte[][]> Read(string[] paths, CancellationToken cancellationToken)
    {
        var items = await Task.WhenAll(paths.Select(TryRead)).ConfigureAwait(IsSimulated);
        return [.. items.TakeWhile(static item => item is not null).OfType<byte[]>()];

        async Task<byte[]?> TryRead(string path, int position)
        {
            try
            {
                return (await RecipeRetries.Retry(() => _session.GetDataAsync(path, cancellationToken)).ConfigureAwait(IsSimulated)).Data;
            }
            catch (QuorateException problem) when (problem is NoNodeException || position > 0)
            {
                return null;   // An error at a later item is reported once that item is the first.
            }
        }
    }

    /// <summary>Takes the first of the items for the oldest call, and the others for the calls behind it.</summary>
    private async Task<bool> TryTake(string[] paths, byte[][] items, string[] older, CancellationToken cancellationToken)
    {
        var others = Claim(items.Length - 1);
        try
        {
            var taken = await _receipts.Take(paths[..(1 + others.Count)], older, cancellationToken).ConfigureAwait(IsSimulated);
            for (var i = 1; i < taken; i++)
                Finish(others[i - 1], items[i]);
            if (taken > 0)
                _backlog.Forget(older.Length + taken);
            return taken > 0;
        }
        catch (UnknownOutcomeException unknown)
        {
            others.ForEach(call => Fail(call, unknown));
            throw;
        }
        finally
        {
            others.ForEach(Unclaim);
        }
    }

    /// <summary>Waits for a random time, whose limit starts at four attempts and quadruples with each lost race.</summary>
    private Task BackOff(int losses, TimeSpan attempt, CancellationToken cancellationToken)
    {
        var limit = Math.Min(attempt.Ticks * Math.Pow(4, Math.Min(losses, StarvedAfter)), BackoffMax.Ticks);
        return Task.Delay(new SeededRandom(_session.NewSeed()).Between(TimeSpan.Zero, new((long)limit)), _session.Time, cancellationToken);
    }
}
