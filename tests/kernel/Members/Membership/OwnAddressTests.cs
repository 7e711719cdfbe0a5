using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests that a member whose configuration does not contain its own address learns that address from its peers.</summary>
public sealed class OwnAddressTests
{
    private readonly List<string> _notes = [];

    [Fact]
    public void A_member_without_a_configured_address_is_listed_under_the_address_that_its_peers_use()
    {
        var world = Found(static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        world.Elect(2);
        Assert.All(world.All,
            static member => Assert.Equal(["member-1:2888", "member-2:2888", "member-3:2888", "member-4:2888"], Addresses(member.Server)));
    }

    [Fact]
    public void If_configurations_disagree_on_a_members_address_all_members_adopt_the_leaders_list()
    {
        var world = Found(static (self, line) => line with { PeerAddress = line.Id == self ? "" : $"{line.PeerAddress}:by-{self}" });
        world.Elect(1);
        Assert.All(world.All, static member => Assert.Equal(
            ["member-1:2888:by-2", "member-2:2888:by-1", "member-3:2888:by-1", "member-4:2888:by-1"], Addresses(member.Server)));
        world.End(1, keeps: null);
        world.Elect(3);
        Assert.All(world.All.Where(static member => member.IsUp), static member =>
            Assert.Equal(
                ["member-1:2888:by-3", "member-2:2888:by-3", "member-3:2888:by-1", "member-4:2888:by-3"], Addresses(member.Server)));
    }

    [Fact]
    public void A_member_keeps_the_address_learned_from_its_peers_after_a_restart()
    {
        var world = Found(static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        world.Elect(1);
        world.End(1, keeps: null);
        world.Restart(1);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.All(world.All, static member => Assert.Equal("member-1:2888", Addresses(member.Server)[0]));
    }

    [Fact]
    public void A_server_does_not_bootstrap_a_cluster_until_it_knows_its_own_address()
    {
        var world = Found(static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        foreach (var member in world.All)
        {
            world.End(member.Id.Value, keeps: null);
            member.Disk = new();
        }
        foreach (var member in world.All)
            world.Restart(member.Id.Value);
        for (var hellos = 0; hellos < 3; hellos++)
        {
            world.Wait(world.Settings.ElectionTimeout);
            do
                world.Settle(until: () => world.Flights.Exists(IsAddress));
            while (world.Flights.RemoveAll(IsAddress) > 0);
        }
        Assert.All(world.All, static member => Assert.Empty(member.Server.Membership.Members));
        world.Run(2 * world.Settings.ElectionTimeout);
        Assert.All(world.All, static member => Assert.Equal($"member-{member.Id}:2888", Addresses(member.Server)[member.Id.Value - 1]));

        static bool IsAddress(Consensus.FrameInFlight flight) => PeerCodec.KindOf(flight.Frame) == PeerKind.Address;
    }

    [Theory]
    [InlineData(false, ""), InlineData(true, "0.0.0.0:2181")]
    public void Client_addresses_are_removed_from_the_member_list_when_no_server_line_has_one(bool keepsOwn, string expected)
    {
        var world = Found(static (_, line) => line with { ClientAddress = "0.0.0.0:2181" });
        world.Elect(2);
        world.End(1, keeps: null);
        var lines = world[1].Settings.Ensemble.Select(line => keepsOwn && line.Id.Value == 1 ? line : line with { ClientAddress = "" });
        world[1].Settings = world[1].Settings with { Ensemble = [.. lines] };
        world.Restart(1);
        world.Run(TimeSpan.FromSeconds(5));
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [1]);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.True(world[1].Server.Leads);
        Assert.All(world[2].Server.MemberList!.Members, member => Assert.Equal(expected, member.ClientAddress));
    }

    [Theory]
    [InlineData("127.0.0.1", true), InlineData("127.9.8.7", true), InlineData("[::1]", true), InlineData("localhost", true)]
    [InlineData("10.0.0.127", false), InlineData("128.0.0.1", false), InlineData("[::7f00:1]", false), InlineData("member-1", false)]
    public void IsLoopback_matches_only_localhost_and_loopback_IP_addresses(string host, bool isLoopback) =>
        Assert.Equal(isLoopback, HostName.IsLoopback(host));

    [Fact]
    public void A_member_learns_its_new_address_from_a_peer_with_an_empty_data_directory()
    {
        var world = new ServerWorld(voters: 1, observers: 1, new(), new(), static (_, _) => { }, static _ => { },
            static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        world.Elect(1);
        world.End(1, keeps: null);
        world.End(2, keeps: null);
        var settings = world[2].Settings;
        world[2].Settings = settings with { Ensemble = [new(new(1), "moved:2888"), settings.Ensemble[1]] };
        world[2].Disk = new();
        world.Restart(1);
        world.Restart(2);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.Equal("moved:2888", Addresses(world[1].Server)[0]);
    }

    private static string[] Addresses(Kernel.Server server) => [.. server.MemberList!.Members.Select(static member => member.PeerAddress)];

    private ServerWorld Found(Func<ServerId, EnsembleMember, EnsembleMember> configured) =>
        new(voters: 3, observers: 1, new(), new(), (id, text) => _notes.Add($"{id}: {text}"), static _ => { }, configured);
}
