using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Importing;

/// <summary>The location of a record in a log.</summary>
internal sealed record LogPlace(string File, long Offset, TxnHeader Header);

/// <summary>A reader that follows the logs of a running ZooKeeper server (docs/design/takeover.md).</summary>
/// <remarks>
/// The caller polls in rounds: it passes a directory listing to <see cref="Begin"/>, and then each <see cref="Wanted"/> byte range to
/// <see cref="Give"/>. To detect truncation, each round first rereads the last known record. ZooKeeper truncates a log before it writes the
/// next one, so if that record still exists after the listing, all later records in the listed logs continue the known history.
/// </remarks>
/// <param name="last">The last imported transaction.</param>
/// <param name="known">The last record that the import has read; null if there was none.</param>
/// <param name="largest">The size of the largest transaction that fits into an entry, in bytes.</param>
internal sealed class ZooKeeperTail(Zxid last, LogPlace? known, int largest)
{
    private const int PortionBytes = 64 << 10, PaddingPortionBytes = 1 << 20;

    private readonly Queue<ZooKeeperFile> _logs = new();
    private readonly Arena _found = new();
    private ZooKeeperFolder _folder = null!;
    private LogPlace? _known = known;
    private Zxid _nextEpoch;
    private bool _hasEnded;

    /// <summary>The zxid of the last transaction read so far.</summary>
    public Zxid Last { get; private set; } = last;

    /// <summary>The byte range that the caller must read next; null when the polling round is over.</summary>
    public (string File, long Offset, int Length)? Wanted { get; private set; }

    /// <summary>The transactions read in this polling round, each prefixed with its length (4 bytes, big-endian).</summary>
    public ReadOnlySpan<byte> Found => _found.Written;

    /// <summary>Whether this round has reached the end of the logs.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>
    /// The reason why ZooKeeper's logs can no longer be followed, such as a truncation or a zxid gap; otherwise null. If it is set, the
    /// import must start over.
    /// </summary>
    public string? Interruption { get; private set; }

    /// <summary>The corruption in a log that ZooKeeper no longer writes; null if none was found.</summary>
    public ImportError? Error { get; private set; }

    /// <summary>Whether ZooKeeper no longer writes the log that is being read.</summary>
    private bool IsLogClosed => _hasEnded || _logs.Count > 0;

    /// <summary>Whether a transaction can be stored as an entry in Quorate's log.</summary>
    public static bool IsEntry(in LogRecord record, int largest) =>
        record.Transaction.Length <= largest && ZooKeeperReplay.CanApply(record.Transaction)
        && !ZooKeeperReplay.IsAmbiguous(record.Header.Session);

    /// <summary>Starts a round of polling ZooKeeper's logs for new transactions.</summary>
    /// <param name="folder">A listing of ZooKeeper's files, taken after the previous round.</param>
    /// <param name="hasEnded">Whether ZooKeeper had exited before the listing was taken.</param>
    public void Begin(ZooKeeperFolder folder, bool hasEnded)
    {
        _folder = folder;
        _hasEnded = hasEnded;
        IsAtEnd = false;
        _found.Clear();
        _logs.Clear();
        foreach (var log in folder.LogsAfter(_known is null ? Last : new(_known.Header.Zxid.Value - 1)))
            if (log.Name != _known?.File)
                _logs.Enqueue(log);
        if (_known is null)
            NextLog();
        else
            Wanted = (_known.File, _known.Offset, PortionBytes);
    }

    /// <summary>
    /// Processes the byte range requested by <c>Wanted</c>. The caller passes fewer bytes at the end of the file, and none if the file no
    /// longer exists.
    /// </summary>
    public void Give(ReadOnlySpan<byte> bytes)
    {
        var (file, offset, length) = Wanted!.Value;
        Wanted = null;
        if (offset == StartIn(file))
            ReadRecords(file, offset, length, bytes);
        else
            ReadPadding(file, offset, length, bytes);
    }

    private long StartIn(string file) => file == _known?.File ? _known.Offset : 0;

    private void ReadRecords(string file, long offset, int length, ReadOnlySpan<byte> bytes)
    {
        var log = new ZooKeeperLog(file, bytes.ToArray(), offset);
        var before = _known;
        var isIntact = offset == 0 || (log.MoveNext() && log.Current.Header == _known!.Header);
        while (isIntact && log.MoveNext())
            if (!Take(log.Current))
                return;
        if (_known != before)
            return;
        if (bytes.Length == length && IsCut(bytes[(int)log.End..]))
            Wanted = (file, offset, 2 * length);
        else if (!isIntact)
            Interruption = $"ZooKeeper has truncated or deleted {file}";
        else if (log.Error is not null && IsLogClosed)
            Error = log.Error;   // in a log that is still open, the bad record may just be partly written
        else if (bytes.Length == length && IsLogClosed)
            Wanted = (file, offset + length, PaddingPortionBytes);
        else
            NextLog();
    }

    /// <summary>Keeps reading after the last record, because the zeros there may be a hole that is followed by complete records.</summary>
    private void ReadPadding(string file, long offset, int length, ReadOnlySpan<byte> bytes)
    {
        var start = StartIn(file);
        if (bytes.ContainsAnyExcept((byte)0))
            Wanted = (file, start, checked((int)(offset + length - start)));
        else if (bytes.Length == length)
            Wanted = (file, offset + length, length);
        else
            NextLog();
    }

    private static bool IsCut(ReadOnlySpan<byte> rest) => rest.Length <= ZooKeeperLog.FrameLength
        || BinaryPrimitives.ReadInt32BigEndian(rest[sizeof(long)..]) >= rest.Length - ZooKeeperLog.FrameLength;

    private void NextLog()
    {
        if (_logs.TryDequeue(out var log))
            Wanted = (log.Name, 0, PortionBytes);
        else
            // Check for a newer snapshot only after ZooKeeper has exited. While it runs, a snapshot can be ahead of the log.
            IsAtEnd = !_hasEnded || CheckSnapshotsBefore(new(long.MaxValue));
    }

    /// <summary>
    /// Adds the record's transaction to <c>Found</c> if it is new. Returns false if this polling round must stop before the record.
    /// </summary>
    private bool Take(in LogRecord record)
    {
        var zxid = record.Header.Zxid;
        if (zxid > Last)
        {
            if (!ZooKeeperState.Follows(zxid, Last))
                Interruption = $"ZooKeeper logged {zxid} directly after {Last}";
            else if (!IsEntry(record, largest))
                Interruption = $"Transaction {zxid} is larger than jute.maxbuffer, or has an unsupported type or session";
            if (Interruption is not null)
                return false;
            if (zxid.Epoch != Last.Epoch && !TryBeginEpoch(zxid))
                return false;
            new JuteWriter(_found).Buffer(record.Transaction);
            Last = zxid;
        }
        _known = record.Place;
        return true;
    }

    /// <summary>
    /// Returns whether the first transaction of a new epoch is known to directly follow the last one read. In between, ZooKeeper may have
    /// installed a snapshot from the new leader without truncating its log. Only a directory listing taken after the record was read can
    /// rule that out, so the record is accepted one polling round later.
    /// </summary>
    private bool TryBeginEpoch(Zxid first)
    {
        var wasSeen = _nextEpoch == first;
        _nextEpoch = first;
        return wasSeen && CheckSnapshotsBefore(first);
    }

    /// <summary>
    /// Sets <see cref="Interruption"/> and returns false if ZooKeeper may have installed a snapshot between <see cref="Last"/> and
    /// <paramref name="next"/>, in which case its logs may lack transactions.
    /// </summary>
    private bool CheckSnapshotsBefore(Zxid next)
    {
        foreach (var snapshot in _folder.Snapshots)
            if (snapshot.Zxid > Last && snapshot.Zxid < next)
                Interruption = $"ZooKeeper has received {snapshot.Name} to replace its log";
        if (_folder.Snapshots is [.., var oldest] && oldest.Zxid >= next)
            Interruption = $"ZooKeeper has purged the snapshots that would show whether {next} continues {Last}";
        return Interruption is null;
    }
}
