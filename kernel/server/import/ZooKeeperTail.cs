using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Importing;

/// <summary>The location of a record in a log.</summary>
internal sealed record LogPlace(string File, long Offset, TxnHeader Header);

/// <summary>A reader that follows the logs of a running ZooKeeper server (docs/design/takeover.md).</summary>
/// <remarks>
/// It reads in rounds: <see cref="Begin"/> takes the names of the files, and <see cref="Give"/> the bytes that are <see cref="Wanted"/>.
/// Each round first reads the last known record again. ZooKeeper truncates a log before it writes the next one, so if that record is still
/// there after the directory was listed, everything that the listed logs have after it continues the known history.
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

    /// <summary>The last transaction that was found.</summary>
    public Zxid Last { get; private set; } = last;

    /// <summary>The part of a log that is needed next; null at the end of a round.</summary>
    public (string File, long Offset, int Length)? Wanted { get; private set; }

    /// <summary>The transactions that this round has found, each after its length (4 bytes, big-endian).</summary>
    public ReadOnlySpan<byte> Found => _found.Written;

    /// <summary>Whether this round has reached the end of the logs.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>Why the logs do not continue what was read, so that the import has to start again; null while they do.</summary>
    public string? Interruption { get; private set; }

    /// <summary>The corruption in a log that ZooKeeper no longer writes; null if none was found.</summary>
    public ImportError? Error { get; private set; }

    /// <summary>Whether ZooKeeper no longer writes the log that is being read.</summary>
    private bool IsLogClosed => _hasEnded || _logs.Count > 0;

    /// <summary>Whether a transaction can be stored as an entry in Quorate's log.</summary>
    public static bool IsEntry(in LogRecord record, int largest) =>
        record.Transaction.Length <= largest && ZooKeeperReplay.CanApply(record.Transaction)
        && !ZooKeeperReplay.IsAmbiguous(record.Header.Session);

    /// <summary>Begins a round.</summary>
    /// <param name="folder">The files, listed after the last round.</param>
    /// <param name="hasEnded">Whether ZooKeeper had exited before they were listed.</param>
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

    /// <summary>Takes the requested bytes: fewer at the end of the file, and none if the file no longer exists.</summary>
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
            Error = log.Error;   // otherwise ZooKeeper may be writing the record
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
            IsAtEnd = !_hasEnded || CheckSnapshotsBefore(new(long.MaxValue));   // while ZooKeeper runs, a snapshot can be ahead of its log
    }

    /// <summary>Takes the next record. Returns false if the round ends before it.</summary>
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
    /// Returns whether the first transaction of an epoch continues the last transaction. ZooKeeper may have replaced its history by a
    /// snapshot of the new leader, without a truncation. Only files that were listed after the record was read show that there is no such
    /// snapshot. So the first round that finds the record only remembers it.
    /// </summary>
    private bool TryBeginEpoch(Zxid first)
    {
        var wasSeen = _nextEpoch == first;
        _nextEpoch = first;
        return wasSeen && CheckSnapshotsBefore(first);
    }

    /// <summary>Sets <see cref="Interruption"/> and returns false if a snapshot may lie between <see cref="Last"/> and a zxid.</summary>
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
