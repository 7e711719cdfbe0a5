namespace Quorate.Kernel.Frontend;

/// <summary>Flow control for reads: a window per connection that grows while replies are small.</summary>
/// <remarks>
/// A request of a few bytes can have a reply of a megabyte, thousands of such reads can wait behind a write, and a client need not read its
/// replies. So a read is served only after it is admitted. The window doubles while replies are small, and shrinks to one read after large
/// replies. No read is admitted while the connection has exhausted its read quota for the batch, or while its client does not read.
/// <para>
/// An admitted read is always answered if a write behind it has been proposed, since the entries of all clients wait for a read that
/// precedes a committed entry (docs/design.md#reads-before-later-writes).
/// </para>
/// </remarks>
internal sealed partial class ReadWindow(Limits limits)
{
    /// <summary>The amount of work, in bytes touched, that is charged like one reply byte.</summary>
    public const int WorkPerByte = 8;

    private readonly Ring<Connection> _exhausted = new(int.MaxValue);
    private ulong _batch;
    private long _syncBytes;

    /// <summary>Whether connections wait for the next batch.</summary>
    public bool AnyWaits => _exhausted.Count > 0;

    /// <summary>Whether the next read of a connection may be admitted.</summary>
    public bool MayAdmit(Connection connection) =>
        connection.Requests.AdmittedReads < connection.ReadWindow.Size
        && !connection.ReadWindow.IsExhausted && !connection.Traffic.IsStalled && !connection.MemoryWait.IsWaiting;

    /// <summary>Charges a reply to the connection's read quota, by its size or by the work to produce it, whichever is greater.</summary>
    public void Answered(Connection connection, int bytes, long work)
    {
        ref var window = ref connection.ReadWindow;
        window.Count(_batch, (int)Math.Max(bytes, work / WorkPerByte));
        if (window.BatchBytes < limits.AnswerBytesPerBatch || window.IsExhausted)
            return;
        window.Exhaust();
        _exhausted.Enqueue(connection);
    }

    /// <summary>Doubles the window after all admitted reads are answered, if their replies were small.</summary>
    public void Grow(Connection connection)
    {
        if (connection.ReadWindow.BatchBytes <= limits.AnswerBytesPerBatch / 4)
            connection.ReadWindow.Grow(limits.ReadWindowMax);
    }

    /// <summary>
    /// Counts a confirmed sync that is to be answered immediately. Returns false if such syncs would exceed one connection's read quota in
    /// this batch: a single step can release all waiting syncs, and each reply repeats a path of any length.
    /// </summary>
    public bool TryChargeSync(int bytes)
    {
        if (_syncBytes + bytes > limits.AnswerBytesPerBatch)
            return false;
        _syncBytes += bytes;
        return true;
    }

    public void BeginBatch()
    {
        _batch++;
        _syncBytes = 0;
    }

    /// <summary>Takes a connection that exhausted its read quota in an earlier batch.</summary>
    public bool TryTake(out Connection connection)
    {
        connection = null!;
        if (_exhausted.Count == 0)
            return false;
        connection = _exhausted.Dequeue();
        Invariant.Holds(connection.ReadWindow.IsExhausted);
        connection.ReadWindow.Resume();
        return true;
    }

    /// <summary>Clears the waiting connections, because all connections were closed.</summary>
    public void Clear() => _exhausted.Clear();
}
