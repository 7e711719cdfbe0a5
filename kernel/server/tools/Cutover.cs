using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel;

/// <summary>
/// The switch from an old service to a new one that starts with a copy of its state, by a restore, an import or an export. Clients must not
/// see zxids go back, and must have given up the locks that the copy lacks (docs/design/tools.md#cutover).
/// </summary>
internal sealed class Cutover
{
    /// <summary>
    /// The number of terms to skip if the term cannot be derived from the clock, to allow for elections after the copy was made. The term
    /// range allows about 1,700 such cutovers.
    /// </summary>
    internal const uint TermsLeftOut = 1 << 20;

    /// <summary>The highest first epoch. Zxids are compared as signed numbers, and enough epochs must be left for elections.</summary>
    internal const uint EpochMax = 0x7000_0000;

    internal const string TermsUsedUp = "Its term is too high: zxids would run out.";

    /// <summary>How many terms a state may be ahead of the clock for it to be worth waiting until the clock catches up.</summary>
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
            // The clock is behind the copy's terms. Adding the time since the copy was written still gives later cutovers from the same
            // copy higher terms. If the copy's timestamp is in the future, the whole clock-derived term is added.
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

    /// <summary>
    /// The time that must pass between the stop of the old service and the start of the new one, as far as the copy shows. Sessions that
    /// were opened after the copy was made may need longer.
    /// </summary>
    public TimeSpan Wait { get; }

    /// <summary>The number of sessions of the copy that do not continue.</summary>
    public int SessionsEnded { get; }

    /// <summary>The number of their ephemerals, which the new service does not have.</summary>
    public int EphemeralsDeleted { get; }

    /// <summary>
    /// Whether the new term is derived from the clock. If not, the clock is behind the terms of the copy, and the new zxids can be lower
    /// than those of a service that started with another copy.
    /// </summary>
    public bool FollowsClock { get; }

    /// <summary>The term after which the new service begins.</summary>
    internal Term Term { get; }

    /// <summary>Plans a cutover from a state of Quorate, and ends its sessions that do not continue. Null if zxids would run out.</summary>
    /// <param name="machine">The state. It becomes an initial state that depends on the copy alone, so that members can compare it.</param>
    /// <param name="known">The newest term that the copied member knew.</param>
    /// <param name="now">The wall clock.</param>
    /// <param name="continues">Whether a session continues.</param>
    internal static Cutover? From(Machine machine, Term known, WallTime now, Predicate<Session> continues)
    {
        var newest = new Term(Math.Max(Math.Max(known.Value, machine.AppliedTerm.Value), machine.Zxid.Epoch.Value));
        if (newest.Value + (ulong)TermsLeftOut > EpochMax)
            return null;
        var written = machine.AppliedTime;
        return new(now, newest, written, termsAwaited: 2, TermsLeftOut, machine.ResetForNewEnsemble(newest.Next, continues));
    }
}
