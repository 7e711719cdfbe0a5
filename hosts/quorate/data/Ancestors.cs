namespace Quorate.Cli.Data;

/// <summary>
/// Creates a znode's missing ancestors in the same transaction as the znode itself, so that a rejected create leaves no ancestors behind.
/// </summary>
internal static class Ancestors
{
    /// <summary>The maximum number of attempts when other clients concurrently create or delete ancestors.</summary>
    private const int AttemptsMax = 10;

    /// <summary>
    /// Commits one transaction that creates the missing ancestors of the given path and then runs the operations from
    /// <paramref name="addOperations"/>. Returns the last operation's result.
    /// </summary>
    /// <remarks>The ancestors get the same ACL as the znode. With an open ACL on them, anyone could delete or replace the znode.</remarks>
    public static async Task<TransactionResult> CommitWith(
        QuorateSession client, string path, AclRule[]? acl, Action<QuorateTransaction> addOperations, CancellationToken cancel)
    {
        for (var attempt = 1; ; attempt++)
        {
            var missing = await Missing(client, path, cancel);
            var transaction = client.Transaction();
            foreach (var ancestor in missing)
                transaction.Create(ancestor, acl: acl);
            addOperations(transaction);
            try
            {
                return (await transaction.CommitAsync(cancel))[^1];
            }
            catch (TransactionFailedException e)
            {
                var haveChanged = e.Code is ErrorCode.NoNode || (e.Code is ErrorCode.NodeExists && e.FailedIndex < missing.Count);
                if (!haveChanged || attempt == AttemptsMax)
                    throw e.Error;
            }
        }
    }

    /// <summary>Returns the ancestors of the given path that do not exist, starting with the one nearest the root.</summary>
    private static async Task<Stack<string>> Missing(QuorateSession client, string path, CancellationToken cancel)
    {
        var missing = new Stack<string>();
        for (var end = path.LastIndexOf('/'); end > 0; end = path.LastIndexOf('/', end - 1))
        {
            if (await Exists(client, path[..end], cancel))
                break;
            missing.Push(path[..end]);
        }
        return missing;
    }

    private static async Task<bool> Exists(QuorateSession client, string path, CancellationToken cancel)
    {
        try
        {
            return await client.ExistsAsync(path, cancel) is not null;
        }
        catch (NoAuthException)
        {
            return true;
        }
    }
}
