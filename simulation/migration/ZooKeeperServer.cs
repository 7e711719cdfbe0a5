using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>A ZooKeeper server's files: an empty snapshot, usually a later snapshot, and logs with a prefix of the history.</summary>
/// <remarks>The newest log, and any log interrupted by a crash, ends with a torn record.</remarks>
internal sealed class ZooKeeperServer
{
    /// <summary>The maximum number of transactions that ZooKeeper applies while it writes a fuzzy snapshot.</summary>
    public const int FuzzyMax = 4;

    private const int LogPadding = 64;

    private readonly ZooKeeperHistory _history;
    private readonly int _snapshotBegin, _snapshotEnd;   // transactions applied when the snapshot began, and when it was complete
    private readonly byte[] _emptySnapshot, _snapshot;
    private readonly int _tornBytes;
    private RandomStream _chance;

    public ZooKeeperServer(ZooKeeperHistory history, int length, int snapshotAt, uint acceptedEpoch, byte[] rootData, RandomStream chance)
    {
        (_history, Length, AcceptedEpoch, RootData, _chance) = (history, length, acceptedEpoch, rootData, chance);
        (_snapshotBegin, _snapshotEnd) = (snapshotAt, Math.Min(length, snapshotAt + _chance.Below(FuzzyMax + 1)));
        (_emptySnapshot, _snapshot) = (WriteSnapshot(0, 0), WriteSnapshot(_snapshotBegin, _snapshotEnd));
        _tornBytes = _chance.Below(1000);
    }

    /// <summary>How many transactions the server had logged when it crashed and began a new log file, or 0 if it never crashed.</summary>
    public int CrashedAt { get; init; }

    /// <summary>The number of transactions that this server has logged by the time ZooKeeper stops.</summary>
    public int Length { get; }

    public uint AcceptedEpoch { get; }

    /// <summary>The root znode's data in this server's snapshots. It is empty unless the server has diverged.</summary>
    public byte[] RootData { get; }

    /// <summary>
    /// Returns this server's snapshot and log files as they are when the cluster has logged the given number of transactions.
    /// </summary>
    /// <param name="logged">The number of transactions.</param>
    /// <param name="corrupt">The position of a transaction in the history, and the bytes that take the place of its record.</param>
    public SimZooKeeperFiles FilesAt(int logged, (int Position, byte[] Bytes)? corrupt = null)
    {
        logged = Math.Min(logged, Length);
        var files = new SimZooKeeperFiles { [SnapshotName(0)] = _emptySnapshot };
        if (_snapshotBegin > 0 && logged >= _snapshotEnd)
            files[SnapshotName(_snapshotBegin)] = _snapshot;
        int[] bounds = [.. Enumerable.Range(0, logged).Where(BeginsLog), logged];
        foreach (var (from, to) in bounds.Zip(bounds.Skip(1)))
        {
            var writer = NewFile("ZKLG"u8, databaseId: 0);
            for (var position = from; position < to; position++)
                writer.Raw(position == corrupt?.Position ? corrupt.Value.Bytes : RecordAt(position));
            var isBeingWritten = to == logged && to < _history.Transactions.Count;
            if (isBeingWritten || to == CrashedAt)
                writer.Raw(TornRecordAt(to));
            files[$"log.{_history.Transactions[from].Zxid.Value:x}"] = [.. writer.Arena.Written, .. new byte[LogPadding]];
        }
        return files;
    }

    /// <summary>Returns whether the transaction at the given index in the history is the first one in a log file.</summary>
    public bool BeginsLog(int position) => position == 0 || position == _snapshotBegin || position == CrashedAt;

    /// <summary>Returns the log record, with checksum and framing, of the transaction at the given index in the history.</summary>
    public byte[] RecordAt(int position)
    {
        var transaction = _history.Transactions[position].Bytes;
        var writer = new JuteWriter(new Arena(ZooKeeperLog.FrameLength + transaction.Length + 1));
        writer.Long(Adler32.Of(transaction));
        writer.Buffer(transaction);
        writer.Byte((byte)'B');
        return writer.Arena.Written.ToArray();
    }

    /// <summary>Returns the file name of a snapshot that was started after <paramref name="count"/> transactions.</summary>
    public string SnapshotName(int count) => $"snapshot.{ZxidAfter(count).Value:x}";

    /// <summary>
    /// Returns whether the given zxid falls within this server's fuzzy snapshot, so that replaying the log up to that zxid may still leave
    /// effects of later transactions in the tree.
    /// </summary>
    public bool IsFuzzyAt(Zxid zxid) => ZxidAfter(_snapshotBegin) <= zxid && zxid < ZxidAfter(_snapshotEnd);

    /// <summary>Returns the zxid after the first <paramref name="count"/> transactions of the history.</summary>
    public Zxid ZxidAfter(int count) => count == 0 ? Zxid.Zero : _history.Transactions[count - 1].Zxid;

    private byte[] TornRecordAt(int position)
    {
        var record = RecordAt(position);
        return record[..((_tornBytes + position) % record.Length)];
    }

    /// <summary>
    /// Writes a fuzzy snapshot, as ZooKeeper does: transactions keep being applied during the write, so znodes later in the file may
    /// reflect a newer state.
    /// </summary>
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
        writer.Int(0);   // an empty ACL table: all znodes have the open ACL, which needs no entry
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
