using Quorate.Kernel;
using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.StateMachine;

/// <summary>
/// Tests the choice of a new cluster's first term. It is derived from the wall clock, so that it is higher than the terms that clients have
/// seen on an earlier cluster.
/// </summary>
public sealed class BootstrapTermTests
{
    private static readonly DateTimeOffset Begin = new(2026, 7, 1, 0, 0, 0, TimeSpan.Zero);

    [Fact]
    public void The_bootstrap_term_is_derived_from_the_wall_clock()
    {
        Assert.Equal(new(0), At(Begin.AddYears(-3)));
        Assert.Equal(new(43_200), At(Begin.AddDays(1)));
        Assert.True(At(Begin.AddYears(1)) > At(Begin.AddYears(1).AddSeconds(-2)));
    }

    [Fact]
    public void The_bootstrap_term_leaves_room_for_half_a_billion_elections_whatever_the_clock_shows()
    {
        Assert.True(At(Begin.AddYears(100)).Value < int.MaxValue - 500_000_000);
        Assert.Equal(At(DateTimeOffset.MaxValue), At(Begin.AddYears(200)));
        Assert.True(At(DateTimeOffset.MaxValue).Value < int.MaxValue - 500_000_000);
    }

    [Fact]
    public void The_bootstrap_term_is_never_below_the_term_in_the_data_directory() =>
        Assert.Equal(new(50_000), At(Begin.AddDays(1), least: 50_000));

    [Fact]
    public void Two_clusters_bootstrapped_in_the_same_term_start_at_different_zxids()
    {
        var first = Begin.AddDays(1).AddMilliseconds(100);
        Assert.Equal(At(first), At(first.AddMilliseconds(1500)));
        Assert.True(Counter(first.AddMilliseconds(1500)) > Counter(first) + 1_000_000);
        // Even after a slow first election, half of the zxid counter's range remains.
        Assert.True(Counter(first.AddSeconds(60)) < uint.MaxValue / 2);
        Assert.Equal(0u, BootstrapTerm.FirstCounter(new(1), new(Begin.AddYears(-3).ToUnixTimeMilliseconds())));
        Assert.Equal(0u, BootstrapTerm.FirstCounter(new(1), new(Begin.AddYears(3).ToUnixTimeMilliseconds())));

        uint Counter(DateTimeOffset opened) => BootstrapTerm.FirstCounter(At(first).Next, new(opened.ToUnixTimeMilliseconds()));
    }

    private static Term At(DateTimeOffset clock, uint least = 0) =>
        BootstrapTerm.Choose(new(clock.ToUnixTimeMilliseconds()), new(least), hasInitialState: false);
}
