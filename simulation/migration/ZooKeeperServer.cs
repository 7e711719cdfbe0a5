using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>The files of a ZooKeeper server: an empty snapshot, mostly a later one, and logs with a prefix of the history.</summary>
internal sealed class ZooKeeperServer
{
    /// <summary>The most transactions that are applied while a snapshot is written.</summary>
    public const int FuzzyMax = 4;

    private const int LogPadding = 64;

    private readonly ZooKeeperHistory _history;
    private readonly int _snapshotBegin, _snapshotEnd;   // as numbers of transactions
    private readonly byte[] _emptySnapshot, _snapshot;
    private RandomStream _chance;

    public ZooKeeperServer(ZooKeeperHistory history, int length, int snapshotAt, uint acceptedEpoch, byte[] rootData, RandomStream chance)
    {
        (_history, Length, AcceptedEpoch, RootData, _chance) = (history, length, acceptedEpoch, rootData, chance);
        (_snapshotBegin, _snapshotEnd) = (snapshotAt, Math.Min(length, snapshotAt + _chance.Below(FuzzyMax + 1)));
        (_emptySnapshot, _snapshot) = (WriteSnapshot(0, 0), WriteSnapshot(_snapshotBegin, _snapshotEnd));
    }

    /// <summary>The number of transactions that the server has logged when it ends.</summary>
    public int Length { get; }

    public uint AcceptedEpoch { get; }

    /// <summary>The data of the root in its snapshots. They are empty unless the server has diverged.</summary>
    public byte[] RootData { get; }

    /// <summary>Returns the files by name, at the time when the ensemble has logged a number of transactions.</summary>
    public Dictionary<string, byte[]> FilesAt(int logged)
    {
        logged = Math.Min(logged, Length);
        var files = new Dictionary<string, byte[]> { ["snapshot.0"] = _emptySnapshot };
        if (_snapshotBegin > 0 && logged >= _snapshotEnd)
            files[$"snapshot.{ZxidAfter(_snapshotBegin).Value:x}"] = _snapshot;
        AddLog(files, 0, Math.Min(logged, _snapshotBegin));
        AddLog(files, _snapshotBegin, logged);
        return files;
    }

    /// <summary>Returns whether its snapshot, replayed up to a zxid, may still contain a part of a later transaction.</summary>
    public bool IsFuzzyAt(Zxid zxid) => ZxidAfter(_snapshotBegin) <= zxid && zxid < ZxidAfter(_snapshotEnd);

    private Zxid ZxidAfter(int count) => count == 0 ? Zxid.Zero : _history.Transactions[count - 1].Zxid;

    private void AddLog(Dictionary<string, byte[]> files, int from, int to)
    {
        if (from >= to)
            return;
        var writer = NewFile("ZKLG"u8, databaseId: 0);
        for (var i = from; i < to; i++)
        {
            writer.Long(Adler32.Of(_history.Transactions[i].Bytes));
            writer.Buffer(_history.Transactions[i].Bytes);
            writer.Byte((byte)'B');
        }
        files[$"log.{_history.Transactions[from].Zxid.Value:x}"] = [.. writer.Arena.Written, .. new byte[LogPadding]];
    }

    /// <summary>Writes a snapshot while transactions are applied, as ZooKeeper does. Later znodes in it may be newer.</summary>
    private byte[] WriteSnapshot(int begin, int end)
    {
        var writer = NewFile("ZKSN"u8, databaseId: -1);
        var sessions = _history.SessionsAt(ZxidAfter(begin));
        writer.Int(sessions.Count);
        foreach (var session in sessions)
        {
            writer.Long(session.Value);
            writer.Int((int)ZooKeeperHistory.SessionTimeout.TotalMilliseconds);
        }
        writer.Int(0);   // all znodes have the open ACL, which is not in the table
        var (paths, applied) = (new Stack<string>([""]), begin);
        while (paths.TryPop(out var path))
        {
            applied = Math.Min(end, applied + _chance.Below(2));
            if (path == PathRules.Config || _history.Model.Find(path, ZxidAfter(applied)) is not { } znode)
                continue;
            WriteZnode(writer, path, path.Length == 0 ? znode with { Data = RootData } : znode);
            foreach (var child in znode.Children)
                paths.Push($"{path}/{child}");
        }
        writer.Buffer("/"u8);
        writer.Long(Adler32.Of(writer.Arena.Written));
        writer.Buffer("/"u8);
        return writer.Arena.Written.ToArray();
    }

    private static void WriteZnode(JuteWriter writer, string path, Checking.Znode znode)
    {
        writer.Buffer(Encoding.UTF8.GetBytes(path));
        writer.Buffer(znode.Data);
        writer.Long(ZooKeeperSnapshot.OpenToAll);
        writer.Long(znode.Czxid.Value);
        writer.Long(znode.Mzxid.Value);
        writer.Long(znode.Ctime);
        writer.Long(znode.Mtime);
        writer.Int(znode.Version);
        writer.Int(znode.Creates);
        writer.Int(znode.Aversion);
        writer.Long(znode.Owner.Value);
        writer.Long(znode.Pzxid.Value);
    }

    private static JuteWriter NewFile(ReadOnlySpan<byte> magic, long databaseId)
    {
        var writer = new JuteWriter(new Arena());
        writer.Raw(magic);
        writer.Int(2);
        writer.Long(databaseId);
        return writer;
    }
}
