using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests the privileges of an operator who connects through the control socket in a member's data directory.</summary>
public class LocalOperatorTests
{
    private static readonly Settings s_closed = new() { RequiredSchemes = ["x509"] };

    private readonly List<string> _output = [];

    private ServerWorld World(Settings settings) => new(3, 0, settings, new(), (id, text) => _output.Add($"{id} {text}"), _output.Add);

    [Fact]
    public void Only_the_local_operator_can_change_the_membership_while_reconfig_is_disabled()
    {
        var world = World(new() { SkipAcl = true });
        world.Elect(1);
        world.Connect("client", 2);
        world.Connect("operator", 2, isOperator: true);
        world.Client("client").Reconfig(joining: null, leaving: "3");
        world.Settle();
        Assert.Contains(_output, line => line.StartsWith("client <- reconfig 3 ReconfigDisabled", StringComparison.Ordinal));
        Assert.Equal("1 2 3", world[1].Server.Membership.ToString());
        world.Client("operator").Reconfig(joining: null, leaving: "3");
        world.Settle();
        Assert.Contains(_output, line => line.StartsWith("operator <- reconfig 3 Ok", StringComparison.Ordinal));
        Assert.Equal("1 2", world[1].Server.Membership.ToString());
    }

    [Fact]
    public void The_local_operator_is_exempt_from_required_authentication()
    {
        var world = World(s_closed);
        world.Elect(1);
        world.Connect("operator", 1, isOperator: true);
        world.Client("operator").Create("/a", "x");
        world.Settle();
        Assert.Contains(_output, line => line.StartsWith("operator <- create /a Ok", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(1, 3)]
    [InlineData(2, 3)]
    [InlineData(3, 3)]
    [InlineData(3, 2)]
    public void Any_member_can_transfer_leadership_to_the_member_that_the_operator_names(int through, byte to)
    {
        var world = World(new());
        world.Elect(1);
        world[through].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [to]);
        world.Settle();
        Assert.True(world[to].Server.Leads);
    }

    [Fact]
    public void A_leadership_transfer_to_an_unknown_server_leaves_the_leader_unchanged()
    {
        var world = World(new());
        world.Elect(1);
        world[2].Step(InputKind.Operator, (ulong)OperatorRequest.MoveLeadership, [9]);
        world.Settle();
        Assert.True(world[1].Server.Leads);
    }
}
