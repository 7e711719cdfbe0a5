using Quorate.Kernel.Scans;
using Quorate.Kernel.Trees;

namespace Quorate.Hosts.Tcp;

/// <summary>Reads the state of the server for operators. The kernel thread carries out each query between two batches.</summary>
/// <remarks>A query must not change the server, and must be short: clients wait for it.</remarks>
internal sealed class KernelQueries(Mailbox<QueuedInput> mailbox)
{
    /// <summary>The pending queries. Each is called with the server, or with null if the server has stopped.</summary>
    private readonly ConcurrentQueue<Action<Server?>> _waiting = new();
    private volatile bool _isClusterClosed;

    /// <summary>
    /// The request counters of the operators who are currently monitoring traffic. Each client request is added to all of them. Kernel
    /// thread only.
    /// </summary>
    public List<RequestCounts> Counts { get; } = [];

    /// <summary>Whether the cluster was closed at the end of the last batch. Any thread may read it.</summary>
    public bool IsClusterClosed => _isClusterClosed;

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

    /// <summary>Runs a scan of the server's state incrementally, one portion per query, so that clients are served in between.</summary>
    /// <param name="scan">The scan.</param>
    /// <param name="isOfOperator">Whether the caller has come through the control socket, and so needs no identity.</param>
    /// <param name="afterPortion">An optional callback that runs after each portion, off the kernel thread.</param>
    /// <param name="cancel">Ends the scan.</param>
    /// <returns>
    /// False if the scan was cancelled, the server's tree is not available, or a snapshot replaced the tree during the scan.
    /// </returns>
    /// <exception cref="ServerEndedException">The server has ended.</exception>
    public async Task<bool> TryScan(IScan scan, bool isOfOperator, Action? afterPortion, CancellationToken cancel)
    {
        // A weak reference lets a replaced tree be collected. The old and the new tree may not both fit in memory.
        WeakReference<Tree>? scanned = null;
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
            var isShown = isOfOperator ? server is { ServesReads: true, IsJoiner: false } : server.ShowsTree;
            if (!isShown || server.HasReleasedState)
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
        _isClusterClosed = server.Machine.IsClosed;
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
