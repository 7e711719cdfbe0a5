using System.Buffers.Binary;
using System.Text;

namespace Quorate.Tests.Transcripts;

/// <summary>
/// An extra session that isolates scenarios from each other. It empties the tree before a scenario, and closes the scenario's sessions
/// afterwards.
/// </summary>
internal sealed class ControlSession : IDisposable
{
    /// <summary>The znode below which all scenarios work.</summary>
    public const string Root = "/v";

    /// <summary>The credentials of the superuser.</summary>
    public const string Super = "super:secret";

    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(12);
    private readonly ITranscriptConnection _connection;

    private ControlSession(ITranscriptConnection connection) => _connection = connection;

    /// <summary>
    /// Deletes all but the system znodes, creates <see cref="Root"/> and closes the session. Returns the zxid of the close, to which a
    /// transcript's zxids are relative.
    /// </summary>
    public static long Prepare(ITranscriptTarget target)
    {
        using var session = new ControlSession(target.Open());
        if (session.Connect(0, new byte[16]) == 0)
            throw new InvalidDataException("the control session is refused");
        session.Call(-4, 100, new JuteBytes().Int(0).Text("digest").Text(Super));
        session.Wipe("/");
        session.Wipe("/zookeeper/quota");
        var created = session.Call(1, 1, new JuteBytes().Text(Root).Buffer([]).Acl().Int(0));
        if (created.Error != 0)
            throw new InvalidDataException($"cannot create {Root}: error {created.Error}");
        return session.CloseSession();
    }

    /// <summary>Closes the remaining sessions of a scenario, so that none expires during the next one.</summary>
    public static void Finish(ITranscriptTarget target, RunSymbols symbols)
    {
        foreach (var (id, password) in symbols.Granted)
        {
            using var session = new ControlSession(target.Open());
            try
            {
                if (session.Connect(id, password) != 0)
                    session.CloseSession();
            }
            catch (InvalidDataException)
            {
                // The session had ended already, so the server closed the connection.
            }
        }
    }

    private int Connect(long session, byte[] password)
    {
        _connection.Send(new JuteBytes().Int(0).Long(0).Int(10_000).Long(session).Buffer(password).Bool(false).ToFrame());
        return BinaryPrimitives.ReadInt32BigEndian(Frame().AsSpan(8));
    }

    public void Dispose() => _connection.Dispose();

    private long CloseSession() => Call(1, -11, new()).Zxid;

    private void Wipe(string path)
    {
        foreach (var name in Children(path))
        {
            var child = (path == "/" ? "" : path) + "/" + name;
            if (child == "/zookeeper")
                continue;
            Wipe(child);
            Call(1, 2, new JuteBytes().Text(child).Int(-1));
        }
    }

    private List<string> Children(string path)
    {
        var reply = Call(1, 8, new JuteBytes().Text(path).Bool(false));
        var names = new List<string>();
        if (reply.Error != 0)
            return names;
        var rest = reply.Body.AsSpan();
        for (var left = Int(ref rest); left > 0; left--)
        {
            var length = Int(ref rest);
            names.Add(Encoding.UTF8.GetString(rest[..length]));
            rest = rest[length..];
        }
        return names;

        static int Int(ref Span<byte> bytes)
        {
            var value = BinaryPrimitives.ReadInt32BigEndian(bytes);
            bytes = bytes[4..];
            return value;
        }
    }

    private (long Zxid, int Error, byte[] Body) Call(int xid, int operation, JuteBytes body)
    {
        _connection.Send(new JuteBytes().Int(xid).Int(operation).Raw(body.ToArray()).ToFrame());
        while (true)
        {
            var frame = Frame();
            var header = frame.AsSpan(4);
            if (BinaryPrimitives.ReadInt32BigEndian(header) == xid)
                return (BinaryPrimitives.ReadInt64BigEndian(header[4..]), BinaryPrimitives.ReadInt32BigEndian(header[12..]), frame[20..]);
        }
    }

    private byte[] Frame() => _connection.ReceiveFrame(TestTimeout, out var frame) == Arrival.Frame
        ? frame
        : throw new InvalidDataException("no answer to the control session");
}
