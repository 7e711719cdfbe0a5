using System.Buffers.Binary;
using CsCheck;
using Quorate.Kernel;

namespace Quorate.Tests.Servers;

/// <summary>Drives the scheduler with host events in any order, and checks the inputs that it delivers to the server.</summary>
public sealed class ClientSchedulerTests
{
    private const int FrameBytes = 12, QueuedBytesMax = 100 * FrameBytes;

    private enum Step { Send, Batch, Reply, Congest, Drain, Hold, Release, Close, End }

    [Fact]
    public void Frames_are_delivered_in_order_and_completely_but_never_while_throttled_or_closed() =>
        Gen.Select(Gen.Int[0, 3], Gen.Frequency((4, Gen.Const(Step.Send)), (4, Gen.Const(Step.Batch)), (12, Gen.Enum<Step>())),
            Gen.Int[1, 80]).Array[0, 60].Sample(static steps =>
        {
            var host = new Host(4);
            foreach (var (number, step, frames) in steps)
                host.Do(host.Connections[number], step, frames);
            // Congested connections are not drained here: unread replies must not block the delivery of requests.
            foreach (var connection in host.Connections)
            {
                host.Do(connection, Step.Release);
                host.Do(connection, Step.Reply);
            }
            do
                host.Batch();
            while (host.Scheduler.HasWork);
            Assert.Equal(0, host.QueuedBytes);
            foreach (var connection in host.Connections)
            {
                Assert.False(connection.IsPaused);
                Assert.Equal(connection.HasEnded, connection.IsEndKnown);
                Assert.True(connection.MayLoseFrames || connection.Delivered == connection.Sent);
                Assert.True(connection.HasEnded || connection.IsClosing || connection.IsStallKnown == connection.IsCongested);
            }
        }, iter: 2000);

    [Theory]
    [InlineData(1 << 20, 5), InlineData(16 << 20, 9), InlineData(1 << 30, 32)]
    public void The_number_of_large_frames_per_turn_scales_with_the_client_memory_budget(long clientBytes, int frames)
    {
        var host = new Host(1, new() { ClientBytes = clientBytes });
        var writer = host.Connections[0];
        host.Send(writer, frames: 100, frameBytes: 2000);
        host.Batch();
        host.Do(writer, Step.Reply);
        host.Batch();
        Assert.Equal(frames, writer.InThisBatch);
        Assert.True(host.Scheduler.HasWork);
    }

    [Fact]
    public void Connections_skipped_by_a_full_batch_are_served_in_the_next()
    {
        var host = new Host(20);
        foreach (var connection in host.Connections)
        {
            host.Do(connection, Step.Send, 1000);
            host.Do(connection, Step.Reply);
        }
        host.Batch();
        host.Batch();
        Assert.Equal([.. Enumerable.Repeat(33, 16), 1, 1, 1, 1], host.Connections.Select(static connection => connection.Delivered));
        host.Batch();
        Assert.All(host.Connections, static connection => Assert.InRange(connection.Delivered, 33, 65));
        Assert.Equal([QueuedInputs.NewPass, QueuedInputs.SamePass, QueuedInputs.NewPass], host.Backlog);
    }

    [Fact]
    public void The_disconnect_of_a_throttled_connection_is_delivered_when_the_server_closes_it()
    {
        var host = new Host(1);
        foreach (var step in (Step[])[Step.Send, Step.Batch, Step.Reply, Step.Hold, Step.End, Step.Batch, Step.Close, Step.Batch])
            host.Do(host.Connections[0], step);
        Assert.True(host.Connections[0].IsEndKnown);
    }

    [Fact]
    public void The_disconnect_of_a_throttled_connection_with_unread_replies_is_delivered_immediately()
    {
        var host = new Host(1);
        foreach (var step in (Step[])[Step.Send, Step.Batch, Step.Congest, Step.Hold, Step.End, Step.Batch])
            host.Do(host.Connections[0], step);
        Assert.True(host.Connections[0].IsEndKnown);
    }

    [Fact]
    public void Reading_resumes_on_a_throttled_closing_connection_once_its_replies_are_drained()
    {
        var host = new Host(1);
        foreach (var step in (Step[])[Step.Send, Step.Batch, Step.Congest, Step.Hold, Step.Close, Step.Drain])
            host.Do(host.Connections[0], step);
        Assert.False(host.Connections[0].IsPaused);
    }

    [Fact]
    public void A_disconnect_during_the_handshake_is_delivered_even_while_the_connection_is_throttled()
    {
        var host = new Host(1);
        foreach (var step in (Step[])[Step.Send, Step.Batch, Step.Hold, Step.End, Step.Batch])
            host.Do(host.Connections[0], step);
        Assert.True(host.Connections[0].IsEndKnown);
    }

    [Theory]
    [InlineData(false, 0, 0), InlineData(true, 0, 0), InlineData(true, 1, 2)]
    public void A_ConnectRequest_is_dropped_if_the_client_disconnects_without_sending_a_request(
        bool isEndUnread, int requests, int delivered)
    {
        var host = new Host(1);
        var connection = host.Connections[0];
        var request = new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).ToFrame();
        (connection.Sent, connection.HasUnreadEnd) = (1, isEndUnread);
        host.Scheduler.Received(connection, InputKind.ClientFrame, request, request.Length);
        if (isEndUnread)
            host.Batch();
        if (requests > 0)
            host.Do(connection, Step.Send, requests);
        foreach (var step in (Step[])[Step.End, Step.Batch, Step.Batch])
            host.Do(connection, step);
        Assert.Equal((delivered, true), (connection.Delivered, connection.IsEndKnown));
    }

    [Theory]
    [InlineData(20), InlineData(5000), InlineData(100_000)]
    public void SetWatches_frames_are_dropped_with_the_ConnectRequest_of_a_client_that_already_disconnected(int bytes)
    {
        var host = new Host(1);
        var connection = host.Connections[0];
        connection.HasUnreadEnd = true;
        var request = new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).ToFrame();
        var watches = new JuteBytes().Int(-8).Int(101).Buffer(new byte[bytes]).ToFrame();
        foreach (var frame in (byte[][])[request, watches, watches])
        {
            host.Scheduler.Received(connection, InputKind.ClientFrame, frame, frame.Length);
            host.Batch();
            Assert.False(connection.IsPaused);
        }
        host.Do(connection, Step.End);
        host.Batch();
        Assert.Equal((0, true), (connection.Delivered, connection.IsEndKnown));
    }

    [Fact]
    public void ReportWhenHandled_notifies_the_host_only_after_all_queued_frames_are_delivered()
    {
        var host = new Host(1);
        var connection = host.Connections[0];
        host.Do(connection, Step.Send, 100);
        host.Scheduler.ReportWhenHandled(connection);
        foreach (var step in (Step[])[Step.Batch, Step.Batch, Step.Reply, Step.Batch, Step.Batch, Step.Batch, Step.Batch, Step.Batch])
            host.Do(connection, step);
        host.Scheduler.ReportWhenHandled(connection);
        Assert.Equal([100, 100], connection.DeliveredAtReports);
    }

    [Fact]
    public void A_SASL_packet_is_reported_as_handled_only_after_the_host_has_evaluated_its_token()
    {
        var host = new Host(1);
        var connection = host.Connections[0];
        foreach (var step in (Step[])[Step.Send, Step.Batch, Step.Reply])
            host.Do(connection, step);
        var packet = new JuteBytes().Int(1).Int(102).Text("token").ToFrame();
        host.Scheduler.Received(connection, InputKind.ClientFrame, packet, packet.Length);
        host.Scheduler.ReportWhenHandled(connection);
        host.Batch();
        Assert.Empty(connection.DeliveredAtReports);
        host.Scheduler.SaslEvaluated(connection, []);
        Assert.Single(connection.DeliveredAtReports);
    }

    [Fact]
    public void The_ConnectRequest_of_a_disconnected_client_is_reported_as_handled_before_the_EOF_is_read()
    {
        var host = new Host(1);
        var connection = host.Connections[0];
        connection.HasUnreadEnd = true;
        var request = new JuteBytes().Int(0).Long(0).Int(40_000).Long(0).Buffer(new byte[16]).ToFrame();
        host.Scheduler.Received(connection, InputKind.ClientFrame, request, request.Length);
        host.Batch();
        host.Scheduler.ReportWhenHandled(connection);
        host.Batch();
        Assert.Equal([0], connection.DeliveredAtReports);
    }

    private sealed class Connection(Host host, int number) : ScheduledConnection(new((ulong)number + 1))
    {
        public int Sent, Delivered, InThisBatch;
        public bool IsPaused, IsThrottledByServer, IsAnswered, HasUnread, IsClosedByServer, HasEnded, MayLoseFrames, IsEndKnown;
        public bool IsStallKnown, HasUnreadEnd;

        public List<int> DeliveredAtReports { get; } = [];

        public override bool IsCongested => HasUnread;

        public override bool IsClosing => IsClosedByServer;

        public override bool IsOutputOver => false;

        internal override bool IsEndOnItsWay() => HasUnreadEnd;

        public override void Pause(bool pause) => IsPaused = pause;

        public override void Release(byte[] buffer) => host.QueuedBytes -= buffer.Length;
    }

    private readonly struct Ports(Host host) : IClientPorts
    {
        public void Deliver(ScheduledConnection? connection, in Input input)
        {
            if (connection is not Connection to)
            {
                host.Backlog.Add((QueuedInputs)input.Subject);
                return;
            }
            Assert.False(to.IsEndKnown);
            to.IsEndKnown = input.Kind == InputKind.ClientClosed;
            if (input.Kind is InputKind.ClientStalled or InputKind.ClientDrained)
                to.IsStallKnown = input.Kind == InputKind.ClientStalled;
            if (input.Kind != InputKind.ClientFrame)
                return;
            Assert.False(to.IsThrottledByServer || to.IsClosedByServer);
            Assert.True(to.Delivered == 0 || to.IsAnswered || to.HasEnded);
            Assert.Equal(to.Delivered++, BinaryPrimitives.ReadInt32BigEndian(input.Bytes));
            Assert.InRange(++to.InThisBatch, 1, 32);
        }

        public bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame) => true;

        public void Handled(ScheduledConnection connection)
        {
            var handled = (Connection)connection;
            handled.DeliveredAtReports.Add(handled.Delivered);
        }
    }

    private sealed class Host
    {
        public Host(int connections, Limits? limits = null)
        {
            Scheduler = new(new(), (limits ?? new()) with { QueuedRequestBytes = QueuedBytesMax }, new(this));
            Connections = [.. Enumerable.Range(0, connections).Select(number => new Connection(this, number))];
        }

        public ClientScheduler<Ports> Scheduler { get; }

        public Connection[] Connections { get; }

        public List<QueuedInputs> Backlog { get; } = [];

        public int QueuedBytes { get; set; }

        public void Do(Connection connection, Step step, int frames = 1)
        {
            switch (step)
            {
                case Step.Send when !connection.HasEnded:
                    Send(connection, frames);
                    break;
                case Step.Batch:
                    Batch();
                    break;
                case Step.Reply or Step.Congest:
                    connection.IsAnswered = true;
                    connection.HasUnread |= step == Step.Congest;
                    Scheduler.Replied(connection);
                    break;
                case Step.Drain when connection.HasUnread:
                    connection.HasUnread = false;
                    Scheduler.Drained(connection);
                    break;
                case Step.Hold or Step.Release:
                    Scheduler.Throttle(connection, connection.IsThrottledByServer = step == Step.Hold);
                    Assert.True(connection.IsPaused || !connection.IsThrottledByServer);
                    break;
                case Step.Close:
                    connection.IsClosedByServer = true;
                    Scheduler.ClosedByServer(connection);
                    break;
                case Step.End when !connection.HasEnded:
                    connection.HasEnded = true;
                    Scheduler.Received(connection, InputKind.ClientClosed, null, 0);
                    break;
            }
            connection.MayLoseFrames |= connection.IsClosedByServer || (connection.HasEnded && connection.HasUnread);
        }

        public void Batch()
        {
            foreach (var connection in Connections)
                connection.InThisBatch = 0;
            Scheduler.BeginBatch(default);
            Scheduler.Serve(taken: 0, queued: 0);
        }

        /// <summary>Sends frames whose xids count up.</summary>
        public void Send(Connection connection, int frames, int frameBytes = FrameBytes)
        {
            var buffer = new byte[frames * frameBytes];
            for (var at = 0; at < buffer.Length; at += frameBytes)
            {
                BinaryPrimitives.WriteInt32BigEndian(buffer.AsSpan(at), frameBytes - sizeof(int));
                BinaryPrimitives.WriteInt32BigEndian(buffer.AsSpan(at + sizeof(int)), connection.Sent++);
            }
            QueuedBytes += buffer.Length;
            Scheduler.Received(connection, InputKind.ClientFrame, buffer, buffer.Length);
            Assert.True(connection.IsPaused || connection.IsClosedByServer || QueuedBytes <= QueuedBytesMax);
        }
    }
}
