using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Clones of a cluster's disks start with lines of their own. The originals are at member-N, and the clones at clone-N.</summary>
public sealed class RelocationTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _contactedOriginals = [];

    public static MatrixTheoryData<int, bool, bool> Clusters => new([0, 1], [false, true], [false, true]);

    /// <summary>The observer has no clone, so its address stays in the list. The third clone is late, and reports the old list.</summary>
    [Theory, MemberData(nameof(Clusters))]
    public void Clones_never_contact_the_originals(int observers, bool isReconfigured, bool hasWildcard)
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

    [Fact]
    public void The_list_counts_again_when_its_last_address_has_been_replaced()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        for (var id = 1; id <= 3; id++)
        {
            Start(world, 1, 2, 3);
            world.Elect(1);
            Reconfigure(world, $"server.{id}=clone-{id}:2888:3888;2181");
            Stop(world, 1, 2, 3);
        }
        Assert.Empty(_contactedOriginals);

        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, "server.3=elsewhere:2888:3888;2181");
        Assert.Equal(["clone-1", "clone-2", "elsewhere"], Hosts(world[2]));
    }

    [Fact]
    public void A_clone_that_is_behind_does_not_pass_on_a_half_replaced_list()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        Start(world, 1, 2, 3);
        world.Elect(1);
        Reconfigure(world, "server.1=clone-1:2888:3888;2181");
        Stop(world, 3);
        Reconfigure(world, "server.2=clone-2:2888:3888;2181,server.3=clone-3:2888:3888;2181");
        Stop(world, 1);
        world.Run(AWhile);
        Start(world, 3);
        world.Run(AWhile);
        Assert.Empty(_contactedOriginals);
    }

    [Theory]
    [InlineData(0, false), InlineData(0, true), InlineData(1, false), InlineData(1, true)]
    public void A_new_disk_among_clones_does_not_contact_the_addresses_in_their_log(int observers, bool isReconfigured)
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
    public void A_server_that_is_added_to_clones_does_not_contact_the_originals()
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

    [Theory]
    [InlineData("clone-1 clone-2 corrected-3"), InlineData("clone-1 corrected-3"), InlineData("clone-2 corrected-3")]
    public void A_relocated_server_contacts_an_address_that_is_corrected_in_its_members_file(string hosts)
    {
        var world = CloneAndRewriteMembersFile(hosts);
        Assert.Equal(["clone-1", "clone-2", "clone-3", "corrected-3"], Hosts(world[1]));
    }

    [Theory]
    [InlineData("member-1 member-2 member-3"), InlineData("member-2 member-3"), InlineData("member-1")]
    public void Clones_that_get_the_original_members_file_do_not_contact_the_originals(string hosts)
    {
        CloneAndRewriteMembersFile(hosts);
        Assert.Empty(_contactedOriginals);
    }

    [Fact]
    public void A_clone_takes_no_corrections_from_a_members_file_that_lists_it_at_another_address()
    {
        var world = CloneAndRewriteMembersFile("member-1 member-2 clone-3");
        Assert.Equal(["clone-1", "clone-2", "clone-3"], Hosts(world[1]));
    }

    [Fact]
    public void A_voter_without_its_line_uses_the_stored_addresses()
    {
        var world = Clone(observers: 0, isReconfigured: true);
        world[1].Settings = world[1].Settings with { IsOwnLineStored = true };
        Start(world, 1);
        Assert.Contains("member-2", Hosts(world[1]));
    }

    [Fact]
    public void A_running_member_follows_reconfigs_away_from_all_its_lines()
    {
        var world = Original(observers: 0);
        for (var id = 1; id <= 3; id++)
            Reconfigure(world, $"server.{id}=new-{id}:2888:3888;2181");
        Assert.All(world.All, static member => Assert.Equal(["new-1", "new-2", "new-3"], Hosts(member)));
    }

    [Theory]
    [InlineData("a:2888:3888", "A.:2888:3999", true), InlineData("[::1]:2888:3888", "[::1]:2888", true)]
    [InlineData("a:2888:3888", "a:2889:3888", false), InlineData("[::1]:2888", "[::2]:2888", false), InlineData("", "", false)]
    public void Addresses_are_compared_by_host_and_peer_port(string line, string stored, bool isSame) =>
        Assert.Equal(isSame, Relocation.Names([new(new(1), line)], stored));

    private static ServerWorld Original(int observers)
    {
        var world = new ServerWorld(3, observers, ReconfigHelpers.Settings, new(), static (_, _) => { }, static _ => { });
        world.Elect(1);
        return world;
    }

    /// <summary>Returns a stopped cluster whose voters have the lines of clones.</summary>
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

    /// <param name="hosts">The hosts in the file, separated by spaces. Each ends with its server id.</param>
    private ServerWorld CloneAndRewriteMembersFile(string hosts)
    {
        var world = Clone(observers: 0, isReconfigured: true);
        foreach (var clone in world.All)
            clone.Settings = clone.Settings with { Autopilot = true, MembersFile = "/etc/members" };
        Start(world, 1, 2, 3);
        world.Elect(1);
        var voters = hosts.Split(' ').Select(static host => new Member(new((byte)(host[^1] - '0')), $"{host}:2888"));
        var wanted = new Membership([.. voters], []);
        foreach (var clone in world.All)
            clone.Step(InputKind.Operator, (ulong)OperatorRequest.WantMembers, wanted.Encode());
        world.Run(AWhile);
        return world;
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
}
