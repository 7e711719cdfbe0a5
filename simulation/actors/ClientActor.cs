namespace Quorate.Simulation.Actors;

/// <summary>
/// The base class for simulated programs that use the production client state machine. It matches each completion with its outstanding
/// request.
/// </summary>
internal abstract class ClientActor : IActor
{
    private readonly Dictionary<ulong, Request> _outstanding = [];
    private ulong _lastTicket;

    protected ClientActor(IActorPorts ports)
    {
        Ports = ports;
        Driver = new(ports, Process);
    }

    public abstract Instant NextDeadline { get; }

    public virtual bool TicksLast => false;

    public virtual TimeSpan Pace => TimeSpan.Zero;

    public abstract bool IsFinished { get; }

    protected IActorPorts Ports { get; }

    protected ClientDriver Driver { get; }

    /// <summary>Whether the fault injection phase (the storm) has ended, so that the program must start no new work.</summary>
    protected bool IsFinishing { get; private set; }

    /// <summary>The number of requests without a reply.</summary>
    protected int Unanswered => _outstanding.Count;

    protected Instant Now => Ports.Now.Instant;

    /// <summary>Whether the session is attached to a member, as far as the client knows.</summary>
    protected bool IsConnected => Driver.Client is { State: SessionState.Connected };

    public virtual ActorStatus? StatusAt(Instant now) => null;

    public abstract void Start();

    public void Connected() => Driver.Connected();

    public void Received(ReadOnlySpan<byte> bytes)
    {
        Driver.Received(bytes);
        Continue();
    }

    public void Closed()
    {
        Driver.Closed();
        Continue();
    }

    public abstract void Tick();

    public void Finish() => IsFinishing = true;

    public void ResumeWork() => IsFinishing = false;

    /// <summary>Runs after each event. It opens the next session when the previous one has ended.</summary>
    protected abstract void Continue();

    /// <summary>Handles the completion of a request.</summary>
    protected abstract void Answered(Request request, ClientNotification notification);

    /// <summary>Handles other notifications of the session: watch events and state changes.</summary>
    protected virtual void Notified(ClientNotification notification) { }

    protected void Ask(Request request)
    {
        _outstanding.Add(++_lastTicket, request);
        Driver.Ask(_lastTicket, request.Op, RequestWriter.RecordOf(request));
    }

    /// <summary>Cancels the newest request, if it is still outstanding.</summary>
    protected void CancelNewest() => Driver.Cancel(_lastTicket);

    protected void Forget() => _outstanding.Clear();

    private void Process(ClientNotification notification)
    {
        if (notification.Kind != ClientEffectKind.Completed)
            Notified(notification);
        else if (_outstanding.Remove(notification.Ticket, out var request))
            Answered(request, notification);
    }
}
