namespace Quorate.Kernel.Discovery;

/// <summary>Equally suitable instances, from which a weighted random draw takes logarithmic time.</summary>
internal sealed class Candidates<T>
{
    private readonly List<Callee<T>> _callees = [];
    private readonly List<long> _starts = [];   // the sum of the shares before each instance
    private long _total;

    public int Count => _callees.Count;

    public Callee<T> this[int index] => _callees[index];

    public void Add(Callee<T> callee)
    {
        _callees.Add(callee);
        _starts.Add(_total);
        _total += callee.Share;
    }

    public void Clear()
    {
        _callees.Clear();
        _starts.Clear();
        _total = 0;
    }

    /// <summary>Returns the index of a random instance, in proportion to the shares.</summary>
    /// <param name="random">The source of randomness.</param>
    /// <param name="except">The index of an instance to leave out; null for none.</param>
    public int Draw(SeededRandom random, int? except)
    {
        var (gapStart, gap) = except is { } skipped ? (_starts[skipped], _callees[skipped].Share) : (0, 0);
        var point = (long)random.Below((ulong)(_total - gap));
        var found = _starts.BinarySearch(point < gapStart ? point : point + gap);
        return found >= 0 ? found : ~found - 1;
    }

    /// <summary>Picks the instances round-robin, so that one round finds any that has recovered.</summary>
    public Callee<T> LeastRecentlyCalled()
    {
        var oldest = _callees[0];
        foreach (var callee in _callees)
            if (callee.LastCall < oldest.LastCall)
                oldest = callee;
        return oldest;
    }
}
