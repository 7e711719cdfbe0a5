using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests the keep-alive rule for peer connections, which pings when nothing was sent and closes when nothing was received. No sockets or
/// clocks are involved.
/// </summary>
public sealed class LinkKeepAliveTests
{
    private const int ChecksToPing = 10 / PeerOptions.KeepAliveCheckSeconds;
    private const int ChecksToClose = 30 / PeerOptions.KeepAliveCheckSeconds;

    /// <summary>
    /// Generates link activity, one element per keep-alive check interval. Each element is repeated up to 20 times, because independent
    /// random elements would rarely form a silence long enough to close the link.
    /// </summary>
    private static readonly Gen<Interval[]> Histories = Gen.Select(
            Gen.Bool, Gen.Bool, Gen.Bool, Gen.Int[1, 20],
            static (sends, receives, reads, count) => Enumerable.Repeat(new Interval(sends, receives, reads), count))
        .Array[1, 20].Select(static runs => runs.SelectMany(static run => run).ToArray());

    [Fact]
    public void A_link_is_closed_exactly_after_30_seconds_of_reading_without_a_received_byte() => Histories.Sample(static history =>
    {
        foreach (var (index, action) in ActionsFor(history).Index())
        {
            var silence = history.Take(index + 1).Reverse().TakeWhile(static interval => !interval.Receives);
            Assert.Equal(silence.Count(static interval => interval.Reads) == ChecksToClose, action == KeepAliveAction.Close);
        }
    });

    [Fact]
    public void A_link_pings_after_each_10_seconds_of_sending_nothing_even_if_its_reads_are_paused() => Histories.Sample(static history =>
    {
        foreach (var (index, action) in ActionsFor(history).TakeWhile(static action => action != KeepAliveAction.Close).Index())
        {
            var idleChecks = history.Take(index + 1).Reverse().TakeWhile(static interval => !interval.Sends).Count();
            Assert.Equal(idleChecks > 0 && idleChecks % ChecksToPing == 0, action == KeepAliveAction.Ping);
        }
    });

    [Fact]
    public void Keep_alive_pings_keep_a_link_open_however_rarely_the_peer_sends_or_reads() => Histories.Sample(static ofPeer =>
    {
        var peerActions = ActionsFor(ofPeer.Select(static interval => interval with { Receives = true }));
        var own = ofPeer.Zip(
            peerActions, static (peer, action) => new Interval(false, Receives: peer.Sends || action == KeepAliveAction.Ping, true));
        Assert.DoesNotContain(KeepAliveAction.Close, ActionsFor(own));
    });

    /// <summary>
    /// Feeds the given activity to a <c>LinkKeepAlive</c>, and returns its decision after each interval, up to the first <c>Close</c>.
    /// </summary>
    private static IEnumerable<KeepAliveAction> ActionsFor(IEnumerable<Interval> history)
    {
        var keepAlive = new LinkKeepAlive();
        var sends = 0;
        var receives = 0;
        foreach (var interval in history)
        {
            sends += interval.Sends ? 1 : 0;
            receives += interval.Receives ? 1 : 0;
            var action = keepAlive.Check(new(sends, receives, interval.Reads));
            yield return action;
            if (action == KeepAliveAction.Close)
                yield break;
        }
    }

    private readonly record struct Interval(bool Sends, bool Receives, bool Reads);
}
