using CsCheck;
using Quorate.Kernel;
using Quorate.Simulation;
using Quorate.Simulation.Times;

namespace Quorate.Tests.Simulation;

/// <summary>Tests the simulator's clocks, event queue and random number streams.</summary>
public class TimeTests
{
    private static readonly Gen<DriftingClock> GenClock =
        from begin in Gen.Long[0, 36_000_000_000_000]
        from drift in Gen.Int[-100_000, 100_000]
        select new DriftingClock(new(begin), new(1_700_000_000_000), drift);

    [Theory]
    [InlineData("2", 1000), InlineData("leader", 1000), InlineData("c1", 1500)]
    public void Only_a_members_clock_speeds_up_the_fastest_clock_and_only_during_the_fault(string target, int milliseconds)
    {
        var world = new World(ScenarioText.Parse($"""
            drift 0ppm
            client 1 workload=writer think=500ms
            warm-up 4s
            storm 3s
            at 4s rate {target} for 2s 500000ppm
            """));
        Assert.Null(world.Run().Violation);
        Assert.Equal([1500, milliseconds, 1500], [TimeoutFrom(2), TimeoutFrom(4), TimeoutFrom(6)]);

        double TimeoutFrom(int second)
        {
            var start = TrueTime.Start + TimeSpan.FromSeconds(second);
            return (world.FastestClock.After(start, TimeSpan.FromMilliseconds(1500)) - start).TotalMilliseconds;
        }
    }

    [Fact]
    public void A_monotonic_clock_never_goes_back() =>
        Gen.Select(GenClock, Gen.Select(Gen.Long[0, 10_000_000], Gen.Int[-100_000, 100_000], Gen.Int[0, 2]).Array[1, 50])
            .Sample((clock, steps) =>
        {
            var (now, last) = (TrueTime.Start, clock.Read(TrueTime.Start).Instant);
            foreach (var (span, amount, what) in steps)
            {
                now += new TimeSpan(span);
                if (what == 0)
                    clock.SetDrift(now, amount);
                else if (what == 1)
                    clock.Jump(now, TimeSpan.FromMilliseconds(amount));
                var read = clock.Read(now).Instant;
                Assert.True(read >= last);
                last = read;
            }
        });

    [Fact]
    public void DriftingClock_When_returns_the_earliest_true_time_at_which_the_clock_reaches_an_instant() =>
        Gen.Select(GenClock, Gen.Long[0, 100_000_000_000]).Sample(static (clock, ahead) =>
        {
            var instant = new Instant(clock.Read(TrueTime.Start).Instant.Ticks + ahead);
            var at = clock.When(instant);
            Assert.True(clock.Read(at).Instant >= instant);
            if (at > TrueTime.Start)
                Assert.True(clock.Read(new(at.Ticks - 1)).Instant < instant);
        });

    [Fact]
    public void A_clock_with_positive_drift_runs_fast_by_that_rate()
    {
        var clock = new DriftingClock(Instant.Origin, new(0), 200);
        Assert.Equal(TimeSpan.FromSeconds(1000.2), clock.Read(TrueTime.Start + TimeSpan.FromSeconds(1000)).Instant - Instant.Origin);
        Assert.Equal(TrueTime.Never, clock.When(Instant.Never));
    }

    [Fact]
    public void A_clock_jump_changes_the_wall_clock_but_not_the_monotonic_clock()
    {
        var clock = new DriftingClock(Instant.Origin, new(5000), 0);
        clock.Jump(TrueTime.Start, TimeSpan.FromSeconds(-3));
        Assert.Equal(new ClockReading(Instant.Origin, new(2000)), clock.Read(TrueTime.Start));
    }

    [Fact]
    public void Events_run_in_time_order_and_ties_in_insertion_order() => Gen.Int[0, 20].Array[0, 200].Sample(static times =>
    {
        var (events, seen) = (new EventQueue(), new Recorder());
        for (var i = 0; i < times.Length; i++)
            events.Add(new(times[i]), seen, times[i], (ulong)i);
        while (events.Next(new(1000)))
        {
        }
        Assert.Equal(times.Select(static (time, i) => (time, (ulong)i)).OrderBy(static entered => entered.time), seen.Events);
        Assert.Equal(new TrueTime(1000), events.Now);
        Assert.Equal(0, events.Count);
    });

    [Fact]
    public void Random_streams_of_one_seed_are_identical_only_if_they_have_the_same_name()
    {
        RandomStream Named(string name) => new(42, name);
        var (one, again, other) = (Named("link 1 2"), Named("link 1 2"), Named("link 2 1"));
        for (var i = 0; i < 100; i++)
        {
            var draw = one.Next();
            Assert.Equal(draw, again.Next());
            Assert.NotEqual(draw, other.Next());
        }
    }

    [Fact]
    public void Exponential_delays_have_the_requested_mean()
    {
        var chance = new RandomStream(1, "tail");
        var sum = TimeSpan.Zero;
        for (var i = 0; i < 100_000; i++)
            sum += chance.Exponential(TimeSpan.FromMilliseconds(1));
        Assert.InRange(sum.TotalMilliseconds, 95_000, 107_000);
    }

    [Fact]
    public void Simulating_an_idle_hour_takes_only_about_one_event_per_second()
    {
        var outcome = Outcome.Of(new Scenario { Members = 1, Storm = TimeSpan.FromHours(1), Calm = TimeSpan.FromSeconds(1) });
        Assert.InRange(outcome.Events, 3600, 3900);   // the world's periodic check adds one event per second
    }

    private sealed class Recorder : IEventTarget
    {
        public List<(int Time, ulong Number)> Events { get; } = [];

        public void HandleEvent(int what, ulong subject, PooledBytes bytes) => Events.Add((what, subject));
    }
}
