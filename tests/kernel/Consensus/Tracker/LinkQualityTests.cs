using CsCheck;
using Quorate.Kernel;
using Quorate.Kernel.Consensus;

namespace Quorate.Tests.Consensus;

/// <summary>
/// Tests that a peer link is classified as degraded only if its round-trip time stays far above its baseline, and neither process pauses
/// nor load explain the delay.
/// </summary>
public class LinkQualityTests
{
    private static readonly int[] Quick = [1, 1, 1, 1, 1], Lossy = [1, 1, 201, 1, 1], Congested = [40, 50, 60, 70, 80];

    [Fact]
    public void A_link_with_constant_high_latency_is_not_degraded() =>
        Gen.Int[0, 400].SelectMany(static best => Gen.Int[best, 2 * best + 10].Array[1, 10].Array[20]).Sample(static windows =>
        {
            var link = new Link();
            Assert.All(windows, window => Assert.Equal(LinkCondition.Good, link.Run(1, window)));
        });

    [Fact]
    public void A_link_is_not_degraded_after_only_three_bad_sampling_windows() => Gen.Int[0, 100_000].Array[0, 30].Sample(static window =>
        Assert.NotEqual(LinkCondition.Degraded, Link.Healthy().Run(3, window)));

    [Theory]
    [InlineData(true), InlineData(false)]
    public void Packet_loss_or_congestion_marks_a_link_degraded_until_latency_stays_low_again(bool isLossy)
    {
        var link = Link.Healthy();
        var window = isLossy ? Lossy : Congested;
        Assert.Equal(LinkCondition.Suspect, link.Run(2, window));
        Assert.Equal(LinkCondition.Degraded, link.Run(2, window));
        Assert.Equal(LinkCondition.Degraded, link.Run(5, Quick));
        Assert.Equal(LinkCondition.Good, link.Run(1, Quick));
        Assert.False(link.Quality.IsSteady);
        link.Run(6, Quick);
        Assert.True(link.Quality.IsSteady);
    }

    [Fact]
    public void Steady_latency_becomes_the_baseline_after_a_day_but_packet_loss_never_does()
    {
        const int WindowsPerHour = 720;
        var link = Link.Healthy();
        Assert.Equal(LinkCondition.Degraded, link.Run(12 * WindowsPerHour, Congested));
        Assert.Equal(LinkCondition.Good, link.Run(13 * WindowsPerHour, Congested));
        Assert.Equal(LinkCondition.Degraded, link.Run(25 * WindowsPerHour, Lossy));
    }

    [Fact]
    public void Delay_from_process_pauses_or_heavy_traffic_does_not_mark_a_link_degraded()
    {
        Assert.Equal(LinkCondition.Good, Link.Healthy().Run(9, Congested, lateness: 300));
        Assert.Equal(LinkCondition.Good, Link.Healthy().Run(9, Congested, new() { Lateness = TimeSpan.FromMilliseconds(60) }));
        Assert.Equal(LinkCondition.Good, Link.Healthy().Run(9, Congested, isBusy: true));
        Assert.Equal(LinkCondition.Good, Link.Healthy().Run(9, Congested, new() { IsBusy = true }));
    }

    [Fact]
    public void A_degraded_link_does_not_recover_just_because_load_explains_its_delay()
    {
        var link = Link.Healthy();
        link.Run(4, Congested);
        Assert.Equal(LinkCondition.Degraded, link.Run(9, Congested, isBusy: true));
        Assert.Equal(LinkCondition.Good, link.Run(6, Quick, isBusy: true));
    }

    [Fact]
    public void A_clock_that_stops_briefly_does_not_make_a_distant_link_look_degraded()
    {
        var link = new Link();
        link.Run(1, [60, -20, 5, 60, 60]);
        Assert.Equal(LinkCondition.Good, link.Run(9, [60, 60, 60]));
    }

    [Fact]
    public void Peer_clock_drift_does_not_affect_the_measured_round_trip_time() =>
        Gen.Select(Gen.Double[0.5, 2], Gen.Int[0, 400]).Sample(static (rate, roundTrip) =>
        {
            var link = Link.Healthy();
            link.PeerClockRate = rate;
            link.Run(1, [roundTrip, roundTrip, roundTrip]);
            Assert.Equal(roundTrip, link.Quality.RoundTrip.TotalMilliseconds, tolerance: 0.001);
        });

    [Fact]
    public void An_RTT_sample_lies_between_the_round_trip_times_of_the_last_two_probes() =>
        Gen.Select(Gen.Int[0, 400], Gen.Int[0, 400], Gen.Int[0, 400], Gen.Int[1, 500]).Sample(static (outbound, first, second, echoedAt) =>
        {
            var quality = new LinkQuality();
            quality.Receive(new() { SentAt = At(0), Echo = Instant.Never }, isBusy: false, At(first));
            var probe = new LinkProbe { SentAt = At(500), Echo = At(echoedAt - outbound), EchoAge = At(500) - At(echoedAt) };
            quality.Receive(probe, isBusy: false, At(500 + second));
            Assert.InRange(quality.Smoothed.TotalMilliseconds, outbound + Math.Min(first, second), outbound + Math.Max(first, second));
        });

    [Theory]
    [InlineData(500, 600), InlineData(0, 0), InlineData(-500, 100)]
    public void Stale_duplicate_or_reordered_link_probes_produce_no_RTT_sample(int sentAt, int echoAge)
    {
        var quality = new LinkQuality();
        quality.Receive(new() { SentAt = At(0), Echo = Instant.Never }, isBusy: false, At(0));
        var probe = new LinkProbe { SentAt = At(sentAt), Echo = At(sentAt - echoAge), EchoAge = TimeSpan.FromMilliseconds(echoAge) };
        quality.Receive(probe, isBusy: false, At(500));
        Assert.Equal(LinkProbe.Unknown, quality.Smoothed);
    }

    [Fact]
    public void A_restarted_member_learns_from_its_peer_that_their_link_is_degraded()
    {
        var survivor = Link.Healthy();
        survivor.Run(4, Congested);
        survivor.Quality.ConnectionChanged();
        Assert.Equal(LinkCondition.Degraded, new Link().Run(9, Congested, survivor.Quality.NextProbe(default)));
    }

    [Fact]
    public void Random_link_probes_roundtrip_and_are_safe_to_receive() => Gen.Byte.Array[LinkProbe.Bytes].Sample(static body =>
    {
        var probe = LinkProbe.Read(body);
        var copy = new byte[LinkProbe.Bytes];
        probe.Write(copy);
        Assert.Equal(probe, LinkProbe.Read(copy));
        var quality = Link.Healthy().Quality;
        quality.Receive(probe, isBusy: false, new(TimeSpan.TicksPerDay));
        quality.EndWindow(TimeSpan.Zero);
        Assert.InRange(quality.RoundTrip, TimeSpan.Zero, LinkProbe.Unknown);
    });

    [Fact]
    public void A_link_probe_that_echoes_a_future_timestamp_produces_no_RTT_sample()
    {
        var quality = new LinkQuality();
        quality.Receive(new() { SentAt = At(0), Echo = Instant.Never }, isBusy: false, At(0));
        quality.Receive(new() { SentAt = At(500), Echo = At(501), EchoAge = TimeSpan.Zero }, isBusy: false, At(500));
        Assert.Equal(LinkProbe.Unknown, quality.Smoothed);
    }

    [Theory]
    [InlineData(20, 60), InlineData(90, 90)]
    public void The_round_trip_time_of_a_link_is_the_higher_of_both_members_measurements(int peers, int expected)
    {
        var link = new Link();
        link.Run(1, Congested, new() { RoundTrip = TimeSpan.FromMilliseconds(peers) });
        Assert.Equal(TimeSpan.FromMilliseconds(expected), link.Quality.RoundTrip);
    }

    [Fact]
    public void A_link_stops_being_quick_when_its_latest_round_trips_are_slow()
    {
        var link = Link.Healthy();
        Assert.True(link.Quality.IsQuick);
        link.Run(1, Congested);
        Assert.False(link.Quality.IsQuick);
    }

    /// <summary>An observer's links are not probed, so a demoted voter would report its last measurement forever.</summary>
    [Theory]
    [InlineData(3, 1), InlineData(4, 0)]
    public void A_voter_reports_a_degraded_link_but_an_observer_does_not(int id, int reported)
    {
        var member = new RaftWorld(3, observers: 1)[id];
        var peer = new ServerId(1);
        member.Raft.Linked(peer, up: true, member.Now);
        var body = new byte[LinkProbe.Bytes];
        for (var time = 0; time < 5000; time += 500)
        {
            new LinkProbe { SentAt = At(time), Echo = At(time - 1), Condition = LinkCondition.Degraded }.Write(body);
            Assert.True(PeerCodec.TryRead(RaftWorld.Frame(PeerKind.LinkProbe, peer, member.Raft.Term, body), out var probe));
            member.Raft.ProbeReceived(peer, probe, new(At(time), member.Now.Wall));
        }
        Assert.Equal(reported, member.Raft.FindDegradedLinks().Count);
    }

    private static Instant At(int milliseconds) => new(TimeSpan.TicksPerHour + milliseconds * TimeSpan.TicksPerMillisecond);

    private sealed class Link
    {
        private static readonly TimeSpan EchoAge = TimeSpan.FromMilliseconds(150);

        private Instant _now = At(0), _peerNow;

        public Link() => Quality.Receive(new() { Echo = Instant.Never }, isBusy: false, _now);

        public LinkQuality Quality { get; } = new();

        public double PeerClockRate { get; set; } = 1;

        public static Link Healthy()
        {
            var link = new Link();
            link.Run(1, Quick);
            return link;
        }

        /// <summary>
        /// Simulates the given number of five-second measurement windows, each with one probe per element of <paramref name="roundTrips"/>,
        /// and returns the link's condition. Round-trip times and the local process pause, <paramref name="lateness"/>, are in
        /// milliseconds.
        /// </summary>
        public LinkCondition Run(int windows, int[] roundTrips, LinkProbe probe = default, int lateness = 0, bool isBusy = false)
        {
            for (var i = 0; i < windows; i++)
            {
                foreach (var roundTrip in roundTrips)
                {
                    var interval = TimeSpan.FromSeconds(5) / roundTrips.Length;
                    _now += interval;
                    _peerNow += interval * PeerClockRate;
                    var echo = _now + -(EchoAge + TimeSpan.FromMilliseconds(roundTrip));
                    Quality.Receive(probe with { SentAt = _peerNow, Echo = echo, EchoAge = EchoAge * PeerClockRate }, isBusy, _now);
                }
                Quality.EndWindow(TimeSpan.FromMilliseconds(lateness));
            }
            return Quality.Condition;
        }
    }
}
