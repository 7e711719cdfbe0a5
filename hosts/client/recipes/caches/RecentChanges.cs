using System.Collections.Immutable;

namespace Quorate;

/// <summary>
/// The paths of a cache's latest changes, as of one snapshot. They let a reader catch up without comparing all znodes, even if it has
/// skipped snapshots.
/// </summary>
internal sealed class RecentChanges
{
    /// <summary>
    /// Keeps one changed path per this many znodes, to bound memory. A reader that falls further behind compares all znodes, which costs at
    /// most about this many comparisons per missed change.
    /// </summary>
    private const int ZnodesPerPath = 4;

    private readonly ImmutableList<string> _paths;
    private readonly long _total;   // includes the changes whose paths were dropped

    private RecentChanges(ImmutableList<string> paths, long total) => (_paths, _total) = (paths, total);

    public static RecentChanges None { get; } = new([], 0);

    /// <summary>Adds the changes that led to a snapshot with the given number of znodes.</summary>
    public RecentChanges Add(IReadOnlyList<TreeChange> changes, int znodes)
    {
        var capacity = znodes / ZnodesPerPath;
        var paths = _paths.AddRange(changes.TakeLast(capacity).Select(static change => change.Path));
        return new(paths.RemoveRange(0, Math.Max(0, paths.Count - capacity)), _total + changes.Count);
    }

    /// <summary>Returns the paths that have changed since an earlier snapshot; null if some of them were dropped.</summary>
    public IEnumerable<string>? PathsSince(RecentChanges earlier)
    {
        var missed = _total - earlier._total;
        return missed <= _paths.Count ? _paths.GetRange(_paths.Count - (int)missed, (int)missed) : null;
    }
}
