namespace Quorate.Simulation;

/// <summary>A simulated client's machine: its clocks, its single connection, and its program, which is recreated on each start.</summary>
internal sealed class ActorComputer : ClientComputer, IActorPorts
{
    /// <summary>
    /// The offset for the connection numbers of a witness. The checkers order a session's connections by number, and the witness's
    /// connections must sort after those of the client that owns the session.
    /// </summary>
    private const int OwnersConnectionsMax = 1_000_000;

    private readonly Func<IActorPorts, IActor> _program;
    private ClientLink? _link;
    private uint _startedProcess;

    private readonly ClientTap _tap;
    private readonly SlowReadBuffer _unread = new();

    public ActorComputer(World world, string name, int node, int number, DriftingClock clock, Func<IActorPorts, IActor> program)
        : base(world, name, node, clock)
    {
        _program = program;
        var isWitness = number > world.Scenario.Clients.Count && world.Scenario.Clients[node - world.Members.Length].Count == 1;
        _tap = new(world.HistoryCheckers.History, number, () => world.Now, isWitness ? OwnersConnectionsMax : 0);
        Random = new(new RandomStream(world.Seed, "dice " + name).Next());
    }

    public ClockReading Now { get; private set; }

    public TrueTime TrueNow => World.Now;

    public SeededRandom Random { get; }

    public IReadOnlyList<ServerId> Members { get => field ?? World.MemberIds; init; }

    public override MemberComputer? Server => _link?.Member;

    /// <summary>The client program, or null while the process is down.</summary>
    public IActor? Actor { get; private set; }

    /// <summary>The program's self-reported status, or null if it is not running or reports none.</summary>
    public ActorStatus? Status => Actor?.StatusAt(Clock.Read(World.Now).Instant);

    /// <summary>
    /// The session ids and passwords that client processes have saved on this machine, so that the witness can close a session after its
    /// process has exited.
    /// </summary>
    public List<WitnessedSession> SessionFiles { get; } = [];

    public override bool IsFinished => Actor is null || Actor.IsFinished;

    protected override Instant NextDeadline => Instant.Earlier(Actor!.NextDeadline, _unread.NextAt);

    public override void Finish()
    {
        Post(new((int)Kind.Finish, 0, default, default));
        Wake();
    }

    public override void ResumeWork()
    {
        Post(new((int)Kind.ResumeWork, 0, default, default));
        Wake();
    }

    public void Connect(ServerId member)
    {
        Close();
        _tap.Opened(member);
        _link = World.Network.Connect(this, World.Members[World.NodeOf(member)]);
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        if (bytes.IsEmpty || _link is not { } link)
            return;
        _tap.Sent(bytes);
        link.Ask(bytes);
    }

    public void Close()
    {
        var link = _link;
        _link = null;
        _unread.Clear();
        link?.Close();
        _tap.Closed();
    }

    public void Relies(SessionId session, Instant fence, int drift) =>
        World.HistoryCheckers.Fence.Relies(session, fence - Now.Instant, Clock, drift);

    public void Stepped(Kernel.Clients.ClientSession client) => World.StateInvariants?.ClientStepped(this, client);

    public void WriteSessionFile(SessionId session, ReadOnlySpan<byte> password)
    {
        if (Witness is not null && SessionFiles.LastOrDefault()?.Session != session)
            SessionFiles.Add(new(WitnessActor.IdentityOf(this), session, password.ToArray()));
    }

    protected override void Load() => Actor = _program(this);

    protected override void Unload()
    {
        _tap.Closed();
        _unread.Clear();
        (Actor, _link) = (null, null);
    }

    protected override TimeSpan Process(in ClockReading now)
    {
        Now = now;
        if (_startedProcess != ProcessNumber)
        {
            _startedProcess = ProcessNumber;
            Actor!.Start();
        }
        if (_unread.TryTake(now.Instant, Actor!.Pace, out var part))
            TakeIn(_link!, part);
        if (!Actor!.TicksLast && Actor.NextDeadline <= now.Instant)
            Actor.Tick();
        var inputs = 0;
        for (; inputs < World.Scenario.BatchInputs && TryDequeue(out var message); inputs++)
        {
            Take(message);
            World.Pool.Return(message.Bytes);
        }
        if (Actor.TicksLast && InboxCount == 0 && Actor.NextDeadline <= now.Instant)
            Actor.Tick();
        return new(World.Scenario.InputTime.Ticks * (inputs + 1));
    }

    private void Take(in Message message)
    {
        if ((Kind)message.Kind == Kind.Finish)
        {
            Actor!.Finish();
            return;
        }
        if ((Kind)message.Kind == Kind.ResumeWork)
        {
            Actor!.ResumeWork();
            return;
        }
        // Ignore messages of connections that the client has closed.
        if (_link is null || _link.Id.Value != message.Subject)
            return;
        switch ((Kind)message.Kind)
        {
            case Kind.Connected:
                Actor!.Connected();
                break;
            case Kind.Received when Actor!.Pace > TimeSpan.Zero || _unread.NextAt != Instant.Never:
                _unread.Add(message.Bytes.Span, Now.Instant);
                break;
            case Kind.Received:
                TakeIn(_link, message.Bytes.Span);
                break;
            case Kind.Closed:
                _tap.Closed(_unread.NextAt == Instant.Never ? _link.CompleteThrough : default);
                _link = null;
                _unread.Clear();
                Actor!.Closed();
                break;
        }
    }

    private void TakeIn(ClientLink link, ReadOnlySpan<byte> bytes)
    {
        link.Processed(bytes.Length);
        _tap.Received(bytes);
        (link.Session, World.Network.NewestOfSession[_tap.Session]) = (_tap.Session, link);
        if (_tap.ProtocolError is { } fault)
            World.Checkers.Report("Protocol", $"{Name} got {fault}.");
        Actor!.Received(bytes);
    }
}
