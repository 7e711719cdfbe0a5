namespace Quorate;

/// <summary>Deletes queue items so that the consumer knows whether it was the one that deleted them. Not thread-safe.</summary>
/// <remarks>
/// After a lost reply, a missing item does not show who took it. So the transaction also creates an ephemeral znode with a unique name, the
/// receipt, which exists only if the transaction was applied. The next transaction deletes it, which saves a commit per item.
/// </remarks>
internal sealed class QueueReceipts(QuorateSession session, string parent)
{
    private const string Prefix = "receipt-";

    private string? _previous;

    /// <summary>Whether the ACL of the items' parent admits no receipts, so that they are created one level higher.</summary>
    private bool _isParentClosed;

    /// <summary>
    /// Deletes the first of the given items, or all of them, and returns how many. Returns 0 if another consumer was first. Cancellation
    /// takes effect only between attempts, since an item deleted after the end of the call would be lost.
    /// </summary>
    /// <param name="items">The paths of the items, oldest first.</param>
    /// <param name="older">The paths of older items, which must be gone by the time that the transaction is applied.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="UnknownOutcomeException">A reply was lost, and then the session ended.</exception>
    public async Task<int> Take(string[] items, string[] older, CancellationToken cancellationToken)
    {
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            try
            {
                if (await TryCommit(items, older).ConfigureAwait(IsSimulated))
                    return items.Length;
            }
            catch (TransactionFailedException race) when (race.Code is ErrorCode.NoNode or ErrorCode.NodeExists)
            {
                if (race.Path != _previous)
                    return 0;
                _previous = null;
            }
            catch (TransactionFailedException denial) when (!_isParentClosed && DeniesReceipt(denial))
            {
                _isParentClosed = true;
            }
            catch (QuorateException refusal) when (IsRefusal(refusal))
            {
                if (older.Length > 0)
                    return 0;
                // A queue that has filled the servers must still be drained, so the last resort is a plain delete.
                if (items.Length == 1 && _previous is null)
                    return await TakeWithoutReceipt(items[0], cancellationToken).ConfigureAwait(IsSimulated);
                items = items[..1];
                if (Detach() is { } previous)
                    _ = session.Abandon(previous);
            }
        }
    }

    /// <summary>Returns the path of the last receipt, if any. The caller must delete it.</summary>
    public string? Detach()
    {
        var receipt = _previous;
        _previous = null;
        return receipt;
    }

    private static bool DeniesReceipt(TransactionFailedException failure) =>
        failure is { Code: ErrorCode.NoAuth, Path: { } path } && ZnodePath.Name(path).StartsWith(Prefix, StringComparison.Ordinal);

    private static bool IsRefusal(QuorateException problem) =>
        problem is TransactionFailedException || problem.Code is ErrorCode.MarshallingError or ErrorCode.QuotaExceeded;

    /// <summary>Returns false if the connection was lost, and the transaction was not applied.</summary>
    private async Task<bool> TryCommit(string[] items, string[] older)
    {
        var home = _isParentClosed ? ZnodePath.Parent(parent) : parent;
        var receipt = ZnodePath.Child(home, string.Create(CultureInfo.InvariantCulture, $"{Prefix}{session.NewSeed():x16}"));
        var transaction = session.Transaction();
        foreach (var item in older)
            transaction.Create(item, kind: ZnodeKind.Ephemeral).Delete(item);   // fails if the item exists
        foreach (var item in items)
            transaction.Delete(item);
        if (_previous is not null)
            transaction.Delete(_previous);
        transaction.Create(receipt, kind: ZnodeKind.Ephemeral);
        try
        {
            await CallTime.WithoutTimeout(() => transaction.CommitAsync()).ConfigureAwait(IsSimulated);
        }
        catch (UnknownOutcomeException)
        {
            if (await Exists(receipt).ConfigureAwait(IsSimulated) is not { } wasApplied)
                throw;
            if (!wasApplied)
                return false;
        }
        catch (ConnectionLossException)
        {
            return false;
        }
        _previous = receipt;
        return true;
    }

    /// <summary>
    /// Returns whether a znode exists, or null if the session has ended. It asks with a transaction, because the server that would answer a
    /// read may not have applied the lost request yet.
    /// </summary>
    private async Task<bool?> Exists(string path)
    {
        try
        {
            await RecipeRetries.Retry(() => new ValueTask<IReadOnlyList<TransactionResult>>(session.ReadWhenThereIsRoom(
                () => session.Transaction().Check(path).CommitAsync(), CancellationToken.None))).ConfigureAwait(IsSimulated);
            return true;
        }
        catch (TransactionFailedException failed) when (failed.Code is ErrorCode.NoNode or ErrorCode.NoAuth)
        {
            return failed.Code == ErrorCode.NoAuth;
        }
        catch (Exception problem) when (problem is QuorateException or ObjectDisposedException)
        {
            return null;
        }
    }

    private async Task<int> TakeWithoutReceipt(string item, CancellationToken cancellationToken)
    {
        while (true)
            try
            {
                cancellationToken.ThrowIfCancellationRequested();
                await CallTime.WithoutTimeout(() => session.DeleteAsync(item, cancellationToken: CancellationToken.None))
                    .ConfigureAwait(IsSimulated);
                return 1;
            }
            catch (NoNodeException)
            {
                return 0;
            }
            catch (UnknownOutcomeException)
            {
                if (await Exists(item).ConfigureAwait(IsSimulated) != true)
                    throw;
            }
            catch (ConnectionLossException)
            {
                // Not carried out. Retry.
            }
    }
}
