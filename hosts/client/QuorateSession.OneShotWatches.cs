namespace Quorate;

// One-shot watches. A server has one watch for all users in a session, so the client counts them, and removes the watch after the last.
// A user is counted before its request is submitted, and a removal is decided and submitted under the lock. So either the removal sees the
// user, or the user's request follows the removal and sets the watch again.
public sealed partial class QuorateSession
{
    private static readonly TimeSpan OverloadPause = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<WatchKey, int> _watchUsers = [];
    private readonly HashSet<WatchKey> _removals = [];

    /// <summary>Identifies a watch as removeWatches does: by its path including the chroot, and its type (Data or Children).</summary>
    internal readonly record struct WatchKey(string Absolute, WatcherType Type);

    private sealed class OneShotWatch : TaskCompletionSource<ZnodeEvent>
    {
        /// <summary>
        /// Whether the task was returned to the application. There is no way to tell when the application stops waiting, so the watch is
        /// kept until it fires.
        /// </summary>
        public bool IsPinned { get; set; }
    }

    /// <summary>Implements <see cref="WatchExistsAsync"/>. With a scope, the watch lasts only until the scope is disposed.</summary>
    internal ValueTask<Watched<Stat?>> WatchExists(string path, WatchScope? scope, CancellationToken cancellationToken) =>
        WatchOnce(Existence(path, watch: true), new(Absolute(path), WatcherType.Data), scope, cancellationToken);

    /// <summary>Implements <see cref="WatchChildrenAsync"/>. With a scope, the watch lasts only until the scope is disposed.</summary>
    internal ValueTask<Watched<ZnodeChildren>> WatchChildren(string path, WatchScope? scope, CancellationToken cancellationToken) =>
        WatchOnce(Listing(path, watch: true), new(Absolute(path), WatcherType.Children), scope, cancellationToken);

    internal void AddWatchUser(WatchKey key)
    {
        lock (_gate)
            _watchUsers[key] = _watchUsers.GetValueOrDefault(key) + 1;
    }

    internal void RemoveWatchUser(WatchKey key)
    {
        lock (_gate)
        {
            if (--_watchUsers[key] == 0)
                _watchUsers.Remove(key);
            RemoveIfUnused(key);
        }
    }

    private async ValueTask<Watched<T>> WatchOnce<T>(
        ClientOperation<T> operation, WatchKey key, WatchScope? scope, CancellationToken cancellationToken)
    {
        OneShotWatch? watch = null;
        operation.Granted = error =>
        {
            var kind = WatchRequests.KindSetBy(operation.Op, error);
            if (kind != ClientWatchKinds.None && !_once.TryGetValue((key.Absolute, kind), out watch))
                _once.Add((key.Absolute, kind), watch = new());
            RemoveIfUnused(key);   // the caller may have cancelled
        };
        scope?.Add(this, key);
        AddWatchUser(key);
        try
        {
            var value = await Begin(operation, cancellationToken).ConfigureAwait(IsSimulated);
            if (scope is null)
                watch!.IsPinned = true;
            return new(value, watch!.Task);
        }
        finally
        {
            RemoveWatchUser(key);
        }
    }

    private void RemoveIfUnused(WatchKey key)
    {
        lock (_gate)
            if (IsUnused(key) && _removals.Add(key))
                _ = RemoveWhileUnused(key);
    }

    private async Task RemoveWhileUnused(WatchKey key)
    {
        while (BeginRemoval(key) is { } removing)
            try
            {
                await removing.ConfigureAwait(IsSimulated);
            }
            catch (QuorateException passing) when (passing.Code is ErrorCode.ConnectionLoss or ErrorCode.ThrottledOp)
            {
                await Task.Delay(OverloadPause, Time).ConfigureAwait(IsSimulated);
            }
            catch (QuorateException)
            {
                // The session has ended, or the server does not remove watches.
                lock (_gate)
                    _removals.Remove(key);
                return;
            }
    }

    /// <returns>The pending removal; null if the watch is gone, or has a user again.</returns>
    private Task<Nothing>? BeginRemoval(WatchKey key)
    {
        lock (_gate)
        {
            if (!IsUnused(key))
            {
                _removals.Remove(key);
                return null;
            }
            var operation = Removal(key.Absolute, key.Type);
            operation.Granted = error =>
            {
                if (error is ErrorCode.Ok or ErrorCode.NoWatcher)
                    Forget(key.Absolute, key.Type);
            };
            // Bypass Begin, which would run the application's telemetry listeners on the receive thread.
            var token = CallTime.WithoutTimeout(() => Submit(operation, CancellationToken.None));
            return new ValueTask<Nothing>(operation, token).AsTask();
        }
    }

    private bool IsUnused(WatchKey key) => !_isClosing && HasOneShot(key, static _ => true) && !IsNeeded(key);

    private bool IsNeeded(WatchKey key)
    {
        if (_watchUsers.ContainsKey(key) || HasOneShot(key, static watch => watch.IsPinned))
            return true;
        // ZooKeeper before 3.9 would remove a persistent watch on the same path, too.
        if (_lasting.ContainsKey((key.Absolute, true)) || _lasting.ContainsKey((key.Absolute, false)))
            return true;
        // Locks and elections set their watches themselves, on the znodes of their queue.
        return key.Type == WatcherType.Data && _runs.HasQueue(Encoding.UTF8.GetBytes(ZnodePath.Parent(key.Absolute)));
    }

    private bool HasOneShot(WatchKey key, Predicate<OneShotWatch> matches)
    {
        var kinds = WatchRequests.KindsOf(key.Type);
        foreach (var kind in OneShot)
            if ((kinds & kind) != 0 && _once.TryGetValue((key.Absolute, kind), out var watch) && matches(watch))
                return true;
        return false;
    }
}
