using CsCheck;
using Quorate.Cli.Jobs;

namespace Quorate.Tests.Hosts;

/// <summary>Each kill counts once, whichever processes of a job it reaches, and in whichever order they notice it.</summary>
public sealed class SignalCopiesTests
{
    private static readonly Gen<Kill> Kills = Gen.Select(
        Gen.Int[1, 3], Gen.Bool, Gen.Bool, Gen.Bool, Gen.Double[0, 1],
        static (signal, toGroup, isAtGuard, reachesBoth, delay) => new Kill(signal, toGroup, isAtGuard, reachesBoth, delay));

    [Fact]
    public void Each_kill_counts_once() => Kills.Array[1, 20].Sample(static kills =>
    {
        var (copies, now) = (new SignalCopies(), TimeSpan.Zero);
        foreach (var kill in kills)
        {
            if (kill.ToGroup)
                copies.ReachedGroup(kill.Signal, now);
            now += SignalCopies.GroupDelayMax * kill.Delay;
            Assert.True(copies.IsNew(kill.Signal, kill.IsFirstAtGuard, now, out var toGroup));
            Assert.Equal(kill.ToGroup, toGroup);
            if (kill.ReachesBoth)
                Assert.False(copies.IsNew(kill.Signal, !kill.IsFirstAtGuard, now += SignalCopies.CopyDelayMax * kill.Delay, out _));
            else
                now += SignalCopies.CopyDelayMax + TimeSpan.FromTicks(1);
        }
    });

    [Fact]
    public void Signals_to_one_process_all_count_however_fast_they_come() => Gen.Select(Gen.Bool, Gen.Bool.Array[1, 20]).Sample(
        static (isAtGuard, toGroups) =>
        {
            var copies = new SignalCopies();
            foreach (var expected in toGroups)
            {
                if (expected)
                    copies.ReachedGroup(Supervisor.Terminate, TimeSpan.Zero);
                Assert.Equal((true, expected), (copies.IsNew(Supervisor.Terminate, isAtGuard, TimeSpan.Zero, out var toGroup), toGroup));
            }
        });

    [Fact]
    public void A_signal_to_the_companion_alone_is_forgotten()
    {
        var copies = new SignalCopies();
        copies.ReachedGroup(Supervisor.Terminate, TimeSpan.Zero);
        Assert.True(copies.IsNew(Supervisor.Terminate, isAtGuard: false, SignalCopies.GroupDelayMax * 2, out var toGroup));
        Assert.False(toGroup);
    }

    private sealed record Kill(int Signal, bool ToGroup, bool IsFirstAtGuard, bool ReachesBoth, double Delay);
}
