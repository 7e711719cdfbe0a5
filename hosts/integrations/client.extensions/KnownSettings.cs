using System.Globalization;
using System.Text;

namespace Quorate;

/// <summary>
/// Decides the values of a required configuration source from the snapshots of its subtree. Deleting a znode removes its setting, but
/// deleting or replacing the root does not: that suggests a mistake or data loss, and development defaults would apply instead.
/// </summary>
/// <remarks>It does no I/O and has no clock. Times are monotonic.</remarks>
internal sealed class KnownSettings(string path)
{
    private const int SequenceDigits = 10;

    /// <summary>Changes that are less than this apart count as steps of one script, which deletes or fills the root.</summary>
    public static readonly TimeSpan StepTime = TimeSpan.FromSeconds(5);

    /// <summary>The values of a previous root that the current one has not set yet.</summary>
    private Dictionary<string, string?> _kept = Empty();

    /// <summary>The values before the latest series of deletions, which may be the beginning of a recursive delete of the root.</summary>
    private Dictionary<string, string?>? _beforeDeletions;

    private TimeSpan _deletedAt, _filledAt;
    private int _stored;
    private bool _isBeingFilled;

    public Dictionary<string, string?> Values { get; private set; } = Empty();

    /// <summary>Identifies the most recent root znode; null if it is unknown.</summary>
    public string? Root { get; private set; }

    /// <summary>Whether some values are those of a previous root.</summary>
    public bool KeepsValues => _kept.Count > 0;

    /// <summary>When to pass the last snapshot again, because a new root then counts as complete; null if there is no need.</summary>
    public TimeSpan? CompleteAt => KeepsValues && _isBeingFilled ? _filledAt + StepTime : null;

    /// <summary>Begins with saved values, and the root that they came from.</summary>
    public void Restore(Dictionary<string, string?> values, string? root) => (Values, Root) = (values, root);

    /// <summary>Records that the root is gone. Returns whether that has restored values which a recursive delete had removed.</summary>
    public bool LoseRoot(TimeSpan now)
    {
        var restored = IsDeleting(now) ? _beforeDeletions : null;
        _beforeDeletions = null;
        _stored = 0;
        _isBeingFilled = false;
        Values = restored ?? Values;
        return restored is not null;
    }

    /// <summary>Updates the values from a snapshot that has the root.</summary>
    /// <param name="snapshot">The subtree.</param>
    /// <param name="values">The snapshot's values, to which the kept ones are added.</param>
    /// <param name="isStarting">Whether the application is still waiting for its settings. Much code reads them only once.</param>
    /// <param name="now">The current time.</param>
    public void Take(TreeSnapshot snapshot, Dictionary<string, string?> values, bool isStarting, TimeSpan now)
    {
        snapshot.TryGet(path, out var root);
        var identity = $"{root.Stat.Czxid}@{root.Stat.Ctime}";   // a cluster that is restored from a backup reuses zxids
        var hadChildren = root.Stat.Cversion != 0;
        var isReplaced = Root is null ? !hadChildren : Root != identity;
        Root = identity;
        if (isReplaced)
        {
            LoseRoot(now);
            _kept = new(Values, Values.Comparer);
        }
        foreach (var key in values.Keys)
            _kept.Remove(key);
        if (KeepsValues && IsComplete(snapshot, root.Stat, isStarting, now))
            _kept.Clear();
        foreach (var (key, value) in _kept)
            values[key] = value;
        if (!isReplaced)
            TrackDeletions(values, now);
        Values = values;
    }

    private static Dictionary<string, string?> Empty() => new(StringComparer.OrdinalIgnoreCase);

    private bool IsDeleting(TimeSpan now) => _beforeDeletions is not null && now - _deletedAt < StepTime;

    /// <summary>Returns whether a new root has received all its settings. Recipes may share the root, and write to it first.</summary>
    private bool IsComplete(TreeSnapshot snapshot, Stat root, bool isStarting, TimeSpan now)
    {
        var stored = 0;
        var hasText = false;
        var wasCreatedWithSettings = false;
        foreach (var below in snapshot.Paths.Where(it => it != path && !IsNamedByRecipe(it)))
            if (snapshot.TryGet(below, out var znode) && znode.Data.Length > 0 && znode.Stat.EphemeralOwner == SessionId.None)
            {
                stored++;
                hasText |= !long.TryParse(Encoding.UTF8.GetString(snapshot[below]!), CultureInfo.InvariantCulture, out _);
                wasCreatedWithSettings |= znode.Stat.Czxid == root.Czxid;
            }
        var wasEmptied = snapshot.Count == 1 && snapshot.Denied.Count == 0 && _stored > 0;
        if (stored > _stored)
            _filledAt = now;
        _stored = stored;
        // A whole number may be a counter, so it does not show that anyone has begun to restore the settings.
        var lacksSettings = _kept.Any(static it => it.Value is { Length: > 0 } && !IsNamedByRecipe(it.Key));
        _isBeingFilled = hasText || (stored > 0 && !lacksSettings);
        return wasCreatedWithSettings || wasEmptied || (_isBeingFilled && (isStarting || now >= CompleteAt));
    }

    /// <summary>Returns whether a path or key is that of a scheduled job's record, or of a sequential znode such as an item.</summary>
    private static bool IsNamedByRecipe(string name) =>
        name.EndsWith("/record", StringComparison.Ordinal) || name.EndsWith(":record", StringComparison.Ordinal)
        || (name.Length >= SequenceDigits && name[^SequenceDigits..].All(char.IsAsciiDigit));

    private void TrackDeletions(Dictionary<string, string?> values, TimeSpan now)
    {
        // A section whose last child is deleted becomes an empty value, so that is not a write.
        var hasWrite = values.Any(it => it.Value is { Length: > 0 } && it.Value != Values.GetValueOrDefault(it.Key));
        if (hasWrite)
        {
            _beforeDeletions = null;
            return;
        }
        if (Values.Keys.All(values.ContainsKey))
            return;
        if (!IsDeleting(now))
            _beforeDeletions = Values;
        _deletedAt = now;
    }
}
