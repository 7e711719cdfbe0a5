namespace Quorate.Simulation.Actors;

/// <summary>
/// The base class for simulated clients that speak the wire protocol directly, in order to behave in ways that the production client never
/// does. It keeps its session for as long as possible, and disconnects from a server that has sent nothing for two thirds of the session
/// timeout.
/// </summary>
internal abstract class ProtocolClient(ClientPlan plan, IActorPorts ports) : IActor
{
    protected const int PingXid = -2;

    private readonly ProtocolSession _session = new(ports, plan);
    private readonly StreamBuffer _frames = new();
    private long _zxid;
    private int _xid;
    private Instant _lastReceived, _asked, _pinged = Instant.Never, _next = Instant.Never;

    public Instant NextDeadline => Instant.Earlier(_next, IsUp ? _lastReceived + ServerTimeout : Instant.Never);

    public virtual TimeSpan Pace => TimeSpan.Zero;

    public virtual bool IsFinished => IsFinishing && IsUp && Unanswered == 0 && !HasRequiredWork;

    protected virtual bool AcceptsReadOnly => false;

    protected ClientPlan Plan => plan;

    protected IActorPorts Ports => ports;

    protected Instant Now => ports.Now.Instant;

    /// <summary>Whether the session is connected, as far as the client knows.</summary>
    protected bool IsUp { get; private set; }

    /// <summary>Whether the fault injection phase (the storm) has ended, so that the client should wind down.</summary>
    protected bool IsFinishing { get; private set; }

    /// <summary>
    /// Whether the client must keep working after fault injection has ended, because faults have delayed requests that its workload has to
    /// complete.
    /// </summary>
    protected virtual bool HasRequiredWork => false;

    /// <summary>The number of requests without a reply, not counting pings.</summary>
    protected int Unanswered { get; private set; }

    /// <summary>The session timeout that the server granted last.</summary>
    protected TimeSpan Timeout => TimeSpan.FromMilliseconds(_session.Timeout);

    /// <summary>
    /// The send time of the latest ping or session handshake that was answered. The session must stay alive for at least one session
    /// timeout after this time.
    /// </summary>
    public Instant Confirmed { get; private set; }

    /// <summary>The session, as far as the client knows.</summary>
    public SessionId Session => new(_session.Id);

    /// <summary>The newest zxid that the client has seen.</summary>
    protected Zxid Seen => new(_zxid);

    /// <summary>How long a server may be silent before the client disconnects.</summary>
    protected virtual TimeSpan ServerTimeout => Timeout * 2 / 3;

    public virtual void Start() => Dial(plan.SessionTimeout);

    public virtual void Connected() { }

    public void Closed() => Pause(Backoff());

    public virtual void Finish() => IsFinishing = true;

    public void ResumeWork()
    {
        if (IsFinishing && IsUp)
            _next = Now;
        IsFinishing = false;
    }

    public void Tick()
    {
        if (IsUp && _lastReceived + ServerTimeout <= Now)
        {
            ports.Close();
            Closed();
        }
        if (_next > Now)
            return;
        if (!IsUp)
            Reconnect();
        else if (IsFinishing && !HasRequiredWork)
            Ping(Timeout / 3);
        else
            Act();
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _lastReceived = Now;
        _frames.Add(bytes);
        while (_frames.TryTakeFrame(out var frame))
            if (IsUp)
                TakeReply(frame);
            else
                Attached(frame);
    }

    /// <summary>
    /// Performs the client's next action. Called at the scheduled time if the session is connected. Implementations schedule the next call
    /// with <see cref="Ping"/>, <c>Sleep</c> or <see cref="Pause"/>.
    /// </summary>
    protected abstract void Act();

    /// <summary>Returns the time between the loss of a connection and the next attempt.</summary>
    protected virtual TimeSpan Backoff() => ports.Random.Between(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(500));

    /// <summary>Sets the time of the next call of <see cref="Act"/>.</summary>
    protected void Sleep(TimeSpan time) => _next = Now + time;

    /// <summary>
    /// Starts a new connection attempt. Called instead of <c>Act</c> if the session is not connected at the scheduled time.
    /// </summary>
    protected virtual void Reconnect() => Dial(plan.SessionTimeout);

    /// <summary>
    /// Connects to a member and sends a ConnectRequest with the given session timeout. If no reply arrives in time, the client tries the
    /// next member.
    /// </summary>
    protected void Dial(TimeSpan timeout)
    {
        Pause(_session.ReplyTimeout(isCalm: IsFinishing));
        _asked = Now;
        _session.Ask(_zxid, timeout, AcceptsReadOnly);
    }

    /// <summary>
    /// Sends the ConnectRequest on the current connection. For subclasses that open the connection themselves instead of calling
    /// <c>Dial</c>.
    /// </summary>
    protected void RequestSession()
    {
        _asked = Now;
        _session.Request(_zxid);
    }

    /// <summary>Treats the connection as lost, and reconnects after the given time.</summary>
    protected void Pause(TimeSpan time)
    {
        (IsUp, Unanswered, _pinged) = (false, 0, Instant.Never);
        _frames.Clear();
        _next = Now + time;
    }

    /// <summary>Sends a ping unless one is outstanding, and schedules the next call of <c>Act</c> after <paramref name="pause"/>.</summary>
    protected void Ping(TimeSpan pause)
    {
        _next = Now + pause;
        if (_pinged != Instant.Never)
            return;
        _pinged = Now;
        Send(PingXid, OpCode.Ping, []);
    }

    /// <summary>Sends an exists request for the root.</summary>
    protected void SendExists() => SendRequest(new Request.Read(OpCode.Exists, "/"));

    protected void SendRequest(Request request, int? xid = null) => SendRequest(request.Op, RequestWriter.RecordOf(request), xid);

    /// <summary>Sends a request, and counts it as unanswered.</summary>
    protected void SendRequest(OpCode op, ReadOnlySpan<byte> record, int? xid = null)
    {
        Unanswered++;
        Send(xid ?? ++_xid, op, record);
    }

    protected void Send(int xid, OpCode op, ReadOnlySpan<byte> record) => _session.Send(xid, op, record);

    /// <summary>Handles the server's ConnectResponse.</summary>
    protected virtual void Attached(ReadOnlySpan<byte> frame)
    {
        if (!_session.IsGranted(frame))
        {
            Closed();
            return;
        }
        (IsUp, Confirmed, _next) = (true, _asked, Now);
    }

    /// <summary>Handles a reply or a watch event.</summary>
    protected virtual void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body) { }

    private void TakeReply(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        var (xid, zxid, error) = (reader.Int(), reader.Long(), (ErrorCode)reader.Int());
        _zxid = Math.Max(_zxid, zxid);
        if (xid == PingXid)
            (Confirmed, _pinged) = (_pinged, Instant.Never);
        else if (xid != Notification.Xid)
            Unanswered--;
        Answered(xid, new(zxid), error, reader.Rest);
    }
}
