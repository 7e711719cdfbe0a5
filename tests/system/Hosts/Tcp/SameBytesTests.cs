using System.Buffers.Binary;
using Quorate.Kernel.Wire;
using Quorate.Tests.EndToEnd.Transcripts;
using Quorate.Tests.Kits;
using Quorate.Tests.Transcripts;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests that the in-memory server and the TCP server send a client identical bytes, apart from random values and timestamps.
/// </summary>
public sealed class SameBytesTests : IDisposable
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(20);

    private readonly TempFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task The_in_memory_and_TCP_servers_answer_the_same_requests_with_identical_bytes()
    {
        using var memory = new MemoryTarget(new() { FourLetterWordsAllowed = ["*"] });
        await using var server = await RunningServer.Start(_folder.Path, TestContext.Current.CancellationToken);
        var (expected, actual) = (RunConversation(memory), RunConversation(new TcpTarget(server.Port)));
        Assert.Equal(expected, actual);
        Assert.InRange(expected.Count, 45, 60);
    }

    private static List<string> RunConversation(ITranscriptTarget target)
    {
        var conversation = new RecordedConversation(target);
        var (a, b) = (conversation.Open(), conversation.Open());
        conversation.Send(a, 1, RequestFrames.Connect(timeout: 30_000));
        conversation.Send(b, 1, RequestFrames.Connect(timeout: 30_000, readOnly: null));

        // Pipelined writes and reads in a single send, then a pipeline whose replies are interleaved with a watch event.
        conversation.Send(a, 6,
            RequestFrames.Create(1, "/a", "0"), RequestFrames.Read(2, OpCode.GetData, "/a"), RequestFrames.SetData(3, "/a", "1"),
            RequestFrames.Read(4, OpCode.GetData, "/a"),
            RequestFrames.Delete(5, "/a"), RequestFrames.Read(6, OpCode.Exists, "/a"));
        conversation.Send(a, 4, RequestFrames.Create(7, "/b", "x"), RequestFrames.Read(8, OpCode.GetData, "/b", watch: true),
            RequestFrames.SetData(9, "/b", "y"));

        // Client b receives watch events for a write by client a, and is denied access to a znode that a has protected with an ACL.
        conversation.Send(
            b, 2, RequestFrames.Read(1, OpCode.Exists, "/e", watch: true), RequestFrames.Read(2, OpCode.GetChildren2, "/", watch: true));
        conversation.Send(a, 1, RequestFrames.Create(10, "/e", "", flags: 1));
        conversation.Receive(b, 2);
        conversation.Send(a, 3,
            RequestFrames.Auth("digest", "me:secret"),
            RequestFrames.Create(11, "/mine", "m", acl: w => RequestFrames.Acl(w, (31, "auth", ""))),
            RequestFrames.Path(12, OpCode.GetAcl, "/mine"));
        conversation.Send(b, 2, RequestFrames.Read(3, OpCode.GetData, "/mine"), RequestFrames.Path(4, OpCode.WhoAmI, ""));

        // Sequential znodes, a successful and a failing multi, requests that fail with various errors, sync and ping.
        conversation.Send(a, 3, RequestFrames.Create(13, "/s-", "", flags: 2),
            RequestFrames.Request(14, OpCode.Create2, SequentialWithoutData), RequestFrames.Create(15, "/b", ""));
        conversation.Send(a, 2,
            Multi(16, MultiOperations.Create("/m"), MultiOperations.Set("/m", "z"), MultiOperations.Check("/m", 1)),
            Multi(17, MultiOperations.Delete("/m"), MultiOperations.Check("/b", 77)));
        conversation.Send(a, 5,
            RequestFrames.Create(18, "no slash", ""), RequestFrames.Delete(19, "/missing"),
            RequestFrames.PathInt(20, OpCode.Delete, "/b", 9),
            RequestFrames.Request(21, OpCode.SetData, w => w.Int(3)), RequestFrames.Path(22, OpCode.Sync, "/b"));
        conversation.Send(a, 1, RequestFrames.Ping);
        conversation.Send(a, 3,
            RequestFrames.PathInt(23, OpCode.AddWatch, "/", 1), RequestFrames.PathInt(24, OpCode.CheckWatches, "/", 5),
            RequestFrames.PathInt(25, OpCode.RemoveWatches, "/", 5));
        conversation.Send(
            a, 2, RequestFrames.Path(26, OpCode.GetEphemerals, "/"), RequestFrames.Path(27, OpCode.GetAllChildrenNumber, "/"));

        // Client a's session moves to a new connection and is closed there. Client b sees its ephemeral being deleted.
        var again = conversation.Open();
        conversation.Send(again, 1, RequestFrames.Connect(conversation.Session, conversation.Password, 30_000));
        conversation.End(a);
        conversation.Send(b, 1, RequestFrames.Read(5, OpCode.Exists, "/e", watch: true));
        conversation.Send(again, 2, RequestFrames.Read(1, OpCode.GetData, "/b"), RequestFrames.Close(2));
        conversation.End(again);
        conversation.Receive(b, 1);

        // Invalid requests.
        conversation.Send(b, 1, RequestFrames.Request(6, (OpCode)999, _ => { }));
        conversation.End(b);
        var (word, garbage) = (conversation.Open(), conversation.Open());
        conversation.SendRaw(word, "ruok"u8);
        conversation.End(word);
        conversation.SendRaw(garbage, [0xff, 0xff, 0xff, 0xff, 1, 2, 3]);
        conversation.End(garbage);
        return conversation.Received;
    }

    private static void SequentialWithoutData(JuteWriter writer)
    {
        RequestFrames.Text(writer, "/s-");
        writer.Null();
        RequestFrames.Open(writer);
        writer.Int(2);
    }

    private static byte[] Multi(int xid, params (OpCode Op, Action<JuteWriter> Record)[] operations) =>
        RequestFrames.Request(xid, OpCode.Multi, w => MultiOperations.Write(w, operations));

    /// <summary>
    /// Records the bytes that several connections receive. Passwords, timestamps, zxids and session ids are masked, so that two recordings
    /// can be compared.
    /// </summary>
    private sealed class RecordedConversation(ITranscriptTarget target)
    {
        private const int PasswordAt = 24;

        private readonly List<ITranscriptConnection> _open = [];
        private readonly HashSet<ITranscriptConnection> _up = [];

        public List<string> Received { get; } = [];
        public long Session { get; private set; }
        public byte[] Password { get; private set; } = [];

        public ITranscriptConnection Open()
        {
            var connection = target.Open();
            _open.Add(connection);
            return connection;
        }

        public void Send(ITranscriptConnection connection, int answers, params byte[][] frames)
        {
            connection.Send(frames.SelectMany(Framed).ToArray());
            Receive(connection, answers);
        }

        public void SendRaw(ITranscriptConnection connection, ReadOnlySpan<byte> bytes) => connection.Send(bytes);

        public void Receive(ITranscriptConnection connection, int answers)
        {
            for (; answers > 0; answers--)
            {
                Assert.Equal(Arrival.Frame, connection.ReceiveFrame(TestTimeout, out var frame));
                if (_up.Add(connection))
                    Granted(frame);
                Note(connection, frame);
            }
        }

        public void End(ITranscriptConnection connection)
        {
            Assert.Equal(Arrival.Closed, connection.ReceiveUntilClosed(TestTimeout, out var rest));
            Note(connection, rest);
            connection.Dispose();
        }

        private void Granted(byte[] frame)
        {
            if (Session == 0)
                (Session, Password) = (BinaryPrimitives.ReadInt64BigEndian(frame.AsSpan(12)), frame[PasswordAt..(PasswordAt + 16)]);
            frame.AsSpan(PasswordAt, 16).Clear();
        }

        private void Note(ITranscriptConnection connection, byte[] bytes)
        {
            var now = target.Clock.ToUnixTimeMilliseconds();
            for (var at = 0; at + 8 <= bytes.Length; at++)
                if (Math.Abs(BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(at)) - now) < 600_000)
                    bytes.AsSpan(at, 8).Fill(0xcc);
            // A new cluster derives its first zxid and session id from the clock, so they differ between runs. Replace each with its offset
            // from the first session id.
            for (var at = 0; at + 8 <= bytes.Length; at++)
                if (BinaryPrimitives.ReadInt64BigEndian(bytes.AsSpan(at)) - Session is > -10 and < 1000 and var after)
                    BinaryPrimitives.WriteInt64BigEndian(bytes.AsSpan(at), after);
            Received.Add($"{_open.IndexOf(connection)}: {Convert.ToHexString(bytes)}");
        }

        private static byte[] Framed(byte[] frame)
        {
            var framed = new byte[4 + frame.Length];
            BinaryPrimitives.WriteInt32BigEndian(framed, frame.Length);
            frame.CopyTo(framed, 4);
            return framed;
        }
    }
}
