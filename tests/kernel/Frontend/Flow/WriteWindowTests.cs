using Quorate.Kernel;
using Quorate.Kernel.Frontend;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests the write window, which limits the bulk writes that a member has proposed but not yet applied. Three members saturate a simulated
/// log with group commit. Times are in milliseconds.
/// </summary>
public class WriteWindowTests
{
    private const int WriteBytes = 4000, LogWrites = 4000;

    private readonly Member[] _members = [new(), new(), new()];
    private readonly Queue<Write> _waiting = new();
    private readonly Queue<(Write Write, long At)> _committed = new();
    private long _now, _flushedAt;
    private int _flush = 1, _roundTrip = 1;
    private double _writesPerMillisecond = 2;

    private readonly record struct Write(Member Origin, long ProposedAt);

    private Instant Now => Instant.Origin + TimeSpan.FromMilliseconds(_now);

    [Theory]
    [InlineData(0.5, 1), InlineData(2, 1), InlineData(10, 1), InlineData(2, 3), InlineData(10, 3)]
    public void The_write_window_keeps_latency_near_100_ms_at_any_log_throughput(double speed, int writers)
    {
        _writesPerMillisecond = speed;
        Start();
        Run(30_000, writers);
        var (rate, latency) = Run(5000, writers);
        Assert.InRange(latency, 40, 200);
        Assert.InRange(rate / speed, 0.9, 1.1);
    }

    [Theory]
    [InlineData(1, 300, true), InlineData(500, 1, true), InlineData(100, 1, true)]
    [InlineData(1, 300, false), InlineData(500, 1, false), InlineData(100, 1, false), InlineData(1, 110, false)]
    public void With_high_network_or_disk_latency_the_write_window_grows_to_fill_the_log(int flush, int roundTrip, bool isFromStart)
    {
        _writesPerMillisecond = 1000;
        if (!isFromStart)
            Run(100, writers: 3);
        (_flush, _roundTrip) = (flush, roundTrip);
        if (isFromStart)
            Start();
        Run((isFromStart ? 8 : 40) * (flush + roundTrip), writers: 3);
        var (rate, latency) = Run(10_000, writers: 3);
        // By Little's law, rate × latency is the number of writes in flight, which should equal the log's capacity.
        Assert.InRange(rate * latency / LogWrites, 0.9, 1.1);
    }

    [Fact]
    public void The_queue_delay_returns_to_its_target_after_the_log_stalls_and_slows_down()
    {
        Start();
        Run(3000, writers: 3);
        _flushedAt += 6000;
        _writesPerMillisecond /= 4;
        Run(12_000, writers: 3);
        Assert.InRange(Run(5000, writers: 3).Latency, 40, 200);
    }

    [Fact]
    public void A_member_that_starts_writing_later_gets_a_fair_share_of_the_throughput()
    {
        Start();
        Run(5000, writers: 1);
        Run(20_000, writers: 3);
        Assert.InRange(_members[2].Writer.Requests.AppliedSequence, 8000ul, 20_000ul);
    }

    [Fact]
    public void Closing_a_connection_frees_its_share_of_the_write_window()
    {
        Run(1, writers: 1);
        Assert.False(_members[0].Window.HasRoom);
        _members[0].Writer.MarkGone();
        _members[0].Window.Advance(Now);
        Assert.True(_members[0].Window.HasRoom);
    }

    [Fact]
    public void A_queued_light_writer_overtakes_a_bulk_writer_while_the_write_window_is_full()
    {
        var world = new FrontWorld();
        var (bulk, light) = (world.Client(), world.Client());
        for (var xid = 1; !bulk.IsThrottled; xid++)
            bulk.Send(RequestFrames.SetData(xid, "/", new('x', WriteBytes)));
        Assert.True(world.Front.WaitingToPropose.HasBulk);
        world.MayPropose = false;
        light.Send(RequestFrames.Create(1, "/a"));

        world.MayPropose = true;
        world.Pump();
        world.Apply();
        Assert.Equal(["1 Ok"], light.TakeAll());
    }

    /// <summary>
    /// Sends one write from each member through the idle log, so that its write window learns the baseline latency. In a real server, a
    /// client's handshake provides this measurement.
    /// </summary>
    private void Start()
    {
        Array.ForEach(_members, Propose);
        Run(2000, writers: 0);
    }

    /// <summary>
    /// Simulates <paramref name="time"/> milliseconds, in which the first <paramref name="writers"/> members write as fast as their windows
    /// allow. Returns the applied writes per millisecond and their mean latency.
    /// </summary>
    private (double Rate, double Latency) Run(int time, int writers)
    {
        var latencies = new List<long>();
        for (var end = _now + time; _now < end; _now++)
        {
            while (_committed.TryPeek(out var next) && next.At <= _now)
                latencies.Add(Apply(_committed.Dequeue().Write));
            foreach (var member in _members)
                member.Window.Advance(Now);
            foreach (var member in _members[..writers])
                while (member.Window.HasRoom && _waiting.Count + _committed.Count < LogWrites)
                    Propose(member);
            Flush();
        }
        return ((double)latencies.Count / time, latencies.DefaultIfEmpty().Average());
    }

    private void Propose(Member member)
    {
        member.Writer.Requests.TakeSequence();
        member.Window.Proposed(member.Writer, WriteBytes, Now);
        _waiting.Enqueue(new(member, _now));
    }

    private void Flush()
    {
        if (_now < _flushedAt || _waiting.Count == 0)
            return;
        _flushedAt = _now + _flush + (long)(_waiting.Count / _writesPerMillisecond);
        while (_waiting.TryDequeue(out var write))
            _committed.Enqueue((write, _flushedAt + _roundTrip));
    }

    private long Apply(Write write)
    {
        ref var requests = ref write.Origin.Writer.Requests;
        requests.MarkApplied(requests.AppliedSequence + 1);
        foreach (var member in _members)
            member.Window.Applied(WriteBytes);
        return _now - write.ProposedAt;
    }

    private sealed class Member
    {
        public WriteWindow Window { get; } = new(new Limits().WriteWindowFloor, members: 3);

        public Connection Writer { get; } = BulkWriter();

        private static Connection BulkWriter()
        {
            var connection = new Connection(new(1), 0, [], default);
            connection.Establish(SessionId.None, row: 0, attachment: 0, timeoutMilliseconds: 0, password: 0);
            connection.Traffic.CountUnanswered(requests: 0, bytes: 1 << 20);
            return connection;
        }
    }
}
