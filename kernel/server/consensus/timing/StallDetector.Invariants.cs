namespace Quorate.Kernel.Consensus;

internal sealed partial class StallDetector
{
    /// <summary>Checks that the flush timer runs if and only if there are unflushed entries.</summary>
    public void CheckFlushWait(bool hasUnflushed, Instant now) => Invariant.Holds(hasUnflushed == (_unflushedSince <= now));

    /// <summary>Checks that a leader's commit timer runs if and only if there are uncommitted entries.</summary>
    public void CheckCommitWait(bool hasUncommitted, Instant now)
    {
        Invariant.Holds(hasUncommitted == (_uncommittedSince <= now));
        Invariant.Holds(_commitAwaitedSince == Instant.Never && _disksStalledAt <= now);
    }
}
