namespace Quorate.Hosts.Tcp;

/// <summary>The thread that runs the kernel. It waits for inputs or the kernel's next deadline, and runs a batch.</summary>
/// <remarks>
/// Waking this thread takes longer than a request does. So while it waits and the load is low, the thread that brings an input runs the
/// batch inline (hosts/README.md#threads). Batches never overlap. "Kernel thread only" in other classes means: only in a batch.
/// </remarks>
internal sealed class KernelThread(IBatchRunner runner, Mailbox<QueuedInput> mailbox, ILogger log, Func<string>? lastRead = null)
    : IInlineConsumer<QueuedInput>
{
    private const int BatchInputs = 256;

    private readonly QueuedInput[] _batch = new QueuedInput[BatchInputs];
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string?> _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Instant _waitsUntil = Instant.Origin;   // the first tick is due immediately
    private Exception? _exception;

    /// <summary>
    /// Completes when startup is over: the server has recovered (and, if standalone, is serving clients), or has stopped or failed first.
    /// </summary>
    public Task Started => _started.Task;

    /// <summary>Completes when the server has ended: with null after a normal stop, otherwise with the reason.</summary>
    public Task<string?> Ended => _ended.Task;

    private bool HasEnded => _exception is not null || runner.HasEnded;

    private bool LacksMemoryToStart => _exception is OutOfMemoryException && !Started.IsCompleted;

    /// <summary>Starts the thread. The first input is a tick, which starts the server.</summary>
    public void Start() => new Thread(Run) { IsBackground = true, Name = "quorate kernel" }.Start();

    /// <summary>Runs batches until the server ends.</summary>
    public void Run()
    {
        while (!HasEnded)
        {
            var timeout = _waitsUntil == Instant.Never ? TimeSpan.MaxValue : _waitsUntil - SystemClock.Instant();
            var count = mailbox.Take(_batch, timeout, runner.AllowsInline ? this : null);
            if (HasEnded)
                break;   // the server stopped or failed in a batch that another thread ran inline
            RunBatch(_batch.AsSpan(0, count), mailbox.TakenInOrder, queued: count < BatchInputs ? 0 : mailbox.Count);
            Array.Clear(_batch, 0, count);
            _waitsUntil = runner.NextDeadline;
            if (!HasEnded && runner.HasStarted)
                _started.TrySetResult();
        }
        mailbox.Close();
        runner.Close(afterException: _exception is not null);
        // Complete Ended before Started, so that a failed startup is not mistaken for a successful one.
        _ended.SetResult(_exception is null ? runner.Failure
            : LacksMemoryToStart ? $"The server ran out of memory while reading {lastRead?.Invoke()}. "
                + "Give it at least as much memory as it had before, then start it again."
            : $"the kernel failed: {_exception.Message}");
        _started.TrySetResult();
        mailbox.Poller?.Finish();
    }

    bool IInlineConsumer<QueuedInput>.Process(ReadOnlySpan<QueuedInput> items)
    {
        RunBatch(items, items.Length, queued: 0);
        return !HasEnded && runner.AllowsInline && runner.NextDeadline >= _waitsUntil;
    }

    private void RunBatch(ReadOnlySpan<QueuedInput> inputs, int inOrder, int queued)
    {
        try
        {
            runner.Run(inputs, inOrder, queued);
        }
        catch (Exception e)
        {
            _exception = e;
            if (!LacksMemoryToStart)
                HostLog.KernelFailed(log, e);
        }
    }
}
