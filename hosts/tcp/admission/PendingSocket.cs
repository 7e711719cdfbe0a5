namespace Quorate.Hosts.Tcp;

/// <summary>
/// An accepted socket that is waiting for admission by a <see cref="SocketGate"/>. The gate schedules the connection's setup in steps: a
/// step is the code that runs from an awaited <see cref="TakeTurn"/> until the connection next has to wait.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and a worker may cancel it after the end of the socket.")]
internal sealed class PendingSocket(SocketGate gate, Socket socket, IPAddress address, TimeSpan silenceMax)
    : PendingConnection(SocketListener.KeyOf(address), silenceMax)
{
    [ThreadStatic]
    private static PendingSocket? t_inStep;

    private readonly CancellationTokenSource _dismissed = new();
    private Action? _continuation;

    public Socket Socket => socket;

    /// <summary>Is canceled when the admission gate drops this connection.</summary>
    public CancellationToken Dismissed => _dismissed.Token;

    /// <summary>Registers this connection with the admission gate. Returns false if the gate is full or has stopped.</summary>
    public bool TryEnter(int? room)
    {
        using var access = gate.Lock();
        access.Gate.Enter(this, room, access.Now);
        return Dismissal == Dismissal.None;
    }

    /// <summary>
    /// Returns an awaitable that completes when the admission gate lets this connection run its next setup step. Its result is false if the
    /// gate dropped the connection instead.
    /// </summary>
    public Turn TakeTurn() => new(this);

    /// <inheritdoc cref="AdmissionGate.TryOpen"/>
    public bool TryOpen()
    {
        using var access = gate.Lock();
        return access.Gate.TryOpen(this);
    }

    /// <inheritdoc cref="AdmissionGate.RecordRequest"/>
    public void RecordRequest()
    {
        using var access = gate.Lock();
        access.Gate.RecordRequest(this, access.Now);
    }

    /// <inheritdoc cref="AdmissionGate.RecordAnswer"/>
    public void RecordAnswer()
    {
        using var access = gate.Lock();
        access.Gate.RecordAnswer(this, access.Now);
    }

    /// <summary>Removes this connection from the admission gate. It may be called in any state.</summary>
    public void Leave(bool byClient = false)
    {
        using var access = gate.Lock();
        access.Gate.Leave(this, byClient);
    }

    public override bool HasLeft()
    {
        if (!SocketPeek.HasEnded(socket))
            return false;
        if (NeedsSlot)
            return true;   // The client has stopped sending, so its TLS handshake can never finish.
        Span<byte> buffer = stackalloc byte[FirstBytes.Max];
        var unread = SocketPeek.Unread(socket, buffer);
        // The client has closed its side. If it sent only a session request, there is nothing to serve. If its input fills the buffer,
        // another request may follow, so the connection is kept, and ClientScheduler decides later.
        return unread.Length < buffer.Length && FirstBytes.AskOnlyForSession(unread);
    }

    public override void BeginStep()
    {
        var step = TakeContinuation()!;
        gate.Workers.Post(() =>
        {
            t_inStep = this;
            step();
            t_inStep = null;
            using var access = gate.Lock();
            access.Gate.EndStep(this, access.Now);
        });
    }

    /// <summary>
    /// Tells the connection's task that the gate has dropped it. A task that is awaiting <c>TakeTurn</c> is resumed with false, which
    /// avoids an exception. Otherwise the <c>Dismissed</c> token is canceled.
    /// </summary>
    public override void Dismiss() => gate.Workers.Post(TakeContinuation() ?? _dismissed.Cancel);

    private Action? TakeContinuation() => Interlocked.Exchange(ref _continuation, null);

    private void RequestTurn(Action continuation)
    {
        using var access = gate.Lock();
        if (State == PendingState.Outside)
        {
            gate.Workers.Post(continuation);
            return;
        }
        _continuation = continuation;
        access.Gate.RequestTurn(this, access.Now);
    }

    /// <summary>
    /// The awaiter that <c>TakeTurn</c> returns. It completes synchronously if the current thread is already running a setup step of this
    /// connection.
    /// </summary>
    public readonly struct Turn(PendingSocket pending) : INotifyCompletion
    {
        public bool IsCompleted => t_inStep == pending;

        public Turn GetAwaiter() => this;

        public void OnCompleted(Action continuation) => pending.RequestTurn(continuation);

        public bool GetResult() => pending.State != PendingState.Outside;
    }
}
