using static Quorate.Simulation.Actors.RequestGenerator;

namespace Quorate.Simulation.Actors;

/// <summary>
/// A client that sends traffic that the production client never would: malformed records, invalid frames and handshakes, SASL packets,
/// requests before the handshake completes, and writes to a read-only server. The history checkers verify the replies. The client itself
/// checks that a server answers nothing after a frame that must make it close the connection.
/// </summary>
internal sealed class RawClient(ClientPlan plan, IActorPorts ports, Scenario scenario, Checkers checkers) : ProtocolClient(plan, ports)
{
    public const string Name = "raw";

    /// <summary>
    /// The name of a variant of this workload that pipelines dozens of requests before the handshake completes, and sends handshakes that
    /// claim to have seen a future zxid.
    /// </summary>
    public const string HastyName = "hasty";

    private const int UnanswerableXid = int.MaxValue, UnansweredMax = 4;

    private readonly RequestGenerator _requests = new(
        new() { Islands = 1, Schemes = true, Extremes = true }, plan.Number, scenario.Limits.FrameBytes - 64);
    private readonly Arena _record = new();
    private int _step;
    private bool _mustBeRefused;

    protected override bool AcceptsReadOnly => true;

    private SeededRandom Random => Ports.Random;

    protected override void Act()
    {
        Ping(Random.Between(Plan.ThinkTime, 3 * Plan.ThinkTime));
        while (Unanswered < UnansweredMax && _step < Plan.Operations && Random.Below(4) > 0)
            TakeStep();
    }

    protected override void Reconnect()
    {
        _mustBeRefused = !IsFinishing && Random.Below(6) == 0;
        if (_mustBeRefused)
        {
            SendInvalidHandshake();
            return;
        }
        base.Reconnect();
        while (!IsFinishing && Session != SessionId.None && (Random.Below(2) == 0 || (Plan.Workload == HastyName && Unanswered < 40)))
            SendRequest(_requests.Draw(Random, _step++));
    }

    protected override void Attached(ReadOnlySpan<byte> frame)
    {
        if (!_mustBeRefused)
            base.Attached(frame);
        else if (BinaryPrimitives.ReadInt32BigEndian(frame[sizeof(int)..]) != 0)
            checkers.Report("Protocol", $"client {Plan.Number} got a session for an invalid handshake.");
        if (IsUp && (IsFinishing || Random.Below(4) > 0))
            SendRequest(Login);
    }

    protected override void Answered(int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body)
    {
        if (xid == UnanswerableXid)
            checkers.Report("Protocol", $"client {Plan.Number} got a reply after a frame that must end the connection.");
    }

    private void TakeStep()
    {
        var request = _requests.Draw(Random, _step++);
        switch (Random.Below(200))
        {
            case < 3:
                EndConnection();
                break;
            case 3:
                SendManyWatches();
                break;
            case < 9:
                SendRequest(new Request.Sasl(Any(Random, SimSasl.First, SimSasl.Wrong, "bob", "bob", "super", SaslSuperUser)));
                break;
            case < 15:
                SendRequest(_requests.SetWatches(Random, Seen));
                break;
            case < 17:
                SendCorrupt(_requests.SetWatches(Random, Seen));
                break;
            case < 80:
                SendCorrupt(request);
                break;
            default:
                SendRequest(request);
                break;
        }
    }

    private void SendCorrupt(Request request)
    {
        const int MultiHeaderBytes = 9;
        var (op, record) = (request.Op, RequestWriter.RecordOf(request));
        var isMulti = request is Request.Multi { Parts: [{ Path.Length: > 0 }, ..] } or Request.MultiRead;
        var pathAt = isMulti ? MultiHeaderBytes : 0;
        switch (Random.Below(8))
        {
            case < 2 when isMulti || request.Path.Length > 0:
                var pathEnd = pathAt + sizeof(int) + BinaryPrimitives.ReadInt32BigEndian(record.AsSpan(pathAt));
                SendRequest(op, [.. record[..pathAt], .. Int(Any(Random, -1, -1, -1, -2, int.MaxValue)), .. record[pathEnd..]]);
                break;
            case < 4 when isMulti:
                SendRequest(op == OpCode.Multi ? OpCode.MultiRead : OpCode.Multi, record);
                break;
            case < 4 when request is Request.AddWatch or Request.Watches:
                SendRequest(op, [.. record[..^sizeof(int)], .. Int(Any(Random, -1, 0, 6))]);
                break;
            case < 4 when request is Request.SetWatches:
                SendRequest(op, [.. record[..sizeof(long)], .. Int(-1), .. new byte[4 * sizeof(int)]]);
                break;
            case 4:
                SendRequest(op, [.. record, 1, 2, 3]);
                break;
            case 5 when record.Length == 0:
                SendRequest(OpCode.Reconfig, record);
                break;
            default:
                SendRequest(op, record.AsSpan(0, (int)Random.Below((ulong)record.Length + 1)));
                break;
        }
    }

    /// <summary>
    /// Adds 32 watches, with either short or very long paths, to exceed the server's limit on watch count or watch memory in scenarios that
    /// set it low.
    /// </summary>
    private void SendManyWatches()
    {
        var prefix = "/".PadRight(Any(Random, 2, 3000), 'w');
        for (var i = 0; i < 32; i++)
            SendRequest(new Request.AddWatch($"{prefix}{i}", Recursive: false));
    }

    /// <summary>Sends a frame that must end the connection, and then a request that must get no reply.</summary>
    private void EndConnection()
    {
        var padding = 0;
        switch (Random.Below(6))
        {
            case 0:
                Ports.Send(Any(Random, Int(0), Int(-1), [.. Int(4), .. Int(1)]));
                break;
            case 1:
                SendRequest(Any(Random, OpCode.Auth, OpCode.Sasl, OpCode.CreateSession, OpCode.Notification, (OpCode)10, (OpCode)108), []);
                break;
            case 2:
                SendRequest(new Request.Auth("ensemble", "another"u8.ToArray()));
                break;
            case 3:
                padding = scenario.Limits.FrameBytes - RequestHeader.Length + 1;
                break;
            default:
                SendRequest(OpCode.CloseSession, []);
                break;
        }
        Send(UnanswerableXid, OpCode.WhoAmI, new byte[padding]);
    }

    /// <summary>Connects, and sends a wrong password, a malformed ConnectRequest, or a truncated frame.</summary>
    private void SendInvalidHandshake()
    {
        Pause(Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(4)));
        Ports.Connect(Any<ServerId>(Random, [.. Ports.Members]));
        // Send a malformed or truncated frame. That is the only option for a session opened in read-only mode (negative id): no member
        // knows its password, so a wrong password would not be detected.
        if (Session.Value <= 0 || Random.Below(2) == 0)
        {
            Ports.Send([.. Int(Any(Random, 4, 4, 44)), .. Int(0)]);
            return;
        }
        _record.Clear();
        var writer = new JuteWriter(_record);
        var frame = writer.BeginFrame();
        var zxid = Plan.Workload == HastyName ? Seen.Value + (Any(Random, 1L, 2, 9, 1 << 20) << 32) : 0;
        writer.Raw([.. Int(0), .. Int((int)(zxid >> 32)), .. Int((int)zxid), .. Int(0)]);   // version, zxid and timeout
        writer.Long(Session.Value);
        writer.Buffer(new byte[Any(Random, 3, ConnectResponse.PasswordLength)]);
        writer.Bool(AcceptsReadOnly);
        writer.EndFrame(frame);
        Ports.Send(_record.Written);
    }

    private static byte[] Int(int value) => [(byte)(value >> 24), (byte)(value >> 16), (byte)(value >> 8), (byte)value];
}
