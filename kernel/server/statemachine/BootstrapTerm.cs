namespace Quorate.Kernel.StateMachine;

/// <summary>
/// Chooses a new cluster's first term, so that it is higher than the terms of any earlier cluster that its clients may have seen.
/// </summary>
/// <remarks>
/// Clients can outlive servers whose data is lost or restored. Such a client refuses zxids that are older than those it has seen, and it
/// reconnects with its old session id. Both contain the term. So the term is derived from the wall clock: one term for every two seconds
/// since mid-2026. It is then later than every term of a previous cluster at the same addresses, unless that cluster averaged more than one
/// election every two seconds. After a hundred years the term is still below 2^31, where zxids would become negative. If the clock is
/// before mid-2026, the first term is 1.
/// </remarks>
internal static class BootstrapTerm
{
    private const long OriginMilliseconds = 1_782_864_000_000;   // 2026-07-01 UTC

    /// <summary>The wall-clock time that corresponds to one term.</summary>
    public const long MillisecondsEach = 2_000;

    /// <summary>The highest term derived from the clock, so that a clock set far in the future cannot exhaust the terms.</summary>
    private const uint ClockTermMax = 0x6000_0000;

    /// <summary>
    /// How many terms ahead of the clock a restored or imported cluster starts: about an hour's worth. This allows for bursts of elections
    /// in the original cluster, and for clock skew. The margin is added to the clock-derived term rather than the restored term, so it does
    /// not accumulate over repeated restores.
    /// </summary>
    private const uint InitialStateLead = 1 << 11;

    /// <summary>
    /// The initial zxid counter advances by 2^19 per millisecond of wall-clock time, faster than any server can use up zxids.
    /// </summary>
    private const int CounterBits = 19;

    /// <summary>
    /// The longest plausible delay, in milliseconds, between deriving a term from the clock and appending its first entry.
    /// </summary>
    private const long LongestElection = 600_000;

    /// <summary>Chooses the term that a new cluster is created with. Its first leader is elected in a later term.</summary>
    /// <param name="now">The wall clock.</param>
    /// <param name="least">The newest term in the data directory.</param>
    /// <param name="hasInitialState">Whether the ensemble starts with a restored or imported state.</param>
    public static Term Choose(WallTime now, Term least, bool hasInitialState)
    {
        var fromClock = hasInitialState ? OfInitialState(now).Value : FromClock(now);
        return new(Math.Max(fromClock, least.Value));
    }

    /// <summary>Returns the clock-derived term for a restored or imported cluster; 0 if the clock is before the origin.</summary>
    public static Term OfInitialState(WallTime now)
    {
        var term = FromClock(now);
        return new(term > 0 ? term + InitialStateLead : 0);
    }

    /// <summary>
    /// Derives the first term's initial zxid counter from the wall clock. A server that is wiped and restarted within two seconds can get
    /// the same term again, so the counter must keep its zxids and session ids distinct from the earlier ones.
    /// </summary>
    /// <param name="term">The term, which is one more than the clock's because of the first election.</param>
    /// <param name="firstEntryAt">The time of the term's first entry.</param>
    public static uint FirstCounter(Term term, WallTime firstEntryAt)
    {
        var since = firstEntryAt.Milliseconds - OriginMilliseconds - (term.Value - 1L) * MillisecondsEach;
        // If the term corresponds to a time long before its first entry, it was not derived from the clock, so start the counter at 0.
        return since > LongestElection ? 0 : (uint)Math.Clamp(since, 0, 2 * MillisecondsEach) << CounterBits;
    }

    private static uint FromClock(WallTime now) =>
        (uint)Math.Clamp((now.Milliseconds - OriginMilliseconds) / MillisecondsEach, 0, ClockTermMax);
}
