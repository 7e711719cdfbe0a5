namespace Quorate.Kernel.Consensus;

internal sealed partial class StallDetector
{
    /// <summary>Checks that the disk is timed exactly while entries wait for it.</summary>
    public void CheckFlushWait(bool hasUnflushed, Instant now) => Invariant.Holds(hasUnflushed == (_unflushedSince <= now));

    /// <summary>Checks that a leader's next commit is timed exactly while entries wait for it.</summary>
    public void CheckCommitWait(bool hasUncommitted, Instant now)
    {
        Invariant.Holds(hasUncommitted == (_uncommittedSince <= now));
        Invariant.Holds(_commitAwaitedSince == Instant.Never && _disksStalledAt <= now);
    }
}
