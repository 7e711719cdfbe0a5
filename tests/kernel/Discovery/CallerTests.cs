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
    public void Instances_stay_callable_as_suspects_if_more_than_a_third_vanish_from_the_registry_in_quick_succession()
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
    public void Instances_that_vanish_from_the_registry_a_full_VanishWindow_apart_are_dropped()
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
    public void A_vanished_instance_that_fails_a_call_is_not_retried_while_another_instance_works()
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
    public void A_vanished_instance_gets_no_calls_if_it_was_draining_or_its_address_is_reused()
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
    public void Cached_instances_missing_from_the_registry_are_kept_only_if_they_answered_or_the_registry_is_empty(
        string listed, string called)
    {
        _table.Update([Instance('a'), Instance('b')], removed: [], isConfirmed: false, _now);
        Call('a', CallOutcome.Succeeded);
        List(listed);
        Assert.Equal(called, Called());
    }

    [Fact]
    public void At_most_UnlistedMax_vanished_instances_are_retained()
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
    public void Ejection_time_grows_for_a_flapping_instance_and_resets_after_a_healthy_period()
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
    public void Load_balancing_prefers_the_local_zone_then_other_ready_instances_then_unready_ones()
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
    public void Calls_are_distributed_in_proportion_to_instance_weights_at_any_load(int outstanding)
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
    public void Zero_weight_instances_get_calls_only_if_no_ready_instance_has_a_positive_weight()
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
    public void Load_balancing_prefers_idle_instances_to_one_with_a_hanging_call()
    {
        List("abc");
        Begin('a');
        Assert.Equal("bc", Called());
    }

    [Fact]
    public void The_balancer_reaches_the_only_healthy_instance_within_one_attempt_per_instance() =>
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

    [Fact]
    public void A_call_to_an_ejected_instance_is_a_trial_only_after_the_ejection_time()
    {
        List("a");
        Call('a', CallOutcome.Unreachable);
        Assert.False(Begin('a').IsTrial);
        Wait(Settings.EjectionTime);
        Assert.True(Begin('a').IsTrial);
    }

    [Fact]
    public void A_call_examines_one_instance_of_a_large_service()
    {
        List([.. Enumerable.Range(0, 1000).Select(static number => Instance((char)number) with { Weight = 1 + number })]);
        Call('a', CallOutcome.Unreachable);
        var examined = 0;
        for (var i = 0; i < 100; i++)
            End(_balancer.Begin(_now, _ => ++examined > 0, null)!.Value, CallOutcome.Succeeded);
        Assert.Equal(100, examined);
    }

    [Fact]
    public void A_filter_that_rejects_the_ejected_instance_prefers_weight_zero_to_not_ready()
    {
        List([Instance('a'), Instance('b') with { Weight = 0 }, Instance('c') with { Status = ServiceStatus.NotReady }]);
        Call('a', CallOutcome.Unreachable);
        Assert.Equal('b', NameOf(_balancer.Begin(_now, static name => name != 'a', null)!.Value.Callee));
    }

    [Fact]
    public void An_address_stays_taken_until_its_last_instance_has_left()
    {
        List([Instance('a'), Instance('b') with { Addresses = ["a"] }]);
        List([Instance('b') with { Addresses = ["a"] }]);
        Assert.Equal("b", Called());
        List("");
        Assert.Equal("b", Suspects);
    }

    private static Listing<char> Instance(char name) => new($"{name}", new(1), [$"{name}"], ServiceStatus.Ready, 1, null, name);

    private static char NameOf(Callee<char> callee) => callee.Listing.Value;

    private void List(string names) => List([.. names.Select(Instance)]);

    private void List(Listing<char>[] listings) => _table.Update(
        listings, [.. _table.Callees.Select(static callee => callee.Listing.Id).Except(listings.Select(static listing => listing.Id))],
        isConfirmed: true, _now);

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
