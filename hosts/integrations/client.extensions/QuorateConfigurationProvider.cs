using System.Text;

namespace Quorate;

/// <summary>
/// A configuration provider that maps each znode in a subtree to a setting. A znode without data yields an empty string, unless it has
/// children, in which case it is only a section. Each reload uses a snapshot of the whole subtree, so the changes of one transaction appear
/// together.
/// </summary>
internal sealed class QuorateConfigurationProvider(string path, bool optional, QuorateOptions options) : ConfigurationProvider, IDisposable
{
    /// <summary>The entry of the saved copy that identifies the root znode. No setting has a slash in its key.</summary>
    private const string RootKey = "/";

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan CompletionCheck = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan OptionalTimeout = TimeSpan.FromSeconds(1);

    /// <summary>
    /// How long a non-optional source waits for a server at startup before falling back to the values cached on disk. Falling back
    /// immediately would leave stale values in any code that reads its settings only at startup.
    /// </summary>
    private static readonly TimeSpan SavedTimeout = TimeSpan.FromSeconds(3);

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _disposing = new();
    private readonly TaskCompletionSource _first = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly KnownSettings _known = new(path);
    private readonly TimeProvider _time = options.TransportTo(ConnectionString.Parse(options.ConnectionString)).Time;
    private Task? _loop;
    private CacheFile? _file;
    private volatile TreeCache? _followed;
    private bool _hasValues;
    private volatile bool _hasReportedMissingRoot, _keepsValues;
    private string[] _loggedDenials = [];

    /// <summary>The log for errors while the application runs.</summary>
    public SettingsLog Log { get; } = new(path);

    /// <summary>
    /// Loads the initial values and starts watching for changes. Blocks while loading, because <c>IConfigurationProvider.Load</c> is
    /// synchronous. Later calls do nothing, since the watch keeps the values up to date.
    /// </summary>
    public override void Load()
    {
        if (_loop is not null)
            return;
        _file = OpenFile();
        var saved = LoadSaved();
        _loop = Task.Run(Follow);
        if (WaitForFirst(FirstTimeout(hasSaved: saved is not null)) is not { } problem)
            return;
        // Fall back to cached values only in an outage, so that they do not hide errors such as denied access.
        var isOutage = problem is ConnectionLossException or TimeoutException;
        if (isOutage && saved is not null)
        {
            UseSaved(saved);
            return;
        }
        if (isOutage && optional)
            return;
        if (problem is NoAuthException && optional)
        {
            Log.Denied(path);
            return;
        }
        _disposing.Cancel();
        var remedy = problem switch
        {
            NoAuthException or AuthFailedException => $"Check {OptionsBinding.Section}:Credential and the ACLs of the settings.",
            NoNodeException => "Check the path and create the znode, or add these settings as optional.",
            _ => "Check that the servers are reachable, or add these settings as optional.",
        };
        throw new InvalidOperationException(
            $"Cannot read the settings under {path} from '{options.ConnectionString}': {problem.Message} {remedy}", problem);
    }

    public void Dispose() => _disposing.Cancel();

    private TimeSpan Now => _time.GetElapsedTime(0);

    private Dictionary<string, string?>? LoadSaved()
    {
        if (_file?.Load(static key => key.Length > 0) is not { } saved)
            return null;
        var values = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach (var (key, value) in saved)
            values[key] = Encoding.UTF8.GetString(value);
        values.Remove(RootKey, out var root);
        _known.Restore(values, root);
        return values;
    }

    private void Save(Dictionary<string, string?> values)
    {
        if (_file is null)
            return;
        var saved = values.ToDictionary(static value => value.Key, static value => Encoding.UTF8.GetBytes(value.Value ?? ""));
        if (!optional && _known.Root is { } root)
            saved[RootKey] = Encoding.UTF8.GetBytes(root);
        _file.Confirmed(saved);
    }

    private CacheFile? OpenFile()
    {
        if (options.CacheDirectory is not { } directory)
            return null;
        var store = new CacheStore(directory, options.CacheMaxAge, options.Transport?.Time ?? TimeProvider.System);
        return new(store, options.ConnectionString, $"settings {options.ConnectionName} {path}")
        {
            IsCurrent = () => _followed is { IsCurrent: true } cache && !LacksRequiredRoot(cache.Snapshot) && !_keepsValues,
            Report = Log.CacheMessage,
        };
    }

    private TimeSpan FirstTimeout(bool hasSaved)
    {
        if (!optional && !hasSaved)
            return options.ConnectTimeout;
        var timeout = optional ? OptionalTimeout : SavedTimeout;
        return timeout < options.ConnectTimeout ? timeout : options.ConnectTimeout;
    }

    private void UseSaved(Dictionary<string, string?> saved)
    {
        lock (_gate)
        {
            if (_hasValues)
                return;
            foreach (var (key, value) in saved)
                Data[key] = value;
        }
        Log.CacheMessage("No server responded at startup. Using the saved values until one does.");
    }

    /// <summary>Waits for the initial load, and returns its error, or null on success. Values that arrive later trigger a reload.</summary>
    private Exception? WaitForFirst(TimeSpan timeout)
    {
        try
        {
            if (!_first.Task.Wait(timeout))
                Fail(new TimeoutException($"no response within {timeout.TotalSeconds:0.#} s."));
            _first.Task.Wait();   // the task has completed by now, so this only rethrows its exception, if any
            return null;
        }
        catch (AggregateException failure)
        {
            return failure.InnerException;
        }
    }

    /// <summary>Keeps the settings in sync with the znodes until the provider is disposed, retrying after any error.</summary>
    private async Task Follow()
    {
        try
        {
            // Do not create the chroot for a required source. A missing settings root would then look like an empty one, instead of causing
            // an error.
            var connection = new QuorateConnection(optional ? options : options with { CreateChroot = false });
            await using var disposingConnection = connection.ConfigureAwait(false);
            connection.AttemptFailed += ReportFailedAttempt;
            while (true)
            {
                await FollowOn(connection).ConfigureAwait(false);
                await Task.Delay(Pause, connection.Time, _disposing.Token).ConfigureAwait(false);
            }
        }
        catch (Exception) when (_disposing.IsCancellationRequested)
        {
            // The provider is disposed.
        }
        finally
        {
            _file?.Dispose();
        }
    }

    private void ReportFailedAttempt(Exception problem)
    {
        if (!optional && problem is ArgumentException { InnerException: NoNodeException { Path: { } chroot } })
            ReportMissingRoot(chroot);
        else if (!Fail(problem) && problem is AuthFailedException)
            Log.NotFollowed(problem);
    }

    /// <summary>Watches the subtree over the given connection and applies each change, until an error occurs.</summary>
    private async Task FollowOn(QuorateConnection connection)
    {
        try
        {
            var cache = await connection.OpenTreeCacheAsync(path, cancellationToken: _disposing.Token).ConfigureAwait(false);
            await using var disposingCache = cache.ConfigureAwait(false);
            _followed = cache;
            var snapshots = cache.ReadSnapshotsAsync(_disposing.Token).GetAsyncEnumerator();
            await using var disposingSnapshots = snapshots.ConfigureAwait(false);
            for (var next = snapshots.MoveNextAsync().AsTask(); await next.ConfigureAwait(false);)
            {
                var snapshot = snapshots.Current;
                Take(snapshot);
                next = snapshots.MoveNextAsync().AsTask();
                await CompleteNewRoot(cache, snapshot, next).ConfigureAwait(false);
            }
        }
        catch (Exception problem) when (!_disposing.IsCancellationRequested)
        {
            if (!Fail(problem))
                Log.NotFollowed(problem);
        }
    }

    /// <summary>Drops the values of a previous root once the new one is complete, unless another snapshot comes first.</summary>
    private async Task CompleteNewRoot(TreeCache cache, TreeSnapshot snapshot, Task next)
    {
        while (_known.CompleteAt is not null && !next.IsCompleted)
        {
            await next.WaitAsync(CompletionCheck, _time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!next.IsCompleted && cache.IsCurrent && Now >= _known.CompleteAt)
                Take(snapshot);
        }
    }

    /// <returns>True if the error fails the initial load; false if that load had already finished.</returns>
    private bool Fail(Exception problem)
    {
        var isFirst = _first.TrySetException(problem);
        _ = _first.Task.Exception;   // mark the exception as observed
        return isFirst;
    }

    /// <summary>
    /// Returns whether this source is required and its root znode is missing. That is treated as an error rather than as empty settings,
    /// because it suggests a typo, the wrong cluster or data loss. To clear the settings, users delete the root's children.
    /// </summary>
    private bool LacksRequiredRoot(TreeSnapshot snapshot) => !optional && !snapshot.TryGet(path, out _);

    private void ReportMissingRoot(string znode)
    {
        if (_hasReportedMissingRoot)
            return;
        _hasReportedMissingRoot = true;
        if (!Fail(new NoNodeException(OpCode.GetData, znode)))
            Log.RootMissing(znode);
    }

    private void Take(TreeSnapshot snapshot)
    {
        if (LacksRequiredRoot(snapshot))
        {
            if (_known.LoseRoot(Now))
            {
                Save(_known.Values);
                Publish(_known.Values);
            }
            ReportMissingRoot(path);
            return;
        }
        _hasReportedMissingRoot = false;

        // Do not silently skip unreadable settings: a value from an earlier source, such as a development default, would apply instead.
        string[] denied = [.. snapshot.Denied.Order(StringComparer.Ordinal)];
        if (denied.Length > 0 && !optional && Fail(new NoAuthException(OpCode.GetData, string.Join(", ", denied))))
            return;
        foreach (var znode in denied.Except(_loggedDenials))
            Log.Denied(znode);
        _loggedDenials = denied;

        var values = Values(snapshot, path);
        lock (_gate)
            foreach (var (key, lastKnown) in Data)
                if (denied.Any(znode => IsAtOrBelow(key, KeyOf(znode[path.Length..]))))
                    values[key] = lastKnown;
        if (!optional)
            AddKeptValues(snapshot, values);
        if (snapshot.IsConsistent && denied.Length == 0 && !_keepsValues)
            Save(values);
        Publish(values);
    }

    private void AddKeptValues(TreeSnapshot snapshot, Dictionary<string, string?> values)
    {
        _known.Take(snapshot, values, isStarting: !_first.Task.IsCompleted, Now);
        if (_known.KeepsValues && !_keepsValues)
            Log.RootReplaced();
        _keepsValues = _known.KeepsValues;
    }

    private void Publish(Dictionary<string, string?> values)
    {
        lock (_gate)
        {
            Data = new Dictionary<string, string?>(values, values.Comparer);   // a copy, because applications can set values
            _hasValues = true;
        }
        if (_first.TrySetResult())
            return;
        try
        {
            OnReload();
        }
        catch (Exception problem)
        {
            Log.ListenerFailed(problem);
        }
    }

    internal static Dictionary<string, string?> Values(TreeSnapshot snapshot, string root)
    {
        var values = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        var parents = new HashSet<string>(snapshot.Paths.Concat(snapshot.Denied).Select(static path => path[..path.LastIndexOf('/')]));
        foreach (var path in snapshot.Paths)
            if (path.Length > root.Length && snapshot[path] is { } data && (data.Length > 0 || !parents.Contains(path)))
                values[KeyOf(path[root.Length..])] = Encoding.UTF8.GetString(data);
        return values;
    }

    private static bool IsAtOrBelow(string key, string section) =>
        (key + ConfigurationPath.KeyDelimiter).StartsWith(section + ConfigurationPath.KeyDelimiter, StringComparison.OrdinalIgnoreCase);

    private static string KeyOf(string below) =>
        below.TrimStart('/').Replace("/", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal);
}
