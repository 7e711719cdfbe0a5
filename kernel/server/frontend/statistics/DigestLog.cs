namespace Quorate.Kernel.Frontend;

/// <summary>
/// Recent digests of the replicated state, sampled at regular zxid intervals. The <c>hash</c> admin command shows them, so that an operator
/// can compare members.
/// </summary>
internal sealed class DigestLog
{
    /// <summary>A digest is kept where the zxid's counter is a multiple of this, so that all members keep the same ones.</summary>
    public const uint Interval = 128;

    private const int Capacity = 128;

    private readonly Ring<(Zxid Zxid, Digest Digest)> _log = new(Capacity);

    public int Count => _log.Count;

    /// <summary>The digest at a position, counted from the oldest.</summary>
    public (Zxid Zxid, Digest Digest) this[int position] => _log[position];

    /// <summary>Records the state digest after a transaction, if the zxid's counter is a multiple of <c>Interval</c>.</summary>
    public void Applied(Zxid zxid, Digest digest)
    {
        if (zxid.Counter % Interval != 0)
            return;
        if (_log.IsFull)
            _log.Dequeue();
        _log.Enqueue((zxid, digest));
    }
}
