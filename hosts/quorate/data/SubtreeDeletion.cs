namespace Quorate.Cli.Data;

/// <summary>The deletion of a znode with everything below it.</summary>
/// <remarks>
/// A small subtree is deleted in one transaction. A large subtree needs several, so a dry run first checks that the server would accept
/// them all. After that, only another client or a failure can stop the deletion halfway. A huge subtree is read, checked and deleted in
/// portions, because its names would fit neither in one reply nor in the memory left on a full server's host.
/// </remarks>
internal sealed class SubtreeDeletion(QuorateSession client, string root, int version, DataOutput output, CancellationToken cancel)
{
    private const int DeletesPerTransaction = 500;
    private const int PathBytesPerTransaction = 256 << 10;
    private const int RequestsAtOnce = 256;
    private const int DeletesPerProgressLine = 10_000;

    /// <summary>The maximum number of attempts when other clients concurrently modify the subtree.</summary>
    private const int AttemptsMax = 10;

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
        var portion = new Portion();
        var isComplete = await ReadLeavesFirst(root, portion);
        var batches = Batches(portion.Paths).ToList();
        if (batches.Count > 1 || !isComplete)
            await CheckVersionAndPermissions([.. portion.Paths, root]);
        var left = isComplete ? portion.Paths.Count : 1 + await client.CountDescendantsAsync(root, cancel);
        await CommitAll(batches, total: _deleted + left);
        return isComplete;
    }

    /// <summary>
    /// Adds the given znode's descendants to <paramref name="portion"/>, followed by the znode itself. Returns false if only some of them
    /// could be added, so another portion is needed.
    /// </summary>
    private async Task<bool> ReadLeavesFirst(string path, Portion portion)
    {
        ZnodeChildren children;
        try
        {
            children = await client.GetFirstChildrenAsync(path, cancel);
        }
        catch (NoNodeException) when (path != root)
        {
            return true;   // Another client deleted this znode after its parent was listed.
        }
        foreach (var some in children.Names.Reverse().Select(name => $"{path}/{name}").Chunk(RequestsAtOnce))
        {
            if (portion.IsFull)
                return false;
            var stats = await Task.WhenAll(some.Select(child => client.ExistsAsync(child, cancel).AsTask()));
            foreach (var (child, stat) in some.Zip(stats))
            {
                if (stat is { NumChildren: 0 })
                    portion.Add(child);
                else if (!await ReadLeavesFirst(child, portion))
                    return false;
            }
        }
        if (children.Names.Count < children.Stat.NumChildren)
            return false;
        portion.Add(path);
        return true;
    }

    private async Task CommitAll(List<List<string>> batches, int total)
    {
        foreach (var batch in batches)
        {
            var linesBefore = _deleted / DeletesPerProgressLine;
            await Commit(batch);
            if (_deleted / DeletesPerProgressLine > linesBefore && _deleted < total)
                await Console.Error.WriteLineAsync($"Deleted {_deleted} of {total} znodes.");
        }
    }

    private static IEnumerable<List<string>> Batches(List<string> paths)
    {
        List<string> batch = [];
        var bytes = 0;
        foreach (var path in paths)
        {
            batch.Add(path);
            bytes += Encoding.UTF8.GetByteCount(path);
            if (batch.Count < DeletesPerTransaction && bytes < PathBytesPerTransaction)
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
        foreach (var some in trials.Chunk(RequestsAtOnce))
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
    }

    private async Task Commit(List<string> batch)
    {
        var transaction = client.Transaction();
        if (version != QuorateSession.AnyVersion)
            transaction.Check(root, version);
        foreach (var path in batch)
            transaction.Delete(path, VersionOf(path));

        var before = output.Changes;
        output.Changes = $"deleted either {_deleted} or {_deleted + batch.Count} znodes in {root}";
        try
        {
            await transaction.CommitAsync(cancel);
        }
        catch (QuorateException e) when (e is not UnknownOutcomeException)
        {
            output.Changes = before;
            throw;
        }
        _deleted += batch.Count;
        output.Changes = $"deleted {ReportRows.Count(_deleted, "znode")} in {root}";
    }

    private int VersionOf(string path) => path == root ? version : QuorateSession.AnyVersion;

    /// <summary>The paths to delete next, each after its descendants.</summary>
    private sealed class Portion
    {
        private const int PathsMax = 100_000, CharactersMax = 8 << 20;

        private long _characters;

        public List<string> Paths { get; } = [];

        public bool IsFull => Paths.Count >= PathsMax || _characters >= CharactersMax;

        public void Add(string path)
        {
            Paths.Add(path);
            _characters += path.Length;
        }
    }
}
