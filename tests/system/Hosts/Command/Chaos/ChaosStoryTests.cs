using Quorate.Cli.Chaos;

namespace Quorate.Tests.Hosts.Command;

/// <summary>Tests the story, which is the timeline of events that <c>quorate chaos</c> prints to explain a finding.</summary>
public sealed class ChaosStoryTests
{
    [Fact]
    public void The_printed_timeline_shows_the_events_around_the_fault_without_repetitions()
    {
        var run = new Timeline().Start(1).Create(1, "/q/0123456789abcdef0123456789abcdef-1").Act(1, 1, 1)
            .Add(1, new RunEvent.FaultBegan(FaultType.Silence)).Act(1, 1, 1, 2, 2, 1);
        Assert.Equal(
            ["1 creates /q/0123..-1", "1 acts: work", "1 FAULT: its network goes silent", "1 acts: work", "2 acts: work", "1 acts: work"],
            Story.Tell(run.Events).Select(static line => $"{line.Instance} {line.Text}"));
    }

    [Fact]
    public void A_truncated_timeline_keeps_the_fault_and_the_last_event()
    {
        var run = new Timeline().Add(0, new RunEvent.FaultBegan(FaultType.Outage));
        for (var length = 1; length < 100; length++)
            run.Create(1, $"/{new string('x', length)}");
        var story = Story.Tell(run.Act(2).Events);
        Assert.Equal(Story.LinesMax, story.Count);
        Assert.Equal("FAULT: all servers stop responding", story[0].Text);
        Assert.Equal("acts: work", story[^1].Text);
    }

    [Theory, InlineData("/a", false), InlineData("/b", true)]
    public void The_timeline_blames_a_lost_znode_on_its_session_unless_the_program_deleted_it(string deleted, bool isLost)
    {
        var run = new Timeline().Create(1, "/a").Add(0, new RunEvent.FaultBegan(FaultType.Outage));
        var vanished = new RunEvent.Vanished("/a", run.Now);
        var story = Story.Tell(run.Delete(1, deleted).Create(1, "/a").Add(1, vanished).Events);
        Assert.Equal(isLost, story.Exists(static line => line.Text == "loses /a with its session"));
    }

    [Theory, InlineData(200), InlineData(5000)]
    public void The_timeline_keeps_the_message_at_the_end_of_a_long_log_line(int prefix)
    {
        var run = new Timeline().Add(1, new RunEvent.Acted(default, $"{new string('x', prefix)} billing"));
        Assert.EndsWith(" billing", Story.Tell(run.Events)[0].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void The_output_tail_keeps_both_ends_of_a_stack_trace_despite_many_repetitive_log_lines()
    {
        var frames = Enumerable.Range(1, 100).Select(static depth => $"\tat {new string('x', depth)}").ToList();
        var routine = Enumerable.Range(0, 1000).Select(static number => $"12:00:{number} request {number:x} is served").ToList();
        var tail = new OutputTail();
        List<string> lines = [.. routine, "ConnectionLoss", .. frames, .. routine];
        lines.ForEach(tail.Add);
        Assert.Equal(["ConnectionLoss", .. frames[..15], "  ...", .. frames[^14..], .. routine[^3..]], tail.Lines);
    }

    [Fact]
    public void The_report_prints_one_timeline_per_failed_plan_and_lists_skipped_and_unconfirmed_plans()
    {
        Finding[] findings = [new(FindingKind.NobodyActs, "A."), new(FindingKind.Orphan, "B.")];
        var run = new RunResult(findings, [new(1, 2, "starts")], HasFault: true, Disturbance: null)
        {
            Output = [new(2, ["ConnectionLoss"])],
            Waited = TimeSpan.FromSeconds(15.2),
        };
        List<Trial> trials = [new(Plan.Outage), new(Plan.SilenceAtHandover), new(Plan.Rewrite, isExcluded: true)];
        trials[0].Add(run, []);
        trials[0].Add(run, []);
        trials[1].Add(run, []);
        var expected = new Expectation(new Dictionary<Holding, int>(), new HashSet<string> { "/q" }, new Dictionary<string, int>(), false);
        var report = ChaosReport.Of(trials, expected, runs: 5) with { ExitCode = 130, SessionTimeout = new(30, 3) };
        Assert.Equal($"""
            No instance acts after the fault. A.
            An orphaned znode blocks a queue. B.
                1.00 s  instance 2  starts
            Seen in 2 of 2 runs. Reproduce with: --only 'outage'
            Also seen with: 'silence at handover'
            The run waited 15 s for the program to recover.
            Usual cause: {findings[0].UsualCause}
            Usual cause: {findings[1].UsualCause}
            Last output from instance 2:
              ConnectionLoss

            Open: 'silence at handover'. In 1 of 1 undisturbed runs: No instance acts after the fault. A.
            Skipped: 'rewrite'. Excluded by --skip.
            The program requested a session timeout of 30 s and was granted 3 s.
            If it derives deadlines from the requested value, rerun the plan with --session-timeout 30.
            Expected after each fault: no orphan in /q.
            3 plans in 5 runs: 1 open, 1 failed, 1 skipped. Interrupted, with 2 findings so far.
            """.ReplaceLineEndings("\n"), report.Text());
    }
}
