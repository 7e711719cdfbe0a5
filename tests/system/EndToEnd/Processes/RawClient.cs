using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Quorate.Tests.EndToEnd.Processes;

/// <summary>
/// A simple ZooKeeper client: one request at a time, without pings and reconnects. If the connection breaks, it throws an <see
/// cref="IOException"/>, and the outcome of the pending request is unknown.
/// </summary>
internal sealed class RawClient : IDisposable
{
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
    private int _xid;

    private RawClient()
    {
    }

    public long Session { get; private set; }

    public byte[] Password { get; private set; } = new byte[16];

    /// <summary>
    /// The session timeout that the server has granted, in milliseconds; 0 if it refused the session or the session has expired.
    /// </summary>
    public int Timeout { get; private set; }

    /// <summary>The notifications (frames with xid −1) in order of arrival.</summary>
    public List<byte[]> Notifications { get; } = [];

    /// <summary>Opens a session, or resumes a given one.</summary>
    public static Task<RawClient> Connect(int port, int timeout, CancellationToken cancel, long session = 0, byte[]? password = null) =>
        Connect(new IPEndPoint(IPAddress.Loopback, port), timeout, session, password, cancel);

    public static Task<RawClient> Connect(ServerProcess server, int timeout, CancellationToken cancel) =>
        Connect(new IPEndPoint(server.Address, server.Port), timeout, session: 0, password: null, cancel);

    /// <summary>Closes this connection, and returns a new client that resumes the session on the given server.</summary>
    public Task<RawClient> MoveTo(ServerProcess server, CancellationToken cancel)
    {
        Dispose();
        return Connect(new IPEndPoint(server.Address, server.Port), Timeout, Session, Password, cancel);
    }

    private static async Task<RawClient> Connect(IPEndPoint server, int timeout, long session, byte[]? password, CancellationToken cancel)
    {
        var client = new RawClient();
        try
        {
            await Wrapped(() => client.Dial(server, cancel));
            var request = new JuteBytes().Int(0).Long(0).Int(timeout).Long(session).Buffer(password ?? client.Password).Bool(false);
            await client.Send(request.ToFrame(), cancel);
            var response = await client.Frame(cancel);
            client.Timeout = BinaryPrimitives.ReadInt32BigEndian(response.AsSpan(8));
            client.Session = BinaryPrimitives.ReadInt64BigEndian(response.AsSpan(12));
            client.Password = response[24..40];
            return client;
        }
        catch
        {
            client.Dispose();
            throw;
        }
    }

    public async Task<RawReply> Create(string path, byte[] data, int flags, CancellationToken cancel) =>
        await Call(1, new JuteBytes().Text(path).Buffer(data).Acl().Int(flags), cancel);

    public async Task<RawReply> Delete(string path, CancellationToken cancel) => await Call(2, new JuteBytes().Text(path).Int(-1), cancel);

    public async Task<RawReply> Set(string path, byte[] data, CancellationToken cancel) =>
        await Call(5, new JuteBytes().Text(path).Buffer(data).Int(-1), cancel);

    public async Task<RawReply> Exists(string path, CancellationToken cancel) =>
        await Call(3, new JuteBytes().Text(path).Bool(false), cancel);

    /// <summary>Sends an <c>exists</c> request that sets a watch on the given path.</summary>
    public async Task<RawReply> Watch(string path, CancellationToken cancel) =>
        await Call(3, new JuteBytes().Text(path).Bool(true), cancel);

    public async Task<RawReply> Get(string path, CancellationToken cancel) => await Call(4, new JuteBytes().Text(path).Bool(false), cancel);

    public async Task<RawReply> Children(string path, CancellationToken cancel) =>
        await Call(8, new JuteBytes().Text(path).Bool(false), cancel);

    /// <summary>Waits until this server has applied all earlier writes of the ensemble.</summary>
    public async Task<RawReply> Sync(string path, CancellationToken cancel) => await Call(9, new JuteBytes().Text(path), cancel);

    /// <summary>Closes the session, which deletes its ephemeral znodes.</summary>
    public async Task<RawReply> Close(CancellationToken cancel) => await Call(-11, new(), cancel);

    /// <summary>Sends a request with the given opcode and already encoded body, and waits for its reply.</summary>
    public async Task<RawReply> Call(int operation, JuteBytes body, CancellationToken cancel, int? xid = null)
    {
        await Post(operation, body, cancel, xid);
        return await Reply(cancel);
    }

    /// <summary>Sends a request with the given opcode and already encoded body, without waiting for its reply.</summary>
    public Task Post(int operation, JuteBytes body, CancellationToken cancel, int? xid = null) =>
        Send(new JuteBytes().Int(xid ?? ++_xid).Int(operation).Raw(body.ToArray()).ToFrame(), cancel);

    /// <summary>Waits for the next reply.</summary>
    public async Task<RawReply> Reply(CancellationToken cancel)
    {
        while (true)
        {
            var frame = await Frame(cancel);
            if (BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(4)) != -1)
                return new(frame);
            Notifications.Add(frame);
        }
    }

    public void Dispose() => _socket.Dispose();

    private async Task<bool> Dial(IPEndPoint server, CancellationToken cancel)
    {
        await _socket.ConnectAsync(server, cancel);
        return true;
    }

    private async Task Send(byte[] bytes, CancellationToken cancel)
    {
        for (var sent = 0; sent < bytes.Length;)
            sent += await Wrapped(() => _socket.SendAsync(bytes.AsMemory(sent), cancel).AsTask());
    }

    private async Task<byte[]> Frame(CancellationToken cancel)
    {
        var length = await Exactly(4, cancel);
        return [.. length, .. await Exactly(BinaryPrimitives.ReadInt32BigEndian(length), cancel)];
    }

    private async Task<byte[]> Exactly(int count, CancellationToken cancel)
    {
        var bytes = new byte[count];
        for (var at = 0; at < count;)
        {
            var received = await Wrapped(() => _socket.ReceiveAsync(bytes.AsMemory(at), cancel).AsTask());
            if (received == 0)
                throw new IOException("closed by the server");
            at += received;
        }
        return bytes;
    }

    private static async Task<T> Wrapped<T>(Func<Task<T>> operation)
    {
        try
        {
            return await operation();
        }
        catch (Exception problem) when (problem is SocketException or ObjectDisposedException)
        {
            throw new IOException(problem.Message, problem);
        }
    }
}
