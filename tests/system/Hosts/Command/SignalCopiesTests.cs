using CsCheck;
using Quorate.Cli.Jobs;

namespace Quorate.Tests.Hosts.Command;

/// <summary>
/// Signal deduplication: each kill(2) call counts once, no matter which of a job's processes receive it or in what order.
/// </summary>
public sealed class SignalCopiesTests
{
    private const int Term = Supervisor.Terminate;

    private static readonly Gen<Kill> Kills = Gen.Select(
        Gen.Int[1, 3], Gen.Bool, Gen.Bool, Gen.Bool, Gen.Double[0, 1],
        static (signal, toGroup, isAtGuard, reachesBoth, delay) => new Kill(signal, toGroup, isAtGuard, reachesBoth, delay));

    [Fact]
    public void A_signal_that_reaches_several_processes_counts_once() => Kills.Array[1, 20].Sample(static kills =>
    {
        var (copies, now) = (new SignalCopies(), TimeSpan.Zero);
        foreach (var kill in kills)
        {
            if (kill.ToGroup)
                copies.ReachedGroup(kill.Signal, now);
            now += SignalCopies.GroupDelayMax * kill.Delay;
            copies.Reached(kill.Signal, kill.IsFirstAtGuard, now);
            if (kill.ReachesBoth)
                copies.Reached(kill.Signal, !kill.IsFirstAtGuard, now + SignalCopies.CopyDelayMax * kill.Delay);
            now += SignalCopies.CopyDelayMax * 2;
            var due = Assert.Single(copies.TakeDue(now).ToList());
            Assert.Equal((kill.Signal, kill.ToGroup), (due.Signal, due.ToGroup));
        }
    });

    [Fact]
    public void Rapid_signals_to_a_single_process_are_kept_in_order_and_not_deduplicated() =>
        Gen.Select(Gen.Bool, Gen.Int[1, 64].Array[1, 20]).Sample(static (isAtGuard, signals) =>
        {
            var copies = new SignalCopies();
            foreach (var signal in signals)
                copies.Reached(signal, isAtGuard, TimeSpan.Zero);
            Assert.Equal(
                signals.Select(signal => (signal, false, isAtGuard)).ToList(), copies.TakeDue(SignalCopies.Wait).ToList());
        });

    [Fact]
    public void A_signal_burst_right_after_a_group_signal_counts_as_sent_to_the_group_but_a_later_signal_does_not()
    {
        var copies = new SignalCopies();
        copies.ReachedGroup(Term, TimeSpan.Zero);
        for (var i = 0; i < 10; i++)
            copies.Reached(Term, isAtGuard: false, SignalCopies.Wait * i / 10);
        copies.Reached(Term, isAtGuard: false, SignalCopies.Wait);
        Assert.Equal(
            Enumerable.Repeat(true, 10).Append(false).ToList(),
            copies.TakeDue(SignalCopies.Wait * 2).Select(static due => due.ToGroup).ToList());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_signal_sent_to_each_process_in_turn_counts_as_one_group_signal(bool isPassedByGuard)
    {
        var copies = new SignalCopies();
        copies.Reached(Term, isAtGuard: false, TimeSpan.Zero);
        Assert.Empty(copies.TakeDue(SignalCopies.Wait / 2).ToList());
        copies.Reached(Term, isAtGuard: true, SignalCopies.Wait / 2, isPassedByGuard);
        copies.ReachedGroup(Term, SignalCopies.Wait / 2);
        Assert.Equal((Term, true, true), Assert.Single(copies.TakeDue(copies.NextAt).ToList()));
        Assert.Equal(Supervisor.Never, copies.NextAt);
    }

    [Fact]
    public void A_stale_group_signal_does_not_make_a_later_signal_count_as_sent_to_the_group()
    {
        var copies = new SignalCopies();
        copies.ReachedGroup(Term, TimeSpan.Zero);
        copies.Reached(Term, isAtGuard: false, SignalCopies.GroupDelayMax * 2);
        Assert.False(Assert.Single(copies.TakeDue(copies.NextAt).ToList()).ToGroup);
    }

    private sealed record Kill(int Signal, bool ToGroup, bool IsFirstAtGuard, bool ReachesBoth, double Delay);
}
