using System.Buffers.Binary;
using Quorate.Kernel.Wire;

namespace Quorate.Cli.Chaos;

/// <summary>
/// A ZooKeeper session opened by the program under test. The relay captures its password from the handshake, so that the test can keep the
/// session alive or close it without the program.
/// </summary>
/// <param name="Id">The session id.</param>
/// <param name="Password">The session password.</param>
/// <param name="Timeout">The timeout that the server has granted.</param>
internal sealed record ProgramSession(long Id, byte[] Password, TimeSpan Timeout)
{
    /// <summary>The offsets of fields in a ConnectRequest.</summary>
    private const int TimeoutAt = 12, SessionAt = 16, PasswordAt = 24;

    private const int PingXid = -2, PingsPerTimeout = 10;

    /// <summary>Parses a ConnectResponse. Returns null if it is malformed or the server rejected the session.</summary>
    public static ProgramSession? Granted(byte[] response) => ConnectResponseView.TryRead(response, out var answer) && !answer.IsRefused
        ? new(answer.Session.Value, answer.Password.ToArray(), TimeSpan.FromMilliseconds(answer.TimeoutMilliseconds))
        : null;

    /// <summary>Overwrites the session timeout in the given ConnectRequest frame.</summary>
    /// <returns>Whether the request resumes an existing session, and the timeout that it originally requested.</returns>
    /// <exception cref="InvalidDataException">The frame is not a ConnectRequest.</exception>
    public static (bool IsResumed, TimeSpan Asked) AskFor(TimeSpan timeout, byte[] request)
    {
        if (!ConnectRequest.TryRead(request, out var read))
            throw new InvalidDataException("a malformed handshake");
        var asked = TimeSpan.FromMilliseconds(BinaryPrimitives.ReadInt32BigEndian(request.AsSpan(TimeoutAt)));
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(TimeoutAt), (int)timeout.TotalMilliseconds);
        return (read.Session != SessionId.None, asked);
    }

    /// <summary>
    /// Keeps the session alive with pings until <paramref name="until"/> completes. Returns false if the session or its connection is lost
    /// first.
    /// </summary>
    public Task<bool> KeepAlive(IPEndPoint server, Task until, CancellationToken cancel) => Attach(server, async socket =>
    {
        do
        {
            await Task.WhenAny(until, Task.Delay(Timeout / PingsPerTimeout, cancel));
            await Call(socket, PingXid, OpCode.Ping, cancel);
        }
        while (!until.IsCompleted);
    }, cancel);

    /// <summary>Closes the session. Does nothing if it has already expired or been closed.</summary>
    public Task Close(IPEndPoint server, CancellationToken cancel) =>
        Attach(server, socket => Call(socket, xid: 1, OpCode.CloseSession, cancel), cancel);

    private static async Task Call(FrameSocket socket, int xid, OpCode op, CancellationToken cancel)
    {
        var header = new byte[2 * sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(header, xid);
        BinaryPrimitives.WriteInt32BigEndian(header.AsSpan(sizeof(int)), (int)op);
        await socket.Write(header, cancel);
        await socket.Read(cancel);
    }

    private async Task<bool> Attach(IPEndPoint server, Func<FrameSocket, Task> use, CancellationToken cancel)
    {
        byte[] request = [.. new byte[PasswordAt + sizeof(int)], .. Password];
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(TimeoutAt), (int)Timeout.TotalMilliseconds);
        BinaryPrimitives.WriteInt64BigEndian(request.AsSpan(SessionAt), Id);
        BinaryPrimitives.WriteInt32BigEndian(request.AsSpan(PasswordAt), Password.Length);
        try
        {
            using var socket = await FrameSocket.Connect(server, cancel);
            await socket.Write(request, cancel);
            if (Granted(await socket.Read(cancel)) is null)
                return false;
            await use(socket);
            return true;
        }
        catch (Exception e) when (FrameSocket.IsEnd(e))
        {
            return false;
        }
    }
}
