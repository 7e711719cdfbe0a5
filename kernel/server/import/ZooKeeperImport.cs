namespace Quorate.Kernel.Importing;

/// <summary>
/// Imports a ZooKeeper <c>version-2</c> directory without doing any I/O. The caller opens the file named by <see cref="Wanted"/> and passes
/// it to <see cref="Give"/>, until no more files are needed.
/// </summary>
/// <remarks>
/// The import uses the newest intact snapshot and every transaction after it. Like ZooKeeper, it skips a newer snapshot that is corrupt. It
/// then warns the operator, and requires the logs to reach that snapshot's zxid. Malformed files never cause an exception.
/// </remarks>
internal sealed class ZooKeeperImport
{
    private readonly ZooKeeperFolder _folder;
    private readonly ImportOptions _options;
    private readonly List<string> _notes = [];
    private readonly List<Zxid> _corruptSnapshots = [];
    private Queue<ZooKeeperFile> _queue;
    private ZooKeeperState? _state;
    private Zxid _snapshotZxid;
    private LogPlace? _lastRecord;
    private ImportError? _firstError;

    public ZooKeeperImport(ZooKeeperFolder folder, ImportOptions options)
    {
        _folder = folder;
        _options = options;
        _queue = new(folder.Snapshots);
        if (_queue.Count == 0)
            BeginWithoutSnapshot();
        Advance();
    }

    /// <summary>The file whose decompressed bytes are needed next; null at the end.</summary>
    public ZooKeeperFile? Wanted { get; private set; }

    /// <summary>The reason why the directory cannot be imported, or null.</summary>
    public ImportError? Error { get; private set; }

    /// <summary>The imported state, when no more files are wanted and there is no error.</summary>
    public ZooKeeperState? State => Wanted is null && Error is null ? _state : null;

    /// <summary>Creates a reader that follows ZooKeeper's logs from the point where this import stopped.</summary>
    public ZooKeeperTail Tail() => new(State!.LastZxid, _lastRecord, LargestEntry);

    /// <summary>
    /// The size of the largest ZooKeeper transaction that fits into a Raft log entry. A transaction is slightly larger than the request
    /// that caused it, so it may also use the space that entries reserve for the client's auth identities.
    /// </summary>
    private int LargestEntry => _options.Limits.FrameBytes + _options.Limits.IdentityBytes;

    /// <summary>The name of the snapshot that was used; empty if there was none.</summary>
    public string Snapshot { get; private set; } = "";

    /// <summary>
    /// An error if writes after the snapshot may be missing, because there is no transaction log or all logs end before the snapshot. Null
    /// otherwise, or if the operator passed <c>--trust-snapshot</c>.
    /// </summary>
    public ImportError? MissingLogs
    {
        get
        {
            const string Remedy = "Specify zoo.cfg instead of the directory, or specify the log directory with --dataLogDir. "
                + "If the server had no logs, pass --trust-snapshot.";
            if (_options.TrustSnapshot)
                return null;
            if (_folder.Logs.Count == 0)
                return Missing("There are snapshots but no log, so writes after the last snapshot may be missing", Remedy);
            if (!EndsBeforeSnapshot)
                return null;
            return Missing(
                $"The logs end at zxid {LastLogged}, before the snapshot {Snapshot}, so later writes may be missing", Remedy);
        }
    }

    /// <summary>
    /// Whether the logs end before the snapshot's zxid. That suggests missing logs, because ZooKeeper logs a transaction before including
    /// it in a snapshot. A zxid with counter 0 is exempt: it marks the start of an epoch and has no transaction.
    /// </summary>
    private bool EndsBeforeSnapshot => LastLogged < _snapshotZxid && _snapshotZxid.Counter > 0;

    private Zxid LastLogged => _lastRecord?.Header.Zxid ?? Zxid.Zero;

    /// <summary>The number of transactions applied from the logs.</summary>
    public int Transactions => _state?.Applied ?? 0;

    /// <summary>Notes for the operator that are not errors, of one or two sentences each.</summary>
    public IReadOnlyList<string> Notes => _notes;

    /// <summary>Processes the content of the file named by <c>Wanted</c>. The caller may close the file afterwards.</summary>
    public void Give(FileBytes bytes)
    {
        Invariant.Holds(Wanted is not null);
        var file = Wanted.Value;
        if (file.IsLog)
            Replay(file, bytes);
        else
            Load(file, bytes);
        Advance();
    }

    private void Load(ZooKeeperFile file, FileBytes bytes)
    {
        if (!ZooKeeperSnapshot.TryRead(file.Name, bytes, out var snapshot, out var unreadable))
        {
            SkipCorruptSnapshot(file, unreadable);
            return;
        }
        _state = new(snapshot, file.Zxid, _options.IgnoreDigests, _options.Charsets);
        if (_state.Flaw is { } flaw)
            SkipCorruptSnapshot(file, flaw);
        else
            BeginReplay(file);
    }

    private void SkipCorruptSnapshot(ZooKeeperFile file, ImportError flaw)
    {
        _state = null;
        _firstError ??= flaw;
        _corruptSnapshots.Add(file.Zxid);
        _notes.Add($"{flaw} Using an older snapshot and the later logs instead.");
    }

    private void BeginReplay(ZooKeeperFile file)
    {
        Snapshot = file.Name;
        _snapshotZxid = file.Zxid;
        _queue = new(_folder.LogsAfter(file.Zxid));
        if (_firstError is null)
            return;
        _state!.RequireEveryTransaction(_corruptSnapshots);
        if (!_queue.TryPeek(out var first))
            return;
        // In a new cluster, the zxid jumps from the empty initial snapshot to the first transaction of an epoch. That is not a gap.
        var isFirstLog = file.Zxid.Counter == 0 && first.Zxid.Counter == 1;
        if (first.Zxid.Value > file.Zxid.Value + 1 && !isFirstLog)
            Error = new(
                file.Name, null, $"No log covers the transactions between {file.Name} and {first.Name}, and the newer snapshot is corrupt",
                ImportError.AnotherCopy);
    }

    private void Replay(ZooKeeperFile file, FileBytes bytes)
    {
        var log = new ZooKeeperLog(file.Name, bytes);
        var isGrowing = _options.LeftToTail is not null && _queue.Count == 0;
        var last = isGrowing ? LastToImport(new(file.Name, bytes)) : new(long.MaxValue);
        while (Error is null && log.MoveNext() && log.Current.Header.Zxid <= last)
        {
            _lastRecord = log.Current.Place;
            Error = _state!.Apply(log.Current);
        }
        if (isGrowing)
            return;   // ZooKeeper is still appending to this log, so an incomplete last record is not an error.
        Error ??= log.Error;
        if (log.Note is { } note)
            _notes.Add(note);
    }

    /// <summary>
    /// Returns the last zxid to import from the log that ZooKeeper is still writing. Up to <c>LeftToTail</c> later transactions are left
    /// for <see cref="Tail"/>; they must have consecutive zxids and be valid as Raft entries.
    /// </summary>
    private Zxid LastToImport(ZooKeeperLog log)
    {
        var previous = _state!.LastZxid.Value;
        var last = _state.FuzzyEnd.Value;
        while (log.MoveNext())
        {
            var zxid = log.Current.Header.Zxid.Value;
            if (zxid > previous + 1 || !ZooKeeperTail.IsEntry(log.Current, LargestEntry))
                last = Math.Max(last, zxid);
            previous = Math.Max(previous, zxid);
        }
        return new(Math.Max(last, previous - _options.LeftToTail!.Value));
    }

    private void BeginWithoutSnapshot()
    {
        if (_folder.Logs.Count == 0)
            Error = Missing("This directory contains no ZooKeeper snapshot or log", "Specify the dataDir of a ZooKeeper server.");
        else if (!_options.TrustEmpty)
            Error = Missing(
                "There are logs but no snapshot, so data from before the logs may be missing",
                "Restore a snapshot; or, if the server was new when the logs started, "
                + "accept an empty start with --trust-empty.");
        else
        {
            _state = new(null, Zxid.Zero, _options.IgnoreDigests, _options.Charsets);
            _queue = new(_folder.Logs);
        }
    }

    private static ImportError Missing(string what, string remedy) => new("", null, what, remedy);

    /// <summary>Selects the next file, or ends the import.</summary>
    private void Advance()
    {
        Wanted = null;
        if (Error is not null)
            return;
        if (_queue.TryDequeue(out var next))
            Wanted = next;
        else if (_state is null)
            Error = _firstError;
        else if (_folder.Logs.Count == 0 && _firstError is null && _state.NewestKnownZxid > _snapshotZxid)
            Error = FuzzySnapshotWithoutLogs(_state.NewestKnownZxid);
        else
            Error = _state.Finish(_notes, isForTakeover: _options.LeftToTail is not null);
    }

    private ImportError FuzzySnapshotWithoutLogs(Zxid newest)
    {
        var suffix = Snapshot.IndexOf('.', "snapshot.".Length) is >= 0 and var dot ? Snapshot[dot..] : "";
        var renamed = string.Create(CultureInfo.InvariantCulture, $"snapshot.{newest.Value:x}{suffix}");
        return new(
            Snapshot, null, $"The snapshot was taken during writes, and no log completes the transactions after {_snapshotZxid}",
            "Copy the log.* files from the same server next to it, or specify their directory with --dataLogDir. A snapshot from the "
                + "AdminServer needs them too. If they are lost, and you accept that these transactions are missing or partly applied, "
                + $"rename the file to {renamed} and add --trust-snapshot --ignore-digests.");
    }
}
