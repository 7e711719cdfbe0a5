namespace Quorate.Hosts.Tcp;

/// <summary>
/// A bounded queue with many producers and one consumer. The consumer takes items in batches, and blocks while the queue is empty.
/// </summary>
/// <remarks>
/// <para>
/// The main cost is waking the consumer, not the queue. A batch takes one lock and one copy, and a producer signals only a consumer that
/// waits, so under load there are no wake-ups. A channel of .NET would take its lock once per item and would need a task to wait on.
/// </para>
/// <para>
/// Both the number of items and their memory are limited. A producer that finds the queue full waits without blocking a thread. It
/// continues when half of the queue is free, so that there are few wake-ups at the limit too. <see cref="PutUrgent"/> ignores the limit: it
/// is for items that are limited elsewhere (disk completions, the end of a connection) and must never wait for space. Items with priority
/// overtake the others, and only other such items count against their limits.
/// </para>
/// <para>
/// The consumer waits on an event: waking it costs a third of <see cref="Monitor.Wait(object)"/>, and the wake-up is most of the latency of
/// a single request. The class uses only locks, events and tasks, so that Coyote can test it directly.
/// </para>
/// <para>
/// While the consumer waits, it can let producers do its work, which needs no wake-up at all: <see cref="TryProcessInline"/>. Only one
/// thread at a time processes items, and no inline item overtakes one in the queue.
/// </para>
/// <para>
/// With a poller, the consumer waits in the poller instead. It first completes pending socket receives, which enqueue their items.
/// </para>
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A sender may set the event after the mailbox was closed: its finalizer frees it.")]
internal sealed class Mailbox<T>(int capacity, long weightMax, SocketPoller? poller = null) where T : struct, IQueueItem
{
    private readonly object _gate = new();
    private readonly AutoResetEvent _wakeUp = new(false);
    private readonly Queue<TaskCompletionSource> _waitingProducers = new(), _waitingWithPriority = new();
    private readonly InputQueue<T> _items = new();
    private long _weight, _priorityWeight;
    private IInlineConsumer<T>? _inline;
    private bool _isWaiting;   // the queue is empty, and the consumer has no reason to wake
    private bool _isProcessingInline;
    private bool _closed;

    /// <summary>The poller for the sockets that the consumer thread reads from; null if it reads from none.</summary>
    public SocketPoller? Poller => poller;

    /// <summary>Whether the queue is closed and empty.</summary>
    public bool IsOver
    {
        get
        {
            lock (_gate)
                return _closed && _items.Count == 0;
        }
    }

    /// <summary>The number of items, including those whose producers wait for space.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
                return _items.Count + _waitingProducers.Count + _waitingWithPriority.Count;
        }
    }

    /// <summary>
    /// How many of the items returned by the last <see cref="Take"/> were dequeued in arrival order, rather than early because of their
    /// priority. Consumer only.
    /// </summary>
    public int TakenInOrder { get; private set; }

    /// <summary>Adds an item; waits while the queue is full. Returns false if the queue is closed.</summary>
    public ValueTask<bool> Put(in T item) => TryPut(in item, out var room) ? new(true) : PutLater(item, room);

    /// <summary>Adds an item even if the queue is full. Returns false if the queue is closed.</summary>
    public bool PutUrgent(in T item) => PutAllUrgent(new(in item));

    /// <summary>Adds several items at once, even if the queue is full. Returns false if the queue is closed.</summary>
    public bool PutAllUrgent(ReadOnlySpan<T> items)
    {
        var signals = false;
        lock (_gate)
        {
            if (_closed)
                return false;
            foreach (ref readonly var item in items)
                signals |= Add(in item);
        }
        if (signals)
            Signal();
        return true;
    }

    /// <summary>
    /// Processes the given items on the calling thread, if the consumer is idle and allows inline processing. The caller must not hold a
    /// lock.
    /// </summary>
    /// <returns>False if the items were not processed, in which case the caller must enqueue them.</returns>
    public bool TryProcessInline(ReadOnlySpan<T> items)
    {
        if (BeginInline() is not { } consumer)
            return false;
        if (EndInline(mayWait: consumer.Process(items)))
            Signal();
        return true;
    }

    /// <summary>Takes the oldest items, up to the length of <paramref name="into"/>. Waits if there are none.</summary>
    /// <param name="into">Receives the items.</param>
    /// <param name="timeout">The longest time to wait for an item.</param>
    /// <param name="inline">What producers may call during the wait. Such a call ends before this method returns.</param>
    /// <returns>
    /// The number of items. 0 after <paramref name="timeout"/>, after a spurious wake-up, or when the queue is closed and empty.
    /// </returns>
    public int Take(T[] into, TimeSpan timeout, IInlineConsumer<T>? inline = null)
    {
        Wait(timeout > TimeSpan.Zero && BeginWait(inline) ? timeout : TimeSpan.Zero);
        while (true)
        {
            lock (_gate)
            {
                _isWaiting = false;
                if (!_isProcessingInline)
                    return RemoveInto(into);
            }
            _wakeUp.WaitOne();
        }
    }

    /// <summary>Closes the queue for new items. The remaining ones can still be taken.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _closed = true;
            ReleaseProducers(int.MaxValue);
        }
        Signal();
    }

    private async ValueTask<bool> PutLater(T item, Task? room)
    {
        while (room is not null)
        {
            await room;
            if (TryPut(in item, out room))
                return true;
        }
        return false;
    }

    private bool TryPut(in T item, out Task? room)
    {
        room = null;
        bool signals;
        lock (_gate)
        {
            if (_closed)
                return false;
            var (count, weight, producers) = item.HasPriority
                ? (_items.PriorityCount, _priorityWeight, _waitingWithPriority)
                : (_items.Count, _weight, _waitingProducers);
            if (count >= capacity || weight >= weightMax)
            {
                var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                producers.Enqueue(turn);
                room = turn.Task;
                return false;
            }
            signals = Add(in item);
        }
        // Signal outside the lock, because the consumer takes it as soon as it wakes.
        if (signals)
            Signal();
        return true;
    }

    /// <summary>
    /// Marks the consumer as waiting, so that the next producer signals it. Returns false if the consumer must not wait, because the queue
    /// has items or is closed.
    /// </summary>
    private bool BeginWait(IInlineConsumer<T>? inline)
    {
        lock (_gate)
        {
            _inline = inline;
            return _isWaiting = _items.Count == 0 && !_closed;
        }
    }

    private IInlineConsumer<T>? BeginInline()
    {
        lock (_gate)
        {
            if (!_isWaiting || _isProcessingInline || _closed || _inline is null)
                return null;
            _isProcessingInline = true;
            return _inline;
        }
    }

    /// <summary>
    /// Ends inline processing. Returns whether the consumer must be woken: because <paramref name="mayWait"/> is false, or because its wait
    /// ended or an item was queued in the meantime.
    /// </summary>
    private bool EndInline(bool mayWait)
    {
        lock (_gate)
        {
            _isProcessingInline = false;
            _isWaiting &= mayWait;
            return !_isWaiting;
        }
    }

    private void Wait(TimeSpan timeout)
    {
        // Rounded up: a consumer that woke before its deadline would find nothing due and wait again.
        var milliseconds = Math.Ceiling(timeout.TotalMilliseconds);
        if (poller is not null)
        {
            poller.Wait((int)Math.Min(milliseconds, int.MaxValue));
            lock (_gate)
                // Clear this before receiving, or each input of this poller round would be processed inline as a separate batch.
                _isWaiting = false;
            poller.Receive();
        }
        else if (milliseconds >= int.MaxValue)
            _wakeUp.WaitOne();
        else if (milliseconds > 0)
            _wakeUp.WaitOne((int)milliseconds);
    }

    private void Signal()
    {
        _wakeUp.Set();
        poller?.Wake();
    }

    /// <summary>Adds an item. Returns whether the consumer must be signalled; one signal is enough for any number of items.</summary>
    private bool Add(in T item)
    {
        _items.Enqueue(in item, item.HasPriority);
        _priorityWeight += item.HasPriority ? item.MemorySize : 0;
        _weight += item.MemorySize;
        var signals = _isWaiting && !_isProcessingInline;
        _isWaiting = false;
        return signals;
    }

    private int RemoveInto(T[] into)
    {
        var taken = Math.Min(into.Length, _items.Count);
        var before = _items.TakenInOrder;
        for (var i = 0; i < taken; i++)
            into[i] = Remove();
        TakenInOrder = (int)(_items.TakenInOrder - before);
        if (_items.Count <= capacity / 2 && _weight <= weightMax / 2)
            ReleaseProducers(capacity - _items.Count);
        else if (_items.PriorityCount <= capacity / 2 && _priorityWeight <= weightMax / 2)
            ReleaseProducers(atMost: 0);
        return taken;
    }

    private T Remove()
    {
        var item = _items.Dequeue();
        _priorityWeight -= item.HasPriority ? item.MemorySize : 0;
        _weight -= item.MemorySize;
        return item;
    }

    /// <summary>
    /// Wakes all blocked producers of priority items, and up to <paramref name="atMost"/> of the other blocked producers.
    /// </summary>
    private void ReleaseProducers(int atMost)
    {
        while (_waitingWithPriority.TryDequeue(out var first))
            first.SetResult();
        for (; atMost > 0 && _waitingProducers.TryDequeue(out var turn); atMost--)
            turn.SetResult();
    }
}
