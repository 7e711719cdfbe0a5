namespace Quorate.Cli.Data;

/// <summary>Creates the missing ancestors of a znode in the same transaction as the znode, so that a refusal leaves none behind.</summary>
internal static class Ancestors
{
    /// <summary>The maximum number of attempts when other clients concurrently create or delete ancestors.</summary>
    private const int AttemptsMax = 10;

    /// <summary>Commits the missing ancestors of a path and the operations that follow them. Returns the last result.</summary>
    /// <remarks>The ancestors get the znode's ACL. Whoever may change an ancestor could otherwise delete or replace the znode.</remarks>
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

    /// <summary>Returns the ancestors that do not exist, from the top.</summary>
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
