using System.Threading.Tasks.Sources;

namespace Quorate;

/// <summary>A request, and the caller that awaits it. Operations are pooled, so a steady load allocates nothing for them.</summary>
internal abstract class ClientOperation : ICompletion
{
    private const int RecordKept = 16 << 10;

    public Arena Record { get; } = new(256, RecordKept);

    public JuteWriter Writer => new(Record);

    public OpCode Op { get; protected set; }

    /// <summary>The path that the caller gave.</summary>
    public string? Path { get; protected set; }

    /// <summary>Whether the server appends a number to the path.</summary>
    public bool IsSequential { get; set; }

    /// <summary>The lock or leadership that the operation needs; null for none. When it ends, the operation fails.</summary>
    public ContenderHandle? RequiredLock { get; set; }

    /// <summary>
    /// Called with the reply's error code, in reply order, before the caller's task completes. Used to register or remove a watch.
    /// </summary>
    public Action<ErrorCode>? Granted { get; set; }

    /// <summary>Whether the operation was cancelled because <see cref="RequiredLock"/> has ended.</summary>
    public bool HasLostLock { get; set; }

    /// <summary>The instant from which the timeout counts; <see cref="Instant.Never"/> if there is no timeout.</summary>
    public Instant CalledAt { get; set; } = Instant.Never;

    /// <summary>Returns whether the caller has cancelled the request, in which case it must not be sent.</summary>
    public abstract bool CheckAbandoned();

    /// <summary>Reads the reply. Does not complete the caller's task.</summary>
    public abstract void Answered(in ServerReply answer);

    /// <summary>Records a failure. Does not complete the caller's task.</summary>
    public abstract void Failed(Exception problem);

    /// <summary>Completes the caller's task. Continuations may run before the call returns.</summary>
    public abstract void Complete();
}

/// <summary>A request with a result of type <typeparamref name="T"/>.</summary>
/// <remarks>
/// The operation has two users: the client until it has completed the task, and the caller until it has taken the result. When both have
/// finished, the operation returns to its pool. If the caller cancels, its task completes immediately, and the outcome of the request is
/// ignored.
/// </remarks>
internal sealed class ClientOperation<T>(OperationPool<T> pool) : ClientOperation, IValueTaskSource<T>, IValueTaskSource
{
    private const int Holders = 2;

    // Continuations run inside the completion pump. The next run is scheduled by then, so a continuation may even block.
    private ManualResetValueTaskSourceCore<T> _core;
    private ReplyReader<T> _reader = null!;
    private CancellationTokenRegistration _registration;
    private CancellationToken _cancel;
    private QuorateSession? _session;
    private Exception? _problem;
    private T _result = default!;
    private ErrorCode _accepted;
    private int _holders, _isCompleted;

    public override bool CheckAbandoned()
    {
        if (_cancel.IsCancellationRequested)
            GiveUp();   // this operation's cancellation callback may not have run yet
        return Volatile.Read(ref _isCompleted) != 0;
    }

    public void Begin(OpCode op, string? path, ReplyReader<T> reader, ErrorCode accepted)
    {
        Op = op;
        Path = path;
        IsSequential = false;
        _reader = reader;
        _accepted = accepted;
        HasLostLock = false;
        _holders = Holders;
        _isCompleted = 0;
    }

    /// <summary>Returns an operation that no caller awaits to its pool.</summary>
    public void Drop()
    {
        _holders = 1;
        Release();
    }

    /// <summary>Lets <paramref name="cancel"/> end the caller's wait. Returns the token for the caller's ValueTask.</summary>
    public short Register(QuorateSession session, CancellationToken cancel)
    {
        if (cancel.CanBeCanceled)
        {
            _session = session;
            _cancel = cancel;
            _registration = cancel.UnsafeRegister(static operation => ((ClientOperation<T>)operation!).GiveUp(), this);
        }
        return _core.Version;
    }

    public override void Answered(in ServerReply answer)
    {
        if (answer.Error != ErrorCode.Ok && answer.Error != _accepted)
        {
            _problem = ClientErrors.Of(answer.Error, Op, Path, IsSequential);
            return;
        }
        var reader = new JuteReader(answer.Body);
        _result = _reader(answer, ref reader);
        if (reader.Failed)
            _problem = ClientErrors.Undecodable(Op, Path, null);
    }

    public override void Failed(Exception problem) => _problem = problem;

    public override void Complete()
    {
        if (Interlocked.Exchange(ref _isCompleted, 1) == 0)
        {
            if (_problem is null)
                _core.SetResult(_result);
            else
                _core.SetException(_problem);
        }
        Release();
    }

    void IValueTaskSource.GetResult(short token) => GetResult(token);

    public T GetResult(short token)
    {
        // Do not release the operation for a stale token or an early call: another request may use it already.
        if (_core.GetStatus(token) == ValueTaskSourceStatus.Pending)
            throw new InvalidOperationException("The result is not available yet. Await the ValueTask, and only once.");
        try
        {
            return _core.GetResult(token);
        }
        finally
        {
            Release();
        }
    }

    public ValueTaskSourceStatus GetStatus(short token) => _core.GetStatus(token);

    public void OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _core.OnCompleted(continuation, state, token, flags);

    /// <summary>Ends the caller's wait. Its continuation does not run on the thread that cancelled.</summary>
    private void GiveUp()
    {
        if (Interlocked.Exchange(ref _isCompleted, 1) == 0)
            _session!.Deliver(new CancelledCompletion(this));
    }

    private void CompleteCancelled() => _core.SetException(new OperationCanceledException(
        $"{ClientErrors.Describe(Op, Path)} was canceled. If it was already sent, the server may still execute it.", _cancel));

    private void Release()
    {
        if (Interlocked.Decrement(ref _holders) > 0)
            return;
        _registration.Dispose();   // waits for a GiveUp that is running
        _registration = default;
        _cancel = default;
        _session = null;
        _problem = null;
        _result = default!;
        Granted = null;
        RequiredLock = null;
        Record.Clear();
        _core.Reset();
        pool.Return(this);
    }

    private sealed class CancelledCompletion(ClientOperation<T> operation) : ICompletion
    {
        public void Complete() => operation.CompleteCancelled();
    }
}
