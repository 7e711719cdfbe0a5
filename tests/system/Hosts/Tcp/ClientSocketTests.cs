using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using CsCheck;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;


namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Runs the client socket tests with .NET's asynchronous sockets, which the server uses on Windows and macOS.</summary>
public sealed class PortableClientSocketTests() : ClientSocketTests(isPolled: false);

/// <summary>
/// Runs the client socket tests with sockets that Quorate's kernel thread polls through epoll, as the server does on Linux.
/// </summary>
public sealed class PolledClientSocketTests() : ClientSocketTests(isPolled: true);

/// <summary>
/// Tests how <c>ClientSocket</c> turns the bytes from a real socket into kernel inputs. The test takes these from the mailbox, in place of
/// the kernel thread.
/// </summary>
public abstract class ClientSocketTests : IDisposable
{
    private const int FrameBytesMax = 10_000;

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Mailbox<QueuedInput> _mailbox;
    private readonly Socket _client = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ClientSocket _socket;
    private readonly TaskCompletionSource _gone = new();
    private readonly QueuedInput[] _one = new QueuedInput[1];

    protected ClientSocketTests(bool isPolled)
    {
        Assert.SkipWhen(isPolled && !OperatingSystem.IsLinux(), "epoll needs Linux");
        _mailbox = new(64, 1 << 20, isPolled ? new() : null);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _client.Connect(_listener.LocalEndPoint!);
        _client.NoDelay = true;
        var accepted = _listener.Accept();
        var services = new ClientServices(_mailbox, new(1000, 100_000, 1_000_000), FrameBytesMax, NullLogger.Instance);
        var remote = (IPEndPoint)accepted.RemoteEndPoint!;
        var transport = isPolled ? new PolledTransport(accepted, _mailbox.Poller!) : new PlainTransport(accepted);
        _socket = new(transport, remote, default, services) { Ended = _gone.SetResult };
        _ = _socket.Run();
    }

    public void Dispose()
    {
        _client.Dispose();
        _listener.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void A_new_connection_posts_ClientOpened_with_the_clients_address()
    {
        var input = Next();
        Assert.Equal(InputKind.ClientOpened, input.Kind);
        var origin = ClientOrigin.Read(input.Bytes);
        Assert.Equal("127.0.0.1", Encoding.UTF8.GetString(origin.Address));
        Assert.Equal(_client.LocalEndPoint!.ToString(), Encoding.UTF8.GetString(origin.Endpoint));
    }

    [Fact]
    public void Mntr_does_not_count_file_descriptors_on_the_thread_that_receives_it()
    {
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        client.Connect(_listener.LocalEndPoint!);
        client.Send("mntr"u8);
        var accepted = _listener.Accept();
        accepted.Poll(-1, SelectMode.SelectRead);
        var mailbox = new Mailbox<QueuedInput>(64, 1 << 20);
        var services = new ClientServices(mailbox, new(1000, 100_000, 1_000_000), FrameBytesMax, NullLogger.Instance);
        // While this thread holds the lock, no other thread can count file descriptors. "mntr" has already arrived, so Run receives it on
        // this thread, and could post it to the mailbox only by wrongly counting inline.
        lock (FileDescriptors.Counting)
        {
            _ = new ClientSocket(new PlainTransport(accepted), (IPEndPoint)accepted.RemoteEndPoint!, default, services).Run();
            Assert.Equal(1, mailbox.Count);   // only ClientOpened, not yet the mntr request
        }
    }

    [Fact]
    public void Frames_arrive_whole_and_in_order_however_the_stream_is_divided()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        var number = 0;
        Gen.Select(Gen.Int[1, 9_000].Array[1, 12], Gen.Int[1, 5_000].Array[1, 20]).Sample((lengths, cuts) =>
        {
            var stream = new List<byte>();
            foreach (var length in lengths)
                stream.AddRange(Frame(length, (byte)(number + stream.Count)));
            var bytes = stream.ToArray();
            var sending = Task.Run(() =>
            {
                for (var (at, cut) = (0, 0); at < bytes.Length; cut++)
                    at += _client.Send(bytes.AsSpan(at, Math.Min(cuts[cut % cuts.Length], bytes.Length - at)));
            });
            var received = new List<byte>();
            while (received.Count < bytes.Length)
            {
                var input = Next();
                Assert.Equal(InputKind.ClientFrame, input.Kind);
                AssertWhole(input.Bytes);
                received.AddRange(input.Bytes);
            }
            Assert.Equal(bytes, received);
            sending.GetAwaiter().GetResult();
            number++;
        }, iter: 50, threads: 1);
    }

    [Fact]
    public void Frames_received_together_are_posted_to_the_kernel_as_one_input()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        _client.Send([.. Frame(10, 1), .. Frame(20, 2), .. Frame(30, 3)]);
        Assert.Equal(72, Next().Length);
    }

    [Fact]
    public async Task A_four_letter_word_is_a_separate_input_and_is_answered_after_a_half_close()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        _client.Send("ruok"u8);
        _client.Shutdown(SocketShutdown.Send);
        var input = Next();
        Assert.Equal((InputKind.ClientFourLetterWord, "ruok"), (input.Kind, Encoding.ASCII.GetString(input.Bytes)));
        Assert.Equal(InputKind.ClientClosed, Next().Kind);

        _socket.Output.Append("imok"u8);
        _socket.Close();
        Assert.Equal("imok", Encoding.ASCII.GetString(ReadAll()));
        await _gone.Task.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(FrameBytesMax + 1)]
    [InlineData(int.MaxValue)]
    public void An_invalid_frame_length_closes_the_connection_after_earlier_frames_are_delivered(int length)
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        var bad = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bad, length);
        _client.Send([.. Frame(10, 1), .. bad]);
        Assert.Equal(InputKind.ClientFrame, Next().Kind);
        Assert.Equal(InputKind.ClientClosed, Next().Kind);
        _socket.Close();
        Assert.Empty(ReadAll());
    }

    [Fact]
    public void A_paused_connection_is_not_read_until_all_pause_reasons_are_cleared()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        _socket.SetPaused(PauseReasons.Kernel, true);
        // Pausing does not cancel the receive that is already pending, so this frame is still delivered.
        _client.Send(Frame(10, 1));
        Assert.Equal(InputKind.ClientFrame, Next().Kind);
        _socket.SetPaused(PauseReasons.QueuedRequests, true);
        _client.Send(Frame(10, 2));
        Assert.Equal(0, _mailbox.Take(_one, TimeSpan.FromMilliseconds(50)));
        _socket.SetPaused(PauseReasons.Kernel, false);
        Assert.Equal(0, _mailbox.Take(_one, TimeSpan.FromMilliseconds(50)));
        _socket.SetPaused(PauseReasons.QueuedRequests, false);
        Assert.Equal(InputKind.ClientFrame, Next().Kind);
    }

    [Fact]
    public void A_socket_stops_reading_while_too_many_of_its_received_bytes_are_unprocessed()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        var sending = Task.Run(() =>
        {
            for (var i = 0; i < 1000; i++)
                _client.Send(Frame(1000, (byte)i));
        }, TestContext.Current.CancellationToken);
        var waiting = new List<QueuedInput>();
        var timeout = Environment.TickCount64 + 60_000;
        int count;
        do
        {
            count = _mailbox.Take(_one, TimeSpan.FromMilliseconds(300));
            waiting.AddRange(_one.AsSpan(0, count));
        }
        while (count > 0 || (Weight() < 64 << 10 && Environment.TickCount64 < timeout));
        Assert.InRange(Weight(), 64 << 10, 128 << 10);
        Assert.False(sending.IsCompleted && waiting.Sum(input => input.Length) == 1000 * 1004);
        var received = waiting.Sum(input => input.Length);
        waiting.ForEach(input => _socket.Processed(input.MemorySize));
        while (received < 1000 * 1004)
            received += Next().Length;
        Assert.Equal(1000 * 1004, received);

        int Weight() => waiting.Sum(input => input.MemorySize);
    }

    [Fact]
    public async Task Closing_a_paused_socket_sends_its_pending_output_and_posts_ClientClosed_once()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        _socket.SetPaused(PauseReasons.Kernel, true);
        _socket.Output.Append("bye"u8);
        _socket.Close();
        Assert.Equal("bye", Encoding.ASCII.GetString(ReadAll()));
        _client.Dispose();
        Assert.Equal(InputKind.ClientClosed, Next().Kind);
        await _gone.Task.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
        Assert.Equal(0, _mailbox.Take(_one, TimeSpan.Zero));
    }

    [Fact]
    public async Task A_reset_connection_is_released_only_after_the_kernel_closes_it()
    {
        Assert.Equal(InputKind.ClientOpened, Next().Kind);
        _client.LingerState = new(true, 0);
        _client.Dispose();
        Assert.Equal(InputKind.ClientClosed, Next().Kind);
        Assert.False(_gone.Task.IsCompleted);
        _socket.Close();
        await _gone.Task.WaitAsync(TimeSpan.FromSeconds(60), TestContext.Current.CancellationToken);
    }

    /// <summary>Waits for the next input in the mailbox, and marks it as processed so that the socket keeps reading.</summary>
    private QueuedInput Next()
    {
        for (var timeout = Environment.TickCount64 + 60_000; Environment.TickCount64 < timeout;)
        {
            if (_mailbox.Take(_one, TimeSpan.FromMilliseconds(100)) == 0)
                continue;
            if (_one[0].Kind != InputKind.ClientOpened)
                _socket.Processed(_one[0].MemorySize);
            return _one[0];
        }
        throw new TimeoutException("no mail came");
    }

    private byte[] ReadAll()
    {
        var read = new List<byte>();
        var buffer = new byte[100];
        while (_client.Receive(buffer) is > 0 and var count)
            read.AddRange(buffer.AsSpan(0, count));
        return [.. read];
    }

    private static byte[] Frame(int length, byte filling)
    {
        var frame = new byte[4 + length];
        BinaryPrimitives.WriteInt32BigEndian(frame, length);
        frame.AsSpan(4).Fill(filling);
        return frame;
    }

    private static void AssertWhole(ReadOnlySpan<byte> frames)
    {
        while (!frames.IsEmpty)
            frames = frames[(4 + BinaryPrimitives.ReadInt32BigEndian(frames))..];
    }
}
