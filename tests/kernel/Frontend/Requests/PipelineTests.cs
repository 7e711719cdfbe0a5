using CsCheck;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

public class PipelineTests
{
    private readonly FrontWorld _world = new();

    [Fact]
    public void A_read_sees_earlier_writes_and_no_later_ones()
    {
        var client = _world.Client();
        client.Send(
            RequestFrames.Create(1, "/a", "0"), RequestFrames.Read(2, OpCode.GetData, "/a"), RequestFrames.SetData(3, "/a", "1"),
            RequestFrames.Read(4, OpCode.GetData, "/a"),
            RequestFrames.Delete(5, "/a"), RequestFrames.Read(6, OpCode.Exists, "/a"));
        _world.Settle();

        Assert.Equal((1, ErrorCode.Ok), (client.Take() is var create ? create.Xid : 0, create.Error));
        Assert.Equal("0", client.Take().Text);
        Assert.Equal(3, client.Take().Xid);
        Assert.Equal("1", client.Take().Text);
        Assert.Equal(5, client.Take().Xid);
        Assert.Equal(ErrorCode.NoNode, client.Take().Error);
    }

    [Fact]
    public void A_write_is_not_applied_while_a_read_before_it_is_unanswered()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Read(1, OpCode.Exists, "/a", watch: true), RequestFrames.Create(2, "/a"));
        Assert.Equal(1, _world.Pending);
        Assert.False(_world.ApplyOne());
        _world.AnswerReads();
        Assert.True(_world.ApplyOne());
        Assert.Equal(["1 NoNode", "NodeCreated /a", "2 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_read_of_one_session_does_not_delay_writes_of_another()
    {
        var (reader, writer) = (_world.Client(), _world.Client());
        reader.Send(RequestFrames.Read(1, OpCode.Exists, "/a"));
        writer.Send(RequestFrames.Create(1, "/a"));
        Assert.True(_world.ApplyOne());
        _world.AnswerReads();
        Assert.Equal(["1 Ok"], reader.TakeAll());
    }

    [Fact]
    public void A_read_waits_until_the_preceding_write_of_its_connection_is_applied()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Read(2, OpCode.Exists, "/a"));
        Assert.Equal(0, _world.Front.Pipeline.ReadyReads);
        _world.Apply();
        Assert.Equal(1, _world.Front.Pipeline.ReadyReads);
    }

    [Fact]
    public void A_write_is_not_proposed_until_the_preceding_sync_is_answered()
    {
        var client = _world.Client();
        client.Send(
            RequestFrames.Path(1, OpCode.Sync, "/x"), RequestFrames.Create(2, "/a"), RequestFrames.Create(3, "/b"),
            RequestFrames.Path(4, OpCode.Sync, "/y"), RequestFrames.Create(5, "/c"));
        Assert.Equal(0, _world.Pending);
        _world.ConfirmRounds();
        Assert.Equal(["1 Ok"], client.TakeAll());
        Assert.Equal(2, _world.Pending);
        _world.ApplyOne();
        _world.ApplyOne();
        Assert.Equal(["2 Ok", "3 Ok", "4 Ok"], client.TakeAll());
        Assert.Equal(1, _world.Pending);
    }

    [Fact]
    public void A_sync_waits_for_the_reads_before_it_and_echoes_its_path()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Read(1, OpCode.Exists, "/"), RequestFrames.Path(2, OpCode.Sync, "no slash \U0001f600"));
        _world.ConfirmRounds();
        Assert.False(client.HasReceived);
        _world.AnswerReads();
        Assert.Equal(1, client.Take().Xid);
        var sync = client.Take();
        Assert.Equal((2, ErrorCode.Ok), (sync.Xid, sync.Error));
        Assert.Equal([.. "no slash "u8, 0xED, 0xA0, 0xBD, 0xED, 0xB8, 0x80], sync.Body[4..]);
    }

    [Fact]
    public void Requests_after_a_ping_are_executed_after_its_pong()
    {
        var (reader, writer) = (_world.Client(), _world.Client());
        reader.Send(RequestFrames.Ping, RequestFrames.Read(1, OpCode.Exists, "/"));
        writer.Send(RequestFrames.Ping, RequestFrames.Create(1, "/a"), RequestFrames.Ping, RequestFrames.Close(2));
        _world.AnswerReads();
        Assert.Equal((false, 0), (reader.HasReceived, _world.Pending));
        _world.Settle();
        Assert.Equal(["-2 Ok", "1 Ok"], reader.TakeAll());
        Assert.Equal(["-2 Ok", "-2 Ok", "1 Ok", "2 Ok"], writer.TakeAll());
    }

    [Fact]
    public void Requests_after_a_ping_do_not_wait_for_the_pong_if_the_client_negotiated_confirmed_pongs()
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(version: ProtocolVersion.ConfirmedPongs));
        _world.Settle();
        client.TakeRaw();
        client.Send(RequestFrames.Ping, RequestFrames.Create(1, "/a"), RequestFrames.Read(2, OpCode.Exists, "/a"));
        _world.Apply();
        _world.AnswerReads();
        Assert.Equal(["1 Ok", "2 Ok"], client.TakeAll());
    }

    [Fact]
    public void Pongs_neither_delay_earlier_requests_nor_wait_for_them()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Ping, RequestFrames.Read(2, OpCode.Exists, "/a"), RequestFrames.Ping);
        _world.ConfirmRounds();
        Assert.Equal(["-2 Ok", "-2 Ok"], client.TakeAll());
        client.Send(RequestFrames.Ping);
        _world.Apply();
        _world.AnswerReads();
        Assert.Equal(["1 Ok", "2 Ok"], client.TakeAll());
        _world.ConfirmRounds();
        Assert.Equal(["-2 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_pong_waits_for_a_confirmation_round_that_began_after_its_ping()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Ping);
        Assert.False(client.HasReceived);
        _world.ConfirmRounds();
        Assert.Equal(["-2 Ok"], client.TakeAll());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10)]
    [InlineData(23)]
    [InlineData(108)]
    [InlineData(-1)]
    [InlineData(-10)]
    public void An_unknown_opcode_is_rejected_after_earlier_replies_and_closes_the_connection(int op)
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Request(2, (OpCode)op, _ => { }), RequestFrames.Create(3, "/b"));
        _world.Settle();
        Assert.Equal(ErrorCode.Ok, client.Take().Error);
        var refusal = client.Take();
        Assert.Equal((2, -1L, ErrorCode.Unimplemented, 0), (refusal.Xid, refusal.Zxid, refusal.Error, refusal.Body.Length));
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
        Assert.NotEqual(Sessions.None, _world.Machine.Sessions.Find(new(client.Session)));
    }

    [Theory]
    [InlineData(OpCode.Exists)]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.GetAcl)]
    [InlineData(OpCode.GetChildren)]
    [InlineData(OpCode.GetChildren2)]
    [InlineData(OpCode.Sync)]
    [InlineData(OpCode.AddWatch)]
    [InlineData(OpCode.RemoveWatches)]
    [InlineData(OpCode.CheckWatches)]
    [InlineData(OpCode.GetEphemerals)]
    [InlineData(OpCode.GetAllChildrenNumber)]
    [InlineData(OpCode.MultiRead)]
    [InlineData(OpCode.SetWatches)]
    [InlineData(OpCode.SetWatches2)]
    [InlineData(OpCode.Reconfig)]
    public void A_truncated_read_request_is_rejected_without_consuming_a_zxid(OpCode op)
    {
        var client = _world.Client();
        var zxid = _world.Machine.Zxid;
        var reply = client.Call(RequestFrames.Request(1, op, w => w.Byte(0)));
        Assert.Equal((ErrorCode.MarshallingError, zxid.Value), (reply.Error, reply.Zxid));
        Assert.False(client.IsClosedByServer);
    }

    [Theory]
    [InlineData(OpCode.Create)]
    [InlineData(OpCode.Delete)]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.SetAcl)]
    [InlineData(OpCode.Create2)]
    [InlineData(OpCode.CreateContainer)]
    [InlineData(OpCode.CreateTtl)]
    [InlineData(OpCode.DeleteContainer)]
    [InlineData(OpCode.Multi, 1)]
    public void A_truncated_write_consumes_a_zxid_only_if_it_is_a_multi(OpCode op, int taken = 0)
    {
        var client = _world.Client();
        var zxid = _world.Machine.Zxid;
        var reply = client.Call(RequestFrames.Request(1, op, w => w.Byte(0)));
        Assert.Equal((ErrorCode.MarshallingError, zxid.Value + taken), (reply.Error, reply.Zxid));
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Create(2, "/a")).Error);
    }

    [Theory]
    [InlineData(false, ErrorCode.ReconfigDisabled, 0)]
    [InlineData(true, ErrorCode.Unimplemented, 1)]
    public void A_rejected_reconfig_consumes_a_zxid_only_if_reconfig_is_enabled(bool enabled, ErrorCode error, int zxids)
    {
        var world = new FrontWorld(new() { ReconfigEnabled = enabled });
        var client = world.Client();
        var zxid = world.Machine.Zxid;
        var reply = client.Call(RequestFrames.Request(1, OpCode.Reconfig, w =>
        {
            w.Null();
            RequestFrames.Text(w, "2");
            w.Null();
            w.Long(-1);
        }));
        Assert.Equal((error, zxid.Value + zxids), (reply.Error, reply.Zxid));
    }

    [Fact]
    public void A_frame_too_short_for_a_header_closes_the_connection()
    {
        var client = _world.Client();
        client.Send([0, 0, 0, 1, 0]);
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
    }

    [Fact]
    public void Closing_a_session_replies_closes_the_connection_and_drops_later_requests()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Close(2), RequestFrames.Create(3, "/b"));
        _world.Settle();
        Assert.Equal(["1 Ok", "2 Ok"], client.TakeAll());
        Assert.True(client.IsClosedByServer);
        Assert.Equal(-1, _world.Machine.Tree.Find("/b"u8));
        Assert.Equal(0, _world.Machine.Sessions.Count);
    }

    [Fact]
    public void A_connection_at_its_request_limit_is_throttled_until_half_are_answered()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 4 });
        var client = world.Client();
        for (var xid = 1; xid <= 4; xid++)
        {
            Assert.False(client.IsThrottled);
            client.Send(RequestFrames.Create(xid, "/n" + xid));
        }
        Assert.True(client.IsThrottled);
        client.Send(RequestFrames.Create(5, "/n5"));   // a request that the host had already read before throttling began
        world.ApplyOne();
        world.ApplyOne();
        Assert.True(client.IsThrottled);
        world.ApplyOne();
        Assert.False(client.IsThrottled);
        world.Settle();
        Assert.Equal(["1 Ok", "2 Ok", "3 Ok", "4 Ok", "5 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_connection_at_its_request_byte_limit_is_throttled()
    {
        var world = new FrontWorld(limits: new() { FrameBytes = 1024, RequestBytesPerConnection = 2048 });
        var client = world.Client();
        client.Send(RequestFrames.Create(1, "/a", new('x', 900)), RequestFrames.Create(2, "/b", new('x', 900)));
        Assert.False(client.IsThrottled);
        client.Send(RequestFrames.Create(3, "/c", new('x', 900)));
        Assert.True(client.IsThrottled);
        world.Settle();
        Assert.False(client.IsThrottled);
    }

    [Fact]
    public void Active_connections_are_throttled_at_the_global_request_limit()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 4, RequestsOutstanding = 4 });
        var (a, b, c) = (world.Client(), world.Client(), world.Client());
        a.Send(RequestFrames.Create(1, "/a1"), RequestFrames.Create(2, "/a2"));
        b.Send(RequestFrames.Create(1, "/b1"), RequestFrames.Create(2, "/b2"));
        Assert.False(a.IsThrottled);
        Assert.True(b.IsThrottled);
        c.Send(RequestFrames.Ping);
        Assert.True(c.IsThrottled);
        world.ApplyOne();
        world.ApplyOne();
        world.Pump();
        Assert.True(b.IsThrottled && c.IsThrottled);
        world.ApplyOne();
        world.Pump();
        Assert.False(b.IsThrottled || c.IsThrottled);
    }

    [Fact]
    public void Throttled_connections_resume_when_the_busy_connection_closes()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 4, RequestsOutstanding = 4 });
        var (busy, idle) = (world.Client(), world.Client());
        busy.Send(RequestFrames.Create(1, "/a"), RequestFrames.Create(2, "/b"), RequestFrames.Create(3, "/c"));
        idle.Send(RequestFrames.Ping);
        Assert.True(idle.IsThrottled);
        world.Close(busy);
        world.Pump();
        Assert.False(idle.IsThrottled);
    }

    [Fact]
    public void While_the_log_is_full_writes_wait_in_order_and_only_heavy_writers_are_throttled()
    {
        var (a, b) = (_world.Client(), _world.Client());
        _world.MayPropose = false;
        var large = RequestFrames.Create(3, "/a/b", new string('x', 4096));
        a.Send(RequestFrames.Create(1, "/a"), RequestFrames.Read(2, OpCode.Exists, "/a"), large);
        b.Send(RequestFrames.Read(1, OpCode.Exists, "/"), RequestFrames.Create(2, "/b"));
        Assert.Equal((true, false), (a.IsThrottled, b.IsThrottled));
        _world.AnswerReads();
        Assert.Equal(["1 Ok"], b.TakeAll());
        _world.Pump();
        Assert.Equal(0, _world.Pending);

        _world.MayPropose = true;
        _world.Pump();
        Assert.Equal(3, _world.Pending);
        Assert.False(a.IsThrottled || b.IsThrottled);
        _world.Settle();
        Assert.Equal(["1 Ok", "2 Ok", "3 Ok"], a.TakeAll());
        Assert.Equal(["2 Ok"], b.TakeAll());
    }

    [Fact]
    public void A_new_session_waits_while_the_log_is_full()
    {
        _world.MayPropose = false;
        var client = _world.Open();
        client.Send(RequestFrames.Connect());
        Assert.Equal(0, _world.Pending);
        _world.MayPropose = true;
        _world.Settle();
        client.TakeGrant();
        Assert.NotEqual(0, client.Session);
    }

    [Fact]
    public void The_server_keeps_the_session_of_a_throttled_connection_alive_for_a_limited_time()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 1 });
        var client = world.Client(timeout: 4000);
        client.Send(RequestFrames.Create(1, "/a"));
        Assert.True(client.IsThrottled);
        for (var waited = 0; waited < 38_000; waited += 1000)
        {
            world.Wait(1000);
            Assert.False(world.Front.Expiry.TryTake(world.Now, out _, out var silence) && silence == TimeSpan.Zero);
        }
        for (var waited = 0; waited < 8000; waited += 1000)
            world.Wait(1000);
        Assert.True(world.Front.Expiry.TryTake(world.Now, out var expired, out _));
        Assert.Equal(client.Session, expired.Value);
    }

    [Fact]
    public void A_session_that_the_leader_has_decided_to_expire_gets_no_pong()
    {
        var client = _world.Client();
        _world.Wait(9000);
        Assert.True(_world.Front.Expiry.TryTake(_world.Now, out var session, out _));
        client.Send(RequestFrames.Ping, RequestFrames.Path(1, OpCode.Sync, "/"));
        _world.ConfirmRounds();
        Assert.False(client.HasReceived);
        _world.Log(new() { Kind = CommandKind.ExpireSession, Session = session });
        _world.Settle();
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
    }

    [Fact]
    public void Closing_all_connections_forgets_their_waiting_requests()
    {
        var (a, b, c) = (_world.Client(), _world.Client(), _world.Open());
        a.Send(RequestFrames.Create(1, "/a"), RequestFrames.Read(2, OpCode.Exists, "/a"));
        b.Send(RequestFrames.Read(1, OpCode.Exists, "/", watch: true), RequestFrames.Ping, RequestFrames.Path(2, OpCode.Sync, "/"));
        c.Send(RequestFrames.Connect());
        _world.CloseAll();
        Assert.True(a.IsClosedByServer && b.IsClosedByServer && c.IsClosedByServer);
        var front = _world.Front;
        Assert.Equal((0, 0, 0, 0), (front.Pipeline.ReadyReads, front.Connections.Count, front.Connections.Unanswered, front.Watches.Count));
        _world.Settle();
        Assert.False(a.HasReceived || b.HasReceived || c.HasReceived);
        Assert.NotEqual(0, _world.Client().Session);
    }

    [Fact]
    public void Closing_a_connection_discards_its_pending_requests_but_keeps_its_session()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Read(2, OpCode.GetData, "/a", watch: true), RequestFrames.Ping,
            RequestFrames.Path(3, OpCode.Sync, "/a"));
        _world.Apply();
        _world.Close(client);
        _world.Settle();
        Assert.Equal(["1 Ok"], client.TakeAll());
        Assert.Equal((0, 0, 0), (_world.Front.Connections.Count, _world.Front.Connections.Unanswered, _world.Front.Watches.Count));
        Assert.Equal(1, _world.Machine.Sessions.Count);
    }

    /// <summary>The client and server actions that the property test interleaves at random.</summary>
    private enum Move { Set, Get, Sync, Ping, Unrelated, ApplyOne, Answer, Confirm, ToggleLog, Stall, Drain }

    [Fact]
    public void In_any_interleaving_replies_stay_in_order_and_reads_see_exactly_the_earlier_writes() => Gen.Select(
        Gen.Enum<Move>(), Gen.Int[0, 2]).Array[1, 120].Sample(moves =>
        {
            var world = new FrontWorld(limits: new() { RequestsPerConnection = 9, AnswerBytesPerBatch = 200, ReadWindowMax = 4 });
            var clients = Enumerable.Range(0, 3).Select(i => new Pipelined(world, i)).ToArray();
            world.Settle();
            foreach (var (move, who) in moves)
                Play(world, clients[who], move);
            world.MayPropose = true;
            foreach (var client in clients)
                client.Drain();
            world.Settle();
            foreach (var client in clients)
                client.Check();
        }, iter: 800);

    private static void Play(FrontWorld world, Pipelined client, Move move)
    {
        switch (move)
        {
            case Move.ApplyOne: world.ApplyOne(); break;
            case Move.Answer: world.AnswerReads(); break;
            case Move.Confirm: world.ConfirmRounds(); break;
            case Move.ToggleLog:
                world.MayPropose = !world.MayPropose;
                world.Pump();
                break;
            case Move.Stall: client.Stall(); break;
            case Move.Drain: client.Drain(); break;
            default: client.Send(move); break;
        }
    }

    /// <summary>
    /// A client that is the only writer of its znode, so it can predict the result of each read at the time it sends the read.
    /// </summary>
    private sealed class Pipelined
    {
        private readonly FrontWorld _world;
        private readonly TestClient _client;
        private readonly string _path;
        private readonly List<(Move Move, string Expected, int PingsBefore)> _asked = [];
        private int _pings, _value;

        public Pipelined(FrontWorld world, int number)
        {
            _world = world;
            _path = "/" + number;
            _client = world.Client();
            _client.Call(RequestFrames.Create(1000, _path, "0"));
        }

        public void Send(Move move)
        {
            var xid = _asked.Count;
            if (move == Move.Ping)
                _pings++;
            else
                _asked.Add((move, move == Move.Set ? (++_value).ToString() : _value.ToString(), _pings));
            _client.Send(move switch
            {
                Move.Set => RequestFrames.SetData(xid, _path, _value.ToString()),
                Move.Get => RequestFrames.Read(xid, OpCode.GetData, _path),
                Move.Sync => RequestFrames.Path(xid, OpCode.Sync, _path),
                Move.Ping => RequestFrames.Ping,
                _ => RequestFrames.Read(xid, OpCode.Exists, "/none"),
            });
        }

        public void Stall() => _world.Front.Stalled(_client.Id);

        public void Drain() => _world.Drained(_client);

        public void Check()
        {
            Assert.False(_client.IsThrottled);
            var zxid = 0L;
            var next = 0;
            var pongs = 0;
            while (_client.HasReceived)
            {
                var heard = _client.Take();
                Assert.True(heard.Zxid >= zxid);
                zxid = heard.Zxid;
                if (heard.Xid == -2)
                {
                    pongs++;
                    continue;
                }
                Assert.Equal(next, heard.Xid);
                Assert.True(pongs >= _asked[next].PingsBefore);
                if (_asked[next].Move == Move.Get)
                    Assert.Equal(_asked[next].Expected, heard.Text);
                next++;
            }
            Assert.Equal((_asked.Count, _pings), (next, pongs));
        }
    }
}
