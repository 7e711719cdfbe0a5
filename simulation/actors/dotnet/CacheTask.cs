namespace Quorate.Simulation.Actors;

/// <summary>A task that uses a <see cref="TreeCache"/> to mirror the znodes that other tasks change.</summary>
internal sealed class CacheTask(DotnetProgram program) : DotnetTask(program)
{
    private TreeCache? _cache;
    // The latest snapshot yielded by ReadSnapshotsAsync, or null while the task is not enumerating snapshots.
    private TreeSnapshot? _yielded;
    private string _root = "";
    private int _depth;
    private Zxid _shown, _checkedAt;

    public override void CheckIdle()
    {
        if (_cache is { IsCurrent: true })
            Checkers.Events.CheckCurrent(Client, Connection.Current!.State);
        if (_yielded is not null)
            Checkers.Events.CheckYielded(Client, $"the cache of {_root}", isLatest: _yielded == _cache!.Snapshot);
    }

    public override void CheckSettled(SessionId session, Zxid seen)
    {
        if (_cache is null || seen == _checkedAt)
            return;
        _checkedAt = seen;
        Checkers.Events.CheckCache(Client, WithChroot(_cache.Snapshot), _cache is { IsCurrent: true, Snapshot.IsConsistent: true }, seen);
    }

    protected override async Task Round()
    {
        if (!IsFinishing && OneIn(8))
            await Close();
        _cache ??= await Open();
        if (_cache is null)
            return;
        await Do(NewCall($"follow the cache of {_root}"), AWhile(), async token =>
        {
            await foreach (var snapshot in _cache.ReadSnapshotsAsync(token))
            {
                _yielded = snapshot;
                if (snapshot.IsConsistent)
                    _shown = Checkers.Events.CheckSnapshot(Client, WithChroot(snapshot), _shown);
            }
        });
        _yielded = null;
    }

    protected override async Task Close()
    {
        if (_cache is not { } cache)
            return;
        _cache = null;
        await Do(NewCall($"dispose of the cache of {_root}"), patience: null, _ => cache.DisposeAsync());
    }

    private async Task<TreeCache?> Open()
    {
        _root = Any(ApiPaths.Data, ApiPaths.Data, CallTask.Paths[0]);
        _depth = Any(0, 1, int.MaxValue, int.MaxValue);
        var call = NewCall($"open a cache of {_root}");
        _shown = call.Seen;
        return (await Call(call, Patience(), token => Connection.OpenTreeCacheAsync(Local(_root), _depth, token))).Value;
    }

    private CachedTree WithChroot(TreeSnapshot snapshot) =>
        new(_root, _depth, snapshot.Paths.ToDictionary(Program.Absolute, path => snapshot.TryGet(path, out var znode) ? znode : default));
}
