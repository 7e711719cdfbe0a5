using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests what happens when the leader cannot apply entries, because applying has to wait for a snapshot whose disk writes hang. Member 3 is
/// the leader and has the highest election priority.
/// </summary>
public class StalledLeaderTests
{
    private const int Ephemerals = 40;

    private static readonly DiskFileKind[] DataDir = [DiskFileKind.Snapshot, DiskFileKind.Superblock];

    private readonly List<string> _replies = [];
    private Zones _zones = null!;

    private ServerWorld World => _zones.World;

    [Theory]
    [InlineData(3, new int[0]), InlineData(5, new[] { 1 })]
    public void A_leader_that_cannot_apply_entries_hands_over_leadership_until_its_disk_recovers(int members, int[] alsoHung)
    {
        Start(members);
        Stall([3, .. alsoHung]);
        Assert.InRange(_zones.Until(() => _zones.Leader is not (0 or 3)).TotalSeconds, 1, 2.5);
        Assert.Equal(1, _zones.Transfers);
        _zones.Run(30 * Second);
        Assert.Contains(_replies, static reply => reply.StartsWith("writer <- set", StringComparison.Ordinal));
        Assert.Equal(1, _zones.Transfers);

        Resume(3);
        _zones.Until(() => _zones.Leader == 3);
    }

    [Fact]
    public void A_member_that_cannot_apply_entries_is_not_elected_even_if_it_can_persist_its_vote()
    {
        Start(members: 3);
        Stall([3], DiskFileKind.Snapshot);
        _zones.Until(() => _zones.Leader is 1 or 2);
        World[_zones.Leader].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [3]);
        _zones.Run(2 * Second);
        World[3].Ahead += 5 * Second;   // make member 3's election timeout fire first
        World.End(_zones.Leader, keeps: null);
        _zones.Run(10 * Second);
        Assert.DoesNotContain(3, _zones.Leaders);
    }

    [Theory]
    [InlineData(new[] { 1, 2, 3 }, 0), InlineData(new[] { 2, 3 }, 0), InlineData(new[] { 3 }, 1)]
    public void A_stalled_leader_keeps_leading_and_answering_pings_if_no_majority_is_healthy(int[] hung, int down)
    {
        Start(members: 3);
        if (down != 0)
            World.End(down, keeps: null);
        foreach (var member in hung)
            World[member].HungFiles = DataDir;
        Stall([3]);
        _zones.Run(8 * Second);
        World.Client("idle").Ping();
        _zones.Run(Second);
        Assert.Contains(_replies, static reply => reply.StartsWith("idle <- ping", StringComparison.Ordinal));
        foreach (var member in hung)
        {
            Resume(member);
            _zones.Run(0.3 * Second);
        }
        _zones.Run(3 * Second);
        Assert.Equal((3, 0), (_zones.Leader, _zones.Transfers));
    }

    [Fact]
    public void A_stalled_leader_is_eventually_replaced_even_if_it_cannot_reach_a_healthy_majority()
    {
        Start(members: 3);
        _zones.Fate = static (flight, _) => flight.From.Value + flight.To.Value == 1 + 3 ? null : TimeSpan.Zero;
        Stall([3]);
        Assert.InRange(_zones.Until(() => _zones.Leader is 1 or 2), Raft.SlowDiskTimeout, Raft.SlowDiskTimeout + 3 * Second);
    }

    [Fact]
    public void A_slow_snapshot_that_makes_progress_causes_no_leadership_transfer()
    {
        Start(members: 3);
        World.Connect("owner", 3);
        for (var i = 0; i < Ephemerals; i++)
        {
            World.Client("owner").CreateEphemeral($"/{i}", new('x', 300_000));
            _zones.Run(Second / 2);
        }
        var leader = World[3];
        leader.HungFiles = [DiskFileKind.Snapshot];
        leader.Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, []);
        // Closing the session deletes its ephemerals, so the snapshot in progress must write them all out before the next entry can be
        // applied.
        World.Client("owner").CloseSession();
        World.Client("writer").Set("/a", "y");
        _zones.Run(0.8 * Second);
        var applied = leader.Server.Raft.Applied;
        for (var i = 0; i < 15; i++)
        {
            leader.ResumeHung(requests: 1);
            _zones.Run(0.8 * Second);
        }
        Assert.True(leader.Server.Raft.Applied == applied && applied < leader.Server.Raft.Committed);
        Assert.Equal((3, 0, false), (_zones.Leader, _zones.Transfers, leader.Server.Raft.CannotApply));
    }

    /// <summary>An export waits for one session timeout after the stop, so a later pong would let a lease outlast that wait.</summary>
    [Theory]
    [InlineData(3), InlineData(1)]
    public void A_member_that_cannot_apply_a_committed_StopWrites_sends_no_pong(int stalled)
    {
        Start(3);
        World.Connect("holder", stalled);
        Stall([stalled]);
        Assert.True(GetsPong());

        World[3].Step(InputKind.Operator, (ulong)OperatorRequest.StopWrites, []);
        _zones.Until(() => World[2].Server.WritesAreStopped);
        Assert.False(GetsPong());
        Assert.Equal((3, false), (_zones.Leader, World[stalled].Server.WritesAreStopped));

        bool GetsPong()
        {
            _replies.Clear();
            World.Client("holder").Ping();
            _zones.Run(0.35 * Second);
            return _replies.Exists(static reply => reply.StartsWith("holder <- ping", StringComparison.Ordinal));
        }
    }

    private void Start(int members)
    {
        var priorities = Enumerable.Range(1, members).Select(static id => id == 3 ? 1 : 0);
        _zones = new([.. priorities], limits: new() { SnapshotBytesInFlight = 1, SnapshotOverflowBytes = 1 });
        World.Connect("writer", 2);
        World.Connect("idle", 3);
        World.Client("writer").Create("/a", "x");
        World.Client("writer").Create("/b", "x");
        _zones.Run(Second);
        _zones.Replied = _replies.Add;
    }

    /// <summary>
    /// Stops the given members from applying entries. Hangs their I/O on the given kinds of files (by default snapshots and the
    /// superblock), starts a snapshot, and sends writes that have to wait for that snapshot.
    /// </summary>
    private void Stall(int[] members, params DiskFileKind[] files)
    {
        foreach (var member in members)
        {
            World[member].HungFiles = files.Length > 0 ? files : DataDir;
            World[member].Step(InputKind.Operator, (ulong)OperatorRequest.Snapshot, []);
        }
        foreach (var path in (string[])["/a", "/b", "/a"])
            World.Client("writer").Set(path, "y");
    }

    private void Resume(int member)
    {
        World[member].HungFiles = [];
        World[member].ResumeHung();
    }
}
