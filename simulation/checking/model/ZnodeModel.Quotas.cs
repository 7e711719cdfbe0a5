namespace Quorate.Simulation.Checking;

/// <summary>The part of the model that tracks and enforces quotas (kernel/docs/semantics.md#quotas).</summary>
internal sealed partial class ZnodeModel
{
    /// <summary>
    /// Returns whether adding the given znode count and bytes would exceed a hard quota. Usage is taken from before the transaction, so
    /// earlier operations of the same multi do not count.
    /// </summary>
    private bool ExceedsQuota(in RequestContext requester, string path, int count, int bytes)
    {
        var before = new Zxid(requester.Zxid.Value - 1);
        if (!requester.Has(ReplicatedSettings.EnforceQuota) || QuotaOf(path, before) is not { } quota
            || Find(quota + PathRules.QuotaStats, before) is not { } stats)
            return false;
        var limits = Find(quota + PathRules.QuotaLimits, before)!;
        return Exceeds(count, "count", "countHardLimit") || Exceeds(bytes, "bytes", "byteHardLimit");

        bool Exceeds(int change, string used, string limit) =>
            change != 0 && NumberIn(limits, limit) is >= 0 and var most && NumberIn(stats, used) + change > most;
    }

    /// <summary>Adds the given changes in znode count and bytes to the usage of the quota that covers the given path, if any.</summary>
    private void Charge(string path, int count, int bytes)
    {
        if (QuotaOf(path, Zxid) is { } quota && Current(quota + PathRules.QuotaStats) is { } stats)
            PutStats(quota + PathRules.QuotaStats, NumberIn(stats, "count") + count, NumberIn(stats, "bytes") + bytes);
    }

    /// <summary>If a new znode is a quota's stats znode, initializes it with the subtree's current usage.</summary>
    private void InitializeStats(string path)
    {
        if (!path.StartsWith(PathRules.Quota + "/", StringComparison.Ordinal)
            || !path.EndsWith(PathRules.QuotaStats, StringComparison.Ordinal))
            return;
        var subtree = path[PathRules.Quota.Length..^PathRules.QuotaStats.Length] + "/";
        var znodes = _znodes.Keys.Where(other => (other + "/").StartsWith(subtree, StringComparison.Ordinal))
            .Select(Current).OfType<Znode>().ToList();
        PutStats(path, znodes.Count, znodes.Sum(static znode => znode.DataLength));
    }

    private void PutStats(string path, long count, long bytes) =>
        Put(path, Current(path)! with { Data = Encoding.UTF8.GetBytes(FormattableString.Invariant($"count={count},bytes={bytes}")) });

    /// <summary>
    /// Finds the nearest quota set on the given path or an ancestor, and returns its path under /zookeeper/quota, or null.
    /// </summary>
    private string? QuotaOf(string path, Zxid at)
    {
        if (Find(PathRules.Quota, at)!.Children.IsEmpty)
            return null;
        for (; path != PathRules.Root; path = PathRules.Parent(path))
            if (Find(PathRules.Quota + path + PathRules.QuotaLimits, at) is not null)
                return PathRules.Quota + path;
        return null;
    }

    private static long NumberIn(Znode znode, string key)
    {
        var pair = Encoding.UTF8.GetString(znode.Data ?? []).Split(',', ';').Select(static text => text.Split('='))
            .LastOrDefault(parts => parts.Length > 1 && parts[0] == key);
        return long.TryParse(pair?[1], NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : -1;
    }
}
