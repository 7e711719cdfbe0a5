namespace Quorate.Kernel.Trees;

/// <summary>Values computed from a znode's data, which the tree caches if the data is long.</summary>
/// <param name="Digest">The part of the znode's digest contribution that depends on the data.</param>
/// <param name="Quota">The parsed quota values, if this is a quota's limits or stats znode.</param>
internal readonly record struct DataSummary(Digest Digest, QuotaValues Quota);

/// <summary>
/// The part of the tree that caches a summary (digest and parsed quota values) of long znode data. It is computed when the data is stored,
/// so that a small request, such as a delete, never has to hash or parse a large value. Snapshots omit summaries, because they can be
/// recomputed.
/// </summary>
internal sealed partial class Tree
{
    /// <summary>
    /// The digest and quota values are cached only for data longer than this many bytes. For shorter data, recomputing them is just as
    /// fast.
    /// </summary>
    private const int ShortDataBytes = 256;

    private readonly SlotValues<Digest> _dataDigests = new();
    private readonly SlotValues<QuotaValues> _quotaValues = new();

    /// <summary>Returns the parsed contents of the given zookeeper_limits or zookeeper_stats znode.</summary>
    internal QuotaValues QuotaValuesOf(int slot) => HasSummary(slot) ? _quotaValues[slot] : ParseQuota(slot);

    private Digest DataDigestOf(int slot, ulong pathKey) => HasSummary(slot) ? _dataDigests[slot] : HashData(slot, pathKey);

    private bool HasSummary(int slot) => _slots[slot].Data.Length > ShortDataBytes;

    /// <summary>Caches the digest and quota values of a znode's newly stored data, if the data is long enough.</summary>
    private void Summarize(int slot)
    {
        if (!HasSummary(slot))
            return;
        var digest = HashData(slot, PathKeyOf(slot));
        var quota = Quotas.HasText(PathOf(slot)) ? ParseQuota(slot) : default;
        SetSummary(slot, new(digest, quota));
    }

    private DataSummary SummaryOf(int slot)
    {
        if (!HasSummary(slot))
            return default;
        var quota = Quotas.HasText(PathOf(slot)) ? _quotaValues[slot] : default;
        return new(_dataDigests[slot], quota);
    }

    private void SetSummary(int slot, in DataSummary summary)
    {
        if (!HasSummary(slot))
            return;
        _dataDigests[slot] = summary.Digest;
        if (Quotas.HasText(PathOf(slot)))
            _quotaValues[slot] = summary.Quota;
    }

    /// <summary>Removes the cached digest and quota values of a znode whose data is about to be replaced or deleted.</summary>
    private void RemoveSummary(int slot)
    {
        if (!HasSummary(slot))
            return;
        _dataDigests.Remove(slot);
        _quotaValues.Remove(slot);
    }

    private ulong PathKeyOf(int slot) => TreeDigest.PathKey(Touch(_slots[slot].Path));

    private Digest HashData(int slot, ulong pathKey) => TreeDigest.Data(pathKey, Touch(_slots[slot].Data), _slots[slot].Data.IsNull);

    private QuotaValues ParseQuota(int slot) => QuotaValues.Parse(Touch(_slots[slot].Data));

    /// <summary>Returns the given blob's bytes, and charges their length to the work meter.</summary>
    private ReadOnlySpan<byte> Touch(Blob blob)
    {
        Work.Touch(blob.Size);
        return _blobs[blob];
    }
}
