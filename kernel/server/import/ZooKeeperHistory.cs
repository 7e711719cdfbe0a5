using Quorate.Kernel.Importing;
using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>
/// The transactions in the logs of a member of a ZooKeeper ensemble. They show which of several members has the newest data, and whether
/// two members belong to the same ensemble.
/// </summary>
/// <remarks>
/// An ensemble uses a zxid only once. Members may have different last transactions, because a leader can fail before the others have
/// received its last proposals. But two different transactions with the same zxid come from different ensembles.
/// </remarks>
internal sealed class ZooKeeperHistory
{
    private readonly List<ZooKeeperFile> _logs;
    private readonly Func<ZooKeeperFile, FileBytes> _open;

    /// <summary>Reads the history of a member. Errors in its logs are ignored here; the import reports them.</summary>
    /// <param name="name">The name of the member's directory in messages.</param>
    /// <param name="folder">The member's files.</param>
    /// <param name="open">Opens a log. No transaction is kept in memory, so each comparison reads the logs again.</param>
    /// <param name="after">Only logs that begin after this transaction are read.</param>
    public ZooKeeperHistory(string name, ZooKeeperFolder folder, Func<ZooKeeperFile, FileBytes> open, Zxid after = default)
    {
        Name = name;
        _logs = folder.Logs.FindAll(log => log.Zxid > after);
        _open = open;
        if (folder.Snapshots.Count > 0)
            Last = folder.Snapshots[0].Zxid;
        using var cursor = new Cursor(this);
        while (cursor.NextAfter(Last) is { } header)
            Last = header.Zxid;
    }

    /// <summary>The name of the member's directory in messages.</summary>
    public string Name { get; }

    /// <summary>The member's last epoch; 0 if it was never in an ensemble.</summary>
    public uint Epoch { get; private set; }

    /// <summary>The member's last transaction, in a log or in a snapshot.</summary>
    public Zxid Last { get; }

    /// <summary>Reads the text of <c>currentEpoch</c>. Text that is not a number is ignored, as if the file did not exist.</summary>
    public void AddEpoch(ReadOnlySpan<byte> text)
    {
        if (ZooKeeperFolder.TryParseNumber(text, out var epoch) && epoch is >= 0 and <= uint.MaxValue)
            Epoch = (uint)epoch;
    }

    /// <summary>
    /// Whether this member has newer data than <paramref name="other"/>. Like ZooKeeper's leader election, it compares the epoch first and
    /// then the last zxid.
    /// </summary>
    public bool IsNewerThan(ZooKeeperHistory other) => Epoch != other.Epoch ? Epoch > other.Epoch : Last > other.Last;

    /// <summary>Finds the first zxid for which two members have different transactions; null if there is none.</summary>
    public Zxid? FirstConflict(ZooKeeperHistory other)
    {
        using var ownCursor = new Cursor(this);
        using var otherCursor = new Cursor(other);
        var nextOwn = ownCursor.NextAfter(Zxid.Zero);
        var nextOther = otherCursor.NextAfter(Zxid.Zero);
        while (nextOwn is { } own && nextOther is { } their)
        {
            if (own.Zxid == their.Zxid && own != their)
                return own.Zxid;
            if (own.Zxid <= their.Zxid)
                nextOwn = ownCursor.NextAfter(own.Zxid);
            if (their.Zxid <= own.Zxid)
                nextOther = otherCursor.NextAfter(their.Zxid);
        }
        return null;
    }

    /// <summary>Iterates over a ZooKeeper member's transaction logs, keeping one file open at a time.</summary>
    private sealed class Cursor(ZooKeeperHistory history) : IDisposable
    {
        private readonly Queue<ZooKeeperFile> _files = new(history._logs);
        private FileBytes? _bytes;
        private ZooKeeperLog? _log;

        /// <summary>Advances to the next transaction after <paramref name="zxid"/>; returns null at the end of the logs.</summary>
        public TxnHeader? NextAfter(Zxid zxid)
        {
            do
            {
                while (_log is not null && _log.MoveNext())
                    if (_log.Current.Header.Zxid > zxid)
                        return _log.Current.Header;
            }
            while (TryOpenNext());
            return null;
        }

        public void Dispose() => _bytes?.Dispose();

        private bool TryOpenNext()
        {
            if (!_files.TryDequeue(out var file))
                return false;
            _bytes?.Dispose();
            _bytes = history._open(file);
            _log = new(file.Name, _bytes);
            return true;
        }
    }
}
