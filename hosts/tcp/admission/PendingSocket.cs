namespace Quorate.Hosts.Tcp;

/// <summary>A socket at a <see cref="SocketGate"/>. A step is the code from an awaited <see cref="TakeTurn"/> to the next wait.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The source has no timer, and a worker may cancel it after the end of the socket.")]
internal sealed class PendingSocket(SocketGate gate, Socket socket, IPAddress address, TimeSpan silenceMax)
    : PendingConnection(SocketListener.KeyOf(address), silenceMax)
{
    [ThreadStatic]
    private static PendingSocket? t_inStep;

    private readonly CancellationTokenSource _dismissed = new();
    private Action? _continuation;

    public Socket Socket => socket;

    /// <summary>Cancelled when the gate has dismissed the connection.</summary>
    public CancellationToken Dismissed => _dismissed.Token;

    /// <summary>Enters the gate. Returns false if the gate is full, or has stopped.</summary>
    public bool TryEnter(int? room)
    {
        using var access = gate.Lock();
        access.Gate.Enter(this, room, access.Now);
        return Dismissal == Dismissal.None;
    }

    /// <summary>Resumes the caller in its next step. The result is false if the connection was dismissed instead.</summary>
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

    /// <summary>Leaves the gate, in any state.</summary>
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
            return true;   // a TLS handshake cannot finish without another client message
        Span<byte> buffer = stackalloc byte[FirstBytes.Max];
        var unread = SocketPeek.Unread(socket, buffer);
        return unread.Length < buffer.Length && FirstBytes.AskOnlyForSession(unread);   // the scheduler checks longer requests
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

    /// <summary>Resumes a pending wait for a turn, which avoids an exception. Otherwise cancels the token.</summary>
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

    /// <summary>The awaiter for a turn. It completes synchronously if the caller is already in a step.</summary>
    public readonly struct Turn(PendingSocket pending) : INotifyCompletion
    {
        public bool IsCompleted => t_inStep == pending;

        public Turn GetAwaiter() => this;

        public void OnCompleted(Action continuation) => pending.RequestTurn(continuation);

        public bool GetResult() => pending.State != PendingState.Outside;
    }
}
