using Quorate.Kernel.StateMachine;
using Quorate.Tests.Kits;
using Quorate.Tests.StateMachine;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests the order of the handshake's checks, which decides whether a client is disconnected without a reply, told that its session has
/// expired, or given its session (kernel/docs/design/requests.md#handshake-order).
/// </summary>
public class HandshakeOrderTests
{
    [Fact]
    public void A_client_with_a_newer_zxid_is_disconnected_without_a_reply_and_gets_no_session()
    {
        var world = SoloWorld.Serving();
        var client = world.Open().Handshake(0, new byte[16], 8000, lastZxid: world.Server.Machine.Zxid.Value + 1).SendAll();
        client.ExpectClose();
        client.Expect();
        Assert.Equal(0, world.Server.SessionCount);

        // A connect request with a too-new zxid for an existing session must not disconnect that session's current client.
        var owner = world.Client();
        world.Open().Handshake(owner.Session, owner.Password, 8000, lastZxid: long.MaxValue).SendAll().ExpectClose();
        Assert.False(owner.IsClosedByServer);
    }

    /// <summary>
    /// A forged zxid must not make the server start a new term. A new term restarts all session timers, so an attacker could keep dead
    /// sessions alive.
    /// </summary>
    [Theory]
    [InlineData(0u), InlineData(1u), InlineData(1000u), InlineData(1u << 20)]
    public void Forged_connect_requests_neither_start_a_new_term_nor_keep_a_dead_session_alive(uint termsAhead)
    {
        var world = SoloWorld.Serving();
        var term = world.Server.Term;
        var holder = world.Client(timeout: 8000);
        world.Close(holder);
        for (var second = 0; second < 12; second++)
        {
            var claimed = new Zxid(new(world.Server.Term.Value + termsAhead), uint.MaxValue);
            world.Open().Handshake(0, new byte[16], 8000, claimed.Value).SendAll().ExpectClose();
            world.Open().Handshake(holder.Session, new byte[16], 8000, claimed.Value).SendAll().ExpectClose();
            world.Open().Handshake(holder.Session, new byte[16], 8000).SendAll().Expect("refused");
            world.Wait(1);
        }
        Assert.Equal(term, world.Server.Term);
        Assert.Equal(0, world.Server.SessionCount);
    }

    [Fact]
    public void A_connect_request_with_a_wrong_password_does_not_disconnect_the_sessions_owner()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client();
        var stranger = world.Open().Handshake(owner.Session, new byte[16], 8000).SendAll();
        stranger.Expect("refused");
        owner.Create("/a").SendAll().Expect("create /a");
        owner.Reattach().Expect("granted");
        owner.ExpectClose();
    }

    [Fact]
    public void A_wrong_password_does_not_take_over_the_session()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client();
        world.SlowDisk = true;
        owner.Create("/a").SendAll();
        world.Open().Handshake(owner.Session, new byte[16], 8000).SendAll();
        world.SlowDisk = false;
        world.Settle();
        owner = owner.Reattach();
        owner.Get("/a").Set("/a", "1").SendAll().Expect("granted", "get ", "set v1");
    }

    [Fact]
    public void On_reconnect_pending_writes_from_the_old_connection_are_applied_before_new_requests()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client();
        world.SlowDisk = true;
        owner.Create("/a", "0").Set("/a", "1").SendAll();
        var again = owner.Reattach();
        again.Get("/a").Set("/a", "2").SendAll();
        world.SlowDisk = false;
        world.Settle();
        owner.ExpectClose();
        owner.Expect();
        again.Expect("granted", "get 1", "set v2");
    }

    [Fact]
    public void The_later_of_two_connections_that_resume_the_same_session_gets_it()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client();
        world.SlowDisk = true;
        var (first, second) = (owner.Reattach(), owner.Reattach());
        first.Create("/first").SendAll();
        second.Create("/second").SendAll();
        world.SlowDisk = false;
        world.Settle();
        second.Expect("granted", "create /second");
        first.ExpectClose();
        second.Exists("/first").SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void A_reconnect_is_rejected_if_the_session_closes_while_it_is_pending()
    {
        var world = SoloWorld.Serving();
        var owner = world.Client();
        world.SlowDisk = true;
        owner.CloseSession().SendAll();
        var again = owner.Reattach();
        again.Create("/a").SendAll();
        world.SlowDisk = false;
        world.Settle();
        again.Expect("refused");
        again.ExpectClose();
        world.Client().Exists("/a").SendAll().Expect("exists NoNode");
    }

    [Fact]
    public void Requests_pipelined_behind_the_handshake_are_served_in_order()
    {
        var world = SoloWorld.Serving();
        var client = world.Open().Handshake(0, new byte[16], 8000).Create("/a", "0").Get("/a").Ping().Set("/a", "1").Get("/a").SendAll();
        Assert.Equal(["granted", "create /a", "get 0", "set v1", "get 1"], client.Take().Where(received => received != "pong"));
    }

    [Fact]
    public void CloseSession_from_a_superseded_connection_fails_with_SessionMoved()
    {
        var driver = new MachineDriver();
        var session = driver.OpenSession();
        driver.MemberProposal(CommandKind.Attach, session, password: default);
        var close = driver.Apply(new() { Kind = CommandKind.CloseSession, Session = session, Attachment = 1, Sequence = 1 });
        Assert.Equal((ApplyStatus.Applied, ErrorCode.SessionMoved), (close.Status, close.Error));
        Assert.NotEqual(Kernel.StateMachine.Sessions.None, driver.Machine.Sessions.Find(session));
        var write = driver.Create(session, number: 1, "/a", attachment: 1);
        Assert.Equal(ErrorCode.SessionMoved, write.Error);
        Assert.Equal(ErrorCode.Ok, driver.Create(session, number: 1, "/a", attachment: 2).Error);
    }
}
