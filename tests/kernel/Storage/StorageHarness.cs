using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>Records the snapshot records and log entries that recovery replays, as strings for assertions.</summary>
internal sealed class RecordingSink : IRecoverySink
{
    public List<string> Snapshot { get; } = [];
    public List<(LogIndex Index, Term Term, string Body)> Entries { get; } = [];
    public List<string> Records { get; } = [];
    public int Lost { get; private set; }
    public LogIndex Commit { get; private set; }
    public ulong TailMax { get; private set; }
    public bool IsAlone { get; init; } = true;

    public void Superblock(SuperblockState state) => Assert.Empty(Snapshot);
    public void SnapshotHeader(ReadOnlySpan<byte> header) => Snapshot.Add("header " + Encoding.UTF8.GetString(header));
    public void SnapshotRecord(ReadOnlySpan<byte> record) => Snapshot.Add(Encoding.UTF8.GetString(record));

    public bool SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer)
    {
        Snapshot.Add("trailer " + Encoding.UTF8.GetString(trailer));
        return !trailer.SequenceEqual("wrong"u8);
    }

    public void SnapshotLost()
    {
        Lost++;
        Snapshot.Clear();
    }

    public void Record(in JournalEntry entry, ReadOnlySpan<byte> body) => Records.Add(Encoding.UTF8.GetString(body));

    public void Entry(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        Entries.Add((entry.Index, entry.Term, Encoding.UTF8.GetString(body)));
        Commit = entry.Commit > Commit ? entry.Commit : Commit;
        // Track the largest number of entries beyond the commit index. The server that wrote the journal held these uncommitted entries in
        // memory, and recovery must buffer them too.
        TailMax = Math.Max(TailMax, entry.Index.Value - Commit.Value);
    }
}

/// <summary>
/// A test harness that runs a member's journal, superblock, snapshots and recovery on an in-memory disk, without the rest of the server.
/// </summary>
internal sealed class StorageHarness
{
    public const ulong DiskId = 0xB1B2_B3B4_B5B6_B7B8;

    private readonly Effects _effects = new();
    private Instant _now = Instant.Origin;

    public StorageHarness(CrashingDisk? disk = null, long segmentBytes = 1 << 20)
    {
        Disk = disk ?? new();
        SegmentBytes = segmentBytes;
    }

    public CrashingDisk Disk { get; }
    public long SegmentBytes { get; }
    public DiskTickets Tickets { get; } = new();
    public Effects Effects => _effects;
    public RecordingSink Sink { get; private set; } = new();
    public Recovery Recovery { get; private set; } = null!;
    public Journal Journal { get; set; } = null!;
    public Superblock Superblock { get; private set; } = null!;
    public SnapshotWriter Snapshots { get; private set; } = null!;
    public SnapshotFiles SnapshotFiles { get; private set; } = null!;
    public LogPosition Last { get; set; }

    /// <summary>
    /// Whether the server is standalone. It then has no peer from which to repair corrupt data, so recovery fails instead.
    /// </summary>
    public bool IsAlone { get; init; } = true;

    /// <summary>Receives the completions of disk requests from components that the test created itself.</summary>
    public Action<DiskTicket, DiskOutcome, byte[]>? Others { get; set; }

    /// <summary>Creates a new member with an empty data directory.</summary>
    public static StorageHarness Founded(long segmentBytes = 1 << 20, bool isAlone = true)
    {
        var folder = new StorageHarness(segmentBytes: segmentBytes) { IsAlone = isAlone };
        Assert.Equal(RecoveryResult.Empty, folder.Recover());
        folder.Superblock = new(folder.Tickets, null);
        folder.Superblock.Write(new() { Ensemble = 7, DiskId = DiskId, Starts = 1 }, folder.Effects);
        folder.Settle();
        folder.OpenStorage(JournalStart.Empty, [], 1);
        return folder;
    }

    /// <summary>Runs recovery, as at startup. On success, reopens the storage components on the recovered state.</summary>
    public RecoveryResult Recover()
    {
        Sink = new() { IsAlone = IsAlone };
        Recovery = new(Tickets, Sink);
        Recovery.Begin(_effects);
        Disk.Take(_effects);
        while (Disk.Waiting > 0)
        {
            var (ticket, outcome, bytes) = Disk.Perform();
            Assert.Equal(DiskTickets.Recovery, DiskTickets.OwnerOf(ticket));
            Recovery.Completed(ticket, outcome, bytes, _effects);
            Disk.Take(_effects);
        }
        Assert.NotEqual(RecoveryResult.Reading, Recovery.Result);
        if (Recovery.Folder is { } found)
        {
            Superblock = new(Tickets, found.Superblock);
            OpenStorage(found.Journal, found.Snapshots, found.NextSnapshot);
            Last = found.Last;
        }
        return Recovery.Result;
    }

    /// <summary>Starts recovery, and cuts the power after the given number of disk requests.</summary>
    public void StartAndCrash(int requests, Func<bool> keeps)
    {
        var recovery = new Recovery(Tickets, new RecordingSink { IsAlone = IsAlone });
        recovery.Begin(_effects);
        Disk.Take(_effects);
        for (var i = 0; i < requests && Disk.Waiting > 0; i++)
        {
            var (ticket, outcome, bytes) = Disk.Perform();
            recovery.Completed(ticket, outcome, bytes, _effects);
            Disk.Take(_effects);
        }
        Assert.True(recovery.Result != RecoveryResult.Refused, recovery.Refusal);
        Disk.Crash(keeps);
    }

    /// <summary>Simulates a process restart: returns a new harness that has recovered from the same disk.</summary>
    public StorageHarness Restarted()
    {
        var next = new StorageHarness(Disk, SegmentBytes) { IsAlone = IsAlone };
        Assert.True(next.Recover() == RecoveryResult.Recovered || !IsAlone && next.Recovery.Result == RecoveryResult.Corrupt,
            next.Recovery.Refusal);
        return next;
    }

    private void OpenStorage(JournalStart start, IEnumerable<SnapshotSpan> snapshots, ulong nextSnapshot)
    {
        Journal = new(SegmentBytes, Tickets, DiskId, start);
        Snapshots = new(4 << 20, Tickets);
        SnapshotFiles = new(Tickets, snapshots, nextSnapshot);
    }

    /// <summary>Appends entries to the journal's memory buffer. They reach the disk only after <c>Submit</c>.</summary>
    public StorageHarness Append(uint term, params ReadOnlySpan<string> bodies)
    {
        foreach (var body in bodies)
        {
            var bytes = Encoding.UTF8.GetBytes(body);
            var index = Last.Index.Next;
            var chain = Chain.Next(Last.Chain, index, new(term), new(1000), bytes);
            Journal.Append(index, new(term), new(1000), Journal.FlushedIndex, chain, bytes);
            Last = new(index, new(term), chain);
        }
        return this;
    }

    /// <summary>Appends entries, and flushes each in a batch of its own.</summary>
    public StorageHarness FlushEach(uint term, params ReadOnlySpan<string> bodies)
    {
        foreach (var body in bodies)
            Append(term, body).Settle();
        return this;
    }

    /// <summary>Removes all log entries after the given position.</summary>
    public StorageHarness TruncateAfter(LogPosition position)
    {
        Journal.TruncateAfter(Last = position);
        return this;
    }

    /// <summary>Queues the disk requests for the entries appended so far, without performing them.</summary>
    public StorageHarness Submit()
    {
        Journal.Submit(_now, _effects);
        Journal.CheckInvariants();
        Snapshots.Submit(_effects);
        Disk.Take(_effects);
        return this;
    }

    /// <summary>Performs a disk request and delivers its completion.</summary>
    public StorageHarness PerformOne()
    {
        var (ticket, outcome, bytes) = Disk.Perform();
        Complete(ticket, outcome, bytes);
        return this;
    }

    public void Complete(DiskTicket ticket, DiskOutcome outcome, byte[] bytes)
    {
        switch (DiskTickets.OwnerOf(ticket))
        {
            case DiskFileKind.Superblock:
                Superblock.Completed(ticket, outcome, _effects);
                break;
            case DiskFileKind.Journal or DiskFileKind.TailMark:
                Journal.Completed(ticket, outcome);
                break;
            case DiskFileKind.Snapshot:
                if (!SnapshotFiles.Completed(ticket, outcome))
                    Snapshots.Completed(ticket, outcome, _effects);
                break;
            default:
                Others!(ticket, outcome, bytes);
                break;
        }
        Disk.Take(_effects);
    }

    /// <summary>
    /// Performs all disk requests without advancing the clock, so the journal does not yet write the tail mark that follows an idle period.
    /// </summary>
    public StorageHarness Settle()
    {
        Disk.Take(_effects);
        do
        {
            while (Disk.Waiting > 0)
                PerformOne();
            if (Journal is not null)
                Submit();
        }
        while (Disk.Waiting > 0);
        return this;
    }

    /// <summary>Performs all disk requests, then advances the clock so that the idle journal writes its tail mark.</summary>
    public StorageHarness Rest()
    {
        Settle();
        _now += Journal.IdleMarkDelay;
        return Settle();
    }

    public void Pass(TimeSpan span) => _now += span;

    /// <summary>Writes a snapshot of the state after the last flushed entry, and records it in the superblock.</summary>
    public SnapshotPointer TakeSnapshot(int kept, params string[] records)
    {
        var pointer = new SnapshotPointer(SnapshotFiles.Begin(), Journal.Flushed);
        Snapshots.Begin(pointer, "state"u8);
        foreach (var record in records)
            Encoding.UTF8.GetBytes(record).CopyTo(Snapshots.Record(Encoding.UTF8.GetByteCount(record)));
        Snapshots.End("sum"u8);
        Settle();
        Assert.Equal(SnapshotProgress.Finished, Snapshots.Progress);
        SnapshotFiles.Add(pointer.Number, Snapshots.Bytes);
        Superblock.Write(Superblock.State.WithSnapshot(pointer, kept), _effects);
        Settle();
        SnapshotFiles.KeepOnly(Superblock.State, _effects);
        Journal.DropBelow(Superblock.State.OldestSnapshotIndex.Next, pinned: LogIndex.Max, bytes: 0, _effects);
        Settle();
        return pointer;
    }

    public string[] Bodies => [.. Sink.Entries.Select(entry => entry.Body)];
}
