namespace Quorate.Kernel.StateMachine;

/// <summary>The first term of a new ensemble: later than that of every earlier ensemble that its clients may know.</summary>
/// <remarks>
/// Clients can outlive servers whose data are lost or restored. Such a client refuses zxids that are older than those it has seen, and it
/// reconnects with its old session id. Both contain the term. So the term follows from the wall clock: one term for every two seconds since
/// mid-2026. It is then later than every term of a former ensemble at the same addresses, unless that ensemble had more elections than the
/// clock gave terms. After a hundred years the term is still below 2^31, where zxids would become negative. With an earlier clock the first
/// term is 1.
/// </remarks>
internal static class BootstrapTerm
{
    private const long OriginMilliseconds = 1_782_864_000_000;   // 2026-07-01 UTC

    /// <summary>The time in which the clock gives one term.</summary>
    public const long MillisecondsEach = 2_000;

    /// <summary>The latest term that can follow from the clock. A later clock is wrong, and must not use up the terms.</summary>
    private const uint ClockTermMax = 0x6000_0000;

    /// <summary>
    /// The number of terms by which an ensemble with an initial state begins ahead of the clock: about an hour. It covers quick elections
    /// of the original ensemble, and a clock that is behind that ensemble's. It is the same for every state, so it never adds up.
    /// </summary>
    private const uint InitialStateLead = 1 << 11;

    /// <summary>The number of bits for the writes of a millisecond; there are always fewer than 2^19.</summary>
    private const int CounterBits = 19;

    /// <summary>The maximum time between the choice of the term and its first entry, in milliseconds.</summary>
    private const long LongestElection = 600_000;

    /// <summary>Chooses the initial term. The first election begins the next one.</summary>
    /// <param name="now">The wall clock.</param>
    /// <param name="least">The newest term in the data folder.</param>
    /// <param name="hasInitialState">Whether the ensemble starts with a restored or imported state.</param>
    public static Term Choose(WallTime now, Term least, bool hasInitialState)
    {
        var fromClock = hasInitialState ? OfInitialState(now).Value : FromClock(now);
        return new(Math.Max(fromClock, least.Value));
    }

    /// <summary>Returns the term that the clock gives to an ensemble with an initial state; 0 if the clock is too early.</summary>
    public static Term OfInitialState(WallTime now)
    {
        var term = FromClock(now);
        return new(term > 0 ? term + InitialStateLead : 0);
    }

    /// <summary>
    /// Chooses the initial zxid counter of the first term. A server can lose its data and start again within the two seconds of a term.
    /// Then the milliseconds separate its zxids and session ids from those assigned before.
    /// </summary>
    /// <param name="term">The term, which is one more than the clock's because of the first election.</param>
    /// <param name="firstEntryAt">The time of the term's first entry.</param>
    public static uint FirstCounter(Term term, WallTime firstEntryAt)
    {
        var since = firstEntryAt.Milliseconds - OriginMilliseconds - (term.Value - 1L) * MillisecondsEach;
        // A term that is much older than its first entry did not follow from the clock.
        return since > LongestElection ? 0 : (uint)Math.Clamp(since, 0, 2 * MillisecondsEach) << CounterBits;
    }

    private static uint FromClock(WallTime now) =>
        (uint)Math.Clamp((now.Milliseconds - OriginMilliseconds) / MillisecondsEach, 0, ClockTermMax);
}
