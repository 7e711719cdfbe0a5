using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Trees;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests a cluster that was moved or cloned, so that the member addresses stored on its disks differ from the server lines in its
/// configuration. The original host names are member-N, and the new ones are clone-N.
/// </summary>
public sealed class ForeignListTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _contactedOriginals = [];

    public static MatrixTheoryData<int, bool, bool> Clusters => new([0, 1], [false, true], [false, true]);

    /// <summary>
    /// Only the voters are cloned, not the observer. The third clone starts late, so it still advertises the original cluster's addresses
    /// to its peers.
    /// </summary>
    [Theory, MemberData(nameof(Clusters))]
    public void Members_of_a_cloned_cluster_never_contact_the_original_cluster(int observers, bool isReconfigured, bool hasWildcard)
    {
        var world = Clone(observers, isReconfigured, hasWildcard);
        Start(world, 1, 2);
        world.Elect(1);
        world.Run(AWhile);
        Stop(world, 1, 2);
        Start(world, 2, 3);
        world[3].Step(InputKind.PeerConnected, 2, default);
        world.Run(AWhile);
        Start(world, 1);
        world.Run(AWhile);
        Assert.All(world.All.Take(3), static clone => Assert.Equal(ServerState.Serving, clone.Server.State));
        Assert.Empty(_contactedOriginals);
    }

    [Theory, MemberData(nameof(Clusters))]
    public void The_leader_of_a_cloned_cluster_replaces_all_original_member_addresses(int observers, bool isReconfigured, bool hasWildcard)
    {
        var world = Clone(observers, isReconfigured, hasWildcard);
        Start(world, 1, 2, 3);
        world.Elect(1);
        world.Run(AWhile);
        string[] expected = ["clone-1", "clone-2", "clone-3", .. Enumerable.Repeat("", observers)];
        Assert.All(world.All.Take(3), clone =>
        {
            Assert.Equal(expected, ListedHosts(clone));
            Assert.Equal((false, false), (clone.Server.MemberList!.IsForeign, clone.Server.MemberList.IsReconfigured));
            Assert.Contains("server.3=clone-3", Config(clone), StringComparison.Ordinal);
            Assert.DoesNotContain("member-", Config(clone), StringComparison.Ordinal);
        });
    }

    [Fact]
    public void A_changed_server_line_takes_a_zxid_while_a_session_exists_and_later_lines_still_count()
    {
        var world = new ServerWorld(3, 0, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        world.Connect("watcher", 2);
        foreach (var host in new[] { "moved-3", "moved-again-3" })
        {
            SetLines(world, "member-1", "member-2", host);
            Stop(world, 1, 2, 3);
            Start(world, 1, 2, 3);
            world.Elect(1);

            Assert.All(world.All, member =>
            {
                var machine = member.Server.Machine;
                Assert.Contains($"server.3={host}:", Config(member), StringComparison.Ordinal);
                Assert.Equal(new Zxid(member.Server.Term, 1), machine.Tree.StatOf(machine.Tree.Find(SystemNodes.Config)).Mzxid);
                Assert.False(member.Server.MemberList!.IsReconfigured);
            });
        }
    }

    [Fact]
    public void The_member_list_is_updated_when_members_restart_with_each_others_addresses()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        SetLines(world, "member-2", "member-3", "member-1");
        Start(world, 1, 2, 3);
        world.Elect(1);
        world.Run(AWhile);
        Assert.All(world.All, static member => Assert.Equal(["member-2", "member-3", "member-1"], ListedHosts(member)));
    }

    /// <summary>
    /// After the move back, the oldest member list in the log matches the configuration again. That must not make the members trust the
    /// newer list, which holds the addresses that they have just left.
    /// </summary>
    [Fact]
    public void A_cluster_moved_back_to_its_original_addresses_never_contacts_the_interim_ones()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        Start(world, 1, 2);
        world.Elect(1);
        Reconfigure(world, "server.1=clone-1:2888:3888;2181");
        Stop(world, 1, 2);
        SetLines(world, "member-1", "member-2", "member-3");
        foreach (var member in world.All)
            member.Stepped = () => Assert.DoesNotContain(Hosts(member), static host => host.StartsWith("clone", StringComparison.Ordinal));
        Start(world, 1, 2, 3);
        world.Elect(1);
        world.Run(AWhile);
        Assert.All(world.All, static member => Assert.Equal(["member-1", "member-2", "member-3"], ListedHosts(member)));
    }

    [Fact]
    public void Addresses_set_by_reconfig_are_kept_if_at_least_one_matches_the_configuration_file()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        SetLines(world, "member-1", "outdated-2", "outdated-3");
        Start(world, 1, 2, 3);
        world.Elect(2);
        world.Run(AWhile);
        Assert.All(world.All, static member => Assert.Equal(["member-1", "member-2", "member-3"], Hosts(member)));
    }

    [Fact]
    public void Members_without_an_address_do_not_block_a_reconfig()
    {
        var world = Clone(observers: 3, isReconfigured: true);
        world[3].Disk = new();
        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, "server.3=");
        Reconfigure(world, joining: null, leaving: "4");
        Reconfigure(world, "server.5=clone-5:2888:3888:observer;2181");
        Assert.Equal(["clone-1", "clone-2", "clone-3", "clone-5", ""], ListedHosts(world[3]));
    }

    [Fact]
    public void A_missing_member_address_is_taken_from_the_members_file_without_undoing_a_reconfig()
    {
        var world = Clone(observers: 1, isReconfigured: true);
        foreach (var clone in world.All)
            clone.Settings = clone.Settings with { Autopilot = true, MembersFile = "/etc/members" };
        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, "server.3=elsewhere:2888:3888;2181");
        var version = world[1].Server.Machine.ConfigVersion;

        var wanted = new Membership([.. world[1].Server.Membership.Voters], [new(new(4), "clone-4:2888")]);
        world[1].Step(InputKind.Operator, (ulong)OperatorRequest.WantMembers, wanted.Encode());
        world.Run(AWhile);
        Assert.Equal(["clone-1", "clone-2", "elsewhere", "clone-4"], Hosts(world[2]));
        Assert.True(world[2].Server.Machine.ConfigVersion > version);
    }

    [Fact]
    public void A_cloned_member_never_learns_its_originals_address_from_a_peer()
    {
        var world = Clone(observers: 0, isReconfigured: true, hasWildcard: true);
        world[2].Settings = world[2].Settings with { Ensemble = [.. world[2].Settings.Ensemble.Skip(1)] };
        Start(world, 1, 2, 3);
        world.Elect(1);
        world.Run(AWhile);
        Assert.Equal(["clone-1", "clone-2", "clone-3"], ListedHosts(world[1]));
    }

    [Fact]
    public void A_leader_that_removes_itself_keeps_the_addresses_of_the_remaining_members()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        SetLines(world, "member-1", "member-2", "member-3");
        world[1].Settings = world[1].Settings with { Ensemble = [world[1].Settings.Ensemble[0]] };
        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, joining: null, leaving: "1");
        Assert.Equal(["member-2", "member-3"], ListedHosts(world[2]));
    }

    [Theory]
    [InlineData(0, false), InlineData(0, true), InlineData(1, false), InlineData(1, true)]
    public void A_wiped_member_of_a_cloned_cluster_does_not_contact_the_original_cluster(int observers, bool isReconfigured)
    {
        var world = Clone(observers, isReconfigured);
        world[3].Disk = new();
        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, "server.3=");
        Assert.Equal(ServerState.Serving, world[3].Server.State);
        Assert.Empty(_contactedOriginals);
    }

    [Fact]
    public void A_server_added_to_a_cloned_cluster_does_not_contact_the_original_cluster()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        Start(world, 1, 2);
        world.Elect(1);
        Reconfigure(world, joining: null, leaving: "3");
        world[3].Disk = new();
        Start(world, 3);
        Reconfigure(world, "server.3=clone-3:2888:3888;2181");
        Assert.Equal(ServerState.Serving, world[3].Server.State);
        Stop(world, 1, 2, 3);
        Start(world, 3);
        world.Run(AWhile);
        Assert.Empty(_contactedOriginals);
    }

    [Fact]
    public void A_voter_not_listed_in_its_own_configuration_uses_the_member_addresses_stored_on_disk()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        world[1].Settings = world[1].Settings with { IsOwnLineStored = true };
        Start(world, 1);
        Assert.Contains("member-2", Hosts(world[1]));
    }

    [Fact]
    public void A_running_member_follows_reconfigs_that_replace_every_configured_address()
    {
        var world = Original(observers: 0);
        for (var id = 1; id <= 3; id++)
            Reconfigure(world, $"server.{id}=new-{id}:2888:3888;2181");
        Assert.All(world.All, static member => Assert.Equal(["new-1", "new-2", "new-3"], Hosts(member)));
    }

    [Theory]
    [InlineData("a:2888:3888", "A.:2888:3999", true), InlineData("[::1]:2888:3888", "[::1]:2888", true)]
    [InlineData("a:2888:3888", "a:2889:3888", false), InlineData("[::1]:2888", "[::2]:2888", false), InlineData("", "", false)]
    public void Clone_detection_compares_addresses_by_host_and_peer_port_only(string line, string listed, bool isSame)
    {
        var settings = new Settings { Ensemble = [new(new(1), line)] };
        Assert.Equal(!isSame, ForeignListRule.IsForeign(settings, [new(new(1), listed), new(new(2), "b:2888")]));
    }

    private static ServerWorld Original(int observers)
    {
        var world = new ServerWorld(3, observers, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        return world;
    }

    /// <summary>Returns a stopped cluster whose voters are configured with the clone-N addresses.</summary>
    private ServerWorld Clone(int observers, bool isReconfigured, bool hasWildcard = false)
    {
        var world = Original(observers);
        if (isReconfigured)
            Reconfigure(world, ReconfigHelpers.Line(3));
        Stop(world, [.. Enumerable.Range(1, 3 + observers)]);
        foreach (var clone in world.All.Take(3))
        {
            var lines = Enumerable.Range(1, 3).Select(static id => new EnsembleMember(new((byte)id), $"clone-{id}:2888")).ToArray();
            if (hasWildcard)
                lines[clone.Id.Value - 1] = new(clone.Id, "");
            clone.Settings = clone.Settings with { Ensemble = lines };
            clone.Stepped = () => _contactedOriginals.UnionWith(
                from server in clone.Server.Contacts
                where server.Id != clone.Id && server.PeerAddress.StartsWith("member-", StringComparison.Ordinal)
                select $"{clone.Id} to {server.PeerAddress}");
        }
        return world;
    }

    /// <summary>
    /// Configures every member with the same server lines: the first given host for server 1, the second for server 2, and so on.
    /// </summary>
    private static void SetLines(ServerWorld world, params string[] hosts)
    {
        EnsembleMember[] lines = [.. hosts.Select(static (host, i) => new EnsembleMember(new((byte)(i + 1)), $"{host}:2888"))];
        foreach (var member in world.All)
            member.Settings = member.Settings with { Ensemble = lines };
    }

    private static void Reconfigure(ServerWorld world, string? joining, string? leaving = null)
    {
        var before = world[1].Server.Machine.ConfigVersion;
        var name = $"operator {before}";
        world.Connect(name, 1, isOperator: true);
        world.Client(name).Reconfig(joining, leaving);
        world.Run(AWhile);
        Assert.NotEqual(before, world[1].Server.Machine.ConfigVersion);
    }

    private static void Start(ServerWorld world, params int[] ids)
    {
        Array.ForEach(ids, world.Restart);
        world.Settle();
    }

    private static void Stop(ServerWorld world, params int[] ids) => Array.ForEach(ids, id => world.End(id, keeps: null));

    private static string[] Hosts(ServerMember member) => [.. member.Server.Contacts.Select(static it => HostName.Of(it.PeerAddress))];

    private static string[] ListedHosts(ServerMember member) =>
        [.. member.Server.Membership.Members.Select(static it => HostName.Of(it.PeerAddress))];

    private static string Config(ServerMember member)
    {
        var tree = member.Server.Machine.Tree;
        return Encoding.UTF8.GetString(tree.DataOf(tree.Find(SystemNodes.Config), out _));
    }
}
