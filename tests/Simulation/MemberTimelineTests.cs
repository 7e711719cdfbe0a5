using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Simulation.Incidents;
using Quorate.Tests.Servers;

namespace Quorate.Tests.Simulation;

/// <summary>What the replay of a recording tells.</summary>
public sealed class MemberTimelineTests
{
    private static readonly WallTime Noon = new(new DateTimeOffset(2026, 12, 24, 12, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds());

    [Fact]
    public void A_clock_that_jumps_is_told_and_does_not_change_the_order_of_events()
    {
        var story = new MemberTimeline(new(1));
        var observer = new MemberObserver(story);
        observer.BeginFile(new Server(new(), new(), seed: 1, NullTrace.Instance), continues: false);
        Tick(observer, 0, 0);
        Tick(observer, 100, 100);
        Tick(observer, 200, -4800);
        Tick(observer, 300, -4700);
        var jump = Assert.Single(story.Spans);
        Assert.Equal(("clock", "had a clock that jumped by -5.0 s"), (jump.Kind, jump.Text));
        Assert.Equal(300_000, story.Now - story.Begin);
    }

    [Fact]
    public void A_recording_that_begins_within_an_election_has_the_role_of_that_moment()
    {
        var trace = new RecordedNotes();
        using var ensemble = MemoryEnsemble.Start(new() { Trace = trace });
        var member = ensemble.Members[0];
        List<(Role?, ServerId)> real = [], told = [];
        trace.RoleChange += (role, leader) =>
        {
            var story = new MemberTimeline(member.Id);
            var observer = new MemberObserver(story);
            observer.BeginFile(member.Server, continues: false);
            Tick(observer, 0, 0);
            real.Add((role, leader));
            told.Add((story.Roles[0].Role, story.Roles[0].Leader));
        };
        member.Kill();
        member.Restart();
        Assert.Equal([(Role.Candidate, default), (Role.Leader, member.Id)], real[^2..]);
        Assert.Equal(real, told);
    }

    [Fact]
    public void A_time_of_day_is_the_next_one_after_the_recording_begins()
    {
        var begin = Noon.Milliseconds * 1000;
        Assert.Equal(begin + 1_500_000, IncidentText.Parse("12:00:01.5", begin));
        Assert.Equal(begin + 23 * 3_600_000_000L, IncidentText.Parse("11:00:00", begin));
        Assert.Equal(begin + 1_000_000, IncidentText.Parse("2026-12-24T12:00:01Z", begin));
        Assert.Throws<FormatException>(() => IncidentText.Parse("12.5s", begin));
    }

    private static void Tick(MemberObserver observer, long milliseconds, long wall)
    {
        observer.Receiving(new()
        {
            Kind = InputKind.Tick,
            Now = new(new(milliseconds * TimeSpan.TicksPerMillisecond), new(Noon.Milliseconds + wall)),
        });
        observer.EndBatch();
    }
}
