using System.IO.Compression;
using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;
using Quorate.Simulation.Incidents;

namespace Quorate.Tests.Simulation;

/// <summary>A redacted copy does not depend on what clients store.</summary>
public sealed class RedactedCopyTests
{
    /// <summary>Unlike a search for a marker, this also finds checksums, digests and parts of a secret.</summary>
    [Fact]
    public void Runs_that_differ_only_in_data_paths_and_passwords_have_equal_copies()
    {
        var (first, second) = (Run("abcdefghijklmnop"), Run("ZYXWVUTSRQPONMLK"));
        Assert.NotEqual(first[0].Server.Machine.Digest, second[0].Server.Machine.Digest);
        Assert.All(first, static member => Assert.Contains("\nRequest ", member.Text, StringComparison.Ordinal));
        Assert.Equal(first.Select(static member => member.Text), second.Select(static member => member.Text));
    }

    [Fact]
    public void A_copy_that_was_cut_off_is_refused()
    {
        using var folder = new TempFolder();
        var bytes = Run("abcdefghijklmnop")[0].Copy.ToArray();
        File.WriteAllBytes(folder["copy"], bytes);
        RedactedReader.Tell(folder["copy"], new(new(1)));
        File.WriteAllBytes(folder["copy"], bytes[..(bytes.Length / 2)]);
        Assert.Throws<InvalidDataException>(() => RedactedReader.Tell(folder["copy"], new(new(1))));
    }

    [Fact]
    public void A_huge_line_is_refused_and_not_repeated()
    {
        using var folder = new TempFolder();
        using (var text = new StreamWriter(new GZipStream(File.Create(folder["copy"]), CompressionLevel.Fastest)))
            text.Write($"{RedactedWriter.Title}1\n{new string('a', 1 << 20)}");
        var refusal = Assert.Throws<InvalidDataException>(() => RedactedReader.Tell(folder["copy"], new(new(1))));
        Assert.Contains("A line is too long", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_time_beyond_the_calendar_is_refused() =>
        Assert.Throws<InvalidDataException>(() => new MemberTimeline(new(1)).Add(MemberEvent.Batch, [long.MaxValue, 0, 0]));

    private static Member[] Run(string secret)
    {
        var members = new Member[3];
        for (byte id = 1; id <= members.Length; id++)
            members[id - 1] = new(new(id), members);
        var (bytes, time) = (Encoding.ASCII.GetBytes(secret), 0);
        Advance();
        foreach (var member in members)
            member.Connect(
                1, secret, RequestFrames.Connect(), RequestFrames.Auth("digest", $"{secret}:{secret}"),
                RequestFrames.Create(1, $"/{secret}", secret, acl: static writer => RequestFrames.Acl(writer, (31, "auth", ""))),
                RequestFrames.Read(2, OpCode.GetData, $"/{secret}", watch: true), RequestFrames.SetData(3, $"/{secret}", secret),
                RequestFrames.Path(4, OpCode.Sync, $"/{secret}"), bytes);
        foreach (var member in members)
            member.Connect(2, secret, RequestFrames.Connect(session: BitConverter.ToInt64(bytes), password: bytes));
        Advance();
        foreach (var member in members)
            member.Dispose();
        return members;

        void Advance()
        {
            for (var end = time + 3000; time < end; time += 10)
                foreach (var member in members)
                    member.RunBatch(new(new(time * TimeSpan.TicksPerMillisecond), new(1_800_000_000_000 + time)));
        }
    }

    /// <summary>An observed server with perfect links, and a disk without files on which every request succeeds.</summary>
    private sealed class Member : IDisposable
    {
        private readonly Queue<(InputKind Kind, ulong Subject, byte[] Bytes)> _inputs = new();
        private readonly RedactedWriter _writer;
        private readonly MemberObserver _observer;
        private readonly Driver<Ports> _driver;

        public Member(ServerId id, Member[] all)
        {
            _observer = new(new(id), _writer = new(Copy, id));
            var settings = new Settings { Id = id, Ensemble = [new(new(1), "a:1:2"), new(new(2), "b:1:2"), new(new(3), "c:1:2")] };
            _driver = new(new(settings, new(), seed: id.Value, _observer), new(id, all, _observer));
            _observer.BeginFile(Server, continues: false);
            foreach (var other in settings.Ensemble.Where(other => other.Id != id))
                _inputs.Enqueue((InputKind.PeerConnected, other.Id.Value, []));
        }

        public Server Server => _driver.Server;

        public MemoryStream Copy { get; } = new();

        public string Text => new StreamReader(new GZipStream(new MemoryStream(Copy.ToArray()), CompressionMode.Decompress)).ReadToEnd();

        public void Connect(ulong connection, string address, params byte[][] frames)
        {
            _inputs.Enqueue((InputKind.ClientOpened, connection, RequestFrames.Origin(address)));
            foreach (var frame in frames)
                _inputs.Enqueue((InputKind.ClientFrame, connection, frame));
        }

        public void RunBatch(ClockReading now)
        {
            _inputs.Enqueue((InputKind.Tick, 0, []));
            while (_inputs.TryDequeue(out var next))
            {
                var input = new Input { Now = now, Kind = next.Kind, Subject = next.Subject, Bytes = next.Bytes };
                _observer.Receiving(in input);
                _driver.Deliver(in input);
            }
            _driver.EndBatch();
            _observer.EndBatch();
        }

        public void Dispose()
        {
            _observer.End(isSame: true);
            _writer.Dispose();
        }

        private readonly struct Ports(ServerId id, Member[] all, IPorts observer) : IPorts
        {
            public void Send(ServerId to, ReadOnlySpan<byte> frame)
            {
                observer.Send(to, frame);
                all[to.Value - 1]._inputs.Enqueue((InputKind.PeerFrame, id.Value, frame.ToArray()));
            }

            public void Reply(ConnectionId to, ReadOnlySpan<byte> frames) => observer.Reply(to, frames);

            public void HangUp(ConnectionId connection) => observer.HangUp(connection);

            public void Throttle(ConnectionId connection, bool hold) => observer.Throttle(connection, hold);

            public void Disk(in Effect request, ReadOnlySpan<byte> bytes)
            {
                observer.Disk(in request, bytes);
                all[id.Value - 1]._inputs.Enqueue((InputKind.DiskDone, request.Ticket.Value, []));
            }
        }
    }
}
