namespace Quorate.Kernel.Fronts;

/// <summary>The reads that are ready. Their answers are computed first, and then appended to the output in order.</summary>
internal sealed class ReadyReads(Reads reads)
{
    private const int RecordBytesMax = 1 << 20;

    private ReadyRead[] _reads = new ReadyRead[64];
    private int _first, _end;
    private readonly ByteQueue _records = new(4 << 20);

    /// <summary>The number of ready reads.</summary>
    public int Count => _end - _first;

    /// <summary>Whether <see cref="Keep"/> takes a record. Otherwise its connection keeps it, whose buffers have a limit.</summary>
    public bool HasRoom(int bytes) => _records.Length + bytes <= RecordBytesMax;

    /// <summary>Keeps the record of a read that was ready at once, until its answer is in the output.</summary>
    public long Keep(ReadOnlySpan<byte> record) => _records.Append(record);

    /// <summary>Adds a read that is ready.</summary>
    public void Add(Connection connection, in Request request)
    {
        if (_end == _reads.Length)
            MakeRoom();
        _reads[_end++] = new() { Connection = connection, Request = request };
    }

    /// <summary>Computes the answer to a read. Changes only the read's element, the caller's writer and the cache.</summary>
    public void Answer(int read, ReplyWriter reply)
    {
        ref var ready = ref _reads[_first + read];
        if (ready.Connection.IsGone)
            return;
        if (WatchRequests.Covers(ready.Request.Op))
        {
            // It is executed later, with the whole slice. So it counts beforehand, with the most that it can send.
            ready.Work = (long)ready.Request.Length * WatchReplay.EventBytesPerByte * ReadWindow.WorkPerByte;
            reply.Access.Work.Touch(ready.Work);
            return;
        }
        var (start, work) = (reply.Arena.Length, reply.Work);
        (ready.ReadWatch, ready.Body) =
            reads.Answer(ready.Connection, ready.Request.Xid, ready.Request.Op, Record(ready), reply.Writer, reply.Access);
        reply.CachedBytes += ready.Body.Length;
        ready.Answer = new(start, reply.Arena.Length - start);
        (ready.Writer, ready.Work) = (reply, reply.Work - work);
    }

    /// <summary>
    /// Takes the first reads, to append their answers to the output. The others, and reads that become ready from now on, form the next
    /// batch.
    /// </summary>
    public Span<ReadyRead> Take(int count)
    {
        Invariant.Holds(count <= Count);
        _first += count;
        return _reads.AsSpan(_first - count, count);
    }

    /// <summary>Removes a batch whose answers are in the output, with its records.</summary>
    public void Joined(Span<ReadyRead> taken)
    {
        for (var i = taken.Length - 1; i >= 0; i--)
        {
            if (!taken[i].Request.InBatch)
                continue;
            _records.DropTo(taken[i].Request.Position + taken[i].Request.Length);   // records are in the order of their reads
            break;
        }
        taken.Clear();
        if (Count == 0)
            _first = _end = 0;
    }

    /// <summary>Returns the record of a read.</summary>
    public ReadOnlySpan<byte> Record(in ReadyRead read) => read.Request.InBatch
        ? _records.Read(read.Request.Position, read.Request.Length)
        : read.Connection.Records.Read(read.Request.Position, read.Request.Length);

    /// <summary>Removes all reads, because all connections were closed.</summary>
    public void Clear() => Joined(Take(Count));

    /// <summary>
    /// Moves the reads to a new array. The old one stays unchanged, because the batch that was taken may still be in use there.
    /// </summary>
    private void MakeRoom()
    {
        var live = _reads.AsSpan(_first, Count);
        var larger = new ReadyRead[Math.Max(_reads.Length, live.Length * 2)];
        live.CopyTo(larger);
        live.Clear();
        (_reads, _first, _end) = (larger, 0, live.Length);
    }
}

/// <summary>A ready read, with its answer once that is computed.</summary>
internal struct ReadyRead
{
    public Connection Connection;
    public Request Request;
    public ReplyWriter? Writer;
    /// <summary>The frame, without its body if that is cached.</summary>
    public Slice Answer;
    public CachedBody Body;
    public long Work;
    public ReadWatch ReadWatch;
}
