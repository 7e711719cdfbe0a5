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
    private readonly List<TxnHeader> _headers = [];

    /// <summary>Creates the history of a member from the names of its files.</summary>
    /// <param name="name">The name of the member's folder in messages.</param>
    /// <param name="snapshotNames">The names of all files in <c>dataDir/version-2</c>.</param>
    /// <param name="logNames">The names of all files in <c>dataLogDir/version-2</c>.</param>
    public ZooKeeperHistory(string name, IEnumerable<string> snapshotNames, IEnumerable<string> logNames)
    {
        Name = name;
        var folder = new ZooKeeperFolder(snapshotNames, logNames);
        Logs = folder.Logs;
        if (folder.Snapshots.Count > 0)
            Last = folder.Snapshots[0].Zxid;
    }

    /// <summary>The name of the member's folder in messages.</summary>
    public string Name { get; }

    /// <summary>The logs, in the order in which <see cref="AddLog"/> needs them.</summary>
    public IReadOnlyList<ZooKeeperFile> Logs { get; }

    /// <summary>The member's last epoch; 0 if it was never in an ensemble.</summary>
    public uint Epoch { get; private set; }

    /// <summary>The member's last transaction, in a log or in a snapshot.</summary>
    public Zxid Last { get; private set; }

    /// <summary>Reads the text of <c>currentEpoch</c>. Text that is not a number is ignored, as if the file did not exist.</summary>
    public void AddEpoch(ReadOnlySpan<byte> text)
    {
        if (ZooKeeperFolder.TryParseNumber(text, out var epoch) && epoch is >= 0 and <= uint.MaxValue)
            Epoch = (uint)epoch;
    }

    /// <summary>Reads a log. Errors are ignored here; the import reports them.</summary>
    public void AddLog(ZooKeeperFile file, ReadOnlySpan<byte> bytes)
    {
        var log = new ZooKeeperLog(file.Name, bytes);
        while (log.MoveNext())
            if (_headers.Count == 0 || log.Current.Header.Zxid > _headers[^1].Zxid)
                _headers.Add(log.Current.Header);
        if (_headers.Count > 0 && _headers[^1].Zxid > Last)
            Last = _headers[^1].Zxid;
    }

    /// <summary>Whether the data is newer than another member's, as in ZooKeeper's elections: by epoch, then by last transaction.</summary>
    public bool IsNewerThan(ZooKeeperHistory other) => Epoch != other.Epoch ? Epoch > other.Epoch : Last > other.Last;

    /// <summary>Finds the first zxid for which two members have different transactions; null if there is none.</summary>
    public Zxid? FirstConflict(ZooKeeperHistory other)
    {
        for (int ownIndex = 0, otherIndex = 0; ownIndex < _headers.Count && otherIndex < other._headers.Count;)
        {
            var own = _headers[ownIndex];
            var their = other._headers[otherIndex];
            if (own.Zxid == their.Zxid && own != their)
                return own.Zxid;
            if (own.Zxid <= their.Zxid)
                ownIndex++;
            if (their.Zxid <= own.Zxid)
                otherIndex++;
        }
        return null;
    }
}
