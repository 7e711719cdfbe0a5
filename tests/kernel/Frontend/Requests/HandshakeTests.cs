using Quorate.Kernel;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

public class HandshakeTests
{
    private readonly FrontWorld _world = new();

    [Theory]
    [InlineData(true, 37)]
    [InlineData(null, 36)]
    public void The_connect_response_has_the_read_only_flag_only_if_the_request_had_it(bool? readOnly, int length)
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(readOnly: readOnly));
        Assert.False(client.HasReceived);
        _world.Settle();
        Assert.Equal(length, client.TakeRaw().Length);
    }

    [Theory]
    [InlineData(0, 4000)]
    [InlineData(-7, 4000)]
    [InlineData(4001, 4001)]
    [InlineData(int.MaxValue, 40_000)]
    public void The_requested_session_timeout_is_clamped_to_the_configured_range(int asked, int granted)
    {
        Assert.Equal(granted, _world.Client(asked).Timeout);
    }

    [Fact]
    public void Creating_a_session_consumes_a_zxid_but_reconnecting_does_not()
    {
        var zxid = _world.Machine.Zxid.Value;
        var first = _world.Client();
        Assert.Equal(zxid + 1, _world.Machine.Zxid.Value);
        var second = Reattach(first);
        Assert.Equal(zxid + 1, _world.Machine.Zxid.Value);
        Assert.Equal(first.Session, second.Session);
        Assert.Equal(first.Password, second.Password);
    }

    [Fact]
    public void A_truncated_connect_request_closes_the_connection_without_a_reply()
    {
        var whole = RequestFrames.Connect(readOnly: null);
        for (var length = 0; length < whole.Length; length++)
        {
            var client = _world.Open();
            client.Send(whole[..length]);
            Assert.True(client.IsClosedByServer);
            Assert.False(client.HasReceived);
        }
        Assert.Equal(0, _world.Pending);
    }

    [Fact]
    public void A_client_with_a_newer_zxid_is_refused_without_a_reply_or_a_session()
    {
        var (ahead, equal) = (_world.Open(), _world.Open());
        ahead.Send(RequestFrames.Connect(lastZxid: _world.Machine.Zxid.Value + 1));
        Assert.True(ahead.IsClosedByServer);
        Assert.Equal(0, _world.Pending);
        equal.Send(RequestFrames.Connect(lastZxid: _world.Machine.Zxid.Value));
        Assert.False(equal.IsClosedByServer);
        Assert.Equal(1, _world.Pending);
    }

    [Fact]
    public void Frames_pipelined_after_the_connect_request_are_served_once_the_session_is_open()
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(), RequestFrames.Create(1, "/a"), RequestFrames.Auth("digest", "bob:pw"),
            RequestFrames.Read(2, OpCode.Exists, "/a"), RequestFrames.Ping);
        Assert.False(client.HasReceived);
        _world.Settle();
        client.TakeGrant();
        Assert.Equal(["-4 Ok", "1 Ok", "-2 Ok", "2 Ok"], client.TakeAll().OrderBy(reply => reply == "2 Ok"));
        Assert.Equal(0, _world.Front.Connections.Unanswered);
    }

    [Fact]
    public void Frames_after_closeSession_are_dropped_even_if_they_arrived_before_the_session_was_open()
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(), RequestFrames.Close(1), RequestFrames.Auth("digest", "bob:pw"), RequestFrames.Create(2, "/a"));
        _world.Settle();
        client.TakeGrant();
        Assert.Equal(["1 Ok"], client.TakeAll());
        Assert.DoesNotContain(CommandKind.Write, _world.Proposed);
    }

    [Fact]
    public void A_connection_that_pipelines_too_many_frames_after_its_connect_request_is_throttled()
    {
        var world = new FrontWorld(limits: new() { RequestsPerConnection = 3 });
        var client = world.Open();
        client.Send(RequestFrames.Connect(), RequestFrames.Create(1, "/a"), RequestFrames.Create(2, "/b"), RequestFrames.Create(3, "/c"));
        Assert.True(client.IsThrottled);
        world.Settle();
        Assert.False(client.IsThrottled);
        client.TakeGrant();
        Assert.Equal(["1 Ok", "2 Ok", "3 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_reattach_closes_the_old_connection_and_inherits_neither_watches_nor_identities()
    {
        var old = _world.Client();
        old.Call(RequestFrames.Read(1, OpCode.Exists, "/a", watch: true));
        old.Call(RequestFrames.Auth("digest", "bob:pw"));
        var client = Reattach(old);
        Assert.True(old.IsClosedByServer);
        Assert.Equal(0, _world.Front.Watches.Count);
        Assert.Equal(1, Identities(client.Call(RequestFrames.Request(1, OpCode.WhoAmI, _ => { }))));
    }

    [Fact]
    public void After_a_reconnect_in_flight_writes_are_applied_and_new_writes_are_not_mistaken_for_duplicates()
    {
        var old = _world.Client();
        old.Send(RequestFrames.Create(1, "/a"), RequestFrames.Create(2, "/b"));
        var client = Reattach(old);
        Assert.False(old.HasReceived);
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(1, OpCode.Exists, "/b")).Error);
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Create(2, "/c")).Error);
    }

    [Theory]
    [InlineData(16)]
    [InlineData(0)]
    [InlineData(15)]
    [InlineData(17)]
    public void A_wrong_password_is_refused_and_does_not_affect_the_open_connection(int length)
    {
        var old = _world.Client();
        var attacker = _world.Open();
        attacker.Send(RequestFrames.Connect(old.Session, new byte[length]));
        _world.Settle();
        Refused(attacker);
        Assert.False(old.IsClosedByServer);
        Assert.Equal(ErrorCode.Ok, old.Call(RequestFrames.Create(1, "/a")).Error);
        Assert.Equal(old.Session, Reattach(old).Session);
    }

    [Fact]
    public void An_unknown_session_is_refused()
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(session: 77));
        _world.Settle();
        Refused(client);
    }

    [Fact]
    public void A_reattach_renegotiates_the_timeout()
    {
        var client = Reattach(_world.Client(8000), timeout: 5000);
        Assert.Equal(5000, client.Timeout);
        Assert.Equal(5000, _world.Machine.Sessions[_world.Machine.Sessions.Find(new(client.Session))].TimeoutMilliseconds);
    }

    [Fact]
    public void Of_two_concurrent_reconnects_to_a_session_the_one_applied_last_wins()
    {
        var first = _world.Client();
        var (a, b) = (_world.Open(), _world.Open());
        a.Send(RequestFrames.Connect(first.Session, first.Password));
        b.Send(RequestFrames.Connect(first.Session, first.Password));
        _world.Settle();
        a.TakeGrant();
        b.TakeGrant();
        Assert.True(a.IsClosedByServer);
        Assert.Equal(ErrorCode.Ok, b.Call(RequestFrames.Create(1, "/a")).Error);
    }

    [Fact]
    public void A_connection_is_closed_when_its_session_moves_to_another_member()
    {
        var client = _world.Client();
        var body = new byte[20];
        client.Password.CopyTo(body, 0);
        body[16] = 100;
        _world.Log(new()
        {
            Kind = CommandKind.Attach,
            Origin = new(2),
            Session = new(client.Session),
            Sequence = 1,
            Incarnation = new(9, 1),
            Body = body,
        });
        _world.Settle();
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
        Assert.NotEqual(Sessions.None, _world.Machine.Sessions.Find(new(client.Session)));
    }

    [Fact]
    public void A_session_is_still_created_if_its_client_disconnects_during_the_handshake()
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect());
        _world.Close(client);
        _world.Settle();
        Assert.False(client.HasReceived);
        Assert.Equal(1, _world.Machine.Sessions.Count);
        Assert.NotEqual(0, _world.Client().Session);
    }

    [Fact]
    public void A_session_beyond_the_limit_is_refused()
    {
        var world = new FrontWorld(limits: new() { Sessions = 1 });
        world.Client();
        var client = world.Open();
        client.Send(RequestFrames.Connect());
        world.Settle();
        Refused(client);
        Assert.Equal(1, world.Front.Statistics.ConnectionsRejected);
    }

    [Fact]
    public void HandshakeTimeout_closes_only_connections_that_have_not_sent_a_connect_request()
    {
        var (silent, speaking) = (_world.Open(), _world.Client());
        Assert.Equal(_world.Now.Instant + _world.Settings.HandshakeTimeout, _world.Front.NextDeadline);
        _world.Wait(9_999);
        Assert.False(silent.IsClosedByServer);
        _world.Wait(1);
        Assert.True(silent.IsClosedByServer);
        Assert.False(speaking.IsClosedByServer);
        Assert.Equal(1, _world.Front.Connections.Count);
    }

    [Fact]
    public void A_connection_beyond_the_limit_is_closed_at_once()
    {
        var world = new FrontWorld(limits: new() { Connections = 1 });
        var (first, second) = (world.Open(), world.Open());
        Assert.True(second.IsClosedByServer);
        second.Send(RequestFrames.Connect());
        Assert.Equal(0, world.Pending);
        world.Close(second);
        world.Close(first);
        Assert.False(world.Open().IsClosedByServer);
    }

    [Fact]
    public void A_shorter_session_timeout_takes_effect_with_the_first_request_after_the_connect_response()
    {
        var first = _world.Client(20_000);
        var second = _world.Open();
        second.Send(RequestFrames.Connect(first.Session, first.Password, timeout: 4000), RequestFrames.Ping);
        _world.Settle();
        second.TakeGrant();
        Assert.Equal(_world.Now.Instant + TimeSpan.FromSeconds(20), Deadline(second));
        second.Send(RequestFrames.Ping);
        Assert.Equal(_world.Now.Instant + TimeSpan.FromSeconds(4), Deadline(second));
    }

    [Fact]
    public void A_reconnect_extends_the_session_deadline_immediately_but_only_with_the_right_password()
    {
        var client = _world.Client(8000);
        _world.Wait(5000);
        _world.Open().Send(RequestFrames.Connect(client.Session, new byte[16]));
        Assert.Equal(_world.Now.Instant + TimeSpan.FromSeconds(3), Deadline(client));
        _world.Open().Send(RequestFrames.Connect(client.Session, client.Password));
        Assert.Equal(_world.Now.Instant + TimeSpan.FromSeconds(8), Deadline(client));
    }

    private Instant Deadline(TestClient client) =>
        _world.Front.Expiry.DeadlineOf(_world.Machine.Sessions.Find(new(client.Session)));

    private TestClient Reattach(TestClient old, int timeout = 8000)
    {
        var client = _world.Open();
        client.Send(RequestFrames.Connect(old.Session, old.Password, timeout));
        _world.Settle();
        client.TakeGrant();
        Assert.NotEqual(0, client.Timeout);
        return client;
    }

    private static void Refused(TestClient client)
    {
        client.TakeGrant();
        Assert.Equal((0, 0L), (client.Timeout, client.Session));
        Assert.Equal(new byte[16], client.Password);
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
    }

    private static int Identities(ReceivedReply whoAmI)
    {
        var reader = new JuteReader(whoAmI.Body);
        return reader.Int();
    }
}
