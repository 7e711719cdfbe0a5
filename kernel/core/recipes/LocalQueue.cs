namespace Quorate.Kernel.Recipes;

/// <summary>
/// State shared by the contenders of one session that compete for the same lock path. It lets a contender find its predecessor without
/// calling getChildren on a long queue (docs/design/client.md#recipes). Only contenders for exclusive locks are recorded.
/// </summary>
internal sealed class LocalQueue
{
    private byte[]? _newest, _lastHolder;
    private bool _hasNewestTwin;

    /// <summary>The number of contenders that share this object. <see cref="ContenderTable{TOwner}"/> maintains the count.</summary>
    public int Contenders { get; set; }

    /// <summary>
    /// Records a znode that this session has just created. Returns the name of the session's previous znode if their sequence numbers are
    /// consecutive, not counting a twin, which makes it the immediate predecessor; otherwise null.
    /// </summary>
    public byte[]? AddAndGetAdjacent(byte[] name, bool hasTwin)
    {
        var previous = _newest;
        var step = _hasNewestTwin ? 2 : 1;
        _newest = name;
        _hasNewestTwin = hasTwin;
        var isNext = TryParseOrder(previous, out var earlier) && TryParseOrder(name, out var own) && own - earlier == step;
        return isNext ? previous : null;
    }

    public void Acquired(byte[] name) => _lastHolder = name;

    /// <summary>
    /// Forgets a znode that is deleted or about to be, so that the session's next contender does not try to watch it as its predecessor.
    /// </summary>
    public void Leaves(byte[]? name)
    {
        if (_newest == name)
            _newest = null;
    }

    /// <summary>
    /// Whether the given znode is the one with which this session last held the lock. If so, all znodes ahead of it are already gone.
    /// </summary>
    public bool HasHeld(ReadOnlySpan<byte> name) => name.SequenceEqual(_lastHolder);

    private static bool TryParseOrder(ReadOnlySpan<byte> name, out int number) =>
        LockMode.TryParseNumber(name, out number) && SequenceNumbers.TellsOrder(number);
}
