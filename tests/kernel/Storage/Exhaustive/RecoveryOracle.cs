using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Runs recovery on a disk image, and checks the result against the guarantees in kernel/docs/design/storage.md#fault-model.
/// </summary>
internal sealed class RecoveryOracle(bool isSingleServer)
{
    private readonly Effects _effects = new();

    public long Recoveries { get; private set; }

    /// <summary>
    /// Runs recovery on the given state's disk, and throws if it violates a guarantee. Returns whether the search can continue from that
    /// state.
    /// </summary>
    /// <param name="state">The state after a crash.</param>
    /// <param name="corruption">The fault that has happened since that crash, if any.</param>
    public bool Check(StorageState state, Corruption? corruption)
    {
        var owed = state.Owed;
        var sink = new ModelSink(isSingleServer);
        var recovery = Recover(state.Disk, sink);
        if (corruption is { Name.Kind: DiskFileKind.Superblock, Result: null })
        {
            Assert.True(recovery.Result == RecoveryResult.Refused || IsAsNew(state.Disk), "A member starts without its votes.");
            return false;
        }
        if (recovery.Result == RecoveryResult.Empty && !owed.HasStarted)
            return true;
        var isReported = recovery.Result != RecoveryResult.Recovered;
        Assert.False(isReported && !owed.WasCorrupted, "Crashes alone are reported as corruption.");
        Assert.False(isReported && !owed.MayReport, "Corruption is reported after a clean start or a repair.");
        Assert.False(!isReported && owed.HasStarted && corruption is { LosesTailMark: true }, "The tail mark is lost silently.");
        if (recovery.Folder is not { } folder)
        {
            Assert.True(recovery.Result == RecoveryResult.Refused, "The directory is taken for a new one.");
            Assert.True(isSingleServer, "A member refuses to start.");
            return false;
        }

        var log = sink.Log;
        var target = folder.Superblock.State.RepairTarget;
        Assert.True(log.End == folder.Last, "The log does not end with the last entry delivered.");
        Assert.False(target.IsUnknown && !owed.MayNotKnowEnd, "The repair target is unknown, although the newest segment exists.");
        Assert.True(Remembers(log, target, owed.Marked), "An entry before the last batch is lost silently.");
        if (!Remembers(log, target, owed.Acknowledged))
        {
            // Silent loss of acknowledged entries is tolerated in one case only. If a record of the last batch is corrupted before a flush
            // mark records that it was flushed, recovery cannot tell it from a torn write.
            var hitsRecord = corruption is { Name.Kind: DiskFileKind.Journal, Offset: >= SegmentHeader.RecordsAt };
            Assert.True(hitsRecord, "The last batch is lost silently, although its records were not corrupted.");
            return false;
        }

        CheckOfferedEntries(state, folder.Journal, log);
        if (corruption is { HitsHeader: true })
            CheckWarning(folder, corruption.Name);
        if (owed.WasCorrupted)
            return true;
        Assert.DoesNotContain(folder.Notes, static note => note.Contains("corrupt", StringComparison.Ordinal) && !IsOfTornSlot(note));
        CheckOfflineHistory(state.Disk, log);
        return true;
    }

    /// <summary>
    /// Returns whether the directory looks new: it holds at most the initial tail mark file, which a server's first startup writes before
    /// the superblock.
    /// </summary>
    private static bool IsAsNew(DiskImage disk) => disk.Files.All(static file =>
        file.Name == TailMark.File && DataFolderReport.TailMark(file.Bytes).All(static slot => slot.Segment == 0));

    private static bool IsOfTornSlot(string note) => note == RecoveryText.SlotRepaired(0) || note == RecoveryText.SlotRepaired(1);

    /// <summary>
    /// Returns whether the recovered log still contains the given entries, or else the repair target records their loss, so that the member
    /// will not vote as if it had never acknowledged them.
    /// </summary>
    private static bool Remembers(ModelLog log, RepairTarget target, ModelLog entries)
    {
        if (log.StartsWith(entries) || target.IsUnknown)
            return true;
        return !target.IsReachedAt(log.End) && !entries.End.IsNewerThan(target.Position);
    }

    private static void CheckWarning(RecoveredFolder folder, DiskFile file)
    {
        var name = DiskRequests.NameOf(file);
        if (folder.Journal.Segments.Any(segment => segment.Number == file.Number))
            Assert.True(folder.Notes.Any(note => note.StartsWith(name, StringComparison.Ordinal)), "A corrupt header causes no warning.");
    }

    private void CheckOfferedEntries(StorageState state, JournalStart start, ModelLog log)
    {
        var tickets = new DiskTickets();
        var reader = new JournalReader(new(1 << 20, tickets, StorageHarness.DiskId, start), tickets);
        for (var index = new LogIndex(1); index <= log.End.Index; index = index.Next)
        {
            _effects.Clear();
            reader.Read(index, _effects);
            for (var i = 0; i < _effects.Count; i++)
            {
                var read = _effects[i];
                var result = reader.Completed(read.Ticket, DiskOutcome.Done, state.Disk.Read(read), _effects, out var portion);
                Assert.False(result == JournalReadResult.Corrupt && !state.Owed.WasCorrupted, "Crashes alone make an entry unreadable.");
                for (; portion.TryNext(out var entry, out _); index = entry.Index)
                    Assert.True(log.StartsWith(ModelLog.Of(entry.Chain)), "A truncated entry is offered to a follower.");
            }
        }
    }

    private void CheckOfflineHistory(DiskImage disk, ModelLog log)
    {
        var history = Recover(disk, new(isAlone: true) { NeedsHistory = true, Within = log });
        Assert.True(history.Folder?.Last == log.End, "The offline history does not reach the end of the log.");
    }

    private Recovery Recover(DiskImage disk, ModelSink sink)
    {
        Recoveries++;
        var recovery = new Recovery(new(), sink);
        _effects.Clear();
        recovery.Begin(_effects);
        for (var i = 0; i < _effects.Count; i++)
            recovery.Completed(_effects[i].Ticket, DiskOutcome.Done, disk.Read(_effects[i]), _effects);
        return recovery;
    }
}
