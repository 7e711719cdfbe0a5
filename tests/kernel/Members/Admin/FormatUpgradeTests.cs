using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the operator request that commits a cluster to a new format version. Each test starts with three voters and an observer that were
/// bootstrapped with the old release and now run the new one.
/// </summary>
public class FormatUpgradeTests
{
    private const uint Old = FormatVersion.Newest, New = FormatVersion.ForTests;
    private const int Observer = 4;

    private static readonly TimeSpan While = TimeSpan.FromSeconds(3);

    private readonly List<string> _output = [];
    private readonly ServerWorld _world;

    public FormatUpgradeTests()
    {
        var settings = new Settings { NewestFormat = Old, SnapshotEveryEntries = 5, SnapshotsKept = 1, SegmentBytes = 4096 };
        var limits = new Limits { LogRingBytes = 8 << 20, LogRingEntries = 1 << 12 };
        _world = new(3, 1, settings, limits, (id, text) => _output.Add($"{id} {text}"), _output.Add);
        RestartAll();
    }

    [Theory]
    [InlineData(1), InlineData(2), InlineData(Observer)]
    public void The_format_version_changes_only_when_an_upgrade_is_committed_and_is_then_durable(int through)
    {
        Write(through, 10);
        Assert.Equal([Old, Old, Old, Old], Formats());
        Assert.Empty(Ask(through).UpgradeObstacles);
        Commit(through);
        _world.Settle();
        Assert.Equal([New, New, New, New], Formats());
        Assert.All(Ask(through).Members, static member => Assert.Equal(New, member.State!.Format));
        Commit(through);
        Assert.Equal(0, _world[through].Disk.Waiting);
        Write(through, 10);
        RestartAll();
        Assert.Equal([New, New, New, New], Formats());
        Assert.All(_world.All, static member => Assert.Equal(New, member.Server.Identity.Format));
    }

    [Theory]
    [InlineData(3), InlineData(Observer)]
    public void A_format_upgrade_is_rejected_unless_every_member_is_healthy_and_supports_it(int id)
    {
        Restart(id, Old);
        AssertRefused(1, $"Member {id} supports only format version {Old}.");
        AssertRefused(id, $"Member {id} supports only format version {Old}.");
        Restart(id, New);
        AssertRefused(1, $"Member {id} has no leader");
        _world.Run(While);
        _world.Cut(id, 1);
        AssertRefused(1, $"Member {id} did not respond.");
        _world.Heal();
        _world.End(id, keeps: null);
        AssertRefused(1, $"Member {id} is not connected.");
        Wipe(id);
        Restart(id, New);
        _world.Run(While);
        AssertRefused(1, $"Member {id} has a different data directory.");
        AssertRefused(id, $"Server {id} is not a member");
    }

    [Fact]
    public void A_member_that_missed_a_membership_change_cannot_commit_a_format_upgrade()
    {
        _world.Connect("operator", 1, isOperator: true);
        _world.Cut(1, 3);
        _world.Client("operator").Reconfig(joining: null, leaving: $"{Observer}");
        _world.Settle();
        AssertRefused(3, "Member 2 has a different member list.");
    }

    [Fact]
    public void A_format_upgrade_ignores_the_version_that_a_member_reported_before_it_restarted()
    {
        Ask(1);
        Restart(3, Old);
        Commit(1);
        _world.Settle();
        Assert.DoesNotContain(New, Formats());
    }

    [Fact]
    public void A_member_downgraded_during_a_format_upgrade_gets_no_entries_until_it_runs_the_new_release()
    {
        Ask(1);
        Commit(1);
        Restart(3, Old);
        var end = _world[3].Server.LogEnd;
        Write(2, 10);
        _world.Run(While);
        Assert.Equal([New, New, Old, New], Formats());
        Assert.Equal((end, ServerState.Looking), (_world[3].Server.LogEnd, _world[3].Server.State));
        Assert.Equal([false, false, true, false], Ask(1).Members.Select(static member => member.SendsOlderFormat));
        Restart(3, New);
        _world.Run(While);
        Write(3, 1);
        Assert.Equal([New, New, New, New], Formats());
    }

    [Fact]
    public void A_majority_downgraded_during_a_format_upgrade_keeps_serving_and_adopts_the_format_once_upgraded()
    {
        Ask(1);
        Commit(1);
        _world.End(3, keeps: null);
        Restart(2, Old);
        Restart(3, Old);
        _world.Run(While);
        Write(2, 10);
        Assert.Equal([New, Old, Old, New], Formats());
        RestartAll(leader: 2);
        Write(1, 1);
        Assert.Equal([New, New, New, New], Formats());
        Assert.Equal(_world[2].Server.Machine.Digest, _world[1].Server.Machine.Digest);
    }

    [Theory]
    [InlineData(1), InlineData(2)]
    public void A_member_persists_a_new_format_version_before_it_reports_the_version_or_writes_entries(int id)
    {
        _world.Connect("client", 1);
        Ask(1);
        var member = _world[id];
        member.IsDiskSlow = true;
        Commit(1);
        _world.Client("client").Create("/a", "x");
        _world.Run(_world.Settings.HeartbeatInterval);
        // Persisting the version takes four disk requests: a write and a flush for each of the superblock's two copies.
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal(Old, member.Server.ReportEnsemble().Format);
            Effect request;
            do
                request = member.FinishDisk();
            while (request.Place.File.Kind == DiskFileKind.Snapshot);
            Assert.Equal(DiskFileKind.Superblock, request.Place.File.Kind);
        }
        Assert.Equal(New, member.Server.ReportEnsemble().Format);
        member.IsDiskSlow = false;
        _world.End(3, keeps: null);
        Write(1, 1);
    }

    [Theory]
    [InlineData(Old), InlineData(New)]
    public void A_member_with_a_replaced_disk_adopts_the_clusters_format_version(uint format)
    {
        Ask(1);
        if (format == New)
            Commit(1);
        Write(1, 100);
        RestartAll();
        _world.End(3, keeps: null);
        Wipe(3);
        Restart(3, New);
        _world.Run(While);
        _world.Connect("operator", 1, isOperator: true);
        _world.Client("operator").Reconfig(joining: "server.3=", leaving: null);
        _world.Run(2 * While);
        Assert.Contains(_output, static line => line.StartsWith("3 logs: Installed a snapshot", StringComparison.Ordinal));
        Assert.Equal([format, format, format, format], Formats());
    }

    [Theory]
    [InlineData(Old), InlineData(New)]
    public void A_new_cluster_uses_the_newest_format_version_that_all_members_support(uint format)
    {
        for (var id = 1; id <= Observer; id++)
        {
            _world.End(id, keeps: null);
            Wipe(id);
        }
        for (var id = 1; id <= Observer; id++)
            Restart(id, id == Observer ? format : New);
        _world.Run(While);
        Write(Observer, 1);
        Assert.Equal([format, format, format, format], Formats());
    }

    [Theory]
    [InlineData(1, New), InlineData(0, New + 1), InlineData(0, FormatVersion.First - 1)]
    public void A_frame_from_another_cluster_or_in_an_unknown_format_triggers_no_upgrade(ulong otherEnsemble, uint format)
    {
        var (effects, sender) = (new Effects(), _world[2].Server.Identity);
        var frame = PeerCodec.Write(effects, PeerKind.StateQuery, new(sender.Ensemble + otherEnsemble, sender.DiskId, format), default, []);
        _world[1].Step(InputKind.PeerFrame, 2, effects.Arena[frame]);
        _world.Settle();
        Assert.Equal([Old, Old, Old, Old], Formats());
    }

    private void AssertRefused(int through, string reason)
    {
        Assert.Contains(Ask(through).UpgradeObstacles, obstacle => obstacle.StartsWith(reason, StringComparison.Ordinal));
        Commit(through);
        _world.Settle();
        Assert.DoesNotContain(New, Formats());
    }

    private EnsembleReport Ask(int id)
    {
        _world[id].Step(InputKind.Operator, (ulong)OperatorRequest.AskMembers, []);
        _world.Settle();
        return _world[id].Server.ReportEnsemble();
    }

    private void Commit(int id) => _world[id].Step(InputKind.Operator, (ulong)OperatorRequest.CommitUpgrade, []);

    /// <summary>Returns the format version in each member's superblock, as an older release would read it.</summary>
    private uint[] Formats() => [.. _world.All.Select(static member => SealedBlock.VersionOf(member.Disk[DiskFileKind.Superblock]))];

    private void Write(int through, int count)
    {
        var name = $"c{_output.Count}";
        _world.Connect(name, through);
        for (var i = 0; i < count; i++)
        {
            _world.Client(name).Create($"/{name}-{i}", "x");
            _world.Settle();
        }
        Assert.Contains(_output, line => line.StartsWith($"{name} <- create /{name}-{count - 1} Ok", StringComparison.Ordinal));
    }

    private void Wipe(int id)
    {
        foreach (var (kind, number) in _world[id].Disk.Files)
            _world[id].Disk.Remove(kind, number);
    }

    private void Restart(int id, uint release)
    {
        _world.End(id, keeps: null);
        _world[id].NewestFormat = release;
        _world.Restart(id);
        _world.Settle();
    }

    /// <summary>Cuts the power of all members, restarts them with the new release, and elects the given leader.</summary>
    private void RestartAll(int leader = 1)
    {
        for (var id = 1; id <= Observer; id++)
            _world.End(id, keeps: static () => false);
        for (var id = 1; id <= Observer; id++)
            Restart(id, New);
        _world.Elect(leader);
    }
}
