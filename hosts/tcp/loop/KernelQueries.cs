using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Tcp;

/// <summary>Reads the state of the server for operators. The kernel thread carries out each query between two batches.</summary>
/// <remarks>A query must not change the server, and must be short: clients wait for it.</remarks>
internal sealed class KernelQueries(Mailbox<QueuedInput> mailbox)
{
    /// <summary>The queries. Each gets the server, or null if that has ended.</summary>
    private readonly ConcurrentQueue<Action<Server?>> _waiting = new();

    /// <summary>Where the requests of clients are counted, while operators watch them. Kernel thread only.</summary>
    public List<RequestCounts> Counts { get; } = [];

    /// <summary>Reads a value on the kernel thread.</summary>
    /// <exception cref="ServerEndedException">The server has ended.</exception>
    public Task<T> Ask<T>(Func<Server, T> read)
    {
        var answer = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _waiting.Enqueue(Query);
        // If the mailbox is still open, the query cannot be lost: the kernel thread fails pending queries only after closing the mailbox.
        if (!mailbox.PutUrgent(QueuedInput.WakeUp))
            Query(null);
        return answer.Task;

        void Query(Server? server)
        {
            try
            {
                answer.TrySetResult(read(server ?? throw new ServerEndedException()));
            }
            catch (Exception e)
            {
                answer.TrySetException(e);
            }
        }
    }

    /// <summary>Runs a scan, with one query for each portion.</summary>
    /// <param name="scan">The scan.</param>
    /// <param name="afterPortion">Work that follows each portion, and need not hold up the kernel thread; or null.</param>
    /// <param name="cancel">Ends the scan.</param>
    /// <returns>False if it was cancelled, if the server shows no tree, or if a snapshot has replaced the state meanwhile.</returns>
    /// <exception cref="ServerEndedException">The server has ended.</exception>
    public async Task<bool> TryScan(IScan scan, Action? afterPortion, CancellationToken cancel)
    {
        WeakReference<Tree>? scanned = null;   // weak, because the old tree and its replacement may not both fit in memory
        var isComplete = false;
        while (!isComplete)
        {
            if (cancel.IsCancellationRequested || !await Ask(TryAdvance))
                return false;
            afterPortion?.Invoke();
        }
        return true;

        bool TryAdvance(Server server)
        {
            if (!server.ShowsTree || server.HasReleasedState)
                return false;
            scanned ??= new(server.Machine.Tree);
            if (!scanned.TryGetTarget(out var tree) || tree != server.Machine.Tree)
                return false;
            isComplete = server.Advance(scan);
            return true;
        }
    }

    /// <summary>Runs one pending query, so that clients are served between queries. Kernel thread only.</summary>
    public void Answer(Server server)
    {
        if (!_waiting.TryDequeue(out var query))
            return;
        query(server);
        if (!_waiting.IsEmpty)
            mailbox.PutUrgent(QueuedInput.WakeUp);
    }

    /// <summary>Fails the pending queries because the server has stopped. Kernel thread only, after the mailbox is closed.</summary>
    public void End()
    {
        while (_waiting.TryDequeue(out var query))
            query(null);
    }
}
