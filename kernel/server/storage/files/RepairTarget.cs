namespace Quorate.Kernel.Storage;

/// <summary>
/// The log position that a member must reach again after journal corruption. It may have lost entries that it acknowledged, so until then
/// its votes and acknowledgements are restricted (docs/design.md#corrupt-members).
/// </summary>
/// <remarks>
/// With a known repair target, the member votes as if the target were its last entry, and starts no election. It is repaired when its
/// flushed log reaches the target, or an entry of a later term: the leader of that term had all entries that were committed before, so an
/// entry in place of the target proves that the target was never committed.
/// If the target is unknown, the member neither votes nor counts until a leader that other members have confirmed has sent it everything
/// (docs/design/storage.md#lost-targets).
/// </remarks>
/// <param name="Position">The last entry that the member may have acknowledged; meaningless if <paramref name="IsUnknown"/>.</param>
/// <param name="IsUnknown">Whether the last acknowledged entry is unknown.</param>
internal readonly record struct RepairTarget(LogPosition Position, bool IsUnknown)
{
    /// <summary>No repair is needed.</summary>
    public static RepairTarget None => default;

    /// <summary>The target of a member that needs repair but cannot tell which entry it acknowledged last.</summary>
    public static readonly RepairTarget Unknown = new(default, true);

    /// <summary>Whether no repair is needed.</summary>
    public bool IsNone => !IsUnknown && Position is { Index.Value: 0, Term.Value: 0, Chain: 0 };

    /// <summary>Returns the repair target for a member that may have acknowledged all entries up to the given position.</summary>
    public static RepairTarget Until(in LogPosition mark) => mark.Index == LogIndex.Zero ? None : new(mark, false);

    /// <summary>Returns whether a log that ends at this position reaches the repair target. Always false for an unknown target.</summary>
    public bool IsReachedAt(in LogPosition end) => !IsUnknown && !Position.IsNewerThan(end);

    /// <summary>
    /// Combines this repair target with another. Returns the later of the two, or an unknown target if either is unknown.
    /// </summary>
    public RepairTarget And(in RepairTarget other)
    {
        if (IsUnknown || other.IsUnknown)
            return Unknown;
        return IsReachedAt(other.Position) ? other : this;
    }
}
