namespace Quorate.Kernel.Frontend;

internal sealed partial class WatchTable
{
    /// <summary>Watch counts recomputed from scratch, for comparison with the counters that the table maintains.</summary>
    private record struct Tally(int Watches, int Data, int Child, int OneShotChild, int Recursive)
    {
        public void Add(WatchKinds kinds)
        {
            Watches++;
            Data += kinds != WatchKinds.Child ? 1 : 0;
            Child += Has(kinds, WatchKinds.Child | WatchKinds.Persistent);
            OneShotChild += Has(kinds, WatchKinds.Child);
            Recursive += Has(kinds, WatchKinds.Recursive);
        }
    }

    /// <summary>Checks that each watch is in the lists of its connection and its path, and in the index.</summary>
    public void CheckInvariants()
    {
        var total = default(Tally);
        var connectionsWithData = 0;
        for (var connection = 0; connection < _connections.Length; connection++)
        {
            CheckListOfConnection(connection, ref total);
            connectionsWithData += _connections[connection].DataCount > 0 ? 1 : 0;
        }
        Invariant.Holds(total.Watches == Count && Count + _watches.Free == _watches.Slots.HighWater);
        Invariant.Holds(total.Data == DataCount && total.Child == ChildCount && total.Recursive == RecursiveCount);
        Invariant.Holds(connectionsWithData == ConnectionsWithData);
        CheckPaths();
    }

    private void CheckListOfConnection(int connection, ref Tally total)
    {
        var own = default(Tally);
        var bytes = 0L;
        var previous = None;
        for (var number = FirstOf(connection); number != None; number = _watches[number].NextOfConnection)
        {
            ref readonly var watch = ref _watches[number];
            Invariant.Holds(watch.Connection == connection && watch.PreviousOfConnection == previous);
            Invariant.Holds(watch.Kinds != WatchKinds.None && Find(watch.Path, connection) == number);
            own.Add(watch.Kinds);
            total.Add(watch.Kinds);
            bytes += WeightOf(watch.Path);
            previous = number;
        }
        Invariant.Holds(own.Watches == CountOf(connection) && own.Data == _connections[connection].DataCount);
        Invariant.Holds(bytes == BytesOf(connection));
    }

    private void CheckPaths()
    {
        var paths = 0;
        var pathsWithData = 0;
        var pathBytes = 0L;
        var watches = 0;
        for (var connection = 0; connection < _connections.Length; connection++)
            for (var number = FirstOf(connection); number != None; number = _watches[number].NextOfConnection)
            {
                if (_watches[number].PreviousOfPath != None)
                    continue;   // check each path only once, when visiting the head of its watch list
                var ofPath = CheckListOfPath(_watches[number].Path);
                paths++;
                pathsWithData += ofPath.Data > 0 ? 1 : 0;
                pathBytes += PathOf(number).Length;
                watches += ofPath.Watches;
            }
        Invariant.Holds(watches == Count && pathsWithData == PathsWithData);
        _paths.CheckInvariants(paths, pathBytes);
    }

    private Tally CheckListOfPath(int pathNumber)
    {
        ref readonly var path = ref _paths[pathNumber];
        var own = default(Tally);
        var previous = None;
        for (var number = path.First; number != None; number = _watches[number].NextOfPath)
        {
            ref readonly var watch = ref _watches[number];
            Invariant.Holds(watch.Path == pathNumber && watch.PreviousOfPath == previous);
            Invariant.Holds((watch.Kinds & WatchKinds.OneShot & ~path.OneShots) == 0);

            // Persistent watches must come first in a path's list, because firing may stop at the first non-persistent watch.
            if (previous != None && (watch.Kinds & WatchKinds.Lasting) != 0)
                Invariant.Holds((_watches[previous].Kinds & WatchKinds.Lasting) != 0);
            own.Add(watch.Kinds);
            previous = number;
        }
        Invariant.Holds(path.Last == previous && own.Data == path.DataWatches);
        Invariant.Holds(own.Recursive == path.RecursiveWatches && own.OneShotChild == path.OneShotChildWatches);
        return own;
    }
}
