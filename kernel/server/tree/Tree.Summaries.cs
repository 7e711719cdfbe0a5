namespace Quorate.Kernel.Trees;

/// <summary>The values that the tree derives from a znode's data.</summary>
/// <param name="Digest">The part of the znode's digest contribution that depends on the data.</param>
/// <param name="Quota">The numbers in the text, if the znode belongs to a quota.</param>
internal readonly record struct DataSummary(Digest Digest, QuotaValues Quota);

/// <summary>
/// Caches the digest and quota values of long data. They are computed once, by the request that stores the data. Later requests use the
/// summary, so their cost does not depend on data that they did not send. Summaries follow from the data, so snapshots do not contain them.
/// </summary>
internal sealed partial class Tree
{
    /// <summary>The size above which data has a summary. Shorter data is read as fast without a summary.</summary>
    private const int ShortDataBytes = 256;

    private readonly SlotValues<Digest> _dataDigests = new();
    private readonly SlotValues<QuotaValues> _quotaValues = new();

    /// <summary>Returns the numbers in the text of a quota's limits or stats.</summary>
    internal QuotaValues QuotaValuesOf(int slot) => HasSummary(slot) ? _quotaValues[slot] : ParseQuota(slot);

    private Digest DataDigestOf(int slot, ulong pathKey) => HasSummary(slot) ? _dataDigests[slot] : HashData(slot, pathKey);

    private bool HasSummary(int slot) => _slots[slot].Data.Length > ShortDataBytes;

    /// <summary>Computes the summary of data that was just stored.</summary>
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

    /// <summary>Removes the summary of data that is about to be replaced or deleted.</summary>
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

    /// <summary>Returns stored bytes, and counts reading all of them as work.</summary>
    private ReadOnlySpan<byte> Touch(Blob blob)
    {
        Work.Touch(blob.Size);
        return _blobs[blob];
    }
}
