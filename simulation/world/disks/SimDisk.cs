namespace Quorate.Simulation.Disks;

/// <summary>Receives request completions and stall notifications from a simulated disk.</summary>
internal interface IDiskOwner
{
    /// <summary>
    /// Called when a disk request of the running server completes. The implementation must return <paramref name="found"/>, the data that
    /// was read, to the pool.
    /// </summary>
    void DiskDone(DiskTicket ticket, DiskOutcome outcome, PooledBytes found);

    /// <summary>Handles the beginning of a random stall.</summary>
    void DiskStalls(TimeSpan duration);
}

/// <summary>
/// A member's simulated disk, which survives server restarts. Requests on the same file complete in order, and requests on different files
/// in any order. A write can be lost until a flush issued after it has completed.
/// </summary>
internal sealed class SimDisk(
    EventQueue events, BytePool pool, DiskPlan plan, FaultCounts counts, DiskCorruption corruption,
    RandomStream timing, RandomStream chance, IDiskOwner owner) : IEventTarget
{
    private const int FileEntryBytes = 17;

    private readonly record struct Request(EffectKind Kind, DiskTicket Ticket, DiskPlace Place, PooledBytes Bytes)
    {
        public Schedule Schedule { get; init; }

        /// <summary>When the request completes: at the end of its schedule, but not before earlier requests on its file.</summary>
        public TrueTime Due { get; init; }
    }

    /// <summary>The time that a request takes by itself.</summary>
    /// <param name="Begin">When the disk begins the work.</param>
    /// <param name="Work">The duration of the work, including the slowdown.</param>
    /// <param name="Slowness">The factor of the slowdown.</param>
    /// <param name="Stall">The random stall that follows the work. It is not slowed down.</param>
    private readonly record struct Schedule(TrueTime Begin, TimeSpan Work, int Slowness, TimeSpan Stall)
    {
        public TrueTime End => Begin + Work + Stall;

        /// <summary>Returns the schedule if the remaining work is slowed down by at most the given factor.</summary>
        public Schedule SpeedUp(TrueTime now, int slowness)
        {
            var from = TrueTime.Later(now, Begin);
            var remaining = Begin + Work - from;
            if (slowness >= Slowness || remaining <= TimeSpan.Zero)
                return this;
            return new(from, new(remaining.Ticks / Slowness * slowness), slowness, Stall);
        }
    }

    private readonly Dictionary<DiskFile, SimFile> _byName = [];
    private (DiskFile Name, byte[] Bytes)[] _copy = [];
    private readonly List<SimFile> _files = [];   // includes deleted files, and is sorted on demand
    private int _deleted;
    private bool _isInOrder = true;
    private readonly SimFile.SharedPools _memory = new();
    private readonly Dictionary<ulong, Request> _open = [];   // requests in flight, keyed by request number
    private ulong _requests;
    private readonly List<DiskFile> _unreadable = [];
    private RandomStream _timing = timing;
    private RandomStream _chance = chance;
    private readonly List<(FaultCue Cue, DiskFileKind Kind, Func<bool> Then)> _awaited = [];
    private bool _hasFailedChange, _wasReverted;
    private readonly Dictionary<DiskFileKind, TrueTime> _hangsUntil = [];
    private TrueTime _stalledUntil, _lastStallEnd;
    private int _slowness = 1;

    /// <summary>
    /// Whether the disk plan's random stalls still occur. They continue through the calm phase, and stop in the healed phase.
    /// </summary>
    public bool HasRandomStalls { get; set; } = true;

    /// <summary>Whether the disk is full, so that files cannot grow.</summary>
    public bool IsFull { get; set; }

    /// <summary>The rate of writes that fail, per million.</summary>
    public int FailingWrites { get; set; }

    /// <summary>The rate of flushes that fail, per million.</summary>
    public int FailingFlushes { get; set; }

    /// <summary>The rate of reads and listings that fail, per million.</summary>
    public int FailingReads { get; set; }

    /// <summary>Whether a read or a listing of the current server has failed.</summary>
    public bool HasFailedRead => _unreadable.Count > 0;

    /// <summary>
    /// The files that the running server has failed to read. A failed directory listing is recorded as <c>default(DiskFile)</c>.
    /// </summary>
    public IReadOnlyList<DiskFile> Unreadable => _unreadable;

    /// <summary>Whether a flush has failed since the last loss of power.</summary>
    public bool HasFailedFlush { get; private set; }

    /// <summary>
    /// Whether flushed data may have been lost, through corruption or a rollback to an older copy. I/O errors do not count, because they
    /// never destroy data that was already flushed.
    /// </summary>
    public bool MayHaveLostData => _wasReverted || Corruption.HasHappened;

    /// <summary>
    /// Whether this disk has given the running server a legitimate reason to stop: a modifying request such as a write or flush has failed,
    /// or flushed data may have been lost.
    /// </summary>
    public bool HasFailed => _hasFailedChange || MayHaveLostData;

    /// <summary>The injected corruption of flushed data.</summary>
    public DiskCorruption Corruption { get; } = corruption;

    /// <summary>Whether a crash now could lose data.</summary>
    public bool HasUnflushed => _open.Count > 0 || _files.Exists(static file => file.Unflushed > 0);

    /// <summary>Whether the disk works at full speed and without errors.</summary>
    public bool IsHealthy =>
        _slowness == 1 && _lastStallEnd <= events.Now && !IsFull && FailingWrites == 0 && FailingFlushes == 0 && FailingReads == 0;

    /// <summary>The highest latency of any request that was issued while the disk was healthy.</summary>
    public TimeSpan LongestRequest { get; private set; }

    /// <summary>The number of requests in progress.</summary>
    public int Waiting => _open.Count;

    /// <summary>The files, ordered by kind and number as in a directory listing.</summary>
    public IReadOnlyList<SimFile> Files
    {
        get
        {
            SortFiles();
            return _files;
        }
    }

    /// <summary>The number of flushes of snapshot files, whether the member wrote or received them.</summary>
    public int Snapshots { get; private set; }

    /// <summary>
    /// Registers a one-time callback for just before or after the next flush of the given kind of file. The callback returns true if it
    /// cuts the power at that point.
    /// </summary>
    public void AwaitFlush(FaultCue cue, DiskFileKind kind, Func<bool> then) => _awaited.Add((cue, kind, then));

    /// <summary>
    /// Sets the factor by which new requests are slower. If the disk becomes faster, the requests in flight do their remaining work at the
    /// new speed, so that a fault does not outlast its end.
    /// </summary>
    public void SetSlowness(int slowness)
    {
        var isFaster = slowness < _slowness;
        _slowness = slowness;
        if (!isFaster)
            return;
        // Keyed by name, because requests can be queued on a file that has just been deleted.
        var busyUntil = new Dictionary<DiskFile, TrueTime>();
        foreach (var (number, request) in _open.OrderBy(static open => open.Key).ToList())
        {
            var schedule = request.Schedule.SpeedUp(events.Now, slowness);
            var due = TrueTime.Later(schedule.End, events.Now);
            if (request.Kind != EffectKind.DiskList)
                busyUntil[request.Place.File] = due = TrueTime.Later(due, busyUntil.GetValueOrDefault(request.Place.File));
            _open[number] = request with { Schedule = schedule, Due = TrueTime.Earlier(due, request.Due) };
            if (due < request.Due)
                events.Add(due, this, 0, number);
        }
        // This also frees the files that were busy with slow requests of a process that has exited.
        foreach (var file in _files)
            file.BusyUntil = busyUntil.GetValueOrDefault(file.Name);
    }

    /// <summary>Holds back all new flushes until the given time.</summary>
    public void StallUntil(TrueTime end)
    {
        counts.Fired(FaultClass.DiskStall);
        _stalledUntil = TrueTime.Later(_stalledUntil, end);
        _lastStallEnd = TrueTime.Later(_lastStallEnd, end);
    }

    /// <summary>Holds back all new requests for one kind of file until the given time.</summary>
    public void HangUntil(DiskFileKind kind, TrueTime end)
    {
        counts.Fired(FaultClass.DiskStall);
        _hangsUntil[kind] = TrueTime.Later(_hangsUntil.GetValueOrDefault(kind), end);
        _lastStallEnd = TrueTime.Later(_lastStallEnd, end);
    }

    /// <summary>Starts a request, immediately or after a delay.</summary>
    public void Take(in Effect request, ReadOnlySpan<byte> bytes, TimeSpan after = default)
    {
        var begin = request.Kind == EffectKind.DiskFlush ? TrueTime.Later(events.Now + after, _stalledUntil) : events.Now + after;
        if (request.Kind != EffectKind.DiskList && _hangsUntil.TryGetValue(request.Place.File.Kind, out var hangEnd))
            begin = TrueTime.Later(begin, hangEnd);
        var schedule = DrawSchedule(request, begin);
        var at = schedule.End;
        if (request.Kind != EffectKind.DiskList)
        {
            // Create a missing file now, so that BusyUntil can keep its requests in order. The server cannot tell, because an empty file is
            // reported as missing.
            var file = Find(request.Place.File) ?? Create(request.Place.File);
            file.BusyUntil = at = TrueTime.Later(at, file.BusyUntil);
        }
        LongestRequest = new(Math.Max(LongestRequest.Ticks, IsHealthy ? (at - events.Now).Ticks : 0));
        _open.Add(_requests, new(request.Kind, request.Ticket, request.Place, pool.Copy(bytes)) { Schedule = schedule, Due = at });
        events.Add(at, this, 0, _requests++);
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        if (!_open.Remove(subject, out var request))
            return;   // the request has completed sooner, or the process that issued it has exited
        if (request.Kind == EffectKind.DiskFlush && TriggerCue(FaultCue.Before, request.Place.File.Kind))
        {
            pool.Return(request.Bytes);
            return;
        }
        var outcome = Perform(request, out var found);
        if (request.Kind is not (EffectKind.DiskRead or EffectKind.DiskList))
            _hasFailedChange |= outcome is DiskOutcome.Full or DiskOutcome.Failed;
        else if (outcome is DiskOutcome.Failed)
            _unreadable.Add(request.Place.File);
        pool.Return(request.Bytes);
        owner.DiskDone(request.Ticket, outcome, found);
    }

    /// <summary>
    /// Handles the death of the server process. A random prefix of its in-flight writes has already reached the operating system and takes
    /// effect; the other requests are dropped.
    /// </summary>
    public void Kill()
    {
        var taken = _chance.Below(_open.Count + 1);
        foreach (var (_, request) in _open.OrderBy(static open => open.Key))
        {
            if (taken-- > 0 && request.Kind is EffectKind.DiskWrite or EffectKind.DiskDrop or EffectKind.DiskSetAside
                && !(IsFull && Grows(request.Place)))
                Change(request);
            pool.Return(request.Bytes);
        }
        _open.Clear();
        _unreadable.Clear();
        _hasFailedChange = false;
    }

    /// <summary>Evicts cached sectors that a failed flush never wrote, as a host does before it reads the files.</summary>
    public void DropGivenUp()
    {
        foreach (var file in Files)
            file.DropGivenUp();
    }

    /// <summary>Handles a loss of power.</summary>
    public void Crash(CrashMode mode)
    {
        Kill();
        HasFailedFlush = false;
        var lost = 0;
        var unflushed = 0;
        foreach (var file in Files)
        {
            unflushed += file.Unflushed;
            var lostInFile = file.Crash(mode, ref _chance);
            if (lostInFile > 0)
                Corruption.Lost(file);
            lost += lostInFile;
        }
        if (lost > 0)
            counts.Fired(lost == unflushed ? FaultClass.LostWrites : FaultClass.TornWrites);
    }

    public void Wipe()
    {
        Kill();
        foreach (var file in _files)
            file.Release();
        _files.Clear();
        _byName.Clear();
        (_deleted, _isInOrder) = (0, true);
        Corruption.Wiped();
    }

    /// <summary>Returns the data that the disk would have after a loss of power.</summary>
    public (DiskFile Name, byte[] Bytes)[] Flushed() => [.. Files.Select(static file => (file.Name, file.Flushed()))];

    /// <summary>Saves a copy of the flushed data for <see cref="Revert"/>.</summary>
    public void Copy() => _copy = Flushed();

    /// <summary>
    /// Rolls the disk back to the data saved by <c>Copy</c>. This can lose flushed data, so from now on the checkers accept it if the
    /// server stops with an error.
    /// </summary>
    public void Revert()
    {
        Load(_copy);
        _wasReverted = true;
    }

    public void Load((DiskFile Name, byte[] Bytes)[] files)
    {
        Wipe();
        foreach (var (name, bytes) in files)
        {
            var file = Create(name);
            file.Write(0, bytes);
            file.Flush();
        }
    }

    /// <summary>Synchronously performs the writes and flushes of an offline command, such as a restore.</summary>
    public void PerformAtOnce(Action<Effects> begin, Action<DiskTicket, DiskOutcome, Effects> completed)
    {
        var effects = new Effects();
        begin(effects);
        for (var i = 0; i < effects.Count; i++)
        {
            var copy = pool.Copy(effects.Bytes(effects[i]));
            Change(new(effects[i].Kind, effects[i].Ticket, effects[i].Place, copy));
            pool.Return(copy);
            completed(effects[i].Ticket, DiskOutcome.Done, effects);
        }
    }

    /// <summary>
    /// Synchronously performs the disk reads of <paramref name="reader"/>, for a process that inspects its data directory before starting
    /// the server.
    /// </summary>
    public void ReadAtOnce(ReadOnlyRecovery reader)
    {
        var effects = new Effects();
        reader.Begin(effects);
        for (var i = 0; i < effects.Count; i++)
        {
            var place = effects[i].Place;
            var found = effects[i].Kind == EffectKind.DiskList ? List() : Find(place.File)!.Read(place.Offset, place.Length);
            reader.Completed(effects[i].Ticket, DiskOutcome.Done, found.Span, effects);
            pool.Return(found);
        }
    }

    /// <summary>Deletes the files that were set aside, as an operator does.</summary>
    public void RemoveSetAside()
    {
        foreach (var file in Files.Where(static file => file.Name.IsSetAside).ToList())
            Change(new(EffectKind.DiskDrop, default, new(file.Name, 0, 0), default));
    }

    public bool Has(DiskFile name) => Find(name) is { Length: > 0 };

    private Schedule DrawSchedule(in Effect request, TrueTime begin)
    {
        var span = (request.Kind == EffectKind.DiskFlush ? plan.Flush : plan.Access) + _timing.Exponential(plan.Tail)
            + new TimeSpan(request.Place.Length * TimeSpan.TicksPerSecond / plan.BytesPerSecond);
        var stall = TimeSpan.Zero;
        if (HasRandomStalls && _timing.Happens(plan.Stalls))
        {
            counts.Fired(FaultClass.DiskStall);
            stall = _timing.Exponential(plan.Stall);
            owner.DiskStalls(stall);
        }
        return new(begin, new(span.Ticks * _slowness), _slowness, stall);
    }

    private DiskOutcome Perform(in Request request, out PooledBytes found)
    {
        found = default;
        switch (request.Kind)
        {
            case EffectKind.DiskRead or EffectKind.DiskList when _chance.Happens(FailingReads):
                counts.Fired(FaultClass.FailedRead);
                return DiskOutcome.Failed;
            case EffectKind.DiskRead:
                if (Find(request.Place.File) is not { } file || file.Length == 0)
                    return DiskOutcome.Missing;
                found = file.Read(request.Place.Offset, request.Place.Length);
                return DiskOutcome.Done;
            case EffectKind.DiskList:
                found = List();
                return DiskOutcome.Done;
            case EffectKind.DiskSetAside when IsFull:
            case EffectKind.DiskWrite when IsFull && Grows(request.Place):
                counts.Fired(FaultClass.DiskFull);
                return DiskOutcome.Full;
            case EffectKind.DiskWrite when _chance.Happens(FailingWrites):
                counts.Fired(FaultClass.FailedWrite);
                if (_chance.Below(2) == 0)
                    Change(request);
                return DiskOutcome.Failed;
            case EffectKind.DiskFlush when _chance.Happens(FailingFlushes):
                counts.Fired(FaultClass.FailedFlush);
                HasFailedFlush = true;
                Find(request.Place.File)?.FailFlush(ref _chance);
                return DiskOutcome.Failed;
            default:
                Change(request);
                return DiskOutcome.Done;
        }
    }

    private void Change(in Request request)
    {
        var file = Find(request.Place.File);
        switch (request.Kind)
        {
            case EffectKind.DiskWrite:
                file ??= Create(request.Place.File);
                var offset = Corruption.OffsetOf(request.Place, file);
                file.Write(offset, request.Bytes.Span);
                break;
            case EffectKind.DiskFlush when !Corruption.Lies(file):
                file?.Flush();
                Snapshots += request.Place.File.Kind == DiskFileKind.Snapshot ? 1 : 0;
                TriggerCue(FaultCue.After, request.Place.File.Kind);
                break;
            case EffectKind.DiskSetAside:
                SetAside(file!);
                break;
            case EffectKind.DiskDrop when file is not null:
                file.Release();
                _byName.Remove(file.Name);
                file.IsDeleted = true;
                if (++_deleted > _files.Count / 2)
                    SortFiles();
                break;
        }
    }

    private void SetAside(SimFile file)
    {
        var (copy, bytes) = (Find(file.Name.ToSetAside()) ?? Create(file.Name.ToSetAside()), file.Read(0, file.Length));
        copy.Write(0, bytes.Span);
        copy.Flush();
        pool.Return(bytes);
    }

    private bool TriggerCue(FaultCue cue, DiskFileKind kind)
    {
        var applies = false;
        for (var i = _awaited.Count - 1; i >= 0; i--)
        {
            var (awaited, of, then) = _awaited[i];
            if ((awaited, of) != (cue, kind))
                continue;
            _awaited.RemoveAt(i);
            applies |= then();
        }
        return applies;
    }

    private bool Grows(in DiskPlace place) => place.Offset + place.Length > (Find(place.File)?.Length ?? 0);

    private SimFile? Find(DiskFile name) => _byName.GetValueOrDefault(name);

    private SimFile Create(DiskFile name)
    {
        var file = new SimFile(name, pool, _memory);
        _isInOrder &= _files.Count == 0 || Compare(_files[^1], file) < 0;
        _files.Add(file);
        _byName.Add(name, file);
        return file;
    }

    /// <summary>Removes deleted files from the list and sorts it.</summary>
    private void SortFiles()
    {
        if (_deleted > 0)
            _files.RemoveAll(static file => file.IsDeleted);
        if (!_isInOrder)
            _files.Sort(Compare);
        (_deleted, _isInOrder) = (0, true);
    }

    private static int Compare(SimFile a, SimFile b) =>
        a.Name.Kind != b.Name.Kind ? a.Name.Kind.CompareTo(b.Name.Kind) : a.Name.Number.CompareTo(b.Name.Number);

    private PooledBytes List()
    {
        SortFiles();
        var listing = pool.Rent(FileEntryBytes * _files.Count);
        var fields = new FieldWriter(listing);
        foreach (var file in _files.Where(static file => file.Length > 0))
        {
            fields.Byte((byte)file.Name.Kind);
            fields.ULong(file.Name.Number);
            fields.ULong((ulong)file.Length);
        }
        return new(listing, 0, fields.Length);
    }
}
