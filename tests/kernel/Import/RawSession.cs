using System.Buffers.Binary;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>A minimal synchronous ZooKeeper client for one session, which speaks the wire protocol over a socket or stream.</summary>
internal sealed class RawSession : IDisposable
{
    private const int ContainerMode = 4;

    private readonly Stream _stream;
    private int _xid;

    public RawSession(int port, int timeoutMilliseconds, SessionId session = default, byte[]? password = null)
        : this(new TcpClient("127.0.0.1", port).GetStream(), timeoutMilliseconds, session, password)
    {
    }

    /// <summary>Opens or resumes a session over a stream.</summary>
    public RawSession(Stream stream, int timeoutMilliseconds, SessionId session = default, byte[]? password = null)
    {
        _stream = stream;
        if (_stream.CanTimeout)
            _stream.ReadTimeout = 60_000;
        Send(writer =>
        {
            writer.Int(0);
            writer.Long(0);
            writer.Int(timeoutMilliseconds);
            writer.Long(session.Value);
            writer.Buffer(password ?? new byte[16]);
            writer.Bool(false);
        });
        var reader = new JuteReader(Receive());
        reader.Int();
        TimeoutMilliseconds = reader.Int();
        Id = new(reader.Long());
        Password = reader.Buffer(out _).ToArray();
    }

    public SessionId Id { get; }
    public int TimeoutMilliseconds { get; }
    public byte[] Password { get; }

    /// <summary>Sends a request without waiting for its reply.</summary>
    public void Post(OpCode op, Action<JuteWriter> record, int? xid = null) => Send(writer =>
    {
        writer.Int(xid ?? ++_xid);
        writer.Int((int)op);
        record(writer);
    });

    /// <summary>Reads the next reply, and returns its error code and its body.</summary>
    public (ErrorCode Error, byte[] Record) Next()
    {
        var frame = Receive();
        return ((ErrorCode)BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(12)), frame[16..]);
    }

    /// <summary>Sends a request and reads its reply.</summary>
    public byte[] Ask(OpCode op, Action<JuteWriter> record, int? xid = null)
    {
        Post(op, record, xid);
        var (error, reply) = Next();
        Assert.Equal(ErrorCode.Ok, error);
        return reply;
    }

    /// <summary>Creates a znode, by default with an open ACL. Returns its path, including the suffix of a sequential znode.</summary>
    public string Create(string path, int mode = 0, string data = "x", string acl = "world")
    {
        var reply = Ask(mode == ContainerMode ? OpCode.CreateContainer : OpCode.Create, writer =>
        {
            Path(writer, path);
            writer.Buffer(Encoding.UTF8.GetBytes(data));
            ForeignFiles.Acl(writer, acl);
            writer.Int(mode);
        });
        var reader = new JuteReader(reply);
        return Encoding.UTF8.GetString(reader.NonNull());
    }

    public void Authenticate(string digest) => Ask(OpCode.Auth, writer =>
    {
        writer.Int(0);
        writer.Buffer("digest"u8);
        writer.Buffer(Encoding.UTF8.GetBytes(digest));
    }, xid: -4);

    /// <summary>Reads the subtree at the given path from the server, and returns one line per znode: path, data, ACL and stat.</summary>
    public List<string> Tree(string path = "/")
    {
        var lines = new List<string>();
        var reader = new JuteReader(Ask(OpCode.GetData, writer => { Path(writer, path); writer.Bool(false); }));
        var data = reader.Buffer(out var isNull).ToArray();
        var stat = Stat.Read(ref reader);
        reader = new JuteReader(Ask(OpCode.GetAcl, writer => Path(writer, path)));
        lines.Add(Line(path, Vectors.Hex(data, isNull), Vectors.Acl(AclList.Read(ref reader)), stat));
        reader = new JuteReader(Ask(OpCode.GetChildren, writer => { Path(writer, path); writer.Bool(false); }));
        foreach (var child in PathList.Read(ref reader))
            lines.AddRange(Tree($"{(path == "/" ? "" : path)}/{Encoding.UTF8.GetString(child)}"));
        return lines;
    }

    /// <summary>Returns the znode's child count. It takes a single request, so it works even while the children are changing.</summary>
    public int ChildCount(string path) =>
        new JuteReader(Ask(OpCode.GetChildren, writer => { Path(writer, path); writer.Bool(false); })).Int();

    public static void Path(JuteWriter writer, string path) => writer.Buffer(Encoding.UTF8.GetBytes(path));

    public static string Line(string path, string data, string acl, Stat stat) =>
        string.Create(CultureInfo.InvariantCulture, $"{path} data={data} acl={acl} {stat}");

    /// <summary>Closes the socket. The session stays open.</summary>
    public void Dispose() => _stream.Dispose();

    private void Send(Action<JuteWriter> body)
    {
        var arena = new Arena();
        var writer = new JuteWriter(arena);
        var frame = writer.BeginFrame();
        body(writer);
        writer.EndFrame(frame);
        _stream.Write(arena.Written);
    }

    private byte[] Receive()
    {
        var length = new byte[4];
        _stream.ReadExactly(length);
        var frame = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        _stream.ReadExactly(frame);
        return frame;
    }
}
