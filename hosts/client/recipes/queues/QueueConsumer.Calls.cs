namespace Quorate;

// The line of calls, and the consumer's lifetime. It outlives its calls, because applications often create a queue object for each one.
internal sealed partial class QueueConsumer
{
    private static readonly TimeSpan ReceiptLifetime = TimeSpan.FromMilliseconds(100), BacklogLifetime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly LinkedList<Call> _calls = [];
    private readonly string _path;
    private ITimer? _idleTimer;
    private long _lastNumber;
    private bool _hasIdled, _isRetired;

    private QueueConsumer(QuorateSession session, string path)
    {
        _session = session;
        _path = path;
        _backlog = new(session, path);
        _receipts = new(session, path);
    }

    private sealed class Call(long number, CancellationToken cancellationToken)
    {
        public long Number => number;

        public CancellationToken CancellationToken => cancellationToken;

        /// <summary>Completes with true when another call has served this one, or with false when it becomes the oldest.</summary>
        public TaskCompletionSource<bool> IsServed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public byte[]? Item { get; set; }

        /// <summary>Whether an item is being taken for this call, so that it cannot be cancelled.</summary>
        public bool IsClaimed { get; set; }
    }

    private int CallCount
    {
        get
        {
            lock (_gate)
                return _calls.Count;
        }
    }

    private long NewestCall => Interlocked.Read(ref _lastNumber);

    /// <summary>Removes and returns the first child of <paramref name="path"/> that is an item. Returns null if there is none.</summary>
    public static Task<byte[]?> TryDequeue(QuorateSession session, string path, CancellationToken cancellationToken)
    {
        while (true)
        {
            var consumer = session.QueueConsumers.GetOrAdd(path, static (path, session) => new(session, path), session);
            if (consumer.TryAdd(cancellationToken) is { } call)
                return consumer.Run(call);
        }
    }

    private LinkedListNode<Call>? TryAdd(CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            if (_isRetired)
                return null;
            var call = _calls.AddLast(new Call(Interlocked.Increment(ref _lastNumber), cancellationToken));
            if (call == _calls.First)
                call.Value.IsServed.SetResult(false);
            return call;
        }
    }

    private async Task<byte[]?> Run(LinkedListNode<Call> call)
    {
        var cancellationToken = call.Value.CancellationToken;
        using (cancellationToken.Register(() => WithdrawIfCancelled(call)))
            if (await call.Value.IsServed.Task.WaitFor(CancellationToken.None).ConfigureAwait(IsSimulated))
                return call.Value.Item;
        try
        {
            return await Serve(cancellationToken).ConfigureAwait(IsSimulated);
        }
        finally
        {
            PassOn();
        }
    }

    private void PassOn()
    {
        lock (_gate)
        {
            _calls.RemoveFirst();
            if (_calls.First is { } next)
            {
                next.Value.IsServed.SetResult(false);
                return;
            }
            _hasIdled = false;
            _idleTimer ??= _session.Time.CreateTimer(_ => Idle(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            _idleTimer.Change(ReceiptLifetime, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Deletes the last receipt. The consumer itself is dropped as soon as it has no backlog, or after a longer pause.</summary>
    private void Idle()
    {
        string? receipt;
        lock (_gate)
        {
            if (_calls.Count > 0 || _isRetired)
                return;
            receipt = _receipts.Detach();
            _isRetired = _hasIdled || _backlog.Count == 0;
            _hasIdled = true;
            if (_isRetired)
            {
                _session.QueueConsumers.TryRemove(_path, out _);
                _idleTimer!.Dispose();
            }
            else
                _idleTimer!.Change(BacklogLifetime, Timeout.InfiniteTimeSpan);
        }
        if (receipt is not null)
            _ = _session.Abandon(receipt);
    }

    /// <summary>Claims up to <paramref name="count"/> of the calls behind the oldest.</summary>
    private List<LinkedListNode<Call>> Claim(int count)
    {
        List<LinkedListNode<Call>> claimed = [];
        lock (_gate)
            for (var call = _calls.First!.Next; call is not null && claimed.Count < count; call = call.Next)
            {
                call.Value.IsClaimed = true;
                claimed.Add(call);
            }
        return claimed;
    }

    private void Unclaim(LinkedListNode<Call> call)
    {
        lock (_gate)
            call.Value.IsClaimed = false;
        WithdrawIfCancelled(call);
    }

    private void WithdrawIfCancelled(LinkedListNode<Call> call)
    {
        var cancellationToken = call.Value.CancellationToken;
        lock (_gate)
        {
            var isWaiting = call.Previous is not null && !call.Value.IsClaimed;
            if (!isWaiting || !cancellationToken.IsCancellationRequested)
                return;
            _calls.Remove(call);
            call.Value.IsServed.SetCanceled(cancellationToken);
        }
    }

    /// <summary>Ends the calls that began before the request whose reply showed an empty queue.</summary>
    private void ReportEmpty(long newestCall)
    {
        lock (_gate)
            while (_calls.First!.Next is { } call && call.Value.Number <= newestCall)
                Finish(call, item: null);
    }

    private void Finish(LinkedListNode<Call> call, byte[]? item)
    {
        lock (_gate)
            _calls.Remove(call);
        call.Value.Item = item;
        call.Value.IsServed.SetResult(true);
    }

    private void Fail(LinkedListNode<Call> call, Exception problem)
    {
        lock (_gate)
            _calls.Remove(call);
        call.Value.IsServed.SetException(problem);
    }
}
