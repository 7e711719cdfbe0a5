using System.Net;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;
using Quorate.Tests.Hosts.Clients;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests the keepalive of idle, slow and unresponsive peer connections over real sockets. Most tests call the keepalive check directly
/// instead of waiting for its timer.
/// </summary>
public sealed class SilentLinkTests : IDisposable
{
    private const string Secret = "a-secret-of-some-length";

    private readonly Stack<IDisposable> _owned = [];

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose()
    {
        foreach (var owned in _owned)
            owned.Dispose();
    }

    [Theory]
    [InlineData(1, null), InlineData(2, null), InlineData(1, Secret), InlineData(2, Secret)]
    public async Task Either_member_closes_an_unresponsive_peer_link_and_the_two_reconnect(byte noticingId, string? secret)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "elsewhere, a member answers pings without its kernel thread");
        var interval = TimeSpan.FromMilliseconds(10);
        var noticing = Own(
            new TestPeer(noticingId, new() { Listen = TestPeer.Loopback(0), Secret = secret, KeepAliveCheckInterval = interval }));
        var silent = Member((byte)(3 - noticingId), secret);
        silent.Pause();
        noticing.Start(silent);
        silent.Start(noticing);
        await noticing.Log.Has("nothing was received from it for 30 s", Cancel);
        await noticing.Until(InputKind.PeerConnected, silent, 2, Cancel);
    }

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task An_idle_peer_link_stays_up_and_a_second_process_with_the_same_id_is_rejected(bool isPolled)
    {
        var (one, two, _) = await Pair(secret: null, isPolled);
        var link = one.LinkWith(two);
        for (var round = 0; round < 10; round++)
            UntilReceived(link, () =>
            {
                Check(link, seconds: 12);
                Check(two.LinkWith(one), seconds: 2);
            });
        Assert.True(await link.Answers(TimeSpan.FromMinutes(1)));

        var duplicate = Member(2);
        duplicate.Start(one);
        await duplicate.Log.Has("another process with the same id is connected", Cancel);
        await AssertFirstLinkDelivers(from: two, to: one);
    }

    [Theory]
    [InlineData(null), InlineData(Secret)]
    public async Task Neither_side_closes_a_link_while_one_kernel_thread_is_busy(string? secret)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "elsewhere, a member reads without its kernel thread");
        var (busy, other, _) = await Pair(secret);
        busy.Pause();
        Until(() => busy.LinkWith(other).Activity.IsReading);
        Check(other.LinkWith(busy), seconds: 10);
        Until(() => !busy.LinkWith(other).Activity.IsReading);
        for (var round = 0; round < 10; round++)
        {
            UntilReceived(other.LinkWith(busy), () => Check(busy.LinkWith(other), seconds: 10));
            Check(other.LinkWith(busy), seconds: 10);
        }
        busy.IsPaused = false;
        await AssertFirstLinkDelivers(from: other, to: busy);
    }

    [Theory]
    [InlineData(null, true), InlineData(null, false), InlineData(Secret, true), InlineData(Secret, false)]
    public async Task A_slow_link_stays_up_while_single_bytes_of_a_frame_or_TLS_record_arrive(string? secret, bool isPolled)
    {
        byte[] frameHead = [0, 16, 0, 0];
        byte[] recordHead = [23, 3, 3, 16, 0];
        var (one, two, relay) = await Pair(secret, isPolled);
        var link = one.LinkWith(two);
        var socket = relay.SocketAt(IPEndPoint.Parse(link.RemoteAddress).Port);
        UntilReceived(link, () => socket.Send(secret is null ? frameHead : recordHead));
        for (var round = 0; round < 20; round++)
        {
            // Keep sending, so that member 1 sends no keepalive pings. Their replies would keep the link up even without the single bytes.
            one.Send(two, [1]);
            Check(link, seconds: 8);
            UntilReceived(link, () => socket.Send(new byte[1]));
        }
        await two.Until(InputKind.PeerFrame, one, 20, Cancel);
        Assert.False(link.Ended.IsCompleted);
    }

    private static void Check(PeerSocket link, int seconds)
    {
        for (var passed = 0; passed < seconds; passed += PeerOptions.KeepAliveCheckSeconds)
            link.CheckActivity();
    }

    private static void UntilReceived(PeerSocket link, Action send)
    {
        var before = link.Activity.Receives;
        send();
        Until(() => link.Activity.Receives != before);
    }

    private static void Until(Func<bool> condition) => Assert.True(SpinWait.SpinUntil(condition, TimeSpan.FromMinutes(1)));

    private static async Task AssertFirstLinkDelivers(TestPeer from, TestPeer to)
    {
        from.Send(to, [1]);
        await to.Until(InputKind.PeerFrame, from, 1, Cancel);
        Assert.Equal([InputKind.PeerConnected, InputKind.PeerFrame], to.Of(from).Select(static input => input.Kind));
    }

    private async Task<(TestPeer One, TestPeer Two, BlockingRelay Relay)> Pair(string? secret, bool isPolled = true)
    {
        var one = Member(1, secret, isPolled);
        var two = Member(2, secret, isPolled);
        var relay = Own(new BlockingRelay(one.Port));
        one.Start();
        two.StartAt((1, relay.Port));
        await one.Until(InputKind.PeerConnected, two, 1, Cancel);
        await two.Until(InputKind.PeerConnected, one, 1, Cancel);
        return (one, two, relay);
    }

    private TestPeer Member(byte id, string? secret = null, bool isPolled = true)
    {
        var options = new PeerOptions { Listen = TestPeer.Loopback(0), Secret = secret, KeepAliveCheckInterval = Timeout.InfiniteTimeSpan };
        return Own(new TestPeer(id, options, isPolled: isPolled));
    }

    private T Own<T>(T owned) where T : IDisposable
    {
        _owned.Push(owned);
        return owned;
    }
}
