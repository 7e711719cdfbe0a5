using System.Buffers.Binary;
using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Import;

/// <summary>Debian's ZooKeeper in a separate process, with a free port and its own data folder.</summary>
internal sealed class RealServer : IDisposable
{
    private const string Jar = "/usr/share/java/zookeeper.jar";
    private readonly Process _process;

    /// <summary>Starts a server with the data in <paramref name="folder"/>.</summary>
    public RealServer(string folder, params string[] properties)
    {
        Port = ServerProcess.FreePort();
        var config = Path.Combine(folder, "zoo.cfg");
        File.WriteAllLines(config, ["tickTime=2000", $"dataDir={folder}", $"clientPort={Port}", "clientPortAddress=127.0.0.1",
            "admin.enableServer=false", "4lw.commands.whitelist=srvr"]);
        var start = new ProcessStartInfo("java") { RedirectStandardOutput = true, RedirectStandardError = true };
        foreach (var argument in (string[])["-Xmx256m", "-Dzookeeper.extendedTypesEnabled=true", "-Dzookeeper.preAllocSize=64",
            "-Dznode.container.checkIntervalMs=3600000",   // so that only requests change the tree
            .. properties,
            "-cp", $"{Jar}:/usr/share/java/slf4j-simple.jar", "org.apache.zookeeper.server.quorum.QuorumPeerMain", config])
            start.ArgumentList.Add(argument);
        _process = Process.Start(start)!;
        _process.OutputDataReceived += static (_, _) => { };
        _process.ErrorDataReceived += static (_, _) => { };
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Port { get; }

    /// <summary>Skips the test if ZooKeeper is not installed, or fails it if CI=true.</summary>
    public static void IsNeeded()
    {
        var isThere = File.Exists(Jar) && Environment.GetEnvironmentVariable("PATH")!.Split(':')
            .Any(folder => File.Exists(Path.Combine(folder, "java")));
        if (!isThere && Environment.GetEnvironmentVariable("CI") == "true")
            Assert.Fail("ZooKeeper and Java must be installed here: apt-get install zookeeper");
        Assert.SkipUnless(isThere, "ZooKeeper or Java is not installed");
    }

    /// <summary>Opens a single session as soon as the server serves clients.</summary>
    public RawSession Connect(int timeoutMilliseconds = 30_000)
    {
        for (var timeout = Stopwatch.StartNew(); !Serves(); Thread.Sleep(50))
            Assert.True(!_process.HasExited && timeout.Elapsed < TimeSpan.FromMinutes(2), "ZooKeeper does not serve.");
        return new(Port, timeoutMilliseconds);
    }

    /// <summary>Kills the server.</summary>
    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>
    /// Returns whether the server serves clients. A connection during its start may never get a reply, so the caller tries again.
    /// </summary>
    private bool Serves()
    {
        try
        {
            using var client = new TcpClient("127.0.0.1", Port) { ReceiveTimeout = 3000 };
            client.GetStream().Write("srvr"u8);
            using var answer = new StreamReader(client.GetStream());
            return answer.ReadToEnd().Contains("Mode: ", StringComparison.Ordinal);
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return false;
        }
    }
}

/// <summary>A session over a plain socket.</summary>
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

    /// <summary>Reads the next reply. Returns its error and the record after its header.</summary>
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

    /// <summary>Creates a znode without access control. Returns its path, with the number if it is sequential.</summary>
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

    /// <summary>Describes the znodes of a subtree as this server returns them, with a line for each.</summary>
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

    /// <summary>Returns the number of children, which may change during the call.</summary>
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
