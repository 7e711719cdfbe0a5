using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>Tracks each client's watches as ZooKeeper's client library does, so that they can be restored after a reconnect.</summary>
internal sealed class ClientWatches : HistoryChecker
{
    private sealed class WatchSet
    {
        public SortedSet<string> Data { get; } = new(StringComparer.Ordinal);
        public SortedSet<string> Exist { get; } = new(StringComparer.Ordinal);
        public SortedSet<string> Child { get; } = new(StringComparer.Ordinal);
        public SortedSet<string> Persistent { get; } = new(StringComparer.Ordinal);
        public SortedSet<string> Recursive { get; } = new(StringComparer.Ordinal);
        public Zxid Seen { get; set; }
    }

    private readonly Dictionary<int, WatchSet> _watches = [];

    public Zxid Seen(int client) => Of(client).Seen;

    /// <summary>Returns the setWatches request that the given client must send after reconnecting, or null if it has no watches.</summary>
    public Request? Replay(int client)
    {
        var belief = Of(client);
        return belief.Data.Count + belief.Exist.Count + belief.Child.Count + belief.Persistent.Count + belief.Recursive.Count == 0
            ? null
            : new Request.SetWatches(OpCode.SetWatches2, belief.Seen, [.. belief.Data], [.. belief.Exist], [.. belief.Child],
                [.. belief.Persistent], [.. belief.Recursive]);
    }

    /// <summary>Removes all watches, since a new session has none.</summary>
    public void Forget(int client) => _watches.Remove(client);

    public override void Returned(Operation operation)
    {
        if (operation.Answer is not { } answer)
            return;
        var belief = Of(operation.Client);
        if (answer.Zxid > Zxid.Zero)
            belief.Seen = answer.Zxid;
        var isOk = answer.Error == ErrorCode.Ok;
        switch (operation.Request)
        {
            case Request.Read { Watch: true, Op: OpCode.Exists } read when isOk || answer.Error == ErrorCode.NoNode:
                (isOk ? belief.Data : belief.Exist).Add(read.Path);
                break;
            case Request.Read { Watch: true, Op: OpCode.GetData } read when isOk:
                belief.Data.Add(read.Path);
                break;
            case Request.Read { Watch: true } read when isOk:
                belief.Child.Add(read.Path);
                break;
            case Request.AddWatch add when isOk:
                (add.Recursive ? belief.Recursive : belief.Persistent).Add(add.Path);
                break;
            // Forget the watch on NoWatcher too. If the client may not read the znode, the server consumes a triggered watch without
            // sending an event, so only the client still has it.
            case Request.Watches { Op: OpCode.RemoveWatches } remove when isOk || answer.Error == ErrorCode.NoWatcher:
                Remove(belief, remove);
                break;
        }
    }

    public override void Observed(ObservedEvent seen)
    {
        var belief = Of(seen.Client);
        if (seen.What != WatchEvent.NodeChildrenChanged)
        {
            belief.Data.Remove(seen.Path);
            belief.Exist.Remove(seen.Path);
        }
        if (seen.What is WatchEvent.NodeChildrenChanged or WatchEvent.NodeDeleted)
            belief.Child.Remove(seen.Path);
    }

    private static void Remove(WatchSet belief, Request.Watches remove)
    {
        if (remove.Type is 2 or 3)
        {
            belief.Data.Remove(remove.Path);
            belief.Exist.Remove(remove.Path);
        }
        if (remove.Type is 1 or 3)
            belief.Child.Remove(remove.Path);
        if (remove.Type is 3 or 4)
            belief.Persistent.Remove(remove.Path);
        if (remove.Type is 3 or 5)
            belief.Recursive.Remove(remove.Path);
    }

    private WatchSet Of(int client)
    {
        if (!_watches.TryGetValue(client, out var belief))
            _watches[client] = belief = new();
        return belief;
    }
}
