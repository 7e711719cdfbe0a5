namespace Quorate.Kernel;

/// <summary>The last, smallest and largest of a series of sizes; −1 before the first.</summary>
internal struct SizeStatistics
{
    private bool _any;
    private int _last, _min, _max;

    public readonly int Last => _any ? _last : -1;
    public readonly int Min => _any ? _min : -1;
    public readonly int Max => _any ? _max : -1;

    internal void Add(int size)
    {
        _min = _any ? Math.Min(_min, size) : size;
        _max = _any ? Math.Max(_max, size) : size;
        _last = size;
        _any = true;
    }
}
