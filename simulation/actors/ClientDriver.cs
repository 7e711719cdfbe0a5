namespace Quorate.Simulation.Actors;

/// <summary>
/// A notification from a client session to the program that uses it: a completed request, a watch event or a state change.
/// </summary>
/// <param name="Kind">The kind: completed, event or state.</param>
/// <param name="Ticket">The number that identifies the completed request.</param>
/// <param name="Outcome">What is known about the outcome.</param>
/// <param name="Error">The error of the server or of the client.</param>
/// <param name="Zxid">The zxid of the reply.</param>
/// <param name="Event">The event of a watched path.</param>
/// <param name="State">The new state of the session.</param>
/// <param name="Bytes">The body of the reply, or the path of the watch event.</param>
internal readonly record struct ClientNotification(
    ClientEffectKind Kind, ulong Ticket, Fate Outcome, ErrorCode Error, Zxid Zxid, WatchEvent Event, SessionState State, byte[] Bytes);

/// <summary>
/// Runs the production client state machine for a simulated program. It performs the client's network effects through
/// <paramref name="ports"/>, and delivers its notifications to the program in order.
/// </summary>
/// <param name="ports">The program's access to the simulated network and clock.</param>
/// <param name="notify">Notifies the program, which may send more requests during the call.</param>
internal sealed class ClientDriver(IActorPorts ports, Action<ClientNotification> notify)
{
    private readonly ClientEffects _effects = new();
    private readonly StreamBuffer _frames = new();
    private readonly Queue<(Kernel.Clients.ClientSession Client, ClientNotification Notification)> _notifications = new();
    private bool _isNotifying;
    private ulong _link;
    private int _assumedDrift;

    /// <summary>The client of the current session, or null.</summary>
    public Kernel.Clients.ClientSession? Client { get; private set; }

    /// <summary>When the client needs the next tick.</summary>
    public Instant NextDeadline => Client?.NextDeadline ?? Instant.Never;

    public bool IsOver => Client is { State: SessionState.Expired or SessionState.Closed or SessionState.AuthFailed };

    private Instant Now => ports.Now.Instant;

    public void Begin(ClientSettings settings)
    {
        (_link, _assumedDrift) = (0, settings.ClockDrift);
        Client = new(settings, ports.Random.Next());
    }

    /// <summary>Abandons the session without closing it.</summary>
    public void Abandon()
    {
        Close();
        Client = null;
    }

    /// <summary>Handles an established connection.</summary>
    public void Connected() => Step(new() { Now = Now, Kind = ClientInputKind.Opened, Subject = _link });

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _frames.Add(bytes);
        // If handling a frame closes the connection, the buffer is cleared, so the remaining frames are discarded.
        while (_frames.TryTakeFrame(out var frame))
            Step(new() { Now = Now, Kind = ClientInputKind.Frame, Subject = _link, Bytes = frame });
        if (Client is not { State: SessionState.Connected } client)
            return;
        ports.Relies(client.Session, client.FenceAt, _assumedDrift);
        ports.WriteSessionFile(client.Session, client.Password);
    }

    /// <summary>Handles the end of the connection.</summary>
    public void Closed()
    {
        _frames.Clear();
        Step(new() { Now = Now, Kind = ClientInputKind.Closed, Subject = _link });
    }

    /// <summary>Ticks the client if its next deadline has been reached.</summary>
    public void Tick()
    {
        if (NextDeadline <= Now)
            Step(new() { Now = Now, Kind = ClientInputKind.Tick });
    }

    public void Ask(ulong ticket, OpCode op, ReadOnlySpan<byte> record) =>
        Step(new() { Now = Now, Kind = ClientInputKind.Request, Subject = ticket, Op = op, Bytes = record });

    /// <summary>Stops waiting for a request, if it is still outstanding.</summary>
    public void Cancel(ulong ticket) => Step(new() { Now = Now, Kind = ClientInputKind.Cancel, Subject = ticket });

    /// <summary>Drops the connection. The client then connects to the next server.</summary>
    public void Disconnect()
    {
        ports.Close();
        Closed();
    }

    private void Close()
    {
        ports.Close();
        _frames.Clear();
    }

    private void Step(in ClientInput input)
    {
        if (Client is not { } client)
            return;
        client.Step(input, _effects);
        ports.Stepped(client);
        for (var i = 0; i < _effects.Count; i++)
            Perform(client, _effects[i]);
        _effects.Clear();
        if (client.Fault >= LinkFault.OtherSession)
            Invariant.Broken($"a server violated the protocol with a client: {client.Fault}");
        Notify();
    }

    private void Perform(Kernel.Clients.ClientSession client, in ClientEffect effect)
    {
        switch (effect.Kind)
        {
            case ClientEffectKind.Connect:
                _link = effect.Subject;
                ports.Connect(ports.Members[effect.Server]);
                break;
            case ClientEffectKind.Send:
                ports.Send(_effects.Bytes(effect));
                break;
            case ClientEffectKind.Close:
                Close();
                break;
            default:
                _notifications.Enqueue((client, new(
                    effect.Kind, effect.Subject, effect.Outcome, effect.Error, effect.Zxid, effect.Event, effect.State,
                    _effects.Bytes(effect).ToArray())));
                break;
        }
    }

    /// <summary>Delivers notifications in order, including any raised during delivery. Drops notifications of earlier sessions.</summary>
    private void Notify()
    {
        if (_isNotifying)
            return;
        _isNotifying = true;
        while (_notifications.TryDequeue(out var next))
            if (next.Client == Client)
                notify(next.Notification);
        _isNotifying = false;
    }
}
