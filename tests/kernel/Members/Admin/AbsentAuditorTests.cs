using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that when a member is lost, the leader logs how many writes that member's audit log should contain. Only the member that received
/// a write audits it, so operators need this count to detect missing audit records.
/// </summary>
public class AbsentAuditorTests
{
    private readonly List<string> _notices = [];
    private readonly ServerWorld _world;

    public AbsentAuditorTests()
    {
        _world = new(3, 0, new(), new(), (_, text) => _notices.AddRange(text.Contains("is absent") ? [text] : []), static _ => { });
        foreach (var member in _world.All)
            member.SeesRequests = true;
        _world.Elect(1);
    }

    [Fact]
    public void The_expected_audit_count_includes_a_write_that_the_lost_member_never_applied()
    {
        var first = WriteTwiceAndFailOnce(at: 3);
        _world.Cut(1, 3);
        _world.Client("writer").Set("/a", "unanswered");
        _world.Settle();
        Assert.NotEqual(_world[1].Server.Machine.Zxid, _world[3].Server.Machine.Zxid);
        Assert.Empty(_notices);
        _world.End(3, keeps: null);
        AssertNotice(absent: 3, count: 3, first, _world[1].Server.Machine.Zxid);
    }

    [Fact]
    public void A_new_leader_logs_how_many_writes_the_failed_leader_should_have_audited()
    {
        var first = WriteTwiceAndFailOnce(at: 1);
        var last = _world[1].Server.Machine.Zxid;
        _world.End(1, keeps: null);
        AssertNotice(absent: 1, count: 2, first, last);
    }

    [Fact]
    public void The_expected_audit_count_of_a_lost_member_survives_a_restart_of_all_other_members()
    {
        var first = WriteTwiceAndFailOnce(at: 3);
        var last = _world[1].Server.Machine.Zxid;
        foreach (var id in (int[])[1, 2, 3])
            _world.End(id, keeps: static () => true);
        _world.Restart(1);
        _world.Restart(2);
        AssertNotice(absent: 3, count: 2, first, last);
    }

    [Fact]
    public void No_audit_count_is_logged_for_a_lost_member_that_received_no_writes()
    {
        WriteTwiceAndFailOnce(at: 2);
        _world.End(3, keeps: null);
        _world.Run(_world.Settings.ElectionTimeout);
        Assert.Empty(_notices);
    }

    private Zxid WriteTwiceAndFailOnce(int at)
    {
        _world.Connect("writer", at);
        _world.Client("writer").Create("/a", "");
        _world.Settle();
        var first = _world[1].Server.Machine.Zxid;
        _world.Client("writer").Create("/a", "");
        _world.Client("writer").Create("/b", "");
        _world.Run(_world.Settings.ElectionTimeout);
        return first;
    }

    private void AssertNotice(int absent, int count, Zxid first, Zxid last)
    {
        _world.Run(5 * _world.Settings.ElectionTimeout);
        Assert.Equal($"logs: Member {absent} is absent. Its audit log should contain {count} successful writes from zxid {first} to {last}",
            Assert.Single(_notices).Split(". If")[0]);
    }
}
