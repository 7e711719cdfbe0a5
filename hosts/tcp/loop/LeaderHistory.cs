namespace Quorate.Hosts.Tcp;

/// <summary>A leader change, as observed by this member.</summary>
/// <param name="Since">When this member learned of it.</param>
/// <param name="Term">The term.</param>
/// <param name="Leader">The leader; 0 while there was none.</param>
internal readonly record struct LeaderRecord(DateTimeOffset Since, Term Term, ServerId Leader);

/// <summary>The most recent leader changes that this member has observed. Kernel thread only.</summary>
internal sealed class LeaderHistory
{
    private const int RecordsMax = 50;

    private readonly List<LeaderRecord> _records = [];

    public IReadOnlyList<LeaderRecord> Records => [.. _records];

    /// <summary>Records the leader if it or its term has changed.</summary>
    public void Add(Term term, ServerId leader)
    {
        if (_records.Count == 0 && leader == default)
            return;   // having no leader is not recorded until a first leader is known
        if (_records.Count > 0 && _records[^1].Leader == leader && (leader == default || _records[^1].Term == term))
            return;
        if (_records.Count == RecordsMax)
            _records.RemoveAt(0);
        _records.Add(new(DateTimeOffset.UtcNow, term, leader));
    }
}
