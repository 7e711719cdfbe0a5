using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Simulation.Actors;

/// <summary>
/// Changes the membership as the super user. It takes the changes from the <see cref="ReconfigQueue"/>, one after the other. If the outcome
/// of a reconfig is unknown, it is sent again, which is harmless if the first one succeeded.
/// </summary>
/// <remarks>Like the probe, it has its own implementation of the protocol.</remarks>
internal sealed class Operator : IActor
{
    /// <summary>The name of the workload.</summary>
    public const string Name = "operator";

    /// <summary>The digest of the super user on all servers with an operator. The credentials are super:secret.</summary>
    public const string SuperDigest = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

    private const int TriesMax = 6;
    private const int AuthXid = -4, PingXid = -2;
    private static readonly TimeSpan LookInterval = TimeSpan.FromMilliseconds(50);

    private readonly ClientPlan _plan;
    private readonly IActorPorts _ports;
    private readonly ReconfigQueue _reconfigs;
    private readonly Checkers _checkers;
    private readonly FrameAssembler _frames = new();
    private readonly Arena _arena = new();
    private readonly ProtocolSession _session;
    private long _zxid;
    private int _xid, _waitsFor, _tries;
    private bool _attached;
    private Instant _next, _lastReceived, _pinged;

    public Operator(ClientPlan plan, IActorPorts ports, ReconfigQueue reconfigs, Checkers checkers) =>
        (_plan, _ports, _reconfigs, _checkers, _session) = (plan, ports, reconfigs, checkers, new(ports, plan));

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public bool IsFinished => _reconfigs.IsEmpty && _waitsFor == 0;

    private Instant Now => _ports.Now.Instant;

    private TimeSpan ServerTimeout => TimeSpan.FromMilliseconds(_session.Timeout * 2 / 3);

    public void Start() => Dial();

    public void Connected() { }

    public void Closed() => Pause();

    public void Finish() { }

    public void Tick()
    {
        if (!_attached)
        {
            if (_next <= Now)
                Dial();
            return;
        }
        if (Now - _lastReceived > ServerTimeout)
        {
            _ports.Close();
            Pause();
            return;
        }
        if (Now - _pinged >= ServerTimeout / 2)
        {
            _pinged = Now;
            Send(PingXid, OpCode.Ping, static _ => { });
        }
        if (_waitsFor == 0 && _next <= Now && _reconfigs.TryNext(out var change, out var ids))
            Ask(change, ids);
        _next = Instant.Later(_next, Now + LookInterval);
        NextDeadline = _next;
    }

    public void Received(ReadOnlySpan<byte> bytes)
    {
        _frames.Append(bytes);
        _lastReceived = Now;
        while (_frames.TryTake(out var frame))
            if (_attached)
                Answered(frame);
            else
                Attached(frame);
    }

    private void Dial()
    {
        _frames.Clear();
        _session.Ask(_zxid, _arena);
        NextDeadline = _next = Now + _plan.SessionTimeout / 4;
    }

    private void Pause()
    {
        (_attached, _waitsFor) = (false, 0);
        NextDeadline = _next = Now + _ports.Random.Between(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(300));
    }

    private void Attached(ReadOnlySpan<byte> frame)
    {
        if (!_session.IsGranted(frame))
        {
            Pause();
            return;
        }
        _attached = true;
        Send(AuthXid, OpCode.Auth, static writer => RequestRecord.Auth(writer, "digest"u8, "super:secret"u8));
        NextDeadline = _next = _pinged = Now;
    }

    private void Ask(MemberChange change, ServerId[] ids)
    {
        _waitsFor = ++_xid;
        var role = change == MemberChange.Observe ? "observer" : "participant";
        var lines = Encoding.ASCII.GetBytes(string.Join(',', ids.Select(id =>
            $"server.{id}={(change == MemberChange.Renew ? "" : $"10.0.0.{id}:2888:3888:{role};10.0.0.{id}:2181")}")));
        _checkers.Write($"the operator requests: {ScenarioValueText.Name(change)} {string.Join(',', ids)}.");
        Send(_waitsFor, OpCode.Reconfig, writer =>
        {
            writer.Buffer(lines, isNull: change is MemberChange.Remove or MemberChange.Only);
            writer.Buffer(Encoding.ASCII.GetBytes(string.Join(',', ids)), isNull: change != MemberChange.Remove);
            writer.Buffer(lines, isNull: change != MemberChange.Only);
            writer.Long(-1);
        });
    }

    private void Answered(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        var xid = reader.Int();
        _zxid = Math.Max(_zxid, reader.Long());
        var error = (ErrorCode)reader.Int();
        if (xid != _waitsFor)
            return;
        _waitsFor = 0;
        _checkers.Write($"the operator receives {error}.");
        switch (error)
        {
            case ErrorCode.Ok:
                _reconfigs.Done();
                break;
            // Too few voters would remain, another change is in progress, or a required server has not caught up yet.
            case ErrorCode.BadArguments or ErrorCode.ReconfigInProgress or ErrorCode.NewConfigNoQuorum:
                TryAgain();
                return;
            default:
                _checkers.Report(Name, $"A reconfig was answered {error}.");
                break;
        }
        _tries = 0;
    }

    private void TryAgain()
    {
        _next = Now + _ports.Random.Between(TimeSpan.FromMilliseconds(20), TimeSpan.FromMilliseconds(500));
        if (_reconfigs.IsRequired || ++_tries < TriesMax)
            return;
        _tries = 0;
        _reconfigs.Finished();
    }

    private void Send(int xid, OpCode op, Action<JuteWriter> record)
    {
        _arena.Clear();
        var writer = new JuteWriter(_arena);
        var frame = writer.BeginFrame();
        writer.Int(xid);
        writer.Int((int)op);
        record(writer);
        writer.EndFrame(frame);
        _ports.Send(_arena.Written);
    }
}
