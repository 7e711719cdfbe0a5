using System.Buffers.Binary;
using CsCheck;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Tests.Hosts.Tcp;

public sealed class DiskFilesTests : IDisposable
{
    private static readonly DiskFile Journal = new(DiskFileKind.Journal, 0x2a);
    private static readonly DiskFile Superblock = new(DiskFileKind.Superblock, 0);

    private readonly TempFolder _folder = new();
    private readonly DiskFiles _files;

    public DiskFilesTests()
    {
        Directory.CreateDirectory(_folder["log"]);
        _files = new(_folder.Path, _folder["log"], 1 << 20, TimeSpan.FromSeconds(10), NullLogger.Instance);
    }

    public void Dispose()
    {
        _files.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public void Written_data_can_be_read_and_a_read_past_the_end_returns_less()
    {
        Assert.Equal(DiskOutcome.Done, _files.Write(Journal, 3, ["abc"u8.ToArray(), "de"u8.ToArray()]));
        Assert.Equal(DiskOutcome.Done, _files.Flush(Journal));
        var buffer = new byte[10];
        Assert.Equal(DiskOutcome.Done, _files.Read(Journal, 4, buffer, out var found));
        Assert.Equal("bcde"u8, buffer.AsSpan(0, found));
        Assert.Equal(DiskOutcome.Done, _files.Read(Journal, 100, buffer, out found));
        Assert.Equal(0, found);
    }

    [Theory]
    [InlineData("log"), InlineData("log/set-aside")]
    public void Opening_the_set_aside_copy_of_a_data_directory_also_finds_the_journal_copy_in_dataLogDir(string named)
    {
        foreach (var file in (DiskFile[])[Superblock, Journal])
        {
            _files.Write(file, 0, ["abc"u8.ToArray()]);
            _files.SetAside(file);
        }
        _files.Drop(Journal);
        using var copy = new ReadOnlyFiles(_folder["set-aside"], _folder[named]);
        Assert.Equal([Superblock, Journal], copy.Found.Select(static it => it.File));
    }

    [Fact]
    public void Only_the_newest_journal_segment_keeps_its_preallocated_disk_space()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires the blocks of files");
        var (second, third) = (Journal with { Number = 0x2b }, Journal with { Number = 0x2c });
        using (var earlier = new DiskFiles(_folder.Path, _folder["log"], 1 << 20, TimeSpan.FromSeconds(10), NullLogger.Instance))
            earlier.Write(Journal, 0, ["before a crash"u8.ToArray()]);
        Assert.SkipWhen(DiskSpace.OfFile(_folder["log/journal-000000000000002a"]) < 1 << 20, "the file system reserves nothing");
        var buffer = new byte[20];
        _files.Read(Journal, 0, buffer, out _);
        _files.Write(second, 0, ["before a truncation"u8.ToArray()]);
        _files.Write(third, 0, ["open"u8.ToArray()]);

        Assert.InRange(DiskSpace.OfFolders(_folder.Path, _folder["log"]), 1 << 20, 5 << 18);
        _files.Read(second, 0, buffer, out var found);
        Assert.Equal("before a truncation"u8, buffer.AsSpan(0, found));
    }

    [Fact]
    public void A_set_aside_copy_goes_into_a_subdirectory_and_survives_changes_to_the_original()
    {
        foreach (var file in (DiskFile[])[Journal, Superblock])
        {
            _files.Write(file, 0, ["old"u8.ToArray()]);
            Assert.Equal(DiskOutcome.Done, _files.SetAside(file));
        }
        _files.Write(Superblock, 0, ["new"u8.ToArray()]);
        _files.Drop(Journal);
        Assert.Equal("old", File.ReadAllText(_folder["set-aside/superblock"]));
        Assert.StartsWith("old", File.ReadAllText(_folder["log/set-aside/journal-000000000000002a"]), StringComparison.Ordinal);
        Assert.Equal(
            [Superblock, Superblock.ToSetAside(), Journal.ToSetAside()],
            DiskFiles.FoundWithSetAside(_folder.Path, _folder["log"]).Select(static found => found.File));
        for (var times = 0; times < 2; times++)
            Assert.Equal(DiskOutcome.Done, _files.Drop(Journal.ToSetAside()));
        Assert.False(Directory.Exists(_folder["log/set-aside"]));
    }

    [Fact]
    public void A_dangling_symlink_or_a_directory_is_an_error_and_not_a_missing_or_short_file()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Symbolic links need a privilege.");
        File.WriteAllBytes(_folder["elsewhere"], new byte[5000]);
        File.CreateSymbolicLink(_folder["superblock"], _folder["elsewhere"]);
        Assert.Equal([(Superblock, 5000L)], DiskFiles.Found(_folder.Path, _folder["log"]));
        File.Delete(_folder["elsewhere"]);
        Assert.Equal(DiskOutcome.Failed, _files.List(new()));
        File.Delete(_folder["superblock"]);
        Directory.CreateDirectory(_folder["superblock"]);
        Assert.Equal(DiskOutcome.Failed, _files.List(new()));
        Assert.Equal(DiskOutcome.Denied, _files.Read(Superblock, 0, new byte[1], out _));
    }

    [Fact]
    public void Reading_a_missing_file_does_not_create_it()
    {
        Assert.Equal(DiskOutcome.Missing, _files.Read(Superblock, 0, new byte[1], out _));
        Assert.False(File.Exists(_folder["superblock"]));
    }

    [Fact]
    public void The_journal_and_tail_mark_go_to_dataLogDir_and_all_other_files_to_dataDir()
    {
        foreach (var kind in Enum.GetValues<DiskFileKind>())
            _files.Write(new(kind, kind > DiskFileKind.TailMark ? 0x2aUL : 0), 0, ["x"u8.ToArray()]);
        Assert.True(File.Exists(_folder["superblock"]));
        Assert.True(File.Exists(_folder["snapshot-000000000000002a"]));
        Assert.True(File.Exists(_folder["log/tailmark"]));
        Assert.True(File.Exists(_folder["log/journal-000000000000002a"]));
    }

    [Fact]
    public void Listing_the_data_files_sorts_them_and_omits_unrecognized_or_misplaced_files()
    {
        _files.Write(new(DiskFileKind.Snapshot, 7), 0, ["12345"u8.ToArray()]);
        _files.Write(Journal, 0, ["1"u8.ToArray()]);
        _files.Write(new(DiskFileKind.Journal, 3), 0, ["12"u8.ToArray()]);
        _folder.Write("journal-zz", "");
        _folder.Write("quorate.lock", "");
        _folder.Write("snapshot-000000000000000g", "");
        _folder.Write("journal-000000000000002a", "in the wrong folder");

        var arena = new Arena();
        Assert.Equal(DiskOutcome.Done, _files.List(arena));
        var listed = new List<(byte, ulong, long)>();
        for (var at = 0; at < arena.Length; at += 17)
        {
            var entry = arena.Written.Slice(at, 17);
            listed.Add((entry[0], BinaryPrimitives.ReadUInt64LittleEndian(entry[1..]), BinaryPrimitives.ReadInt64LittleEndian(entry[9..])));
        }
        Assert.Equal([(3, 3UL, 2L), (3, 0x2aUL, 1L), (4, 7UL, 5L)], listed);
    }

    [Fact]
    public void Deleting_a_missing_file_succeeds()
    {
        _files.Write(Journal, 0, ["1"u8.ToArray()]);
        Assert.Equal(DiskOutcome.Done, _files.Drop(Journal));
        Assert.Equal(DiskOutcome.Missing, _files.Read(Journal, 0, new byte[1], out _));
        Assert.Equal(DiskOutcome.Done, _files.Drop(Journal));
    }

    [Fact]
    public void A_full_disk_is_distinguished_from_a_broken_one()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && File.Exists("/dev/full"), "there is no /dev/full here");
        File.CreateSymbolicLink(_folder["superblock"], "/dev/full");
        Assert.Equal(DiskOutcome.Full, _files.Write(Superblock, 0, ["x"u8.ToArray()]));
        Directory.CreateDirectory(_folder["log/tailmark"]);
        Assert.Equal(DiskOutcome.Denied, _files.Write(new(DiskFileKind.TailMark, 0), 0, ["x"u8.ToArray()]));
    }

    [Fact]
    public void After_a_failed_flush_all_later_writes_flushes_and_deletes_fail()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "/dev/null can be written, and flushing it fails: on Linux");
        File.CreateSymbolicLink(_folder["superblock"], "/dev/null");
        Assert.Equal(DiskOutcome.Done, _files.Write(Superblock, 0, ["x"u8.ToArray()]));
        Assert.Equal(DiskOutcome.Done, _files.Write(Journal, 0, ["x"u8.ToArray()]));
        Assert.Equal(DiskOutcome.Failed, _files.Flush(Superblock));
        Assert.Equal(DiskOutcome.Failed, _files.Flush(Journal));
        Assert.Equal(DiskOutcome.Failed, _files.Write(Journal, 1, ["x"u8.ToArray()]));
        Assert.Equal(DiskOutcome.Failed, _files.Drop(Journal));
    }

    [Fact]
    public void Creating_a_file_first_frees_the_space_of_deleted_files_only_on_the_same_device()
    {
        const string OtherDevice = "/dev/shm";
        var ownDevice = FileStatus.Of(_folder.Path)?.Identity.Device;
        var hasOtherDevice = FileStatus.Of(OtherDevice) is { } other && other.Identity.Device != ownDevice;
        Assert.SkipUnless(hasOtherDevice, "requires a second file system on Linux");
        var logFolder = Directory.CreateDirectory(Path.Combine(OtherDevice, Path.GetFileName(_folder.Path)));
        try
        {
            using var files = new DiskFiles(_folder.Path, logFolder.FullName, 1 << 20, TimeSpan.MaxValue, NullLogger.Instance);
            var snapshot = new DiskFile(DiskFileKind.Snapshot, 1);
            // This sparse 1 TiB file takes an hour to truncate in steps, so it stays open after its deletion unless something closes it
            // early.
            Assert.Equal(DiskOutcome.Done, files.Write(snapshot, 1L << 40, ["x"u8.ToArray()]));
            files.Drop(snapshot);

            files.Write(Journal, 0, ["x"u8.ToArray()]);
            Assert.True(IsOpenAndDeleted(files.PathOrFolder(snapshot)));
            files.Write(Superblock, 0, ["x"u8.ToArray()]);
            Assert.False(IsOpenAndDeleted(files.PathOrFolder(snapshot)));
        }
        finally
        {
            logFolder.Delete(recursive: true);
        }

        static bool IsOpenAndDeleted(string path) => Directory.GetFileSystemEntries("/proc/self/fd").Any(
            descriptor => DiskErrors.ReadOr(null, () => new FileInfo(descriptor).LinkTarget) == $"{Mount.Resolve(path)} (deleted)");
    }

    [Fact]
    public void Preallocating_a_journal_segment_does_not_change_its_length()
    {
        _files.Write(Journal, 0, ["abc"u8.ToArray()]);
        Assert.Equal(3, new FileInfo(_folder["log/journal-000000000000002a"]).Length);
    }

    [Fact]
    public void Padding_keeps_most_small_journal_writes_from_changing_the_file_length()
    {
        var lengths = new HashSet<long>();
        for (var i = 0; i < 500; i++)
        {
            _files.Write(Journal, i * 100, [new byte[100]]);
            lengths.Add(new FileInfo(_folder["log/journal-000000000000002a"]).Length);
        }
        Assert.Equal(SegmentPadding.SmallWritesMin, lengths.Count);
    }

    [Fact]
    public void Journal_padding_never_overwrites_data_or_exceeds_the_segment_size()
    {
        var length = Gen.Frequency((30, Gen.Int[1, 4096]), (1, Gen.Int[4097, 200_000]));
        Gen.Select(length, Gen.Int[0, 9]).Array[1, 400].Sample(writes =>
        {
            _files.Drop(Journal);
            using var model = new MemoryStream();
            foreach (var (bytes, place) in writes)
            {
                // Mostly append, but sometimes overwrite the start of the segment, as the journal does when it writes a flush mark.
                model.Position = place == 0 ? 0 : model.Length;
                var record = new byte[bytes];
                record.AsSpan().Fill((byte)(place + 1));
                Assert.Equal(DiskOutcome.Done, _files.Write(Journal, model.Position, [record.AsMemory(0, 1), record.AsMemory(1)]));
                model.Write(record);
            }
            var read = new byte[model.Length + (2 << 20)];
            _files.Read(Journal, 0, read, out var found);
            Assert.InRange(found, model.Length, Math.Max(model.Length, 1 << 20));
            Assert.True(read.AsSpan().TrimEnd((byte)0).SequenceEqual(model.ToArray()));
        }, iter: 30, threads: 1);
    }

    [Fact]
    public void The_disk_thread_answers_every_request_in_order()
    {
        var answers = new Mailbox<QueuedInput>(1024, 1 << 20);
        var thread = new DiskThread(_files, answers);
        var effects = new Effects();
        ulong ticket = 0;
        for (var i = 0; i < 40; i++)
            effects.DiskWrite(new(++ticket), Journal, i * 3, [(byte)i, (byte)i, (byte)i]);
        effects.DiskFlush(new(++ticket), Journal);
        effects.DiskRead(new(++ticket), Journal, 0, 1000);
        effects.DiskRead(new(++ticket), Superblock, 0, 1000);
        effects.DiskList(new(++ticket));
        effects.DiskDrop(new(++ticket), Journal);
        for (var i = 0; i < effects.Count; i++)
            thread.Begin(effects[i], effects.Bytes(effects[i]));
        thread.Submit();
        effects.Clear();
        // Start the thread only now, so that it coalesces all queued writes into one. Separate small writes would pad the file with zeros,
        // which would change the length asserted below.
        thread.Start();
        thread.Stop();

        var completions = new QueuedInput[64];
        Assert.Equal((int)ticket, answers.Take(completions, TimeSpan.Zero));
        for (var i = 0; i < (int)ticket; i++)
            Assert.Equal((InputKind.DiskDone, (ulong)i + 1), (completions[i].Kind, completions[i].Subject));
        Assert.Equal(120, completions[41].Length);
        Assert.Equal(39, completions[41].Bytes[119]);
        Assert.Equal(DiskOutcome.Missing, completions[42].Outcome);
        Assert.Equal(17, completions[43].Length);
    }
}
