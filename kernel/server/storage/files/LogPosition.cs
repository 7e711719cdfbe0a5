namespace Quorate.Kernel.Storage;

/// <summary>
/// A position in the log: an entry's index and term, and the chained checksum up to that entry. Two logs that contain the same position are
/// identical up to it.
/// </summary>
/// <param name="Index">The index of the entry; 0 before the first one.</param>
/// <param name="Term">The term of the entry.</param>
/// <param name="Chain">The chain value after the entry.</param>
internal readonly record struct LogPosition(LogIndex Index, Term Term, ulong Chain)
{
    /// <summary>The position before the first entry.</summary>
    public static LogPosition Start => default;

    /// <summary>Returns whether a log that ends here is more up to date than a log that ends at another position (thesis §3.6.1).</summary>
    public bool IsNewerThan(in LogPosition other) => Term > other.Term || (Term == other.Term && Index > other.Index);
}
