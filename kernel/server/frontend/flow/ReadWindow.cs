namespace Quorate.Kernel.Frontend;

/// <summary>Flow control for reads: a window per connection that grows while replies are small.</summary>
/// <remarks>
/// Reads can exhaust memory: a tiny request can have a one-megabyte reply, thousands of them can queue behind a write, and the client may
/// never read the replies. Each connection therefore has a window that limits how many reads are admitted at a time. The window doubles
/// while replies are small, and shrinks to one read after large replies. No read is admitted while the connection has used up its read
/// quota for the batch, or its client has stopped reading.
/// <para>
/// An admitted read is always answered once a later write of its connection has been proposed. That write cannot be applied before the read
/// is answered, so delaying the read would block all clients' entries (docs/design.md#reads-before-later-writes).
/// </para>
/// </remarks>
internal sealed partial class ReadWindow(Limits limits)
{
    /// <summary>Converts processing work into read quota: touching this many bytes costs as much as sending one reply byte.</summary>
    public const int WorkPerByte = 8;

    private readonly Ring<Connection> _exhausted = new(int.MaxValue);
    private ulong _batch;
    private long _syncBytes;

    /// <summary>Whether any connection has used up its read quota and is waiting for the next batch.</summary>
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
    /// Charges a sync reply to this batch's quota for syncs. Returns false if it does not fit, in which case the sync must be queued like a
    /// read. The quota is needed because one confirmation can release all waiting syncs, and each reply echoes a path of arbitrary length.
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
