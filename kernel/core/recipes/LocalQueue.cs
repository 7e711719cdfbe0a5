namespace Quorate.Kernel.Recipes;

/// <summary>
/// State shared by one session's contenders on one path, which lets them avoid listing a long queue (docs/design/client.md#recipes). It
/// records only exclusive contenders.
/// </summary>
internal sealed class LocalQueue
{
    private byte[]? _newest, _lastHolder;

    /// <summary>The number of contenders that share this object, which <see cref="ContenderTable{TOwner}"/> counts.</summary>
    public int Contenders { get; set; }

    /// <summary>
    /// Records a new znode. Returns the name of the previous local znode, if no other znode can be between the two; otherwise null.
    /// </summary>
    public byte[]? AddAndGetAdjacent(byte[] name)
    {
        var previous = _newest;
        _newest = name;
        var isNext = TryParseOrder(previous, out var earlier) && TryParseOrder(name, out var own) && own == earlier + 1;
        return isNext ? previous : null;
    }

    public void Acquired(byte[] name) => _lastHolder = name;

    /// <summary>Records that a znode is gone or about to be deleted, so that the next contender wastes no read on it.</summary>
    public void Leaves(byte[]? name)
    {
        if (_newest == name)
            _newest = null;
    }

    /// <summary>Whether a znode is known to have held the lock. Then every earlier contender is gone.</summary>
    public bool HasHeld(ReadOnlySpan<byte> name) => name.SequenceEqual(_lastHolder);

    private static bool TryParseOrder(ReadOnlySpan<byte> name, out int number) =>
        LockMode.TryParseNumber(name, out number) && SequenceNumbers.TellsOrder(number);
}
