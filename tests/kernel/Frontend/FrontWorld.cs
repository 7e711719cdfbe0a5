using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// A test harness for <c>Front</c>, the server's client-facing layer. It uses the real state machine, and a fake log that applies entries
/// only when the test asks, so that tests control the order of events.
/// </summary>
internal sealed class FrontWorld : IProposer
{
    private readonly Queue<byte[]> _log = [];
    private readonly Effects _effects = new();
    private readonly Changes _changes = new();
    private readonly Arena _reply = new();
    private readonly Dictionary<ulong, TestClient> _clients = [];
    private readonly ReplicatedSettings _rules;
    private ulong _index, _round;
    private ulong _nextConnection;

    public FrontWorld(Settings? settings = null, Limits? limits = null)
    {
        Settings = settings ?? new();
        Limits = limits ?? new();
        _rules = ReplicatedSettings.ExtendedTypes | (Settings.ReconfigEnabled
            ? ReplicatedSettings.Reconfig
            : 0) | (Settings.SkipAcl ? ReplicatedSettings.SkipAcl : 0);
        Front = new(new(Settings, Limits, Machine, this, Incarnation, new(), new(NullTrace.Instance)), new(7), NullTrace.Instance);
        Log(new() { Kind = CommandKind.NoOp, Origin = Settings.Id });
        Span<byte> level = stackalloc byte[ReplicatedLimits.Length];
        ReplicatedLimits.Of(Limits).Write(level);
        Log(new() { Kind = CommandKind.Limits, Origin = Settings.Id, Body = level });
        Front.Expiry.Begin(Machine.Sessions, Now);
        Apply();
    }

    public Settings Settings { get; }
    public Limits Limits { get; }
    public Incarnation Incarnation { get; } = new(5, 1);
    public Machine Machine { get; } = new(hashKey: 3);
    public Kernel.Frontend.Front Front { get; }
    public ClockReading Now { get; private set; } = new(new(0), new(1_700_000_000_000));
    public bool MayPropose { get; set; } = true;
    public bool Leads { get; set; } = true;

    /// <summary>Whether the log has space for the Touched entry that marks a silent session as active again.</summary>
    public bool HasRoom { get; set; } = true;

    /// <summary>The number of proposed entries that are not applied yet.</summary>
    public int Pending => _log.Count;

    /// <summary>The kinds of all proposed entries.</summary>
    public List<CommandKind> Proposed { get; } = [];

    /// <summary>
    /// The encoded outcome that is appended to each proposed reconfig entry, in place of the decision that a real leader would add.
    /// </summary>
    public byte[] Decision { get; set; } = [];

    public void Propose(in Command command)
    {
        Proposed.Add(command.Kind);
        Log(command);
        if (Leads)
            Front.Touches.Appended(command, Now);
        if (command.Op != OpCode.Reconfig)
            return;
        var bytes = _log.Last();
        var decided = new byte[bytes.Length + Decision.Length];
        CommandCodec.AddDecision(decided, bytes, Decision);
        var others = _log.SkipLast(1).ToArray();
        _log.Clear();
        foreach (var entry in others)
            _log.Enqueue(entry);
        _log.Enqueue(decided);
    }

    public ulong RequestReadIndex() => ++_round;

    public bool TryEndSilence(SessionId session)
    {
        if (HasRoom)
            Propose(new() { Kind = CommandKind.Touched, Session = session });
        return HasRoom;
    }

    public TestClient Open(string address = "10.0.0.1")
    {
        var client = new TestClient(this, new(++_nextConnection));
        _clients.Add(client.Id.Value, client);
        var origin = RequestFrames.Origin(address);
        Front.Opened(client.Id, origin, Now, _effects);
        Perform();
        return client;
    }

    /// <summary>Creates a client with an open session.</summary>
    public TestClient Client(int timeout = 8000)
    {
        var client = Open();
        client.Send(RequestFrames.Connect(timeout: timeout));
        Settle();
        client.TakeGrant();
        return client;
    }

    public void Send(TestClient client, byte[] frame, bool isHashed = false)
    {
        Front.Frame(client.Id, frame, Now, _effects, isHashed);
        Perform();
    }

    public void Close(TestClient client) => Front.Closed(client.Id);

    /// <summary>
    /// Appends the given command directly to the fake log. Tests use this for entries that come from another member or from the leader.
    /// </summary>
    public void Log(in Command command)
    {
        var bytes = new byte[CommandCodec.Length(command)];
        CommandCodec.Write(bytes, command, _rules);
        _log.Enqueue(bytes);
    }

    /// <summary>
    /// Applies the next log entry. Returns false if there is none, or if earlier reads of its session must be answered first.
    /// </summary>
    public bool ApplyOne()
    {
        if (_log.Count == 0)
            return false;
        var command = CommandCodec.Read(_log.Peek());
        if (!Front.Pipeline.MayApply(command))
            return false;
        Front.Touches.BeforeApply(command);
        _reply.Clear();
        var outcome = Machine.Apply(new(new(++_index), new(1), Now.Wall), command, _changes, new(_reply));
        Front.Applied(command, outcome, _changes, _reply[outcome.Body], Now, _effects);
        _log.Dequeue();
        Perform();
        return true;
    }

    public void Apply()
    {
        while (ApplyOne()) { }
    }

    /// <summary>Answers the reads that are ready, in a separate batch.</summary>
    public void AnswerReads()
    {
        Front.BeginReadBatch(Now, _effects);
        Front.AnswerReads(int.MaxValue, long.MaxValue, Now, _effects);
        Perform();
    }

    /// <summary>Signals that the given client's socket has drained, so that the server may resume sending it replies.</summary>
    public void Drained(TestClient client)
    {
        Front.Drained(client.Id, Now, _effects);
        Perform();
    }

    /// <summary>
    /// Delivers the result of one SASL step, as the host would. The identity is null if authentication failed, and empty if the exchange is
    /// not finished.
    /// </summary>
    public void Sasl(TestClient client, int xid, string token, string? identity)
    {
        var step = new Arena();
        if (identity is null)
            SaslStep.WriteFailure(step, xid, "its token is wrong"u8);
        else
            SaslStep.Write(step, xid, Encoding.UTF8.GetBytes(token), Encoding.UTF8.GetBytes(identity));
        Front.Sasl(client.Id, step.Written, Now, _effects);
        Perform();
    }

    public void ConfirmRounds()
    {
        Front.Confirmed(_round, _effects);
        Perform();
    }

    public void Pump()
    {
        Front.Touches.RetryUnrecorded(Now);
        Front.UpdateFlowControl(_effects);
        while (MayPropose && Front.WaitingToPropose.HasNext)
            Front.ProposeNext(_effects);
        Perform();
        Front.CheckInvariants();
    }

    public void CloseAll()
    {
        Front.CloseAll(_effects);
        Perform();
    }

    /// <summary>Runs until nothing is pending.</summary>
    public void Settle()
    {
        do
        {
            Apply();
            ConfirmRounds();
            AnswerReads();
            Pump();
        }
        while (Front.Pipeline.ReadyReads > 0 || Front.Pipeline.AnyReadWaits || _log.Count > 0);
    }

    public void Wait(int milliseconds)
    {
        Now = new(Now.Instant + TimeSpan.FromMilliseconds(milliseconds), new(Now.Wall.Milliseconds + milliseconds));
        Front.Tick(Now, _effects);
        Perform();
    }

    private void Perform()
    {
        for (var i = 0; i < _effects.Count; i++)
        {
            var effect = _effects[i];
            var client = _clients[effect.Subject];
            switch (effect.Kind)
            {
                case EffectKind.Reply: client.Receive(_effects.Bytes(effect)); break;
                case EffectKind.Close: client.IsClosedByServer = true; break;
                case EffectKind.Throttle: Assert.False(client.IsThrottled); client.IsThrottled = true; break;
                case EffectKind.Unthrottle: Assert.True(client.IsThrottled); client.IsThrottled = false; break;
                default: Assert.Fail($"unexpected {effect.Kind}"); break;
            }
        }
        _effects.Clear();
        Front.TrimReplies();
    }
}

/// <summary>A decoded reply or notification.</summary>
internal sealed record ReceivedReply(int Xid, long Zxid, ErrorCode Error, byte[] Body)
{
    /// <summary>The type and path of a notification.</summary>
    public string Event
    {
        get
        {
            var reader = new JuteReader(Body);
            var what = (WatchEvent)reader.Int();
            Assert.Equal(3, reader.Int());
            return $"{what} {Encoding.UTF8.GetString(reader.Buffer(out _))}";
        }
    }

    /// <summary>The first buffer of the body, as text.</summary>
    public string Text
    {
        get
        {
            var reader = new JuteReader(Body);
            return Encoding.UTF8.GetString(reader.Buffer(out _));
        }
    }

    public override string ToString() => Xid == Notification.Xid ? Event : $"{Xid} {Error}";
}

internal sealed class TestClient(FrontWorld world, ConnectionId id)
{
    private readonly Queue<byte[]> _frames = [];

    public ConnectionId Id { get; } = id;
    public bool IsClosedByServer { get; set; }
    public bool IsThrottled { get; set; }
    public long Session { get; private set; }
    public byte[] Password { get; private set; } = [];
    public int Timeout { get; private set; }

    public void Send(params byte[][] frames)
    {
        foreach (var frame in frames)
            world.Send(this, frame);
    }

    public void Receive(ReadOnlySpan<byte> bytes)
    {
        Assert.False(IsClosedByServer, "something was sent after the close");
        var reader = new JuteReader(bytes);
        while (!reader.Rest.IsEmpty)
            _frames.Enqueue(reader.Buffer(out _).ToArray());
        Assert.False(reader.Failed);
    }

    public bool HasReceived => _frames.Count > 0;

    public byte[] TakeRaw() => _frames.Dequeue();

    public void TakeGrant()
    {
        var reader = new JuteReader(_frames.Dequeue());
        Assert.Equal(0, reader.Int());
        Timeout = reader.Int();
        Session = reader.Long();
        Password = reader.Buffer(out _).ToArray();
    }

    public ReceivedReply Take()
    {
        var frame = _frames.Dequeue();
        var reader = new JuteReader(frame);
        var (xid, zxid, error) = (reader.Int(), reader.Long(), (ErrorCode)reader.Int());
        Assert.False(reader.Failed);
        return new(xid, zxid, error, reader.Rest.ToArray());
    }

    /// <summary>Dequeues all received replies and notifications, and returns a short description of each.</summary>
    public string[] TakeAll()
    {
        var all = new List<string>();
        while (HasReceived)
            all.Add(Take().ToString());
        return [.. all];
    }

    /// <summary>Sends a request, runs until nothing is pending, and returns the reply.</summary>
    public ReceivedReply Call(byte[] frame)
    {
        Send(frame);
        world.Settle();
        return Take();
    }
}
