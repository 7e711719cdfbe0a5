namespace Quorate.Cli.Data;

/// <summary>The deletion of a znode with everything below it.</summary>
/// <remarks>
/// A small subtree is deleted in one transaction. A large subtree needs several, so a dry run first checks that the server would accept
/// them all. After that, only another client or a failure can stop the deletion halfway. A huge subtree is read, checked and deleted in
/// portions, because its names would fit neither in one reply nor in the memory left on a full server's host. The client
/// cannot ask for the server's limits, so it halves its transactions while the server rejects them as too large.
/// </remarks>
internal sealed class SubtreeDeletion(QuorateSession client, string root, int version, DataOutput output, CancellationToken cancel)
{
    private const int DeletesAtOnce = 500;
    private const int PathBytesAtOnce = 256 << 10;
    private const int DeletesPerProgressLine = 10_000;

    /// <summary>The maximum number of attempts when other clients concurrently modify the subtree.</summary>
    private const int AttemptsMax = 10;

    /// <summary>The last version that a znode reaches, after 2³² − 2 writes.</summary>
    private const int LastVersion = -2;

    private int _deletesPerTransaction = DeletesAtOnce;
    private int _deleted;

    /// <summary>Deletes the subtree, and returns the number of deleted znodes.</summary>
    public async Task<int> Run()
    {
        if (root.Trim('/').Length == 0)
            throw new StartRefusedException("The root cannot be deleted. Specify its children instead.");
        for (var attempt = 1; ; attempt++)
            try
            {
                var isComplete = false;
                while (!isComplete)
                    isComplete = await DeletePortion();
                return _deleted;
            }
            catch (TransactionFailedException e) when (e.Code is ErrorCode.NotEmpty or ErrorCode.NoNode && attempt < AttemptsMax)
            {
                // Another client changed the subtree after it was listed, so list it again and retry.
            }
            catch (NoNodeException) when (_deleted > 0)
            {
                return _deleted;   // another client deleted the rest, or the server removed the emptied container
            }
    }

    /// <summary>Reads and deletes the next portion. Returns whether the whole subtree is now deleted.</summary>
    private async Task<bool> DeletePortion()
    {
        var portion = new SubtreePortion(client, cancel);
        await portion.Read(root);
        var batches = Batches(portion.Paths).ToList();
        var total = _deleted + (portion.IsComplete ? portion.Paths.Count : 1 + await client.CountDescendantsAsync(root, cancel));
        var isAtomic = portion.IsComplete && batches is [var only] && only.Count <= _deletesPerTransaction;
        if (isAtomic && await Commit(portion.Paths) is [])
            return true;
        await CheckVersionAndPermissions([.. portion.Paths, root]);
        foreach (var batch in batches)
        {
            var linesBefore = _deleted / DeletesPerProgressLine;
            for (var left = batch; left.Count > 0;)
                left = await Commit(left);
            if (_deleted / DeletesPerProgressLine > linesBefore && _deleted < total)
                await Console.Error.WriteLineAsync($"Deleted {_deleted} of {total} znodes.");
        }
        return portion.IsComplete;
    }

    private static IEnumerable<List<string>> Batches(List<string> paths)
    {
        List<string> batch = [];
        var bytes = 0;
        foreach (var path in paths)
        {
            batch.Add(path);
            bytes += Encoding.UTF8.GetByteCount(path);
            if (batch.Count < DeletesAtOnce && bytes < PathBytesAtOnce)
                continue;
            yield return batch;
            batch = [];
            bytes = 0;
        }
        if (batch.Count > 0)
            yield return batch;
    }

    /// <summary>Dry-runs one delete per parent, which is enough because delete permission comes from the parent's ACL.</summary>
    private async Task CheckVersionAndPermissions(List<string> paths)
    {
        var trials = Enumerable.Reverse(paths).DistinctBy(static path => path[..path.LastIndexOf('/')]);
        foreach (var some in trials.Chunk(SubtreePortion.RequestsAtOnce))
        {
            // Await the dry runs in order, so that the error names the rejected znode closest to the root. Task.WhenAll would throw
            // whichever error happened to arrive first.
            foreach (var trial in Array.ConvertAll(some, CheckDelete))
                await trial;
        }
    }

    /// <summary>
    /// Checks that the server would permit deleting the given znode, and throws if not. The transaction deletes the znode twice, so it
    /// always aborts and changes nothing.
    /// </summary>
    private async Task CheckDelete(string path)
    {
        try
        {
            await client.Transaction().Delete(path, VersionOf(path)).Delete(path).CommitAsync(cancel);
        }
        catch (TransactionFailedException e) when (e.Code is ErrorCode.NotEmpty or ErrorCode.NoNode)
        {
            // The server checks ACLs before it reports NotEmpty or NoNode, so these errors mean that the delete is permitted.
        }
        catch (QuorateException e) when (e.Code is ErrorCode.MarshallingError && VersionOf(path) == QuorateSession.AnyVersion)
        {
            await CheckSingleDelete(path);
        }
    }

    /// <summary>The dry run for a server that allows only one operation per transaction. The server checks ACLs before versions.</summary>
    private async Task CheckSingleDelete(string path)
    {
        try
        {
            await client.DeleteAsync(path, LastVersion, cancel);
        }
        catch (QuorateException e) when (e.Code is ErrorCode.BadVersion or ErrorCode.NoNode)
        {
            // The delete is permitted.
        }
    }

    /// <summary>
    /// Deletes a batch in as many concurrent transactions as the server's limits require. Returns the paths that must be sent again in
    /// smaller transactions.
    /// </summary>
    private async Task<List<string>> Commit(List<string> batch)
    {
        var before = output.Changes;
        var transactions = batch.Chunk(_deletesPerTransaction).ToArray();
        output.Changes = transactions.Length == 1
            ? $"deleted either {_deleted} or {_deleted + batch.Count} znodes in {root}"
            : $"deleted between {_deleted} and {_deleted + batch.Count} znodes in {root}";
        var errors = await Task.WhenAll(transactions.Select(TryCommit));
        if (Array.Find(errors, static error => error is UnknownOutcomeException) is { } unknown)
            throw unknown;
        List<string> left = [.. transactions.Where((_, i) => errors[i] is not null).SelectMany(static paths => paths)];
        _deleted += batch.Count - left.Count;
        output.Changes = left.Count == batch.Count ? before : $"deleted {ReportRows.Count(_deleted, "znode")} in {root}";
        var failed = Array.FindIndex(errors, static error => error is not null);
        if (failed < 0)
            return left;
        var mayBeTooLarge = errors[failed] is { Code: ErrorCode.MarshallingError } or ConnectionLossException { IsTimeout: false };
        if (!mayBeTooLarge || _deletesPerTransaction == 1)
            throw errors[failed]!;
        _deletesPerTransaction = Math.Max(1, transactions[failed].Length / 2);
        return left;
    }

    /// <summary>Returns the error; null if the znodes were deleted.</summary>
    private async Task<QuorateException?> TryCommit(string[] paths)
    {
        var transaction = client.Transaction();
        if (version != QuorateSession.AnyVersion)
            transaction.Check(root, version);
        foreach (var path in paths)
            transaction.Delete(path, VersionOf(path));
        try
        {
            await transaction.CommitAsync(cancel);
            return null;
        }
        catch (UnknownOutcomeException lost) when (lost is { Code: ErrorCode.ConnectionLoss, IsTimeout: false })
        {
            return await FindOutcome(paths[0], paths[^1], lost);
        }
        catch (QuorateException error)
        {
            return error;
        }
    }

    /// <summary>
    /// Finds out whether a transaction was applied before the connection closed, which is also how a server rejects a request that exceeds
    /// jute.maxbuffer. One missing znode does not prove that, because another client may have deleted it, or its session may have ended.
    /// </summary>
    private async Task<QuorateException?> FindOutcome(string first, string last, UnknownOutcomeException lost)
    {
        try
        {
            await client.SyncAsync(cancel);
            var isFirstGone = await client.ExistsAsync(first, cancel) is null;
            var isLastGone = await client.ExistsAsync(last, cancel) is null;
            if (isFirstGone != isLastGone)
                return lost;
            return isLastGone ? null : new ConnectionLossException(
                OpCode.Delete, first, $"The server closed the connection instead of deleting {first}. Check its log, and jute.maxbuffer.");
        }
        catch (QuorateException)
        {
            return lost;
        }
    }

    private int VersionOf(string path) => path == root ? version : QuorateSession.AnyVersion;
}
