using System.Text.RegularExpressions;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a member with a corrupt log is repaired from a peer's snapshot while there is no leader. Voter 1 is down, voter 2 is behind,
/// and voter 3 is corrupt. Observers 4 and 5 have the lost entries, but only in their snapshots.
/// </summary>
public class SnapshotRepairTests
{
    private const string Receiving = "Receiving a snapshot";

    private readonly List<(ServerId Member, string Text)> _notes = [];
    private readonly ServerWorld _world;
    private readonly int _znodes;

    public SnapshotRepairTests()
    {
        var limits = new Limits { FrameBytes = 1024, IdentityBytes = 256, PeerFrameBytes = 8192 };
        _world = new(3, 2, new() { SegmentBytes = 4096, SnapshotsKept = 1 }, limits, (id, text) => _notes.Add((id, text)), static _ => { });
        _world.Elect(1);
        _world.Connect("writer", 1);
        _world.End(2, keeps: null);
        for (var i = 0; i < 40; i++)
        {
            _world.Client("writer").Create($"/entry-{i}", new('x', 500));
            _world.Settle();
        }
        _world[4].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        _world[5].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, default);
        _world.Run(_world.Settings.ElectionTimeout);
        _znodes = _world[1].Server.ZnodeCount;
        foreach (var id in (int[])[1, 3, 4, 5])
            _world.End(id, keeps: null);   // a restart clears the in-memory log, so the observers cannot send entries from it
        _world[3].Rot("/entry-0");
        foreach (var id in (int[])[2, 3, 4, 5])
            _world.Restart(id);
    }

    private int Transfers => _notes.Count(static note => note.Member.Value == 3 && note.Text.Contains(Receiving));

    [Fact]
    public void A_member_repaired_from_a_snapshot_logs_how_many_requests_its_audit_log_may_be_missing()
    {
        _world[3].SeesRequests = true;
        BeginTransfer();
        _world.Run(_world.Settings.ElectionTimeout * 4);
        Assert.Contains(_notes, static note => note.Member.Value == 3 && Regex.IsMatch(note.Text, @"log is missing up to 4\d requests"));
    }

    [Fact]
    public void A_corrupt_member_accepts_a_snapshot_only_from_the_first_of_two_senders()
    {
        var first = _world[BeginTransfer()];
        first.IsDiskSlow = true;   // so that the second sender's chunks arrive mid-transfer
        _world.Run(_world.Settings.ElectionTimeout);
        first.IsDiskSlow = false;
        AssertRepaired();
        Assert.Equal(1, Transfers);
    }

    [Fact]
    public void A_corrupt_member_gets_a_snapshot_from_another_peer_if_the_first_sender_fails()
    {
        _world.End(BeginTransfer(), keeps: static () => false);
        AssertRepaired();
        Assert.Equal(2, Transfers);
    }

    [Fact]
    public void Peers_stop_sending_snapshot_chunks_when_the_corrupt_member_goes_down()
    {
        BeginTransfer();
        Assert.Contains(_notes, IsPortion);
        _world.End(3, keeps: static () => false);
        _world.Run(5 * _world.Settings.ElectionTimeout);
        _notes.Clear();
        _world.Run(5 * _world.Settings.ElectionTimeout);
        Assert.DoesNotContain(_notes, IsPortion);

        static bool IsPortion((ServerId Member, string Text) note) => note.Text.Contains("snapshotchunk");
    }

    [Fact]
    public void A_partly_received_snapshot_is_deleted_once_a_leader_has_repaired_the_log_with_entries()
    {
        BeginTransfer();
        _world.Isolate(4);
        _world.Isolate(5);
        _world.Settle();
        Assert.Contains(_world[3].Disk.Files, static file => file.Kind == DiskFileKind.Snapshot);
        _world.Restart(1);
        _world.Run(8 * _world.Settings.ElectionTimeout);
        Assert.Equal(_znodes, _world[3].Server.ZnodeCount);
        Assert.DoesNotContain(_world[3].Disk.Files, static file => file.Kind == DiskFileKind.Snapshot);
    }

    /// <summary>Delivers the first snapshot chunk to the corrupt member, and returns its sender.</summary>
    private int BeginTransfer()
    {
        _world.Settle();
        _world.Wait(2 * _world.Settings.ElectionTimeout);
        _world.Settle(until: () => Transfers > 0);
        return _notes.Last(static note => note.Text.Contains(Receiving)).Text.Contains("from member 4") ? 4 : 5;
    }

    private void AssertRepaired()
    {
        _world.Run(16 * _world.Settings.ElectionTimeout);
        Assert.True(_world[3].Server.Leads);
        Assert.Equal(_znodes, _world[2].Server.ZnodeCount);
    }
}
