namespace Quorate.Simulation.Actors;

/// <summary>
/// A minimal client that writes increasing numbers to a znode of its own, and reads them back. A read must return at least the last
/// acknowledged number, and at most the last number sent.
/// </summary>
/// <remarks>It implements the wire protocol itself, so that a bug in the production client cannot affect its checks.</remarks>
internal sealed class Probe(ClientPlan plan, IActorPorts ports, Checkers checkers) : IActor
{
    private const int PipelineMax = 4, PingXid = -2;

    private readonly byte[] _path =
        Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"/probe-{plan.Number}-{ports.Random.Next():x16}"));
    private readonly Arena _arena = new();
    private readonly Queue<(int Xid, OpCode Op, long Value)> _outstanding = new();
    private readonly ProtocolSession _session = new(ports, plan);
    private readonly StreamBuffer _frames = new();
    private int _xid;
    private int _left = plan.Operations;
    private long _sent, _acknowledged;
    private long _zxid;
    private bool _attached, _made, _finishing;
    private Instant _next, _lastReceived;

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public bool IsFinished => (_left == 0 || _finishing) && _outstanding.Count == 0 && _attached;

    private Instant Now => ports.Now.Instant;

    public void Start() => Dial();

    public void Closed() => Pause();

    public void Finish() => _finishing = true;

    public void ResumeWork()
    {
        _finishing = false;
        if (_attached)
            NextDeadline = _next = Now;
    }

    public void Tick()
    {
        if (!_attached && _next <= Now)
            Dial();
        else if (_attached && Now - _lastReceived > TimeSpan.FromMilliseconds(_session.Timeout * 2 / 3))
        {
            ports.Close();
            Pause();
        }
        else if (_attached)
            Work();
        Schedule();
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _lastReceived = Now;
        _frames.Add(bytes);
        while (_frames.TryTakeFrame(out var frame))
            if (_attached)
                Answered(frame);
            else
                Attached(frame);
        Schedule();
    }

    private void Dial()
    {
        _attached = false;
        _frames.Clear();
        _session.Ask(_zxid);
        NextDeadline = _next = Now + _session.ReplyTimeout(isCalm: _finishing);
    }

    /// <summary>Forgets the outstanding requests, whose outcomes are unknown, and schedules a reconnect after a random delay.</summary>
    private void Pause()
    {
        _attached = false;
        _outstanding.Clear();
        _next = Now + ports.Random.Between(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(500));
        Schedule();
    }

    private void Attached(ReadOnlySpan<byte> frame)
    {
        if (!_session.IsGranted(frame))
        {
            Pause();
            return;
        }
        _attached = true;
        Ask(_made ? OpCode.GetData : OpCode.Create, 0);
        _next = Now;
    }

    private void Work()
    {
        if (_next > Now)
            return;
        _next = Now + ports.Random.Between(plan.ThinkTime / 2, plan.ThinkTime * 3 / 2);
        if (_finishing || _left == 0 || !_made || _outstanding.Count >= PipelineMax)
        {
            if (_outstanding.Count == 0)
                _session.Send(PingXid, OpCode.Ping, []);
            _next = Now + TimeSpan.FromMilliseconds(_session.Timeout / 3);
            return;
        }
        _left--;
        if (ports.Random.Below(2) == 0)
            Ask(OpCode.SetData, ++_sent);
        else
            Ask(OpCode.GetData, _acknowledged);
    }

    /// <param name="op">The operation.</param>
    /// <param name="value">The value to write, or the lowest value that a read may return.</param>
    private void Ask(OpCode op, long value)
    {
        _arena.Clear();
        var writer = new JuteWriter(_arena);
        writer.Buffer(_path);
        switch (op)
        {
            case OpCode.Create:
                writer.Buffer("0"u8);
                writer.Int(1);
                writer.Int(31);
                writer.Buffer("world"u8);
                writer.Buffer("anyone"u8);
                writer.Int(0);
                break;
            case OpCode.SetData:
                writer.Buffer(Encoding.ASCII.GetBytes(value.ToString(CultureInfo.InvariantCulture)));
                writer.Int(-1);
                break;
            case OpCode.GetData:
                writer.Bool(false);
                break;
        }
        _session.Send(++_xid, op, _arena.Written);
        _outstanding.Enqueue((_xid, op, value));
    }

    private void Answered(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        var xid = reader.Int();
        var zxid = reader.Long();
        var error = (ErrorCode)reader.Int();
        if (xid == PingXid)
            return;
        if (!_outstanding.TryDequeue(out var asked) || asked.Xid != xid)
        {
            Report($"received a reply with xid {xid} instead of {asked.Xid}");
            return;
        }
        if (zxid < _zxid)
            Report($"received a reply at zxid 0x{zxid:x} after one at 0x{_zxid:x}");
        _zxid = zxid;
        switch (asked.Op)
        {
            case OpCode.Create when error is ErrorCode.Ok or ErrorCode.NodeExists:
                _made = true;
                break;
            case OpCode.SetData when error == ErrorCode.Ok:
                _acknowledged = asked.Value;
                break;
            case OpCode.GetData when error == ErrorCode.Ok:
                Check(asked.Value, long.Parse(reader.Buffer(out _), CultureInfo.InvariantCulture));
                break;
            default:
                Report($"{asked.Op} was answered {error}");
                break;
        }
    }

    private void Check(long least, long found)
    {
        if (found < least)
            Report($"read {found} although {least} had been acknowledged");
        else if (found > _sent)
            Report($"read {found} although it has written only up to {_sent}");
    }

    private void Report(string text) =>
        checkers.Report(
            nameof(Probe), string.Create(CultureInfo.InvariantCulture, $"client {plan.Number} (session 0x{_session.Id:x}) {text}."));

    private void Schedule()
    {
        var silence = _attached ? _lastReceived + TimeSpan.FromMilliseconds(_session.Timeout * 2 / 3 + 1) : Instant.Never;
        NextDeadline = Instant.Earlier(_next, silence);
    }
}
