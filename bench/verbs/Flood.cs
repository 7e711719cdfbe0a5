using System.Buffers.Binary;
using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Quorate.Kernel.Wire;
using static Quorate.Bench.VerbOptions;

namespace Quorate.Bench;

/// <summary>
/// Attacks a server on this machine with bad clients: connections without a handshake, and clients that send requests but read no replies.
/// The script that starts the flood measures what other clients notice.
/// </summary>
/// <remarks>
/// A half-open connection sends half a length. After a second, a new one replaces it. A client that never reads opens a session and
/// requests a znode of 100,000 bytes for as long as the server accepts requests. An eager client does not wait for its session, so all
/// its requests can be answered at once when the session is open.
/// </remarks>
internal sealed class Flood(int port)
{
    private const int BigBytes = 100_000;

    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly IPEndPoint _server = new(IPAddress.Loopback, port);
    private long _opened, _refused, _endedByServer, _requests;

    public static Task<int> Run(IReadOnlyList<string> args)
    {
        var (port, halfOpen, neverRead) = (Port(), Number("--half-open", 1000), Number("--never-read", 50));
        var (eager, seconds) = (Number("--eager", 10), Number("--seconds", 10));
        var command = new RootCommand("Attacks a server with bad clients.") { port, halfOpen, neverRead, eager, seconds };
        command.SetAction((parsed, _) => new Flood(parsed.GetValue(port)).Run(
            parsed.GetValue(halfOpen), parsed.GetValue(neverRead), parsed.GetValue(eager), TimeSpan.FromSeconds(parsed.GetValue(seconds))));
        return command.Parse(args).InvokeAsync();
    }

    private async Task Run(int halfOpen, int neverRead, int eager, TimeSpan span)
    {
        await Ask(OpCode.Create, writer => Frames.Create(writer, Path, new byte[BigBytes]));
        using var end = new CancellationTokenSource(span);
        var clients = new List<Task>();
        for (var i = 0; i < halfOpen; i++)
            clients.Add(Repeat(StayHalfOpen, Lifetime * i / halfOpen, end.Token));
        for (var i = 0; i < neverRead; i++)
            clients.Add(Repeat(NeverRead, TimeSpan.Zero, end.Token));
        for (var i = 0; i < eager; i++)
            clients.Add(Repeat(RequestBeforeSession, TimeSpan.Zero, end.Token));
        await Task.WhenAll(clients);
        await Ask(OpCode.Delete, writer => Frames.Delete(writer, Path));
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{_opened} connections opened, {_refused} refused, {_endedByServer} ended by the server, {_requests} requests sent unread"));
    }

    private static ReadOnlySpan<byte> Path => "/flood"u8;

    /// <summary>Runs one bad client after the other until the flood ends.</summary>
    private async Task Repeat(Func<Socket, CancellationToken, Task> attack, TimeSpan delay, CancellationToken end)
    {
        try
        {
            await Task.Delay(delay, end);
            while (true)
            {
                using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
                try
                {
                    await socket.ConnectAsync(_server, end);
                    Interlocked.Increment(ref _opened);
                    await attack(socket, end);
                }
                catch (Exception e) when (e is EndOfStreamException or IOException || e is SocketException && socket.Connected)
                {
                    Interlocked.Increment(ref _endedByServer);
                }
                catch (SocketException)
                {
                    Interlocked.Increment(ref _refused);
                }
                await Task.Delay(Pause, end);
            }
        }
        catch (OperationCanceledException)
        {
            // The flood has ended.
        }
    }

    private static async Task StayHalfOpen(Socket socket, CancellationToken end)
    {
        await socket.SendAsync(new byte[] { 0, 0 }, end);
        await Task.Delay(Lifetime, end);
    }

    private async Task NeverRead(Socket socket, CancellationToken end)
    {
        await Exchange(socket, Frames.Connect());
        await SendRequests(socket, end);
    }

    private async Task RequestBeforeSession(Socket socket, CancellationToken end)
    {
        await socket.SendAsync(Frames.WithLength(Frames.Connect()), end);
        await SendRequests(socket, end);
    }

    private async Task SendRequests(Socket socket, CancellationToken end)
    {
        // 64 requests per system call, so that this program is not the bottleneck.
        var requests = new List<byte>();
        for (var i = 0; i < 64; i++)
            requests.AddRange(Frames.WithLength(Frames.Request(OpCode.GetData, static writer => Frames.GetData(writer, Path), xid: i)));
        byte[] burst = [.. requests];
        while (true)
        {
            for (var sent = 0; sent < burst.Length;)
                sent += await socket.SendAsync(burst.AsMemory(sent), end);
            Interlocked.Add(ref _requests, 64);
        }
    }

    /// <summary>Sends a request and reads its reply, like a correct client.</summary>
    private async Task Ask(OpCode op, Action<JuteWriter> record)
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(_server);
        await Exchange(socket, Frames.Connect());
        await Exchange(socket, Frames.Request(op, record));
        await Exchange(socket, Frames.Request(OpCode.CloseSession, static _ => { }));
    }

    private static async Task Exchange(Socket socket, byte[] frame)
    {
        await socket.SendAsync(Frames.WithLength(frame));
        using var stream = new NetworkStream(socket, ownsSocket: false);
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length);
        await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(length)]);
    }
}
