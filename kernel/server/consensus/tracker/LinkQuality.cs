using System.Numerics;

namespace Quorate.Kernel.Consensus;

/// <summary>Tracks the round-trip time to another voter against the link's best (docs/design/consensus.md#degraded-links).</summary>
/// <remarks>
/// TCP turns packet loss into long delays of a few frames, which a median would miss. So each window is judged by its mean, and several
/// windows must agree. The history survives reconnects, so that a sick member does not look healthy after a restart.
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
    private uint _slowWindows;   // one bit per window; the lowest is the newest
    private LinkCondition _ownCondition;

    private struct Window
    {
        public int Samples, QuietSamples;   // quiet: neither end was busy
        public TimeSpan Total, QuietTotal, PeerLateness;
    }

    /// <summary>The peer's last probe on the current connection.</summary>
    public LinkProbe? LastProbe { get; private set; }

    /// <summary>A moving average of the last few round trips.</summary>
    public TimeSpan Smoothed { get; private set; } = LinkProbe.Unknown;

    /// <summary>The shortest round trip that has not expired.</summary>
    public TimeSpan Best => _best < _previousBest ? _best : _previousBest;

    /// <summary>The mean round trip of the last window, at the worse end. Each end sees mainly the delays of its incoming probes.</summary>
    public TimeSpan RoundTrip => LastProbe is { } probe && probe.RoundTrip > _mean ? probe.RoundTrip : _mean;

    /// <summary>The condition at the worse end.</summary>
    public LinkCondition Condition => LastProbe is { } probe && probe.Condition > _ownCondition ? probe.Condition : _ownCondition;

    /// <summary>Whether the link still works, and has been good for long enough to rule out a lucky streak on a lossy network.</summary>
    public bool IsSteady => !IsSilent && Condition == LinkCondition.Good && CountSlow(SteadyWindows) < SuspectWindows;

    /// <summary>Whether both ends have measured a round trip in their last windows.</summary>
    public bool IsMeasured => RoundTrip != LinkProbe.Unknown;

    /// <summary>Whether probes are being echoed, and the last few round trips were close to the best.</summary>
    public bool IsQuick => _probesSinceEcho <= 1 && Best != LinkProbe.Unknown && !IsMuchSlower(Smoothed, Best);

    /// <summary>Whether the echoes have stopped. The windows would take up to ten seconds to show that.</summary>
    private bool IsSilent => _probesSinceEcho > UnansweredProbesMax;

    public static bool IsMuchSlower(TimeSpan roundTrip, TimeSpan reference) => roundTrip > reference + reference + Tolerance;

    /// <summary>Returns a probe with the fields that describe this link.</summary>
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

    /// <summary>Takes a sample. If either end is busy, its own traffic may have caused the delay.</summary>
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

    /// <summary>Forgets the last probe. The next connection may lead to a new process with another clock.</summary>
    public void ConnectionChanged() => LastProbe = null;

    /// <summary>Judges the current window, and begins the next.</summary>
    /// <param name="ownLateness">The total lateness of this host in the window.</param>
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

    /// <summary>Returns the round trip on this member's clock, or null if the probe has no new echo or no predecessor.</summary>
    /// <remarks>
    /// The peer holds an echo for much longer than a round trip, so a slewing clock would look like a slow link. Both ends have timed the
    /// interval between the peer's last two probes, which converts the echo's age to this clock. The return trip in the result is thus a
    /// weighted mean of those two probes' delays.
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
        return roundTrip > TimeSpan.Zero ? roundTrip : TimeSpan.Zero;   // negative if a clock changed its rate within the interval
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

    /// <summary>Lowers the best only if three samples in a row agree. A clock that stops briefly makes a sample too short.</summary>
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
