using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Tests.Frontend;

namespace Quorate.Tests.Kits;

/// <summary>
/// A fluent test client. Its request methods only queue requests, and <see cref="SendAll"/> sends them in one batch. Replies are recorded
/// as short strings, such as "set v1", for the test to compare. The client also asserts that the zxids in reply headers never decrease
/// (kernel/docs/design/requests.md#writes-behind-a-sync).
/// </summary>
internal sealed class WorldClient(SoloWorld world, ConnectionId id)
{
    private readonly List<byte[]> _pending = [];
    private readonly Queue<byte[]> _inbox = new();
    private readonly List<string> _received = [];
    private readonly Dictionary<int, string> _asked = [];
    private int _xid;
    private bool _connecting;

    public ConnectionId Id { get; } = id;
    public long Session { get; private set; }
    public byte[] Password { get; private set; } = [];
    public int Timeout { get; private set; }
    public bool IsClosedByServer { get; set; }
    public bool IsGone { get; set; }
    public bool IsThrottled { get; set; }

    /// <summary>Whether replies are discarded without being parsed or checked.</summary>
    public bool IgnoresReplies { get; set; }

    public long LastZxid { get; private set; }

    /// <summary>Whether frames from this client are waiting for the server, and the connection is open and not throttled.</summary>
    public bool CanFeed => !IsThrottled && !IsGone && _inbox.Count > 0;

    /// <summary>The number of frames that this client has sent but the server has not read, because the connection is throttled.</summary>
    public int Unread => _inbox.Count;

    /// <summary>The number of received replies and events that the test has not read.</summary>
    public int Count => _received.Count;

    public WorldClient Connect(int timeout = 8000)
    {
        Handshake(0, new byte[16], timeout).SendAll();
        _received.Clear();
        Assert.NotEqual(0, Session);
        return this;
    }

    /// <summary>Opens a new connection for the same session.</summary>
    public WorldClient Reattach(int? timeout = null, byte[]? password = null)
    {
        var client = world.Open().Handshake(Session, password ?? Password, timeout ?? Timeout, LastZxid);
        client.LastZxid = LastZxid;
        client.SendAll();
        return client;
    }

    public WorldClient Handshake(long session, byte[] password, int timeout, long lastZxid = 0)
    {
        _connecting = true;
        return Send(RequestFrames.Connect(session, password, timeout, lastZxid));
    }

    public WorldClient Create(string path, string data = "", int flags = 0) =>
        Send("create", xid => RequestFrames.Create(xid, path, data, flags));

    public WorldClient Ephemeral(string path) => Create(path, "", 1);

    public WorldClient Delete(string path) => Send("delete", xid => RequestFrames.Delete(xid, path));

    public WorldClient Set(string path, string data) => Send("set", xid => RequestFrames.SetData(xid, path, data));

    public WorldClient Get(string path, bool watch = false) => Send("get", xid => RequestFrames.Read(xid, OpCode.GetData, path, watch));

    public WorldClient Exists(string path, bool watch = false) =>
        Send("exists", xid => RequestFrames.Read(xid, OpCode.Exists, path, watch));

    public WorldClient Children(string path, bool watch = false) =>
        Send("children", xid => RequestFrames.Read(xid, OpCode.GetChildren, path, watch));

    public WorldClient Sync(string path) => Send("sync", xid => RequestFrames.Path(xid, OpCode.Sync, path));

    public WorldClient RemoveWatches(string path, int type) =>
        Send("remove", xid => RequestFrames.PathInt(xid, OpCode.RemoveWatches, path, type));

    public WorldClient CheckWatches(string path, int type) =>
        Send("check", xid => RequestFrames.PathInt(xid, OpCode.CheckWatches, path, type));

    public WorldClient AddWatch(string path, int mode) => Send("add", xid => RequestFrames.PathInt(xid, OpCode.AddWatch, path, mode));

    public WorldClient CloseSession() => Send("close", RequestFrames.Close);

    public WorldClient Ping()
    {
        _asked[-2] = "pong";
        return Send(RequestFrames.Ping);
    }

    public WorldClient Auth(string scheme, string credentials)
    {
        _asked[-4] = "auth";
        return Send(RequestFrames.Auth(scheme, credentials));
    }

    public WorldClient SetWatches(long zxid, params string[] data)
    {
        _asked[-8] = "rearm";
        return Send(RequestFrames.SetWatches(zxid, data, [], []));
    }

    public WorldClient Request(string name, OpCode op, Action<JuteWriter> record) =>
        Send(name, xid => RequestFrames.Request(xid, op, record));

    /// <summary>Queues a multi request with the given operations, which are built with <see cref="MultiOperations"/>.</summary>
    public WorldClient Multi(params (OpCode Op, Action<JuteWriter> Record)[] operations) =>
        Request("multi", OpCode.Multi, w => MultiOperations.Write(w, operations));

    public WorldClient Send(byte[] frame)
    {
        _pending.Add(frame);
        return this;
    }

    /// <summary>Sends the queued requests in one batch, and runs the server until it is idle.</summary>
    public WorldClient SendAll()
    {
        foreach (var frame in _pending)
            _inbox.Enqueue(frame);
        _pending.Clear();
        Feed();
        world.Settle();
        return this;
    }

    /// <summary>Delivers this client's sent frames to the server, until none are left or the server throttles the connection.</summary>
    public void Feed()
    {
        while (CanFeed)
            world.Deliver(InputKind.ClientFrame, Id.Value, _inbox.Dequeue());
    }

    /// <summary>Asserts that the unread replies and watch events are exactly the given ones, in order, and clears them.</summary>
    public WorldClient Expect(params string[] received)
    {
        Assert.Equal<IEnumerable<string>>(received, _received);
        _received.Clear();
        return this;
    }

    /// <summary>Returns and clears the unread replies and watch events.</summary>
    public string[] Take()
    {
        var received = _received.ToArray();
        _received.Clear();
        return received;
    }

    /// <summary>Sends the single queued request and returns its reply.</summary>
    public string Call()
    {
        SendAll();
        return Assert.Single(Take());
    }

    public void ExpectClose() => Assert.True(IsClosedByServer, "the server should have closed the connection");

    public void Receive(ReadOnlySpan<byte> frames)
    {
        Assert.False(IsClosedByServer, "something was sent after the close");
        if (IgnoresReplies)
            return;
        var reader = new JuteReader(frames);
        while (!reader.Rest.IsEmpty)
            AddReply(reader.Buffer(out _).ToArray());
        Assert.False(reader.Failed, "the reply is no whole frame");
    }

    private WorldClient Send(string name, Func<int, byte[]> frame)
    {
        _asked[++_xid] = name;
        return Send(frame(_xid));
    }

    private void AddReply(byte[] frame)
    {
        var reader = new JuteReader(frame);
        if (_connecting)
        {
            _connecting = false;
            Granted(ref reader);
            return;
        }
        var (xid, zxid, error) = (reader.Int(), reader.Long(), (ErrorCode)reader.Int());
        Assert.False(reader.Failed);
        if (zxid > 0)
        {
            Assert.True(zxid >= LastZxid, $"a header zxid went back from {LastZxid:x} to {zxid:x}");
            LastZxid = zxid;
        }
        var received = new ReceivedReply(xid, zxid, error, reader.Rest.ToArray());
        _received.Add(xid == Notification.Xid ? "! " + received.Event : Render(_asked.GetValueOrDefault(xid, $"xid {xid}"), received));
    }

    private void Granted(ref JuteReader reader)
    {
        reader.Int();
        Timeout = reader.Int();
        var session = reader.Long();
        if (session != 0)
            (Session, Password) = (session, reader.Buffer(out _).ToArray());
        _received.Add(session == 0 ? "refused" : "granted");
    }

    private static string Render(string name, ReceivedReply received)
    {
        if (received.Error != ErrorCode.Ok)
            return $"{name} {received.Error}";
        return name switch
        {
            "create" or "get" => $"{name} {received.Text}",
            "set" or "exists" => $"{name} v{VersionIn(received.Body)}",
            "children" => $"{name} {string.Join(',', Texts(received.Body))}".TrimEnd(),
            _ => name,
        };
    }

    private static int VersionIn(byte[] body)
    {
        var reader = new JuteReader(body);
        return Stat.Read(ref reader).Version;
    }

    private static List<string> Texts(byte[] body)
    {
        var reader = new JuteReader(body);
        var texts = new List<string>();
        for (var left = reader.Int(); left > 0; left--)
            texts.Add(System.Text.Encoding.UTF8.GetString(reader.Buffer(out _)));
        return texts;
    }
}
