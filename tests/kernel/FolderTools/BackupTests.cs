using System.IO.Compression;
using CsCheck;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Kernel.Storage;
using Quorate.Tests.Import;

namespace Quorate.Tests.FolderTools;

/// <summary>Tests taking a backup of a running cluster, and starting a new cluster from it.</summary>
public class BackupTests
{
    private const int Timeout = 30_000;

    private readonly RecordedLog _notes = new();

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_backup_of_any_member_has_all_acknowledged_writes(int member)
    {
        var disks = Disks(3);
        using var ensemble = Start(disks);
        for (var i = 0; i < 30; i++)
        {
            using var client = Connect(ensemble.Members[i % 3]);
            Create(client, $"/n{i}");
        }
        var summary = Backups.Read(Backups.Take(ensemble, member, disks[member])).Summary!;
        Assert.True(summary.IsConfirmed);
        Assert.Equal(ensemble.Members[0].Server.ZnodeCount, summary.Znodes);
        Assert.Equal(ensemble.Members[member].Id, summary.Member);
        Assert.Equal("1 2 3", summary.Members);
        Assert.All(ensemble.Members, other => Assert.Equal(other.Server.Machine.Digest, summary.Digest));
    }

    [Theory]
    [InlineData(FormatVersion.Newest), InlineData(FormatVersion.ForTests)]
    public void Backup_and_restore_preserve_the_format_version_and_the_restored_cluster_upgrades_to_the_newest(uint format)
    {
        var disks = Disks(1);
        Start(disks).Dispose();
        using var server = StartNextRelease(disks);
        if (format == FormatVersion.ForTests)
            server.Ask(OperatorRequest.CommitUpgrade);
        var backup = Backups.Take(server, 0, disks[0]);
        Assert.Equal(format, SealedBlock.VersionOf(backup));
        Assert.Equal(format == FormatVersion.Newest, Backups.Read(backup).Refusal is null);
        var (restored, effects) = (Restore(), new Effects());
        effects.DiskRead(new(1), new(DiskFileKind.Superblock, 0), 0, SuperblockImage.SlotBytes);
        Assert.Equal(format, SealedBlock.VersionOf(restored.Perform(effects[0], []).Found));
        foreach (var folders in (MemoryDisk[][])[[restored], [Restore(), new(), new()], Disks(1)])
        {
            using var ensemble = StartNextRelease(folders);
            Assert.All(ensemble.Members, static member => Assert.Equal(FormatVersion.ForTests, member.Server.ReportEnsemble().Format));
        }

        MemoryDisk Restore() => Backups.Restore(backup, newestFormat: FormatVersion.ForTests);

        MemoryEnsemble StartNextRelease(MemoryDisk[] folders) => MemoryEnsemble.Start(
            Options() with { Disk = folders[0], Disks = folders, Settings = new() { NewestFormat = FormatVersion.ForTests } },
            folders.Length);
    }

    /// <summary>
    /// Each fixture is a backup written by an older build with the given format version. It contains one session and its ephemeral znode.
    /// </summary>
    [Theory, InlineData(6u), InlineData(7u)]
    public void A_backup_of_an_older_format_version_is_restored_in_the_current_format(uint version)
    {
        var path = Path.Combine(AppContext.BaseDirectory, $"FolderTools/vectors/format-{version}.backup.gz");
        using var file = new GZipStream(File.OpenRead(path), CompressionMode.Decompress);
        using var bytes = new MemoryStream();
        file.CopyTo(bytes);
        var backup = bytes.ToArray();
        Assert.Equal(version, SealedBlock.VersionOf(backup));

        using var ensemble = Start([Backups.Restore(backup), new(), new()]);
        foreach (var server in ensemble.Members.Select(static member => member.Server))
        {
            var tree = server.Machine.Tree;
            Assert.Equal("hello"u8, tree.DataOf(tree.Find("/greeting"u8), out _));
            Assert.Equal((1, 1, FormatVersion.Newest), (tree.EphemeralCount, server.SessionCount, server.ReportEnsemble().Format));
        }
    }

    [Fact]
    public void A_server_restored_from_a_backup_can_keep_its_sessions_and_starts_in_a_later_epoch()
    {
        var disks = Disks(3);
        SessionId owner;
        byte[] password, backup;
        List<string> shown;
        Zxid last;
        using (var ensemble = Start(disks))
        {
            using var client = Connect(ensemble.Members[0]);
            Create(client, "/a");
            Create(client, "/a/eph", mode: 1);
            shown = client.Tree();
            (owner, password) = (client.Id, client.Password);
            backup = Backups.Take(ensemble, 1, disks[1]);
            last = ensemble.Members[0].Server.Machine.Zxid;
            // This session and write are not in the backup, but a client has seen their ids, so the restored server must not reuse them.
            using var late = Connect(ensemble.Members[2]);
            Create(late, "/late");
        }

        var disk = Backups.Restore(backup);
        using var server = MemoryEnsemble.Start(Options() with { Disk = disk });
        using (var again = new RawSession(new ConnectionStream(server.Connect()), Timeout, owner, password))
        {
            Assert.Equal(owner, again.Id);
            var restored = again.Tree();
            // The restore must clear /zookeeper/config, or Curator would connect to the old cluster's members listed there.
            Assert.StartsWith("/zookeeper/config data= ", Assert.Single(restored.Except(shown)), StringComparison.Ordinal);
            Assert.Equal(shown.Count, restored.Count);
            Create(again, "/later");
            var epoch = server.Members[0].Server.Machine.Zxid.Epoch;
            Assert.Equal(new Term(last.Epoch.Value + Cutover.TermsLeftOut + 1), epoch);
        }
        using var third = MemoryEnsemble.Start(Options() with { Disk = disk });
        using var observer = Connect(third.Members[0]);
        Assert.Contains(observer.Tree(), line => line.StartsWith("/later ", StringComparison.Ordinal));
    }

    [Fact]
    public void Restoring_without_keeping_sessions_expires_them_and_deletes_their_ephemerals()
    {
        var disks = Disks(1);
        SessionId owner;
        byte[] password, backup;
        using (var ensemble = Start(disks))
        {
            using var client = Connect(ensemble.Members[0]);
            Create(client, "/lock");
            Create(client, "/lock/holder", mode: 1);
            (owner, password) = (client.Id, client.Password);
            backup = Backups.Take(ensemble, 0, disks[0]);
        }

        using var server = MemoryEnsemble.Start(Options() with { Disk = Backups.Restore(backup, keepsSessions: false) });
        using var again = new RawSession(new ConnectionStream(server.Connect()), Timeout, owner, password);
        Assert.Equal(0, again.TimeoutMilliseconds);
        using var other = Connect(server.Members[0]);
        var tree = other.Tree();
        Assert.Contains(tree, static line => line.StartsWith("/lock ", StringComparison.Ordinal));
        Assert.DoesNotContain(tree, static line => line.StartsWith("/lock/holder ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    [InlineData(2, 1)]
    [InlineData(4, 2)]
    [InlineData(5, 4)]
    public void A_backup_restored_on_one_member_is_replicated_to_members_with_empty_disks(int others, int holder)
    {
        var backup = Populated();
        var disks = Disks(others + 1 > holder ? others + 1 : holder + 1);
        disks[holder] = Backups.Restore(backup);
        HoldsTheState(disks, backup);
    }

    [Fact]
    public void A_backup_can_also_be_restored_to_all_members()
    {
        var backup = Populated();
        HoldsTheState([Backups.Restore(backup, seed: 1), Backups.Restore(backup, seed: 2), Backups.Restore(backup, seed: 3)], backup);
    }

    [Fact]
    public void Clusters_started_from_copies_of_one_restored_data_directory_get_different_cluster_ids()
    {
        var backup = Populated();
        MemoryDisk[] Copies() => [Backups.Restore(backup, seed: 1), Backups.Restore(backup, seed: 1), Backups.Restore(backup, seed: 1)];
        using var one = MemoryEnsemble.Start(Options() with { Disks = Copies(), Seed = 1 }, 3);
        using var other = MemoryEnsemble.Start(Options() with { Disks = Copies(), Seed = 10 }, 3);
        Assert.NotEqual(one.Members[0].Server.Identity.Ensemble, other.Members[0].Server.Identity.Ensemble);
    }

    [Fact]
    public void Members_restored_from_different_backups_do_not_form_a_cluster()
    {
        var first = Populated();
        MemoryDisk[] disks = [Backups.Restore(first), new(), Backups.Restore(Populated(more: 1))];
        Assert.Throws<InvalidOperationException>(() => Start(disks));
        Assert.True(_notes.Contains("hold or expect different initial states"), _notes.ToString());
        // The member with the empty disk has durably recorded that it expects a restored state, so it refuses to start without one, even as
        // a standalone server.
        var refused = Assert.Throws<InvalidOperationException>(() => MemoryEnsemble.Start(Options() with { Disk = disks[1] }));
        Assert.Contains("is waiting for the initial state", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_waiting_for_a_restored_state_logs_that_no_peer_has_it()
    {
        MemoryDisk[] disks = [Backups.Restore(Populated()), new(), Backups.Restore(Populated(more: 1))];
        Assert.Throws<InvalidOperationException>(() => Start(disks));
        Assert.True(_notes.Contains("Connected members that hold one: 1, 3."), _notes.ToString());
        Assert.False(_notes.Contains("none of them holds"), _notes.ToString());
        Assert.Throws<InvalidOperationException>(() => Start([new(), disks[1], new()]));
        Assert.True(_notes.Contains("none of them holds"), _notes.ToString());
        var old = Disks(3);
        // Create an unrelated cluster. The different seed gives its members different disk ids.
        MemoryEnsemble.Start(Options() with { Disk = old[0], Disks = old, Seed = 100 }, old.Length).Dispose();
        Assert.Throws<InvalidOperationException>(() => Start([old[0], disks[1], new()]));
        Assert.True(_notes.Contains("this member is waiting for a state for a new cluster"), _notes.ToString());
    }

    [Fact]
    public void An_unwiped_member_of_the_old_cluster_blocks_a_restore_and_is_named_in_the_log()
    {
        var old = Disks(3);
        byte[] backup;
        using (var ensemble = Start(old))
            backup = Backups.Take(ensemble, 0, old[0]);
        Assert.Throws<InvalidOperationException>(() => Start([Backups.Restore(backup), new(), old[2]]));
        Assert.True(_notes.Contains("To replace the cluster and lose its data, do that on member 3."), _notes.ToString());
        Assert.True(
            _notes.Contains("stop and empty them all before you start any. Give them all this member's server lines"), _notes.ToString());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_backup_on_a_partitioned_member_waits_until_it_has_all_acknowledged_writes(bool leads)
    {
        var disks = Disks(3);
        using var ensemble = Start(disks);
        var cut = ensemble.Members.First(member => member.Leads == leads);
        ensemble.Partition(cut.Id.Value);
        cut.Ask(OperatorRequest.Backup);
        ensemble.Advance(TimeSpan.FromSeconds(5));
        using var client = Connect(ensemble.Leader!);
        Create(client, "/meanwhile");
        Assert.Equal(BackupStage.Confirming, cut.Server.Backup.Stage);
        ensemble.Heal();
        var member = cut.Id.Value - 1;
        var reading = Backups.Read(Backups.Take(ensemble, member, disks[member]));
        Assert.NotEqual(Quorate.Kernel.Trees.Tree.None, reading.Machine.Tree.Find("/meanwhile"u8));
    }

    [Fact]
    public void A_member_without_a_quorum_logs_the_unreachable_members_and_serves_again_once_a_quorum_returns()
    {
        using var ensemble = Start(Disks(3));
        ensemble.Members[0].Kill();
        ensemble.Members[2].Kill();
        ensemble.Advance(TimeSpan.FromSeconds(30));
        Assert.True(_notes.Contains("A majority is missing: member 2 of 1 2 3 is not connected to 1, 3."), _notes.ToString());
        Assert.Equal(ServerState.Looking, ensemble.Members[1].State);
        ensemble.Members[2].Restart();
        ensemble.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(ServerState.Serving, ensemble.Members[1].State);
    }

    [Fact]
    public void The_snapshot_of_a_backup_is_kept_until_it_is_copied_even_if_newer_snapshots_exist()
    {
        MemoryDisk[] disks = [new()];
        using var server = Start(disks);
        using var client = Connect(server.Members[0]);
        Create(client, "/a");
        var backup = Backups.Begin(server, 0, disks[0]);
        var kept = server.Members[0].Server.Backup.Snapshot;
        for (var i = 0; i < 5; i++)
        {
            Create(client, $"/b{i}");
            server.Ask(OperatorRequest.Snapshot);
            server.Advance(TimeSpan.FromMilliseconds(100));
        }
        Assert.Equal(backup[BackupReader.HeaderBytes..], Backups.FileOf(disks[0], kept));
        Backups.End(server, 0);
        server.Advance(TimeSpan.FromMilliseconds(100));
        Assert.Empty(Backups.FileOf(disks[0], kept));
        Assert.NotNull(Backups.Read(Backups.Take(server, 0, disks[0])).Summary);
    }

    [Fact]
    public void A_backup_requested_during_a_snapshot_has_the_writes_before_the_request()
    {
        MemoryDisk[] disks = [new()];
        using var server = Start(disks);
        using var client = Connect(server.Members[0]);
        for (var i = 0; i < 3000; i++)
            Create(client, $"/n{i}");
        server.Ask(OperatorRequest.Snapshot);
        Assert.True(server.Members[0].Server.Machine.Tree.IsInSnapshot);
        Create(client, "/last");
        var reading = Backups.Read(Backups.Take(server, 0, disks[0]));
        Assert.NotEqual(Quorate.Kernel.Trees.Tree.None, reading.Machine.Tree.Find("/last"u8));
    }

    [Fact]
    public void A_truncated_or_corrupt_backup_is_rejected_with_the_offset()
    {
        var backup = Populated();
        Gen.Int[0, backup.Length - 1].Select(Gen.Byte[1, 255]).Sample((at, change) =>
        {
            var cut = Backups.Read(backup.AsSpan(0, at));
            Assert.StartsWith("offset ", cut.Refusal, StringComparison.Ordinal);
            Assert.Null(cut.Summary);
            var changed = (byte[])backup.Clone();
            changed[at] ^= change;
            var reading = Backups.Read(changed);
            // The header ends with padding that is never read, so a change there is harmless.
            if (reading.Summary is { } summary)
                Assert.Equal(Backups.Read(backup).Summary, summary);
            else
                Assert.StartsWith("offset ", reading.Refusal, StringComparison.Ordinal);
            Assert.True(at < BackupReader.HeaderBytes || reading.Summary is null, $"byte {at} is not noticed");
        });
        Assert.Contains("there is trailing data after the end", Backups.Read([.. backup, 0]).Refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(10, false), InlineData(150, false), InlineData(150, true)]
    public void A_restore_waits_for_sessions_that_were_opened_after_the_backup(int maxSeconds, bool keepsSessions)
    {
        var (disk, longest) = (new MemoryDisk(), TimeSpan.FromSeconds(maxSeconds));
        using var server = MemoryEnsemble.Start(Options() with { Disk = disk, Settings = new() { MaxSessionTimeout = longest } });
        var backup = Backups.Read(Backups.Take(server, 0, disk));
        Assert.Equal(0, backup.Summary!.Sessions);
        Assert.Equal(longest, new FolderRestore(backup, seed: 1, default, keepsSessions).Cutover!.Wait);
    }

    [Fact]
    public void A_restore_waits_a_minute_if_the_backup_does_not_record_the_session_timeout()
    {
        var backup = Populated();
        BackupHeader.Read(backup, FormatVersion.Newest, out var header);
        (header! with { MaxSessionTimeout = null }).Write().CopyTo(backup, 0);
        Assert.Equal(TimeSpan.FromSeconds(60), new FolderRestore(Backups.Read(backup), seed: 1, default).Cutover!.Wait);
    }

    [Fact]
    public void A_backup_with_a_corrupt_session_timeout_is_rejected()
    {
        var backup = Populated();
        backup[BackupReader.HeaderBytes - 1] ^= 1;
        Assert.Contains("corrupt", Backups.Read(backup).Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_backup_with_the_header_of_another_backup_is_rejected()
    {
        var reading = Backups.Read([.. Populated(more: 1)[..BackupReader.HeaderBytes], .. Populated()[BackupReader.HeaderBytes..]]);
        Assert.Contains("the snapshot differs from the one in the header", reading.Refusal, StringComparison.Ordinal);
    }

    [Fact]
    public void A_restored_server_takes_timestamps_from_its_own_clock_even_if_the_backup_is_dated_later()
    {
        var backup = Populated();
        var earlier = DateTimeOffset.FromUnixTimeMilliseconds(Backups.Read(backup).Machine.AppliedTime.Milliseconds).AddMinutes(-10);
        var time = new ManualTime(earlier);
        using var server = MemoryEnsemble.Start(Options() with { Disk = Backups.Restore(backup), Time = time });
        var stamped = DateTimeOffset.FromUnixTimeMilliseconds(server.Members[0].Server.Machine.AppliedTime.Milliseconds);
        Assert.InRange(stamped, earlier, earlier.AddMinutes(1));
    }

    private void HoldsTheState(MemoryDisk[] disks, byte[] backup)
    {
        var summary = Backups.Read(backup).Summary!;
        for (var start = 0; start < 2; start++)
        {
            using var ensemble = Start(disks);
            foreach (var member in ensemble.Members)
            {
                using var client = Connect(member);
                Assert.Equal(summary.Znodes + start, client.Tree().Count);
            }
            using var writer = Connect(ensemble.Members[^1]);
            Create(writer, $"/after{start}");
            ensemble.Advance(TimeSpan.FromSeconds(1));
            Assert.All(ensemble.Members, member => Assert.Equal(ensemble.Members[0].Server.Machine.Digest, member.Server.Machine.Digest));
            Assert.True(ensemble.Members[0].Server.Machine.Zxid.Epoch.Value > summary.NewestTerm.Value + Cutover.TermsLeftOut);
        }
    }

    /// <summary>Starts a standalone server, creates 20 + <paramref name="more"/> znodes, and returns a backup of it.</summary>
    private byte[] Populated(int more = 0)
    {
        MemoryDisk[] disks = [new()];
        using var server = Start(disks);
        using var client = Connect(server.Members[0]);
        for (var i = 0; i < 20 + more; i++)
            Create(client, $"/n{i}");
        return Backups.Take(server, 0, disks[0]);
    }

    private MemoryEnsemble Start(MemoryDisk[] disks) =>
        MemoryEnsemble.Start(Options() with { Disk = disks[0], Disks = disks }, disks.Length);

    private MemoryOptions Options() => new()
    {
        Time = new ManualTime(DateTimeOffset.UnixEpoch + TimeSpan.FromDays(20_000)),
        Trace = _notes,
        Settings = new() { SkipAcl = true },
    };

    private static MemoryDisk[] Disks(int members) => [.. Enumerable.Range(0, members).Select(static _ => new MemoryDisk())];

    private static RawSession Connect(MemoryMember member) => new(new ConnectionStream(member.Connect()), Timeout);

    private static void Create(RawSession client, string path, int mode = 0) => client.Ask(OpCode.Create, writer =>
    {
        RawSession.Path(writer, path);
        writer.Buffer("x"u8);
        ForeignFiles.Acl(writer, "world");
        writer.Int(mode);
    });
}
