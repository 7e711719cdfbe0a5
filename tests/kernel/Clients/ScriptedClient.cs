using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>
/// A test harness for the client, in which the test plays the server: it supplies every incoming frame and controls the clock.
/// </summary>
internal sealed class ScriptedClient(ClientSettings settings, ulong seed = 1, int version = ProtocolVersion.ConfirmedPongs)
{
    public const int SessionNumber = 0x51;

    private readonly ClientEffects _effects = new();
    private readonly List<string> _effectTexts = [];

    public ScriptedClient() : this(new()) { }

    /// <summary>Creates a client that has leases enabled and whose server behaves like ZooKeeper, which does not confirm pongs.</summary>
    public static ScriptedClient AtZooKeeper()
    {
        var scripted = new ScriptedClient(new(), version: ProtocolVersion.ZooKeeper);
        return scripted.CheckFence();
    }

    public Kernel.Clients.ClientSession Client { get; } = new(settings, seed);

    public Instant Now { get; private set; } = new(1000 * TimeSpan.TicksPerSecond);

    /// <summary>The id of the client's most recent connection attempt.</summary>
    public ulong Link { get; private set; }

    public int Server { get; private set; }

    /// <summary>The frames that the client has sent, without their length prefixes.</summary>
    public List<byte[]> Frames { get; } = [];

    /// <summary>Returns text descriptions of the effects that the client has produced since the previous call.</summary>
    public IReadOnlyList<string> TakeEffects()
    {
        string[] said = [.. _effectTexts];
        _effectTexts.Clear();
        return said;
    }

    public ScriptedClient Tick() => Step(new() { Now = Now, Kind = ClientInputKind.Tick });

    /// <summary>Advances the clock by the given span, and delivers a tick at each of the client's deadlines along the way.</summary>
    public ScriptedClient Advance(TimeSpan span)
    {
        var end = Now + span;
        while (Client.NextDeadline <= end)
        {
            Now = Instant.Later(Now, Client.NextDeadline);
            Tick();
        }
        Now = end;
        return this;
    }

    public ScriptedClient Advance(double seconds) => Advance(TimeSpan.FromSeconds(seconds));

    /// <summary>Advances the time without running the client.</summary>
    public ScriptedClient Sleep(double seconds)
    {
        Now += TimeSpan.FromSeconds(seconds);
        return this;
    }

    public ScriptedClient CheckFence() => Step(new() { Now = Now, Kind = ClientInputKind.UseFence });

    public ScriptedClient Opened(ulong? link = null) => Step(new() { Now = Now, Kind = ClientInputKind.Opened, Subject = link ?? Link });

    public ScriptedClient Closed(ulong? link = null) => Step(new() { Now = Now, Kind = ClientInputKind.Closed, Subject = link ?? Link });

    public ScriptedClient Grant(int timeout = 9000, long session = SessionNumber) => Opened().Granted(timeout, session);

    public ScriptedClient Granted(int timeout = 9000, long session = SessionNumber) =>
        Frame(w =>
            ConnectResponse.WriteGranted(w, version, timeout, new(session), Enumerable.Repeat((byte)7, 16).ToArray(), withReadOnly: false));

    public ScriptedClient Refuse() => Opened().Frame(w => ConnectResponse.WriteRefused(w, withReadOnly: true));

    /// <summary>Connects this client, grants it a session, and discards the effects recorded so far.</summary>
    public ScriptedClient Attached(int timeout = 9000)
    {
        Tick().Grant(timeout).TakeEffects();
        return this;
    }

    /// <summary>
    /// Closes the connection, waits out the reconnect backoff and discards the recorded effects. Then resumes the session on a new
    /// connection.
    /// </summary>
    public ScriptedClient Reconnect(int timeout = 9000)
    {
        Closed().Advance(ServerList.BackoffMax).TakeEffects();
        return Grant(timeout);
    }

    public ScriptedClient Ask(ulong ticket, OpCode op, string path = "/a", bool watch = false) => Ask(ticket, op, Record(op, path, watch));

    public ScriptedClient Ask(ulong ticket, OpCode op, byte[] record) =>
        Step(new() { Now = Now, Kind = ClientInputKind.Request, Subject = ticket, Op = op, Bytes = record });

    /// <summary>Submits a request that is subject to the request timeout, unlike those submitted with <c>Ask</c>.</summary>
    public ScriptedClient Call(ulong ticket, OpCode op, string path = "/a", double secondsAgo = 0) => Step(new()
    {
        Now = Now,
        Kind = ClientInputKind.Request,
        Subject = ticket,
        Op = op,
        Bytes = Record(op, path, watch: false),
        CalledAt = Now + TimeSpan.FromSeconds(-secondsAgo),
    });

    public ScriptedClient Reply(int xid, long zxid, ErrorCode error = ErrorCode.Ok, Action<JuteWriter>? body = null) => Frame(w =>
    {
        var frame = w.BeginFrame();
        ReplyHeader.Write(w, xid, new(zxid), error);
        body?.Invoke(w);
        w.EndFrame(frame);
    });

    public ScriptedClient Pong(long zxid) => Reply(-2, zxid);

    public ScriptedClient Event(WatchEvent what, string path, long zxid) =>
        Frame(w => Notification.Write(w, what, Encoding.UTF8.GetBytes(path), new(zxid)));

    public ScriptedClient Frame(Action<JuteWriter> write)
    {
        foreach (var frame in ClientEffectText.Frames(ClientEffectText.Record(write)))
            Step(new() { Now = Now, Kind = ClientInputKind.Frame, Subject = Link, Bytes = frame });
        return this;
    }

    public ScriptedClient Step(ClientInput input)
    {
        Client.Step(input, _effects);
        Client.CheckInvariants();
        _effectTexts.AddRange(ClientEffectText.Of(_effects));
        for (var i = 0; i < _effects.Count; i++)
            if (_effects[i].Kind == ClientEffectKind.Connect)
                (Link, Server) = (_effects[i].Subject, _effects[i].Server);
            else if (_effects[i].Kind == ClientEffectKind.Send)
                Frames.AddRange(ClientEffectText.Frames(_effects.Bytes(_effects[i]).ToArray()));
        _effects.Clear();
        return this;
    }

    private static byte[] Record(OpCode op, string path, bool watch) => ClientEffectText.Record(w =>
    {
        var bytes = Encoding.UTF8.GetBytes(path);
        switch (op)
        {
            case OpCode.Create:
                RequestRecord.Create(w, bytes, "data"u8, AclList.Open, ZnodeKind.Persistent);
                break;
            case OpCode.SetData:
                RequestRecord.SetData(w, bytes, "data"u8, -1);
                break;
            case OpCode.Delete:
                RequestRecord.Versioned(w, bytes, -1);
                break;
            case OpCode.Auth:
                RequestRecord.Auth(w, "digest"u8, bytes);
                break;
            case OpCode.Sync:
                RequestRecord.Path(w, bytes);
                break;
            case OpCode.CloseSession:
                break;
            default:
                RequestRecord.Read(w, bytes, watch);
                break;
        }
    });
}
