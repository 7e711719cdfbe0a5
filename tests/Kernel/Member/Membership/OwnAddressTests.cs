using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Members whose configuration does not contain their own address learn it from the others.</summary>
public sealed class OwnAddressTests
{
    private readonly List<string> _notes = [];

    [Fact]
    public void All_members_know_the_addresses_that_others_use()
    {
        var world = Found(static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        world.Elect(2);
        Assert.All(world.All,
            static member => Assert.Equal(["member-1:2888", "member-2:2888", "member-3:2888", "member-4:2888"], Addresses(member.Server)));
    }

    [Fact]
    public void Members_that_know_another_by_different_addresses_adopt_the_leaders_list()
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
    public void A_member_that_starts_again_keeps_its_listed_address()
    {
        var world = Found(static (self, line) => line.Id == self ? line with { PeerAddress = "" } : line);
        world.Elect(1);
        world.End(1, keeps: null);
        world.Restart(1);
        world.Run(TimeSpan.FromSeconds(5));
        Assert.All(world.All, static member => Assert.Equal("member-1:2888", Addresses(member.Server)[0]));
    }

    private static string[] Addresses(Kernel.Server server) => [.. server.MemberList!.Members.Select(static member => member.PeerAddress)];

    private ServerWorld Found(Func<ServerId, EnsembleMember, EnsembleMember> configured) =>
        new(voters: 3, observers: 1, new(), new(), (id, text) => _notes.Add($"{id}: {text}"), static _ => { }, configured);
}
