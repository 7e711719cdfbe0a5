using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Discovery;

namespace Quorate.Tests.Discovery;

/// <summary>
/// Tests client-side load balancing, the ejection of failing instances, and suspects: instances that have vanished from the registry but
/// may still be running. Each instance is named by a letter.
/// </summary>
public sealed class CallerTests
{
    private static readonly DiscoverySettings Settings = new() { Zone = "here" };

    private readonly InstanceTable<char> _table = new(Settings);
    private readonly Balancer<char> _balancer;
    private Instant _now = Instant.Origin;

    public CallerTests() => _balancer = new(_table, Settings, new(1));

    private string Suspects =>
        string.Concat(_table.Callees.Where(static callee => callee.Presence == Presence.Suspect).Select(NameOf).Order());

    [Fact]
    public void Instances_that_vanish_one_by_one_become_suspects_when_they_are_more_than_a_third()
    {
        List("abcdef");
        List("bcdef");
        Wait(TimeSpan.FromSeconds(3));
        List("cdef");
        Assert.Equal(("", "cdef"), (Suspects, Called()));
        Wait(TimeSpan.FromSeconds(3));
        List("def");
        Assert.Equal(("abc", "abcdef"), (Suspects, Called()));
        Assert.Equal("def", Called(withSuspects: false));
    }

    [Fact]
    public void Instances_that_vanish_far_apart_are_forgotten()
    {
        List("abcde");
        List("bcde");
        Wait(Settings.VanishWindow);
        List("cde");
        Assert.Equal("cde", Called());
    }

    [Fact]
    public void A_suspect_is_removed_after_SuspectTimeout_even_if_calls_succeed()
    {
        List("a");
        List("");
        Wait(Settings.SuspectTimeout - TimeSpan.FromTicks(1));
        Assert.Equal("a", Called());
        Wait(TimeSpan.FromTicks(1));
        Assert.Equal("", Called());
    }

    [Fact]
    public void A_suspect_that_fails_is_not_tried_again_while_another_instance_works()
    {
        List("ab");
        List("b");
        Call('a', CallOutcome.Unreachable);
        Wait(TimeSpan.FromMinutes(2));
        Assert.Equal("b", Called());
        Call('b', CallOutcome.Unreachable);
        Assert.Equal("a", Called());
    }

    [Fact]
    public void A_suspect_is_removed_when_its_address_is_reused_and_a_draining_instance_never_becomes_a_suspect()
    {
        List("abcde");
        List([Instance('a') with { Status = ServiceStatus.Draining }]);
        Assert.Equal("bcde", Called());
        List([Instance('x') with { Addresses = ["x", "b"] }]);
        _table.RemoveReused(["c", "x"]);
        _table.RemoveDrained("d");
        Assert.Equal("ex", Called());
    }

    [Theory]
    [InlineData("c", "ac")]
    [InlineData("", "ab")]
    public void Instances_from_an_unconfirmed_list_stay_as_suspects_only_if_they_have_answered_or_none_is_registered(
        string listed, string called)
    {
        _table.Update([Instance('a'), Instance('b')], isConfirmed: false, _now);
        Call('a', CallOutcome.Succeeded);
        List(listed);
        Assert.Equal(called, Called());
    }

    [Fact]
    public void The_number_of_suspects_is_limited()
    {
        List([.. Enumerable.Range(0, InstanceTable<char>.UnlistedMax + 1).Select(static number => Instance((char)number))]);
        List("");
        Assert.Equal(InstanceTable<char>.UnlistedMax, _table.Callees.Count);
    }

    [Fact]
    public void An_ejected_instance_gets_one_trial_call_after_a_growing_backoff()
    {
        List("ab");
        var hanging = Enumerable.Range(0, 10).Select(_ => Begin('a')).ToList();
        foreach (var call in hanging)
            End(call, CallOutcome.Unreachable);
        foreach (var factor in (int[])[1, 2, 3, 4, 5, 6, 6])
        {
            Wait(factor * Settings.EjectionTime - TimeSpan.FromTicks(1));
            Assert.Equal("b", Called());
            Wait(TimeSpan.FromTicks(1));
            var calls = Enumerable.Range(0, 50).Select(_ => _balancer.Begin(_now, null, null)!.Value).ToList();
            Assert.Single(calls, static call => NameOf(call.Callee) == 'a');
            calls.ForEach(call => End(call, NameOf(call.Callee) == 'a' ? CallOutcome.Failed : CallOutcome.Succeeded));
        }
        Wait(6 * Settings.EjectionTime);
        Assert.Equal("ab", Called());
    }

    [Fact]
    public void An_instance_that_passes_its_trials_and_fails_again_is_ejected_for_longer_until_it_has_worked_for_a_while()
    {
        List("ab");
        foreach (var (working, factor) in ((int, int)[])[(0, 1), (0, 2), (1, 3), (20, 1)])
        {
            Wait(working * Settings.EjectionTime);
            Call('a', CallOutcome.Unreachable);
            Wait(factor * Settings.EjectionTime - TimeSpan.FromTicks(1));
            Assert.Equal("b", Called());
            Wait(TimeSpan.FromTicks(1));
            Assert.Equal("ab", Called());
        }
    }

    [Theory]
    [InlineData(100, "ab")]
    [InlineData(1000, "b")]
    public void A_timeout_does_not_eject_an_instance_that_still_answers_later_calls(int silentMilliseconds, string called)
    {
        List("ab");
        var poll = Begin('a');
        Wait(TimeSpan.FromSeconds(30));
        Call('a', CallOutcome.Succeeded);
        Wait(TimeSpan.FromMilliseconds(silentMilliseconds));
        End(poll, CallOutcome.Unreachable);
        Assert.Equal(called, Called());
    }

    [Fact]
    public void Errors_in_a_row_eject_at_most_half_of_the_instances()
    {
        List("abcd");
        foreach (var outcome in (CallOutcome[])[CallOutcome.Failed, CallOutcome.Failed, CallOutcome.Succeeded, CallOutcome.Failed])
            Call('a', outcome);
        Assert.Equal("abcd", Called());
        foreach (var name in "aaabbbcccddd")
            Call(name, CallOutcome.Failed);
        Assert.Equal("cd", Called());
    }

    [Fact]
    public void An_instance_that_registers_again_is_no_longer_ejected()
    {
        List("ab");
        Call('a', CallOutcome.Unreachable);
        List([Instance('a') with { Created = new(2) }, Instance('b')]);
        Assert.Equal("ab", Called());
    }

    [Fact]
    public void Calls_prefer_the_zone_then_ready_instances_then_any_that_work()
    {
        var waiting = Instance('c') with { Status = ServiceStatus.NotReady };
        List([Instance('a') with { Zone = "here" }, Instance('b'), waiting, Instance('d') with { Status = ServiceStatus.NotReady }]);
        Assert.Equal("a", Called());
        Call('a', CallOutcome.Unreachable);
        Assert.Equal("b", Called());
        Call('b', CallOutcome.Unreachable);
        Assert.Equal("cd", Called());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(100)]
    public void Weights_decide_the_shares_at_any_load(int outstanding)
    {
        List([Instance('a') with { Weight = 9 }, Instance('b')]);
        var (open, light) = (new Queue<Call<char>>(), 0);
        for (var i = 0; i < 10_000; i++)
        {
            var call = _balancer.Begin(_now, null, null)!.Value;
            light += NameOf(call.Callee) == 'b' ? 1 : 0;
            open.Enqueue(call);
            if (open.Count > outstanding)
                _balancer.End(open.Dequeue());
        }
        Assert.InRange(light, 800, 1200);
    }

    [Fact]
    public void Instances_without_a_weight_get_calls_only_if_no_ready_instance_has_one()
    {
        Listing<char>[] weightless = [Instance('b') with { Weight = 0 }, Instance('c') with { Weight = 0 }];
        List([Instance('a'), .. weightless]);
        Begin('a');
        Assert.Equal("a", Called());
        Call('a', CallOutcome.Unreachable);
        Assert.Equal("a", Called());
        Assert.Equal('b', NameOf(Begin('b').Callee));

        List([Instance('a') with { Status = ServiceStatus.NotReady }, .. weightless]);
        Begin('c');
        Assert.Equal("bc", Called());
    }

    [Fact]
    public void An_instance_whose_call_hangs_gets_no_more_while_the_others_are_idle()
    {
        List("abc");
        Begin('a');
        Assert.Equal("bc", Called());
    }

    [Fact]
    public void After_any_outcomes_one_round_of_calls_finds_the_only_instance_that_works() =>
        Gen.Select(Gen.Char["abcd"], Gen.Enum<CallOutcome>(), Gen.Int[0, 20]).Array[0, 60].Sample(static history =>
        {
            var caller = new CallerTests();
            caller.List("abcd");
            foreach (var (name, outcome, seconds) in history)
            {
                caller.Call(name, outcome);
                caller.Wait(TimeSpan.FromSeconds(seconds));
            }
            for (var failures = 0; caller._balancer.Begin(caller._now, null, null)!.Value is var call && NameOf(call.Callee) != 'a';)
            {
                caller.End(call, CallOutcome.Unreachable);
                Assert.InRange(++failures, 1, 3);
            }
        });

    [Fact]
    public void Instances_that_are_not_ready_do_not_raise_the_ejection_limit_of_ready_ones()
    {
        List([Instance('a'), Instance('b'), .. "cd".Select(static name => Instance(name) with { Status = ServiceStatus.NotReady })]);
        foreach (var name in "aaabbb")
            Call(name, CallOutcome.Failed);
        Assert.Equal("b", Called());
    }

    private static Listing<char> Instance(char name) => new($"{name}", new(1), [$"{name}"], ServiceStatus.Ready, 1, null, name);

    private static char NameOf(Callee<char> callee) => callee.Listing.Value;

    private void List(string names) => List([.. names.Select(Instance)]);

    private void List(Listing<char>[] listings) => _table.Update(listings, isConfirmed: true, _now);

    private void Wait(TimeSpan span)
    {
        _now += span;
        if (_table.NextDeadline <= _now)
            _table.UpdateUnlisted(_now);
    }

    private Call<char> Begin(char name) => _balancer.Begin(_now, other => other == name, static _ => true)!.Value;

    private void End(Call<char> call, CallOutcome outcome)
    {
        _balancer.Report(call, outcome, _now);
        _balancer.End(call);
    }

    private void Call(char name, CallOutcome outcome) => End(Begin(name), outcome);

    /// <summary>
    /// Makes up to 200 successful calls through the balancer, and returns the sorted names of the instances that received at least one.
    /// </summary>
    private string Called(bool withSuspects = true)
    {
        var called = new SortedSet<char>();
        for (var i = 0; i < 200 && _balancer.Begin(_now, null, _ => withSuspects) is { } call; i++)
        {
            called.Add(NameOf(call.Callee));
            End(call, CallOutcome.Succeeded);
        }
        return string.Concat(called);
    }
}
