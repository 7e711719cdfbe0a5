using System.Buffers.Binary;
using System.Text;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Kits;

/// <summary>A simple client for an in-process member. It sends each request immediately, and keeps no state but its session.</summary>
internal sealed class MemoryClient
{
    private const int Create = 1, Delete = 2, GetData = 4, SetData = 5, GetChildren = 8, Sync = 9;
    private const int Reconfig = 16, Auth = 100, SetWatches = 101;
    private const int NotificationXid = -1;

    private readonly MemoryTrio _trio;
    private readonly List<byte> _unread = [];
    private readonly Dictionary<int, RawReply> _replies = [];
    private readonly List<string> _events = [];
    private MemoryConnection _connection;
    private byte[]? _handshake;
    private int _xid;

    public MemoryClient(MemoryTrio trio, MemoryMember member, int timeout, bool acceptsReadOnly = false)
    {
        _trio = trio;
        _connection = Dial(member, timeout, acceptsReadOnly);
    }

    public long Session { get; private set; }

    public byte[] Password { get; private set; } = new byte[16];

    /// <summary>The znode paths of the watch events received so far, in order of arrival.</summary>
    public IReadOnlyList<string> Events
    {
        get
        {
            Read();
            return _events;
        }
    }

    public bool IsClosed
    {
        get
        {
            Read();
            return _connection.IsClosed;
        }
    }

    /// <summary>Opens a new connection to the given member and resumes this client's session on it.</summary>
    public void Reconnect(MemoryMember member, int timeout = 10_000, bool acceptsReadOnly = false)
    {
        _unread.Clear();
        _connection = Dial(member, timeout, acceptsReadOnly);
    }

    public int BeginCreate(string path, string data = "", int flags = 0) =>
        Begin(Create, new JuteBytes().Text(path).Buffer(Encoding.UTF8.GetBytes(data)).Acl().Int(flags));

    public int BeginDelete(string path) => Begin(Delete, new JuteBytes().Text(path).Int(-1));

    public int BeginSet(string path, string data) =>
        Begin(SetData, new JuteBytes().Text(path).Buffer(Encoding.UTF8.GetBytes(data)).Int(-1));

    public int BeginGet(string path, bool watch = false) => Begin(GetData, new JuteBytes().Text(path).Bool(watch));

    public int BeginChildren(string path) => Begin(GetChildren, new JuteBytes().Text(path).Bool(false));

    public int BeginSync() => Begin(Sync, new JuteBytes().Text("/"));

    /// <summary>
    /// Sends a reconfig request that either adds and removes individual servers, or replaces the whole membership with
    /// <paramref name="members"/>.
    /// </summary>
    public int BeginReconfig(string? joining = null, string? leaving = null, string? members = null, long version = -1)
    {
        var body = new JuteBytes();
        foreach (var part in (string?[])[joining, leaving, members])
            _ = part is null ? body.Null() : body.Text(part);
        return Begin(Reconfig, body.Long(version));
    }

    /// <summary>Authenticates as the superuser.</summary>
    public void BecomeSuper() => Begin(Auth, new JuteBytes().Int(0).Text("digest").Text("super:secret"), xid: -4);

    /// <summary>Sends a setWatches request that restores a data watch. <paramref name="zxid"/> is the last zxid the client saw.</summary>
    public int BeginSetWatches(long zxid, string path) =>
        Begin(SetWatches, new JuteBytes().Long(zxid).Int(1).Text(path).Int(0).Int(0), xid: -8);

    /// <summary>Returns the reply to the request with the given xid, or null if it has not arrived.</summary>
    public RawReply? Find(int xid)
    {
        Read();
        return _replies.GetValueOrDefault(xid);
    }

    /// <summary>Advances virtual time until the reply to the request with the given xid arrives, and returns that reply.</summary>
    public RawReply Await(int xid)
    {
        _trio.Until(() => Find(xid) is not null);
        return _replies[xid];
    }

    /// <summary>Whether the handshake is complete.</summary>
    public bool IsConnected
    {
        get
        {
            Read();
            return _handshake is not null;
        }
    }

    public bool IsReadOnly => IsConnected && _handshake![40] != 0;

    private MemoryConnection Dial(MemoryMember member, int timeout, bool acceptsReadOnly)
    {
        _handshake = null;
        var connection = member.Connect();
        connection.Send(new JuteBytes().Int(0).Long(0).Int(timeout).Long(Session).Buffer(Password).Bool(acceptsReadOnly).ToFrame());
        return connection;
    }

    private int Begin(int operation, JuteBytes body, int? xid = null)
    {
        var number = xid ?? ++_xid;
        _connection.Send(new JuteBytes().Int(number).Int(operation).Raw(body.ToArray()).ToFrame());
        return number;
    }

    private void Read()
    {
        while (_connection.TryReceive(out var bytes))
            _unread.AddRange(bytes);
        while (_unread.Count >= sizeof(int))
        {
            var all = _unread.ToArray();
            var length = BinaryPrimitives.ReadInt32BigEndian(all);
            if (all.Length < sizeof(int) + length)
                return;
            _unread.RemoveRange(0, sizeof(int) + length);
            Take(all[..(sizeof(int) + length)]);
        }
    }

    private void Take(byte[] frame)
    {
        if (_handshake is null)
        {
            _handshake = frame;
            Session = BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(12));
            Password = frame[24..40];
            return;
        }
        var xid = BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4));
        if (xid == NotificationXid)
            _events.Add(Encoding.UTF8.GetString(frame.AsSpan(32)));
        else
            _replies[xid] = new(frame);
    }
}
