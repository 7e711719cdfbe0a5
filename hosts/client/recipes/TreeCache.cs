using System.Collections.Immutable;
using System.Runtime.CompilerServices;

namespace Quorate;

/// <summary>
/// A local copy of a subtree. It is read once, then updated by a persistent recursive watch, across lost connections and sessions. Needs
/// ZooKeeper 3.6 or newer, or Quorate.
/// </summary>
/// <remarks>
/// After each event the changed znode is read again. A snapshot is made when no events and no reads are pending. Since a server sends an
/// event before any reply that includes the change, the snapshot is the exact state at the time of the last of these replies. After a
/// reconnect everything is read again under the watch (S-55), since some servers do not report what was missed.
/// </remarks>
public sealed class TreeCache : IAsyncDisposable
{
    private const int ReadsAtOnce = 256;
    private const int RoundsMax = 16;   // rounds of reads, each interrupted by new changes, before an inconsistent snapshot is published

    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    private static readonly Task<ZnodeChildren> NoChildren = Task.FromResult(new ZnodeChildren([], default));

    private readonly QuorateConnection _connection;
    private readonly int _depth;
    private readonly ReadObserver? _observer;
    private readonly CancellationTokenSource _disposing = new();
    private readonly TaskCompletionSource<SnapshotNode> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _loop;
    private readonly SortedSet<string> _due = new(StringComparer.Ordinal);
    private ImmutableSortedDictionary<string, ZnodeData>.Builder _nodes =
        ImmutableSortedDictionary.CreateBuilder<string, ZnodeData>(StringComparer.Ordinal);
    private SnapshotNode _latest = new(TreeSnapshot.Empty);
    private ZooClient? _followed;   // null while everything must be read again
    private bool _isAllDue;

    /// <summary>A callback for each znode that the cache has read. The data are null if the ACL has refused the read.</summary>
    internal delegate void ReadObserver(string path, byte[]? data);

    /// <summary>A snapshot, and the link to the next one.</summary>
    private sealed class SnapshotNode(TreeSnapshot snapshot)
    {
        public TreeSnapshot Snapshot => snapshot;

        public TaskCompletionSource<SnapshotNode> Next { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private TreeCache(QuorateConnection connection, string path, int depth, ReadObserver? observer)
    {
        (_connection, Path, _depth, _observer) = (connection, path, depth, observer);
        _loop = RunLoop();
    }

    /// <summary>Opens a cache of a subtree, which need not exist. Returns when the first snapshot is available.</summary>
    /// <param name="connection">The connection to use.</param>
    /// <param name="path">The root of the subtree.</param>
    /// <param name="depth">The number of levels below the root: 0 for the root alone, 1 for its children.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="ArgumentException">The path is invalid.</exception>
    /// <exception cref="ZooException">A server refused a request; the message says why.</exception>
    public static ValueTask<TreeCache> OpenAsync(
        QuorateConnection connection, string path, int depth = int.MaxValue, CancellationToken cancellationToken = default) =>
        Open(connection, path, depth, observer: null, cancellationToken);

    internal static async ValueTask<TreeCache> Open(
        QuorateConnection connection, string path, int depth, ReadObserver? observer, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connection);
        ArgumentNullException.ThrowIfNull(path);
        ArgumentOutOfRangeException.ThrowIfNegative(depth);
        if (ZnodePath.Fault(path) is { } fault)
            throw new ArgumentException($"'{path}' is not a path of a znode: it {fault}.", nameof(path));
        var cache = new TreeCache(connection, path, depth, observer);
        try
        {
            await cache._first.Task.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return cache;
        }
        catch
        {
            await cache.DisposeAsync().ConfigureAwait(IsSimulated);
            throw;
        }
    }

    /// <summary>The root of the subtree.</summary>
    public string Path { get; }

    /// <summary>The latest snapshot.</summary>
    public TreeSnapshot Snapshot => Volatile.Read(ref _latest).Snapshot;

    /// <summary>Whether the cache is connected and follows changes. If not, <see cref="Snapshot"/> is the last known state.</summary>
    public bool IsCurrent => Volatile.Read(ref _followed) is { State: SessionState.Connected };

    /// <summary>
    /// Returns the latest snapshot, then each new one. A slow reader may miss intermediate snapshots, but always gets the latest.
    /// </summary>
    /// <exception cref="ZooException">The cache can no longer follow the subtree; the message says why.</exception>
    public async IAsyncEnumerable<TreeSnapshot> ReadSnapshotsAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        SnapshotNode? page = Volatile.Read(ref _latest);
        while (page is not null)
        {
            yield return page.Snapshot;
            page = await Newer(page, cancellationToken).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>Returns the changes from now on, as differences between the snapshots that the reader gets.</summary>
    /// <exception cref="ZooException">The cache can no longer follow the subtree; the message says why.</exception>
    public async IAsyncEnumerable<TreeChange> ReadChangesAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var page = Volatile.Read(ref _latest);
        while (await Newer(page, cancellationToken).ConfigureAwait(IsSimulated) is { } next)
        {
            foreach (var change in next.Snapshot.Since(page.Snapshot))
                yield return change;
            page = next;
        }
    }

    /// <summary>Returns the latest snapshot, and a task that completes when there is a new one or the cache has ended.</summary>
    internal (TreeSnapshot Snapshot, Task Changed) Watch()
    {
        var page = Volatile.Read(ref _latest);
        return (page.Snapshot, page.Next.Task);
    }

    /// <summary>Ends the cache. Loops that read snapshots or changes end.</summary>
    public async ValueTask DisposeAsync()
    {
        _disposing.Cancel();
        await _loop.ConfigureAwait(IsSimulated);
    }

    /// <summary>Waits for a snapshot newer than a given one, and returns the latest; null if the cache has ended.</summary>
    private async Task<SnapshotNode?> Newer(SnapshotNode page, CancellationToken cancellationToken)
    {
        try
        {
            await page.Next.Task.WaitFor(cancellationToken).ConfigureAwait(IsSimulated);
            return Volatile.Read(ref _latest);
        }
        catch (OperationCanceledException) when (page.Next.Task.IsCanceled)
        {
            return null;
        }
    }

    private async Task RunLoop()
    {
        try
        {
            await foreach (var client in _connection.GetSessionsAsync(_disposing.Token).ConfigureAwait(IsSimulated))
                await FollowSession(client).ConfigureAwait(IsSimulated);
        }
        catch (OperationCanceledException) when (_disposing.IsCancellationRequested)
        {
            _first.TrySetCanceled();
            _latest.Next.TrySetCanceled();
        }
        catch (Exception problem)
        {
            Fail(_first, problem);
            Fail(_latest.Next, problem);
        }
        _followed = null;
    }

    private async Task FollowSession(ZooClient client)
    {
        try
        {
            while (true)
                await FollowWatch(client).ConfigureAwait(IsSimulated);
        }
        catch (SessionExpiredException)
        {
            // Continue with the next session.
        }
        finally
        {
            _followed = null;
        }
    }

    /// <summary>Follows the subtree until the watch ends: with its session, or because too many events were queued.</summary>
    private async Task FollowWatch(ZooClient client)
    {
        ZnodeWatch? watch = null;
        try
        {
            watch = await client.WatchAsync(Path, isRecursive: true, _disposing.Token).ConfigureAwait(IsSimulated);
            watch.ReportsResumption = true;
            _isAllDue = true;
            await Follow(client, watch).ConfigureAwait(IsSimulated);
        }
        catch (ConnectionLossException)
        {
            // The next attempt waits for the connection.
        }
        catch (TooManyRequestsException)
        {
            await Task.Delay(OverloadPause, _connection.Time, _disposing.Token).ConfigureAwait(IsSimulated);
        }
        finally
        {
            if (watch is not null)
                _ = Remove(watch);
        }
    }

    /// <summary>Removes a watch without waiting for the server.</summary>
    private static async Task Remove(ZnodeWatch watch) => await watch.DisposeAsync().ConfigureAwait(IsSimulated);

    private async Task Follow(ZooClient client, ZnodeWatch watch)
    {
        for (var rounds = 0; ; rounds++)
        {
            Collect(watch);
            var isAtRest = !_isAllDue && _due.Count == 0;
            if (rounds > 0 && (isAtRest || (!_isAllDue && rounds % RoundsMax == 0)))
                Publish(isAtRest);
            if (isAtRest)
            {
                Volatile.Write(ref _followed, client);
                if (!await watch.WaitToReadAsync(_disposing.Token).ConfigureAwait(IsSimulated))
                    return;   // the watch was removed
                rounds = 0;
            }
            else
                await ReadDue(client).ConfigureAwait(IsSimulated);
        }
    }

    /// <summary>Reads the queued events and collects the znodes to read.</summary>
    private void Collect(ZnodeWatch watch)
    {
        while (watch.TryRead(out var what))
            if (what == ZnodeWatch.Resumption)
                (_isAllDue, _followed) = (true, null);
            else if (DepthOf(what.Path) <= _depth)
                _due.Add(what.Path);
    }

    private int DepthOf(string path) => path.Length == Path.Length ? 0 : path.AsSpan(Path.Length == 1 ? 0 : Path.Length).Count('/');

    private async Task ReadDue(ZooClient client)
    {
        var isAll = _isAllDue;
        _isAllDue = false;
        try
        {
            if (isAll)
                await ReadAll(client).ConfigureAwait(IsSimulated);
            else
                await ReadChanged(client).ConfigureAwait(IsSimulated);
        }
        catch (ConnectionLossException)
        {
            _isAllDue = true;   // the next reads wait for the reconnect
        }
    }

    private async Task ReadChanged(ZooClient client)
    {
        string[] paths = [.. _due.Take(ReadsAtOnce)];
        _due.ExceptWith(paths);
        var reads = paths.Select(path => Read(client, path, hasChildren: false)).ToArray();
        foreach (var (path, node, _) in await Task.WhenAll(reads).ConfigureAwait(IsSimulated))
            if (node is { } present)
                _nodes[path] = present;
            else
                _nodes.Remove(path);
    }

    /// <summary>Reads the subtree, level by level from the root.</summary>
    private async Task ReadAll(ZooClient client)
    {
        _due.Clear();
        var nodes = ImmutableSortedDictionary.CreateBuilder<string, ZnodeData>(StringComparer.Ordinal);
        List<string> level = [Path], next = [];
        for (var depth = 0; level.Count > 0; depth++)
        {
            foreach (var paths in level.Chunk(ReadsAtOnce))
                foreach (var (path, node, children) in await Task.WhenAll(
                    paths.Select(path => Read(client, path, hasChildren: depth < _depth)).ToArray()).ConfigureAwait(IsSimulated))
                {
                    if (node is { } present)
                        nodes[path] = present;
                    next.AddRange(children.Select(child => ZnodePath.Child(path, child)));
                }
            (level, next) = (next, level);
            next.Clear();
        }
        _nodes = nodes;
    }

    private async Task<(string Path, ZnodeData? Node, IReadOnlyList<string> Children)> Read(ZooClient client, string path, bool hasChildren)
    {
        var data = client.GetDataAsync(path, _disposing.Token).AsTask();
        var children = hasChildren ? client.GetChildrenAsync(path, _disposing.Token).AsTask() : NoChildren;
        try
        {
            await Task.WhenAll(data, children).ConfigureAwait(IsSimulated);
            var node = await data.ConfigureAwait(IsSimulated);
            _observer?.Invoke(path, node.Data);
            return (path, node, (await children.ConfigureAwait(IsSimulated)).Names);
        }
        catch (NoNodeException)
        {
            return (path, null, []);
        }
        catch (NoAuthException) when (path != Path)
        {
            _observer?.Invoke(path, null);
            return (path, null, []);   // the session may not read this znode
        }
    }

    private void Publish(bool isConsistent)
    {
        var (page, snapshot) = (_latest, new TreeSnapshot(_nodes.ToImmutable(), isConsistent));
        if (_first.Task.IsCompleted && page.Snapshot.IsConsistent == isConsistent && snapshot.Since(page.Snapshot).Count == 0)
            return;
        Volatile.Write(ref _latest, new(snapshot));
        page.Next.TrySetResult(_latest);
        _first.TrySetResult(_latest);
    }

    private static void Fail<T>(TaskCompletionSource<T> waiting, Exception problem)
    {
        waiting.TrySetException(problem);
        _ = waiting.Task.Exception;   // mark the exception as observed
    }
}
