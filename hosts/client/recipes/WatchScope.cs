namespace Quorate;

/// <summary>The lifetime of a recipe's one-shot watches. Not thread-safe.</summary>
internal sealed class WatchScope : IDisposable
{
    private readonly HashSet<(QuorateSession Client, QuorateSession.WatchKey Key)> _watches = [];

    public void Add(QuorateSession session, QuorateSession.WatchKey key)
    {
        if (_watches.Add((session, key)))
            session.AddWatchUser(key);
    }

    /// <summary>Removes the watches that have not fired and have no other user. Does not wait for the server.</summary>
    public void Dispose()
    {
        foreach (var (session, key) in _watches)
            session.RemoveWatchUser(key);
        _watches.Clear();
    }
}
