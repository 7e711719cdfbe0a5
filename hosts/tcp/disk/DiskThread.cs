namespace Quorate.Hosts.Tcp;

/// <summary>
/// A thread for blocking disk I/O. It executes the kernel's disk requests in order, so a flush completes after all earlier writes, and it
/// passes each result back to the kernel as an input.
/// </summary>
/// <remarks>
/// The kernel does the group commit: one flush is outstanding, and all writes that arrive in the meantime belong to the next. This thread
/// combines adjacent writes into one system call. It reports a write together with the request after it: nothing can be acknowledged before
/// the flush, and each report costs a batch of the kernel.
/// </remarks>
internal sealed class DiskThread
{
    private const int Batch = 64;

    private readonly IDisk _disk;
    private readonly Mailbox<QueuedInput> _mailbox;
    private readonly Mailbox<DiskRequest> _requests;
    private readonly List<DiskRequest> _unsubmitted = [];
    private readonly DiskRequest[] _batch = new DiskRequest[Batch];
    private readonly QueuedInput[] _answers = new QueuedInput[Batch];
    private readonly List<ReadOnlyMemory<byte>> _joined = new(Batch);
    private readonly Arena _listing = new();
    private readonly Thread _thread;
    private int _answered;

    /// <summary>Creates the thread. It waits for requests in <paramref name="poller"/>, or on a .NET event if that is null.</summary>
    public DiskThread(IDisk disk, Mailbox<QueuedInput> mailbox, SocketPoller? poller = null)
    {
        _requests = new(int.MaxValue, long.MaxValue, poller);
        _disk = disk;
        _mailbox = mailbox;
        _thread = new(Run) { IsBackground = true };
        // Coyote identifies threads by names that it sets itself.
        _thread.Name = "quorate disk";
    }

    public void Start() => _thread.Start();

    /// <summary>
    /// Buffers a disk request until the next <see cref="Submit"/>. The result reaches the kernel as an input. Kernel thread only.
    /// </summary>
    public void Begin(in Effect request, ReadOnlySpan<byte> bytes)
    {
        // Rent the buffer here even for a read, because only the kernel thread can report an out-of-memory error.
        var buffer = request.Kind is EffectKind.DiskWrite or EffectKind.DiskRead ? ArrayPool<byte>.Shared.Rent(request.Place.Length) : null;
        bytes.CopyTo(buffer);
        _unsubmitted.Add(new(request.Kind, request.Ticket, request.Place, buffer));
    }

    /// <summary>Queues the added requests together, so that the thread wakes once for a write and its flush. Kernel thread only.</summary>
    public void Submit()
    {
        if (_unsubmitted.Count == 0)
            return;
        _requests.PutAllUrgent(CollectionsMarshal.AsSpan(_unsubmitted));
        _unsubmitted.Clear();
    }

    /// <summary>Executes the queued requests, and ends the thread.</summary>
    public void Stop()
    {
        _requests.Close();
        _thread.Join();
    }

    private void Run()
    {
        while (!_requests.IsOver)
        {
            var count = _requests.Take(_batch, TimeSpan.MaxValue);
            for (var i = 0; i < count;)
                i += Serve(_batch.AsSpan(i, count - i));
            SendAnswers();
            Array.Clear(_batch, 0, count);
        }
        _requests.Poller?.Finish();
    }

    /// <summary>
    /// Executes the first request. If it is a write, the contiguous writes that follow are merged into it. Returns the number of requests
    /// executed.
    /// </summary>
    private int Serve(ReadOnlySpan<DiskRequest> requests)
    {
        ref readonly var request = ref requests[0];
        switch (request.Kind)
        {
            case EffectKind.DiskWrite:
                return Write(requests);
            case EffectKind.DiskRead:
                Read(in request);
                break;
            case EffectKind.DiskFlush:
                AddAnswer(QueuedInput.Of(request.Ticket, _disk.Flush(request.Place.File)));
                SendAnswers();
                break;
            case EffectKind.DiskDrop:
                AddAnswer(QueuedInput.Of(request.Ticket, _disk.Drop(request.Place.File)));
                break;
            case EffectKind.DiskSetAside:
                AddAnswer(QueuedInput.Of(request.Ticket, _disk.SetAside(request.Place.File)));
                break;
            default:
                List(in request);
                break;
        }
        return 1;
    }

    private int Write(ReadOnlySpan<DiskRequest> requests)
    {
        _joined.Clear();
        _joined.Add(requests[0].Bytes);
        while (_joined.Count < requests.Length && requests[_joined.Count].Continues(in requests[_joined.Count - 1]))
            _joined.Add(requests[_joined.Count].Bytes);

        var outcome = _disk.Write(requests[0].Place.File, requests[0].Place.Offset, _joined);
        foreach (ref readonly var request in requests[.._joined.Count])
        {
            ArrayPool<byte>.Shared.Return(request.Buffer!);
            AddAnswer(QueuedInput.Of(request.Ticket, outcome));
        }
        return _joined.Count;
    }

    private void Read(in DiskRequest request)
    {
        var outcome = _disk.Read(request.Place.File, request.Place.Offset, request.Buffer.AsSpan(0, request.Place.Length), out var found);
        AddAnswer(QueuedInput.Of(request.Ticket, outcome, request.Buffer, found));
    }

    private void List(in DiskRequest request)
    {
        _listing.Clear();
        var outcome = _disk.List(_listing);
        var buffer = ArrayPool<byte>.Shared.Rent(_listing.Length);
        _listing.Written.CopyTo(buffer);
        AddAnswer(QueuedInput.Of(request.Ticket, outcome, buffer, _listing.Length));
    }

    private void AddAnswer(in QueuedInput answer) => _answers[_answered++] = answer;

    private void SendAnswers()
    {
        var answers = _answers.AsSpan(0, _answered);
        if (!answers.IsEmpty && !_mailbox.TryProcessInline(answers))
            _mailbox.PutAllUrgent(answers);
        Array.Clear(_answers, 0, _answered);
        _answered = 0;
    }
}
