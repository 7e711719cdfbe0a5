using System.Numerics;

namespace Quorate.Kernel.Consensus;

/// <summary>
/// Rates the link to another voter by comparing its current round-trip time with the best one seen
/// (docs/design/consensus.md#degraded-links).
/// </summary>
/// <remarks>
/// TCP turns packet loss into long delays of a few frames, which a median would miss. So each measurement window is rated by its mean, and
/// a link is degraded only after several slow windows. The history survives reconnects, so that a peer with a bad network does not look
/// healthy after it restarts.
/// </remarks>
internal sealed partial class LinkQuality
{
    private const int RecentWindows = 6, SuspectWindows = 2, DegradedWindows = 4, SteadyWindows = 12;
    private const int UnansweredProbesMax = 4;

    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(10);

    /// <summary>
    /// The best round trip expires after two of these periods, so that a permanently longer route becomes the new baseline.
    /// </summary>
    private static readonly TimeSpan BaselinePeriod = TimeSpan.FromHours(12);

    private TimeSpan _best = LinkProbe.Unknown, _previousBest = LinkProbe.Unknown, _mean = LinkProbe.Unknown;
    private Instant _baselineEnd, _receivedAt;
    private (TimeSpan Newer, TimeSpan Older) _lastSamples = (LinkProbe.Unknown, LinkProbe.Unknown);
    private long _probesSinceEcho;
    private Window _window;
    private uint _slowWindows;   // one bit per measurement window, set if it was slow; bit 0 is the newest
    private LinkCondition _ownCondition;

    private struct Window
    {
        public int Samples, QuietSamples;   // a quiet sample is one taken while neither member was saturating its links
        public TimeSpan Total, QuietTotal, PeerLateness;
    }

    /// <summary>The peer's last probe on the current connection.</summary>
    public LinkProbe? LastProbe { get; private set; }

    /// <summary>A moving average of the last few round trips.</summary>
    public TimeSpan Smoothed { get; private set; } = LinkProbe.Unknown;

    /// <summary>The link's baseline: the shortest round-trip time in the current and previous <c>BaselinePeriod</c>.</summary>
    public TimeSpan Best => _best < _previousBest ? _best : _previousBest;

    /// <summary>
    /// The mean round-trip time in the last measurement window: this member's value or the peer's, whichever is higher. Both are needed,
    /// because each side mainly sees the delays of the probes that it receives.
    /// </summary>
    public TimeSpan RoundTrip => LastProbe is { } probe && probe.RoundTrip > _mean ? probe.RoundTrip : _mean;

    /// <summary>The link's condition as rated by this member or by the peer, whichever is worse.</summary>
    public LinkCondition Condition => LastProbe is { } probe && probe.Condition > _ownCondition ? probe.Condition : _ownCondition;

    /// <summary>Whether the link still works, and has been good for long enough to rule out a lucky streak on a lossy network.</summary>
    public bool IsSteady => !IsSilent && Condition == LinkCondition.Good && CountSlow(SteadyWindows) < SuspectWindows;

    /// <summary>Whether both this member and the peer measured a round-trip time in their latest measurement window.</summary>
    public bool IsMeasured => RoundTrip != LinkProbe.Unknown;

    /// <summary>Whether probes are being echoed, and the last few round trips were close to the best.</summary>
    public bool IsQuick => _probesSinceEcho <= 1 && Best != LinkProbe.Unknown && !IsMuchSlower(Smoothed, Best);

    /// <summary>
    /// Whether the peer has stopped echoing probes. This detects a dead link sooner than the measurement windows, which take up to ten
    /// seconds.
    /// </summary>
    private bool IsSilent => _probesSinceEcho > UnansweredProbesMax;

    public static bool IsMuchSlower(TimeSpan roundTrip, TimeSpan reference) => roundTrip > reference + reference + Tolerance;

    /// <summary>Creates the next probe to send on this link. The caller fills in the fields that describe the member as a whole.</summary>
    public LinkProbe NextProbe(Instant now)
    {
        _probesSinceEcho++;
        return new()
        {
            SentAt = now,
            Echo = LastProbe?.SentAt ?? Instant.Never,
            EchoAge = now - _receivedAt,
            RoundTrip = _mean,
            Condition = _ownCondition,
        };
    }

    /// <summary>
    /// Takes a round-trip sample from a received probe. If either member may be saturating its links, the sample does not count against the
    /// network, because their own traffic may have caused the delay.
    /// </summary>
    public void Receive(in LinkProbe probe, bool isBusy, Instant now)
    {
        if (MeasureRoundTrip(probe, now) is { } roundTrip)
        {
            AddSample(roundTrip, isQuiet: !isBusy && !probe.IsBusy);
            UpdateBest(roundTrip, now);
        }
        if (probe.Echo != LastProbe?.Echo)
            _probesSinceEcho = 0;
        LastProbe = probe;
        _receivedAt = now;
        _window.PeerLateness += probe.Lateness;
    }

    /// <summary>
    /// Forgets the peer's last probe. The peer may have restarted with a different monotonic clock, so its old timestamps are no longer
    /// comparable.
    /// </summary>
    public void ConnectionChanged() => LastProbe = null;

    /// <summary>Rates the current measurement window as slow or not, updates the link's condition, and starts the next window.</summary>
    /// <param name="ownLateness">The total time by which pauses delayed this process during the window.</param>
    public void EndWindow(TimeSpan ownLateness)
    {
        var window = _window;
        _window = default;
        if (window.Samples == 0)
        {
            _mean = LinkProbe.Unknown;
            return;
        }
        _mean = new(window.Total.Ticks / window.Samples);
        var isSlow = IsMuchSlower(_mean, Best);
        var networkTime = window.QuietTotal - ownLateness - window.PeerLateness;
        var isNetworkSlow = window.QuietSamples > 0 && IsMuchSlower(new(networkTime.Ticks / window.QuietSamples), Best);

        // A delay caused by host pauses or the members' own traffic neither degrades a link nor shows that it has recovered.
        var isInconclusive = isSlow && !isNetworkSlow;
        if (isInconclusive && _ownCondition == LinkCondition.Degraded)
            return;
        RecordWindow(isNetworkSlow);
    }

    /// <summary>
    /// Returns the round-trip time on this member's clock, or null if the probe echoes no new timestamp or is the first on its connection.
    /// </summary>
    /// <remarks>
    /// The round trip is the time since this member sent a timestamp, minus the time that the peer held it. The peer measures that hold
    /// time on its own clock. It is much longer than a round trip, so even a small difference in clock rates would look like a slow link.
    /// It is therefore converted to this member's clock, using the interval between the peer's last two probes, which both have timed.
    /// </remarks>
    private TimeSpan? MeasureRoundTrip(in LinkProbe probe, Instant now)
    {
        var isEchoPlausible = probe.Echo <= now && probe.Echo > now + -LinkProbe.Unknown;
        if (!isEchoPlausible || LastProbe is not { } previous)
            return null;
        var peerInterval = (Int128)probe.SentAt.Ticks - previous.SentAt.Ticks;
        var isEchoNew = probe.EchoAge.Ticks < peerInterval;
        if (!isEchoNew)
            return null;
        var ownInterval = (Int128)(now - _receivedAt).Ticks;
        var echoAge = new TimeSpan((long)(probe.EchoAge.Ticks * ownInterval / peerInterval));
        var roundTrip = now - probe.Echo - echoAge;
        // Clamp to zero: the result can be negative if either clock changed its rate between the two probes.
        return roundTrip > TimeSpan.Zero ? roundTrip : TimeSpan.Zero;
    }

    private void AddSample(TimeSpan roundTrip, bool isQuiet)
    {
        Smoothed = Smoothed == LinkProbe.Unknown ? roundTrip : new((3 * Smoothed.Ticks + roundTrip.Ticks) / 4);
        _window.Samples++;
        _window.Total += roundTrip;
        if (!isQuiet)
            return;
        _window.QuietSamples++;
        _window.QuietTotal += roundTrip;
    }

    /// <summary>
    /// Updates the best round-trip time, using the longest of the last three samples. A single sample is not trusted, because a clock that
    /// stops briefly makes it too short.
    /// </summary>
    private void UpdateBest(TimeSpan sample, Instant now)
    {
        var roundTrip = new TimeSpan(Math.Max(sample.Ticks, Math.Max(_lastSamples.Newer.Ticks, _lastSamples.Older.Ticks)));
        _lastSamples = (sample, _lastSamples.Newer);
        if (now >= _baselineEnd)
        {
            _previousBest = _best;
            _best = roundTrip;
            _baselineEnd = now + BaselinePeriod;
        }
        if (roundTrip < _best)
            _best = roundTrip;
    }

    private void RecordWindow(bool isSlow)
    {
        _slowWindows <<= 1;
        if (isSlow)
            _slowWindows |= 1;
        _ownCondition = CountSlow(RecentWindows) switch
        {
            >= DegradedWindows => LinkCondition.Degraded,
            > 0 when _ownCondition == LinkCondition.Degraded => LinkCondition.Degraded,
            >= SuspectWindows => LinkCondition.Suspect,
            _ => LinkCondition.Good,
        };
    }

    private int CountSlow(int windows) => BitOperations.PopCount(_slowWindows & ((1u << windows) - 1));
}
