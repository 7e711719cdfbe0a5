using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the conditions under which the autopilot readmits a member that lost its disk, or changes the membership to match the members
/// file. A new disk must be stable for ten seconds, which leaves time to disturb it. Member 1 is the initial leader.
/// </summary>
public sealed class AutopilotTests
{
    private readonly List<string> _output = [];
    private ServerWorld _world = null!;
    private byte[] _atAddress = [1, 2, 3, 4, 5];

    private Server Leader => _world.All.Single(static member => member.IsUp && member.Server.Leads).Server;

    [Fact]
    public void Autopilot_readmits_a_wiped_member_only_once_it_has_stayed_up()
    {
        Start(3);
        Wipe(3);
        Run(9);
        Restart(3);
        Run(9);
        Assert.False(Serves(3));
        Run(5);
        Assert.True(Serves(3));
        Assert.Equal(1, Leader.Admin.ReplacedDisks);
    }

    [Fact]
    public void Autopilot_readmits_a_member_wiped_a_second_time_and_reports_the_repetition_even_across_restarts()
    {
        Start(3);
        Wipe(3);
        Run(15);
        Wipe(3);
        Restart(1);
        Restart(2);
        Run(20);
        Assert.True(Serves(3));
        Assert.Single(_output, static line => line.Contains("Member 3 lost its data again", StringComparison.Ordinal));
        Assert.Equal(2, Leader.Admin.ReplacedDisks);
    }

    [Fact]
    public void Autopilot_readmits_a_wiped_server_only_if_it_runs_at_the_members_address()
    {
        Start(3);
        _atAddress = [1, 2];
        Wipe(3);
        Run(30);
        Assert.Equal(0, Leader.Admin.ReplacedDisks);
    }

    [Fact]
    public void Autopilot_does_not_readmit_a_wiped_member_while_a_peer_is_connected_to_its_old_incarnation()
    {
        Start(3);
        _world.End(3, keeps: static () => true);
        _world[3].Disk = new();
        _world[3].Start();
        _world[1].Step(InputKind.PeerDisconnected, 3, default);
        _world[1].Step(InputKind.PeerConnected, 3, default);
        _world[3].Step(InputKind.PeerConnected, 1, default);
        Run(30);
        _world[2].Step(InputKind.PeerDisconnected, 3, default);
        Run(9);
        Assert.Equal(0, Leader.Admin.ReplacedDisks);
        Run(6);
        Assert.True(Serves(3));
    }

    [Theory]
    [InlineData(5, true), InlineData(3, false)]
    public void Autopilot_readmits_two_wiped_members_only_if_the_intact_members_are_a_majority(int members, bool areReplaced)
    {
        Start(members);
        Wipe(2);
        Wipe(3);
        Run(30);
        Assert.All([1, 2, 3], id => Assert.Equal(areReplaced, Serves(id)));
    }

    [Fact]
    public void Autopilot_removes_a_dead_member_only_when_a_majority_omit_it_from_their_members_file()
    {
        Start(5);
        _world.End(5, keeps: null);
        Want([1, 2, 3, 4], at: [1, 2]);
        AssertMembers("1 2 3 4 5");
        var version = Leader.Machine.ConfigVersion;
        Want([], at: [1]);
        Want([1, 2, 3, 4], at: [3, 4]);
        AssertMembers("1 2 3 4");
        Assert.True(Leader.Machine.ConfigVersion > version);
    }

    [Fact]
    public void Autopilot_removes_no_member_while_the_remaining_voters_disagree_or_a_replacement_has_not_joined()
    {
        Start(3);
        Want([1], at: [2, 3]);
        AssertMembers("1 2 3");
        Want([1, 4, 5], at: [1, 2, 3]);
        AssertMembers("1 2 3");
        Want([1], at: [1, 2]);
        AssertMembers("1");
    }

    [Fact]
    public void A_joining_server_takes_the_address_of_another_joining_server_from_its_updated_members_file()
    {
        Start(5);
        Want([1, 2, 3], at: [1, 2, 3, 4, 5]);
        AssertMembers("1 2 3");
        var corrected = new Membership([.. Leader.Membership.Members, new(new(4), "member-4:2888"), new(new(5), "corrected:2888")], []);
        _world[4].Step(InputKind.Operator, (ulong)OperatorRequest.WantMembers, corrected.Encode());
        Assert.Equal("corrected:2888", _world[4].Server.Contacts.First(static server => server.Id.Value == 5).PeerAddress);
    }

    [Fact]
    public void A_server_without_data_contacts_the_servers_added_to_its_members_file()
    {
        Start(1);
        var joiner = StartUnlinkedJoiner();
        Want([1, 2], at: [2]);
        Assert.Contains(joiner.Contacts, static server => server.PeerAddress == "member-1:2888");

        // The member list that the joining server now receives has no address in common with its initial configuration, so it treats the
        // list as another cluster's. It must still keep member 1 as a contact.
        _world.Link(2);
        AssertMembers("1");
        Assert.True(joiner.MemberList!.IsForeign);
        Assert.Contains(joiner.Contacts, static server => server.PeerAddress == "member-1:2888");
    }

    [Fact]
    public void No_voter_is_removed_if_the_new_majority_needs_a_voter_whose_disk_hangs()
    {
        Start(3);
        _world[2].IsDiskSlow = true;
        Want([1, 2], at: [1, 2, 3]);
        AssertMembers("1 2 3");
        _world[2].IsDiskSlow = false;
        AssertMembers("1 2");
    }

    [Fact]
    public void Autopilot_proposes_no_membership_change_after_the_operator_has_stopped_writes()
    {
        Start(3);
        _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.StopWrites, default);
        Run(1);
        var end = Leader.LogEnd;
        Want([1, 2], at: [1, 2, 3]);
        AssertMembers("1 2 3");
        Assert.Equal(end, Leader.LogEnd);
    }

    [Fact]
    public void The_leader_removes_itself_only_if_the_others_can_elect_a_successor()
    {
        Start(3);
        SetLink(InputKind.PeerDisconnected);
        Want([2, 3], at: [1, 2, 3]);
        AssertMembers("1 2 3");
        SetLink(InputKind.PeerConnected);
        AssertMembers("2 3");

        void SetLink(InputKind state)
        {
            _world[2].Step(state, 3, default);
            _world[3].Step(state, 2, default);
        }
    }

    [Fact]
    public void Autopilot_removes_a_voter_only_after_its_replacement_has_become_a_voter()
    {
        Start(3, observers: 1);
        _world[4].IsDiskSlow = true;
        Want([1, 2, 4], at: [1, 2, 3, 4]);
        AssertMembers("1 2 3 (4)");
        Assert.Equal(2, Leader.Admin.PendingMembers);
        _world[4].IsDiskSlow = false;
        AssertMembers("1 2 4");
        Assert.Equal(0, Leader.Admin.PendingMembers);
    }

    [Fact]
    public void Observers_are_promoted_before_voters_are_demoted()
    {
        Start(3, observers: 2);
        Want([3, 4, 5], at: [1, 2, 3, 4, 5], observers: [1, 2]);
        AssertMembers("3 4 5 (1) (2)");
        Assert.Single(_output, static line => line.Contains("from 1 2 3 4 5 to 3 4 5 (1) (2)", StringComparison.Ordinal));
    }

    [Fact]
    public void Autopilot_logs_an_address_change_in_the_members_file_once_but_does_not_apply_it()
    {
        Start(3);
        Want([1, 2, 3], at: [1, 2, 3], moved: 3);
        AssertMembers("1 2 3");
        Assert.Equal("member-3:2888", Leader.Membership.Find(new(3))!.PeerAddress);
        Assert.Equal(1, Leader.Admin.PendingMembers);
        Assert.Single(_output, static line => line.Contains("/etc/members: its addresses for member 3", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("server.3=member-3:2888:3888:observer;2181", null, true)]
    [InlineData(null, "3", true), InlineData("server.4=member-4:2888:3888;2181", null, true)]
    [InlineData("server.3=member-3:2999:3888;2181", null, false), InlineData("server.3=", null, false)]
    public void With_a_members_file_reconfig_cannot_change_members_or_roles(string? joining, string? leaving, bool isRefused)
    {
        Start(3);
        _world.Connect("operator", 2, isOperator: true);
        _world.Client("operator").Reconfig(joining, leaving);
        Run(1);
        var reply = Assert.Single(_output, static line => line.StartsWith("operator <- reconfig", StringComparison.Ordinal));
        Assert.Contains(isRefused ? " ReconfigDisabled" : " Ok", reply, StringComparison.Ordinal);
        Assert.Equal(isRefused, _output.Exists(static line => line.Contains("/etc/members", StringComparison.Ordinal)));
    }

    [Fact]
    public void Autopilot_restarts_the_stability_period_of_a_wiped_member_that_was_silent()
    {
        Start(3);
        Wipe(3);
        Run(5);
        _world.Isolate(3);
        Run(10);
        _world.Heal();
        Run(9);
        Assert.Equal(0, Leader.Admin.ReplacedDisks);
        Run(6);
        Assert.True(Serves(3));
    }

    [Fact]
    public void The_leader_does_not_remove_itself_while_its_only_possible_successor_has_a_hung_disk()
    {
        Start(4);
        _world[3].Step(InputKind.PeerDisconnected, 4, default);
        _world[4].Step(InputKind.PeerDisconnected, 3, default);
        _world[2].IsDiskSlow = true;
        Want([2, 3, 4], at: [1, 2, 3, 4]);
        AssertMembers("1 2 3 4");
        _world[2].IsDiskSlow = false;
        AssertMembers("2 3 4");
    }

    [Fact]
    public void Autopilot_does_not_announce_a_planned_change_that_it_cannot_propose()
    {
        Start(3);
        Run(1);
        var end = Leader.LogEnd;
        _world[2].IsDiskSlow = true;   // the plan waits until member 2 has flushed the barrier entry
        Want([1, 2], at: [1, 2, 3]);
        for (var step = 0; step < 1000 && Leader.LogEnd == end; step++)
            _world.Run(TimeSpan.FromMilliseconds(10));
        Assert.NotEqual(end, Leader.LogEnd);

        _world[1].Step(InputKind.Operator, (ulong)OperatorRequest.StopWrites, default);
        _world.Settle();
        _world[2].IsDiskSlow = false;
        AssertMembers("1 2 3");
        Assert.DoesNotContain(_output, static line => line.Contains("Autopilot is changing", StringComparison.Ordinal));
    }

    private void Start(int members, int observers = 0)
    {
        var settings = new Settings { Autopilot = true, MembersFile = "/etc/members", NewDiskStableTime = TimeSpan.FromSeconds(10) };
        _world = new(members, observers, settings, new(), (_, text) => _output.Add(text), _output.Add);
        _world.Elect(1);
    }

    /// <summary>Starts server 2 with an empty disk and a configuration that lists only itself.</summary>
    private Server StartUnlinkedJoiner()
    {
        var own = new EnsembleMember(new(2), "member-2:2888");
        _world.Replace(new(_world, _world.Settings with { Id = own.Id, Ensemble = [own], MayFoundEnsemble = false }));
        _world[2].Start();
        _world.Settle();
        return _world[2].Server;
    }

    private void Run(int seconds)
    {
        for (var second = 0; second < seconds; second++)
        {
            foreach (var member in _world.All)
                member.Step(InputKind.Operator, (ulong)OperatorRequest.ConfirmAddresses, _atAddress);
            _world.Run(TimeSpan.FromSeconds(1));
        }
    }

    private void Want(byte[] ids, int[] at, byte[]? observers = null, byte moved = 0)
    {
        var wanted = new Membership(Array.ConvertAll(ids, LineOf), Array.ConvertAll(observers ?? [], LineOf));
        foreach (var id in at)
            _world[id].Step(InputKind.Operator, (ulong)OperatorRequest.WantMembers, wanted.Encode());

        Member LineOf(byte id) => new(new(id), id == moved ? "elsewhere:2888" : $"member-{id}:2888");
    }

    private void AssertMembers(string expected)
    {
        Run(20);
        Assert.Equal(expected, Leader.Membership.ToString());
    }

    private void Wipe(int id)
    {
        _world.End(id, keeps: null);
        _world[id].Disk = new();
        _world.Restart(id);
    }

    private void Restart(int id)
    {
        _world.End(id, keeps: null);
        _world.Restart(id);
    }

    private bool Serves(int id) => _world[id].Server.State is ServerState.Serving;
}
