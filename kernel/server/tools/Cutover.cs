using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>
/// Plans the switch from an old cluster to a new one that starts from a copy of its state, made by a restore, an import or an export. It
/// chooses a term high enough that clients never see zxids decrease, and a delay long enough for clients to give up locks that are missing
/// from the copy (docs/design/tools.md#cutover).
/// </summary>
internal sealed class Cutover
{
    /// <summary>
    /// The number of terms to skip if the new term cannot be derived from the wall clock. This keeps the new cluster ahead of any elections
    /// that the old one held after the copy was made. There are enough terms for about 1,700 such cutovers.
    /// </summary>
    internal const uint TermsLeftOut = 1 << 20;

    /// <summary>
    /// The highest epoch at which a new cluster may start. Zxids are compared as signed numbers, so this leaves room for future elections
    /// before they would turn negative.
    /// </summary>
    internal const uint EpochMax = 0x7000_0000;

    /// <summary>The maxSessionTimeout of a cluster whose copy does not record it: the default for a zoo.cfg without tickTime.</summary>
    internal static readonly TimeSpan AssumedSessionTimeout = TimeSpan.FromSeconds(60);

    internal const string TermsUsedUp = "Its term is too high: zxids would run out.";

    /// <summary>
    /// The new cluster's term is normally derived from the wall clock. If the copied state is ahead of that term by less than this, the
    /// cutover waits for the clock to catch up. Otherwise it skips terms instead.
    /// </summary>
    private const uint TermsAwaitedMax = 30;

    /// <summary>Plans a cutover.</summary>
    /// <param name="now">The wall clock.</param>
    /// <param name="newest">The newest term in the copy.</param>
    /// <param name="written">The time of the last entry of the copy.</param>
    /// <param name="termsAwaited">The minimum number of terms by which the clock must advance before the new service starts.</param>
    /// <param name="termsLeftOut">The number of terms to skip if the term cannot be derived from the clock.</param>
    /// <param name="ended">The sessions that the copy leaves out.</param>
    internal Cutover(WallTime now, Term newest, WallTime written, uint termsAwaited, uint termsLeftOut, EndedSessions ended)
    {
        var clock = BootstrapTerm.OfInitialState(now).Value;
        FollowsClock = clock > 0 && newest.Value < clock + TermsAwaitedMax;
        if (FollowsClock)
            Term = new(Math.Max(clock + termsAwaited, newest.Value + 1));
        else
        {
            // The term derived from the wall clock is too low, so skip ahead from the copy's newest term instead. Also add the copy's age,
            // measured in terms, so that a later cutover from the same copy gets a higher term. If the copy's timestamp is in the future,
            // add the whole clock-derived term.
            var writtenTerm = written.Milliseconds > now.Milliseconds ? 0 : BootstrapTerm.OfInitialState(written).Value;
            var elapsed = clock - writtenTerm;
            var awaited = clock > 0 ? termsAwaited : 0;
            Term = new((uint)Math.Min((long)newest.Value + termsLeftOut + elapsed + awaited, EpochMax));
        }
        Invariant.Holds(!FollowsClock || Term > newest);
        var terms = FollowsClock ? Term.Value - clock : termsAwaited;
        Wait = TimeSpan.FromMilliseconds(Math.Max(terms * BootstrapTerm.MillisecondsEach, ended.LongestTimeoutMilliseconds));
        SessionsEnded = ended.Count;
        EphemeralsDeleted = ended.Ephemerals;
    }

    /// <summary>How long to wait between stopping the old cluster and starting the new one.</summary>
    public TimeSpan Wait { get; }

    /// <summary>The number of sessions in the copied state that are closed instead of being carried over.</summary>
    public int SessionsEnded { get; }

    /// <summary>The number of ephemerals that are deleted because their sessions are not carried over.</summary>
    public int EphemeralsDeleted { get; }

    /// <summary>
    /// Whether the new term was derived from the wall clock. It is false if the clock is too far behind the copied state's term. The new
    /// zxids may then be lower than those of a cluster that was started from a different copy.
    /// </summary>
    public bool FollowsClock { get; }

    /// <summary>The new cluster's initial term. Its first leader is elected in a later term.</summary>
    internal Term Term { get; }

    /// <summary>
    /// Plans a cutover from a Quorate state, and closes the sessions that are not carried over. Returns null if the state's term is so high
    /// that zxids would run out.
    /// </summary>
    /// <param name="machine">
    /// The copied state, which is converted in place into the new cluster's initial state. The result does not depend on the clock, so
    /// members can compare it.
    /// </param>
    /// <param name="known">The newest term that the copied member knew.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="continues">Returns true for a session that stays open in the new cluster.</param>
    /// <param name="missingTimeout">The longest timeout of a session that the copy may be missing; zero if it has them all.</param>
    internal static Cutover? From(Machine machine, Term known, WallTime now, Predicate<Session> continues, TimeSpan missingTimeout)
    {
        var newest = new Term(Math.Max(Math.Max(known.Value, machine.AppliedTerm.Value), machine.Zxid.Epoch.Value));
        if (newest.Value + (ulong)TermsLeftOut > EpochMax)
            return null;
        var written = machine.AppliedTime;
        var ended = machine.ResetForNewEnsemble(newest.Next, continues);
        var longest = Math.Max(ended.LongestTimeoutMilliseconds, (int)missingTimeout.TotalMilliseconds);
        return new(now, newest, written, termsAwaited: 2, TermsLeftOut, ended with { LongestTimeoutMilliseconds = longest });
    }
}
