using CsCheck;

namespace Quorate.Tests.Simulation.Checking;

/// <summary>
/// Tests the history checkers against the real kernel with random requests of all kinds. They must accept the real history, and report a
/// history in which one event was corrupted.
/// </summary>
[Slow]
public class RealServerTests
{
    [Fact]
    public void The_checkers_accept_random_histories_from_the_real_server() => Gen.ULong.Sample(seed =>
    {
        var play = new CheckedServer(seed);
        play.Run(steps: 150);
        Assert.True(play.Finding is null, play.Finding);
    });

    [Fact]
    public void A_client_forgets_a_watch_whose_removal_is_answered_with_NoWatcher()
    {
        var play = new CheckedServer(6390148389317427);
        play.Run(steps: 150);
        Assert.Null(play.Finding);
    }

    [Fact]
    public void The_random_workload_covers_every_request_type_watch_event_and_session_change()
    {
        var play = new CheckedServer(7);
        play.Run(steps: 2500);
        Assert.Null(play.Finding);
        Assert.Equal((1, 0), play.Islands);   // the linearizability search checked one subtree, and gave up on none
        Assert.Equal(24, play.Answered.Count());
        Assert.Equal(4 + 4, play.ReceivedEvents.Count());
        Assert.Equal(4, play.SessionChanges.Count());
    }

    [Theory]
    [InlineData(Corruption.Error)]
    [InlineData(Corruption.Version)]
    [InlineData(Corruption.Data)]
    [InlineData(Corruption.Name)]
    [InlineData(Corruption.EarlierZxid)]
    [InlineData(Corruption.LaterZxid)]
    [InlineData(Corruption.EventLost)]
    [InlineData(Corruption.EventTwice)]
    [InlineData(Corruption.EventLate)]
    [InlineData(Corruption.OtherEvent)]
    [InlineData(Corruption.WriteForgotten)]
    internal void A_single_falsified_event_in_a_history_is_almost_always_detected(Corruption lie)
    {
        var (told, found) = (0, 0);
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var play = new CheckedServer(seed, lie, after: 20 + (int)seed);
            play.Run(steps: 120);
            told += play.HasCorrupted ? 1 : 0;
            found += play.HasCorrupted && play.Finding is not null ? 1 : 0;
        }
        Assert.True(told >= 10, $"{lie} was told {told} times");
        Assert.True(found * 10 >= told * 9, $"{lie} was told {told} times and found {found} times");
    }
}
