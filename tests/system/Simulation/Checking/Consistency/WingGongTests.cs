using CsCheck;
using Quorate.Kernel.Primitives;
using Quorate.Simulation.Checking;
using Quorate.Simulation.Histories;
using Quorate.Simulation.Times;
using static Quorate.Tests.Simulation.Checking.Requests;

namespace Quorate.Tests.Simulation.Checking;

public class WingGongTests
{
    private readonly WingGong _checker = new(readsAreLinearizable: true);
    private readonly History _history;

    public WingGongTests() => _history = new(_checker);

    [Fact]
    public void Overlapping_operations_may_take_effect_in_either_order()
    {
        Done(1, Create("/isle", "0"), Ok());
        var (set, get) = (Ask(1, Set("/isle", "1")), Ask(2, Get("/isle")));
        Return(get, Data("1", 1));
        Return(set, Version(1, 1));
        Assert.Null(Verdict());
        Assert.Equal((1, 0), _checker.Count);
    }

    [Fact]
    public void The_checker_reports_a_read_that_misses_a_completed_write()
    {
        Done(1, Create("/isle", "0"), Ok());
        Done(1, Set("/isle", "1"), Version(1, 1));
        Done(2, Get("/isle"), Data("0", 0));
        Assert.NotNull(Verdict());
    }

    [Fact]
    public void The_checker_reports_a_read_of_the_old_value_after_a_read_of_the_new_one()
    {
        Done(1, Create("/isle", "0"), Ok());
        var set = Ask(1, Set("/isle", "1"));
        Done(2, Get("/isle"), Data("1", 1));
        Done(2, Get("/isle"), Data("0", 0));
        Return(set, Version(1, 1));
        Assert.NotNull(Verdict());
    }

    [Fact]
    public void The_checker_reports_two_successful_writes_with_the_same_expected_version()
    {
        Done(1, Create("/isle", "0"), Ok());
        var (one, two) = (Ask(1, Set("/isle", "1", version: 0)), Ask(2, Set("/isle", "2", version: 0)));
        Return(one, Version(1, 1));
        Return(two, Version(1, 1));
        Assert.NotNull(Verdict());
    }

    [Fact]
    public void A_write_whose_reply_was_lost_may_take_effect_late_or_never()
    {
        Done(1, Create("/isle", "0"), Ok());
        var (shows, never) = (Ask(1, Set("/isle", "1", version: 0)), Ask(2, Set("/isle", "2", version: 0)));
        _history.Lose(default, shows);
        _history.Lose(default, never);
        Done(3, Get("/isle"), Data("0", 0));
        Done(3, Get("/isle"), Data("1", 1));
        Assert.Null(Verdict());
    }

    [Fact]
    public void The_checker_reports_an_unanswered_write_that_is_visible_before_it_was_issued()
    {
        Done(1, Create("/isle", "0"), Ok());
        Done(3, Get("/isle"), Data("1", 1));
        _history.Lose(default, Ask(1, Set("/isle", "1")));
        Assert.NotNull(Verdict());
    }

    [Fact]
    public void The_checker_reports_a_read_that_sees_a_write_that_was_never_sent()
    {
        Done(1, Create("/isle", "0"), Ok());
        _history.Lose(default, _history.Call(default, 1, Set("/isle", "1")));
        Done(3, Get("/isle"), Data("1", 1));
        Assert.NotNull(Verdict());
    }

    [Fact]
    public void The_checker_reports_a_reused_sequential_name_in_a_history_with_multi_requests()
    {
        Done(1, new Request.Multi([Create("/isle"), Create("/isle/c-", flags: 2)]), new(ErrorCode.Ok, default)
        {
            Parts = [new(ErrorCode.Ok, default) { Path = "/isle" }, new(ErrorCode.Ok, default) { Path = "/isle/c-0000000000" }],
        });
        Done(2, new Request.Multi([Delete("/isle/c-0000000000"), Delete("/isle/none")]), new(ErrorCode.Ok, default)
        {
            Parts = [new(ErrorCode.Ok, default), new(ErrorCode.NoNode, default)],
        });
        Done(2, Children("/isle"), new(ErrorCode.Ok, default) { Names = ["c-0000000000"] });
        Done(2, Create("/isle/c-", flags: 2), new(ErrorCode.Ok, default) { Path = "/isle/c-0000000000" });
        Assert.NotNull(Verdict());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Without_linearizable_reads_a_stale_read_is_reported_only_after_a_sync(bool synced)
    {
        var checker = new WingGong();
        var history = new History(checker);
        Play(history, 1, Create("/isle", "0"), Ok());
        Play(history, 1, Set("/isle", "1"), Version(1, 1));
        if (synced)
            Play(history, 2, Sync(), Ok());
        Play(history, 2, Get("/isle"), Data("0", 0));
        checker.RunEnding(TrueTime.Start);
        Assert.Equal(synced, checker.Finding is not null);
    }

    [Fact]
    public void The_linearizability_check_skips_subtrees_if_one_multi_spans_several_of_them()
    {
        Done(1, new Request.Multi([Create("/isle1"), Create("/isle2")]), Ok());
        Done(1, Get("/isle1"), Data("9", 9));
        Assert.Null(Verdict());
        Assert.Equal((0, 0), _checker.Count);
    }

    [Fact]
    public void Histories_generated_from_the_sequential_model_are_always_linearizable() =>
        Gen.Select(Gen.ULong, Gen.Int[5, 60]).Sample((seed, count) =>
        {
            var (checker, finding) = Random(seed, count, lie: false);
            Assert.Null(finding);
            Assert.Equal((1, 0), checker.Count);
        });

    [Fact]
    public void The_checker_usually_reports_a_random_history_with_one_wrong_znode_version()
    {
        var found = 0;
        for (ulong seed = 1; seed <= 50; seed++)
            found += Random(seed, 40, lie: true).Finding is null ? 0 : 1;
        Assert.True(found >= 45, $"found {found} of 50");
    }

    /// <summary>
    /// Generates a history of random concurrent operations and checks it. Each operation takes effect between its call and its return, and
    /// some replies are lost. If <paramref name="lie"/> is set, one reply gets a wrong version.
    /// </summary>
    private static (WingGong Judge, string? Finding) Random(ulong seed, int count, bool lie)
    {
        var random = new SeededRandom(seed);
        int Below(int bound) => (int)random.Below((ulong)bound);
        var checker = new WingGong(readsAreLinearizable: true);
        var history = new History(checker);
        var model = IslandModel.Empty;
        var open = new Operation?[4];
        var answers = new Answer?[4];
        Assert.True(model.TryStep(Create("/isle"), null, out model));
        Play(history, 9, Create("/isle"), Ok());
        for (var (i, lied) = (0, !lie); i < count * 3; i++)
        {
            var client = Below(open.Length);
            if (open[client] is not { } operation)
            {
                Request request = Below(3) switch
                {
                    0 => Set("/isle", $"{i}", Below(3) == 0 ? Below(5) : -1),
                    1 => Get("/isle"),
                    _ => Children("/isle"),
                };
                (open[client], answers[client]) = (history.Call(default, client, request), null);
                history.Send(default, open[client]!, new(1), 1, new(1));
            }
            else if (answers[client] is null)
                answers[client] = model.Answer(operation.Request, out model);
            else
            {
                open[client] = null;
                if (Below(10) == 0)
                    history.Lose(default, operation);
                else
                {
                    var lies = !lied && i > count && answers[client]!.Stat is not null;
                    history.Return(default, operation, lies ? Bent(answers[client]!) : answers[client]!);
                    lied |= lies;
                }
            }
        }
        checker.RunEnding(TrueTime.Start);
        return (checker, checker.Finding);
    }

    private static Answer Bent(Answer answer) => answer with { Stat = answer.Stat!.Value with { Version = answer.Stat.Value.Version + 1 } };

    private static Answer Ok() => new(ErrorCode.Ok, default);

    private static Answer Version(int version, int length) => Ok() with { Stat = StatOf(version, length) };

    private static Answer Data(string data, int version) =>
        Ok() with { Data = System.Text.Encoding.ASCII.GetBytes(data), Stat = StatOf(version, data.Length) };

    private static Stat StatOf(int version, int length) => default(Stat) with { Version = version, DataLength = length };

    private static void Play(History history, int client, Request request, Answer answer)
    {
        var operation = history.Call(default, client, request);
        history.Send(default, operation, new(1), 1, new(1));
        history.Return(default, operation, answer);
    }

    private Operation Ask(int client, Request request)
    {
        var operation = _history.Call(default, client, request);
        _history.Send(default, operation, new(1), 1, new(1));
        return operation;
    }

    private void Return(Operation operation, Answer answer) => _history.Return(default, operation, answer);

    private void Done(int client, Request request, Answer answer) => Play(_history, client, request, answer);

    private string? Verdict()
    {
        _checker.RunEnding(TrueTime.Start);
        return _checker.Finding;
    }
}
