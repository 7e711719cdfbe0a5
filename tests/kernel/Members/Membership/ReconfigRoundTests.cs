using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests reconfigs issued right after member 3 has lost power. Its connections appear to stay open, so the leader has not yet noticed the
/// failure.
/// </summary>
public class ReconfigRoundTests
{
    private readonly List<string> _notes = [], _replies = [];
    private readonly ServerWorld _world;

    public ReconfigRoundTests()
    {
        _world = new(3, 0, ReconfigHelpers.Settings, new(), (_, text) => _notes.Add(text), _replies.Add);
        _world.Elect(1);
        _world.Connect("operator", 1, isOperator: true);
        _world.End(3, keeps: static () => false);
    }

    [Fact]
    public void Removing_a_member_is_rejected_if_no_majority_of_the_remaining_voters_is_running()
    {
        Reconfig(joining: null, leaving: "2", ErrorCode.NewConfigNoQuorum);
        Assert.Contains(_notes, static note => note.Contains("no majority of the voters in 1 3 from 1 2 3", StringComparison.Ordinal));
    }

    [Fact]
    public void Adding_unreachable_voters_is_rejected_if_the_running_voters_would_lack_a_majority() =>
        Reconfig($"{ReconfigHelpers.Line(4)},{ReconfigHelpers.Line(5)}", leaving: null, ErrorCode.NewConfigNoQuorum);

    [Fact]
    public void A_reconfig_that_removes_a_failed_member_completes_without_waiting_for_a_timeout()
    {
        _world.Client("operator").Reconfig(null, "3");
        _world.Settle();
        AssertReply(ErrorCode.Ok);
    }

    [Fact]
    public void Replacing_the_failed_member_clears_its_disk_id()
    {
        Reconfig("server.3=", leaving: null, ErrorCode.Ok);
        Assert.Equal(0ul, _world[1].Server.Membership.Find(new(3))!.DiskId);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Replacing_a_running_member_keeps_its_disk_id(int id)
    {
        var before = _world[1].Server.Membership;
        Reconfig($"server.{id}=", leaving: null, ErrorCode.Ok);
        Assert.Equal(before, _world[1].Server.Membership);
    }

    /// <summary>Sends a reconfig, and asserts that it returns the expected error code and that the cluster still accepts writes.</summary>
    private void Reconfig(string? joining, string? leaving, ErrorCode expected)
    {
        _world.Client("operator").Reconfig(joining, leaving);
        _world.Run(7 * _world.Settings.ElectionTimeout);
        AssertReply(expected);
        _world.Client("operator").Create("/after", "");
        _world.Settle();
        AssertReply(ErrorCode.Ok);
    }

    private void AssertReply(ErrorCode expected)
    {
        Assert.Contains($" {expected} ", Assert.Single(_replies), StringComparison.Ordinal);
        _replies.Clear();
    }
}
