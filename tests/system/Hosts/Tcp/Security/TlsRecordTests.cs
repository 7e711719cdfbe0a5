using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using CsCheck;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests how the server splits its output to a client into TLS records.</summary>
public sealed class TlsRecordTests
{
    private const int RecordBytes = 16 << 10;
    private const int OutputBufferBytes = 64 << 10;

    /// <summary>
    /// Generates frame lengths. Most are small; the rest are close to the size of a TLS record or an output buffer, or up to three output
    /// buffers long.
    /// </summary>
    private static readonly Gen<int> FrameLength = Gen.Frequency(
        (6, Gen.Int[5, 100]),
        (1, Gen.Int[RecordBytes - 8, RecordBytes + 8]),
        (2, Gen.Int[OutputBufferBytes - 8, OutputBufferBytes + 8]),
        (1, Gen.Int[5, 3 * OutputBufferBytes]));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void FrameTracker_finds_the_start_of_the_last_frame_in_each_chunk_of_a_stream() =>
        Gen.Select(Gen.OneOf(Gen.Int[4, 12], Gen.Int[4, 600]).Array[1, 20], Gen.Int[1, 40]).Sample(static (lengths, pieceLength) =>
        {
            var frameStarts = lengths.Select((_, i) => lengths.Take(i).Sum()).ToArray();
            var tracker = new FrameTracker();
            var pieceStart = 0;
            foreach (var piece in Frames(lengths).Chunk(pieceLength))
            {
                var lastFrameStart = frameStarts.Last(start => start < pieceStart + piece.Length);
                Assert.Equal(Math.Max(0, lastFrameStart - pieceStart), tracker.Advance(piece));
                pieceStart += piece.Length;
            }
        });

    /// <summary>
    /// The server queues a whole burst of frames before the client starts reading, so large bursts also test a full socket buffer.
    /// </summary>
    [Fact]
    public async Task A_client_that_reads_one_frame_whenever_its_socket_is_readable_receives_all_frames()
    {
        NeedLinux();
        var append = Gen.Select(FrameLength.Array[1, 3], Gen.Bool);
        await Gen.Select(append.Array[1, 4].Array[1, 6], Gen.Bool).SampleAsync(static async (bursts, sharesChunks) =>
        {
            using var connection = await Connection.Open(sharesChunks);
            foreach (var burst in bursts)
            {
                foreach (var (lengths, flushes) in burst)
                    connection.Append(Frames(lengths), flushes);
                connection.Flush();
                foreach (var length in burst.SelectMany(static step => step.Item1))
                {
                    Assert.True(connection.HasUnreadRecords, "The client waits for its socket, but the frame is in its TLS buffer.");
                    var frame = await connection.Read(length);
                    Assert.True(frame.AsSpan().SequenceEqual(Frame(length)));
                }
            }
        });
    }

    [Theory]
    [InlineData(1, new[] { 100 })]
    [InlineData(2, new[] { 100, 100 })]
    [InlineData(100, new[] { 9900, 100 })]
    public async Task Frames_sent_together_share_a_TLS_record_except_the_last_which_gets_its_own(int frames, int[] expected) =>
        Assert.Equal(expected, await RecordLengthsOf(Frames(Enumerable.Repeat(100, frames))));

    /// <summary>The reply must fit in one TLS record, because the kazoo client treats the first record as the whole reply.</summary>
    [Theory]
    [InlineData("rw")]
    [InlineData("imok")]
    [InlineData("Environment:\nzookeeper.version=3.9.4\n")]
    [InlineData("\n\t/a\n\t/b\n")]
    public async Task The_reply_to_a_four_letter_word_is_sent_in_one_TLS_record(string reply) =>
        Assert.Single(await RecordLengthsOf(Encoding.UTF8.GetBytes(reply)));

    private static void NeedLinux() => Assert.SkipUnless(OperatingSystem.IsLinux(), "requires abstract Unix sockets");

    private static async Task<List<int>> RecordLengthsOf(byte[] send)
    {
        NeedLinux();
        using var connection = await Connection.Open(sharesChunks: false);
        connection.Append(send, flushes: true);
        await connection.Read(send.Length);
        return connection.RecordLengths;
    }

    private static byte[] Frames(IEnumerable<int> lengths) => [.. lengths.SelectMany(Frame)];

    /// <summary>Returns a frame whose total size, including the 4-byte length prefix, is <paramref name="length"/>.</summary>
    private static byte[] Frame(int length)
    {
        var frame = new byte[length];
        Array.Fill(frame, (byte)length);
        BinaryPrimitives.WriteInt32BigEndian(frame, length - sizeof(int));
        return frame;
    }

    /// <summary>
    /// A TLS connection for these tests. The server side is a <c>SocketOutput</c> with a small send buffer. The client side decrypts and
    /// buffers one TLS record at a time, as OpenSSL does.
    /// </summary>
    private sealed class Connection(Transport server, SslStream client, OutputBudget budget) : IDisposable
    {
        private readonly SocketOutput _output = new(server, budget) { Drained = static () => { }, Ended = static () => { } };
        private Memory<byte> _restOfRecord;
        private int _appendedBytes;

        /// <summary>The plaintext length of each record that the client has taken from its socket.</summary>
        public List<int> RecordLengths { get; } = [];

        /// <summary>
        /// Whether the server has queued data that the client has not yet read from its socket. If not, a client that waits for the socket
        /// to become readable would hang.
        /// </summary>
        public bool HasUnreadRecords => RecordLengths.Sum() < _appendedBytes;

        public static async Task<Connection> Open(bool sharesChunks)
        {
            // Use a Unix socket. With the small send buffer set below, TCP's delayed ACKs would slow the test down.
            var address = new UnixDomainSocketEndPoint($"\0quorate-test-{Path.GetRandomFileName()}");
            using var listener = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            listener.Bind(address);
            listener.Listen();
            var clientSocket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await clientSocket.ConnectAsync(address, Cancel);
            var serverSocket = await listener.AcceptAsync(Cancel);
            serverSocket.SendBufferSize = 4 << 10;

            using var authority = new Certificates();
            var certificate = authority.Issue("CN=server");
            var options = new SslServerAuthenticationOptions { ServerCertificateContext = Certificates.ContextOf(certificate) };
            var server = new SslStream(new NetworkStream(serverSocket, ownsSocket: true));
            var client = new SslStream(new RecordStream(clientSocket));
            await Task.WhenAll(
                server.AuthenticateAsServerAsync(options, Cancel), client.AuthenticateAsClientAsync(TlsPort.As(certificate), Cancel));
            var budget = new OutputBudget(long.MaxValue, long.MaxValue, long.MaxValue) { SharesFrom = sharesChunks ? 0 : long.MaxValue };
            return new(new ClientTlsTransport(serverSocket, server), client, budget);
        }

        public void Append(byte[] bytes, bool flushes)
        {
            Assert.True(_output.Append(bytes));
            _appendedBytes += bytes.Length;
            if (flushes)
                Flush();
        }

        public void Flush() => _output.Flush();

        public async Task<byte[]> Read(int length)
        {
            var bytes = new byte[length];
            for (var filled = 0; filled < length;)
            {
                if (_restOfRecord.IsEmpty)
                    await TakeRecord();
                var part = Math.Min(length - filled, _restOfRecord.Length);
                _restOfRecord[..part].CopyTo(bytes.AsMemory(filled));
                _restOfRecord = _restOfRecord[part..];
                filled += part;
            }
            return bytes;
        }

        public void Dispose()
        {
            server.Dispose();
            client.Dispose();
        }

        private async Task TakeRecord()
        {
            var record = new byte[RecordBytes];
            var length = await client.ReadAtLeastAsync(record, 1, cancellationToken: Cancel);
            RecordLengths.Add(length);
            _restOfRecord = record.AsMemory(0, length);
        }
    }

    /// <summary>A stream whose reads stop at the end of each TLS record, so that SslStream decrypts one record per read.</summary>
    private sealed class RecordStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
    {
        private const int HeaderBytes = 5;   // a TLS record header; its last two bytes hold the body length

        private int _headerBytesSeen;
        private ushort _lastTwoBytes;
        private int _bodyBytesLeft;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            var isInBody = _bodyBytesLeft > 0;
            var bytesMax = isInBody ? _bodyBytesLeft : 1;
            var count = await base.ReadAsync(buffer[..Math.Min(buffer.Length, bytesMax)], cancellationToken);
            if (isInBody)
                _bodyBytesLeft -= count;
            else if (count > 0)
                AddToHeader(buffer.Span[0]);
            return count;
        }

        private void AddToHeader(byte next)
        {
            _lastTwoBytes = (ushort)((_lastTwoBytes << 8) | next);
            _headerBytesSeen = (_headerBytesSeen + 1) % HeaderBytes;
            if (_headerBytesSeen == 0)
                _bodyBytesLeft = _lastTwoBytes;
        }
    }
}
