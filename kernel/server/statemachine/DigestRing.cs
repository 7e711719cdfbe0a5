namespace Quorate.Kernel.StateMachine;

/// <summary>
/// A ring buffer of recent state digests, keyed by applied log index. Members compare these digests to detect that their states have
/// diverged (docs/design/consensus.md#contradicting-members).
/// </summary>
internal sealed class DigestRing
{
    /// <summary>
    /// The number of log entries between two recorded digests. It is the same on all members, so they record digests at the same indexes.
    /// </summary>
    public const int Interval = 64;

    private readonly (LogIndex Index, Digest Digest)[] _digests = new (LogIndex, Digest)[64];

    public (LogIndex Index, Digest Digest) Newest { get; private set; }

    /// <summary>Whether the state digest should be recorded after the entry with the given index is applied.</summary>
    public static bool IsSampled(LogIndex index) => index.Value % Interval == 0;

    public void Record(LogIndex index, Digest digest) => _digests[Slot(index)] = Newest = (index, digest);

    /// <summary>Looks up the state digest at the given log index. Returns false if it was never recorded or has been overwritten.</summary>
    public bool TryFind(LogIndex index, out Digest digest)
    {
        var (known, found) = _digests[Slot(index)];
        digest = found;
        return known == index && index != LogIndex.Zero;
    }

    private int Slot(LogIndex index) => (int)(index.Value / Interval % (ulong)_digests.Length);
}
