namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The digests of recent states, by their applied index. Members compare them (docs/design/consensus.md#contradicting-members).
/// </summary>
internal sealed class DigestRing
{
    /// <summary>The number of entries between two digests, equal on all members.</summary>
    public const int Interval = 64;

    private readonly (LogIndex Index, Digest Digest)[] _digests = new (LogIndex, Digest)[64];

    public (LogIndex Index, Digest Digest) Newest { get; private set; }

    /// <summary>Whether to keep the digest of the state after an entry.</summary>
    public static bool IsSampled(LogIndex index) => index.Value % Interval == 0;

    public void Record(LogIndex index, Digest digest) => _digests[Slot(index)] = Newest = (index, digest);

    /// <summary>Finds the digest after an entry, if it is still kept.</summary>
    public bool TryFind(LogIndex index, out Digest digest)
    {
        var (known, found) = _digests[Slot(index)];
        digest = found;
        return known == index && index != LogIndex.Zero;
    }

    private int Slot(LogIndex index) => (int)(index.Value / Interval % (ulong)_digests.Length);
}
