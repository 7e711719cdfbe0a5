using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Kits;

/// <summary>A scripted client. It sends requests immediately and reports every message that it receives.</summary>
internal sealed class ServerClient
{
    private readonly ServerMember _member;
    private readonly Action<string> _output;
    private readonly Dictionary<int, string> _asked = [];
    private byte[] _password = new byte[16];
    private int _xid;

    /// <param name="name">The name in the script.</param>
    /// <param name="member">The member to connect to.</param>
    /// <param name="output">Receives the description of each received message.</param>
    /// <param name="before">This client's previous connection, whose session is resumed; null for a new session.</param>
    /// <param name="isOperator">Whether the client connects through the control socket in the data directory.</param>
    /// <param name="acceptsReadOnly">Whether the client accepts a read-only server.</param>
    /// <param name="timeout">The session timeout in milliseconds.</param>
    public ServerClient(
        string name, ServerMember member, Action<string> output, ServerClient? before = null, bool isOperator = false,
        bool acceptsReadOnly = false, int timeout = 30_000)
    {
        Name = name;
        _member = member;
        _output = output;
        Id = member.Open(this);
        var origin = RequestFrames.Origin(
            "10.0.0.1", verified: isOperator ? static writer => ClientOrigin.WriteOperator(writer.Arena) : null);
        member.Step(InputKind.ClientOpened, Id.Value, origin);
        Send(RequestFrames.Connect(before?.Session.Value ?? 0, before?._password, timeout, readOnly: acceptsReadOnly));
    }

    public string Name { get; }
    public ConnectionId Id { get; }

    /// <summary>The session id, or <c>SessionId.None</c> until the handshake completes.</summary>
    public SessionId Session { get; private set; }

    public void Create(string path, string data) => Send("create", path, xid => RequestFrames.Create(xid, path, data));

    public void CreateEphemeral(string path, string data) =>
        Send("create", path, xid => RequestFrames.Create(xid, path, data, flags: 1));

    public void Set(string path, string data) => Send("set", path, xid => RequestFrames.SetData(xid, path, data));

    public void Get(string path) => Send("get", path, xid => RequestFrames.Read(xid, OpCode.GetData, path));

    public void Sync() => Send("sync", "/", xid => RequestFrames.Path(xid, OpCode.Sync, "/"));

    public void CloseSession() => Send("close", "/", RequestFrames.Close);

    public void Ping()
    {
        _asked[-2] = "ping";
        Send(RequestFrames.Ping);
    }

    /// <summary>Sends an incremental reconfig.</summary>
    public void Reconfig(string? joining, string? leaving) => Send("reconfig", leaving ?? joining ?? "",
        xid => RequestFrames.Request(xid, OpCode.Reconfig, w =>
    {
        foreach (var part in (string?[])[joining, leaving, null])
            w.Buffer(Encoding.UTF8.GetBytes(part ?? ""), isNull: part is null);
        w.Long(-1);
    }));

    /// <summary>Closes the connection. The session stays open.</summary>
    public void Close() => _member.Step(InputKind.ClientClosed, Id.Value, default);

    public void Receive(ReadOnlySpan<byte> frames)
    {
        var reader = new JuteReader(frames);
        while (!reader.Rest.IsEmpty)
            HandleFrame(reader.Buffer(out _));
        Assert.False(reader.Failed, "the reply is no whole frame");
    }

    public void ClosedByServer() => _output($"{Name} is disconnected");

    private void Send(string verb, string path, Func<int, byte[]> frame)
    {
        _asked[++_xid] = $"{verb} {path}";
        Send(frame(_xid));
    }

    private void Send(byte[] frame) => _member.Step(InputKind.ClientFrame, Id.Value, frame);

    private void HandleFrame(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        if (Session == SessionId.None)
        {
            reader.Int();
            reader.Int();
            (Session, _password) = (new(reader.Long()), reader.Buffer(out _).ToArray());
            return;
        }
        var (xid, zxid, error) = (reader.Int(), new Zxid(reader.Long()), (ErrorCode)reader.Int());
        var asked = _asked[xid];
        var found = asked.StartsWith("get", StringComparison.Ordinal) && error == ErrorCode.Ok
            ? $" {Encoding.UTF8.GetString(reader.Buffer(out _))}"
            : "";
        _output($"{Name} <- {asked} {error} zxid={zxid.Epoch}/{zxid.Counter}{found}");
    }
}
