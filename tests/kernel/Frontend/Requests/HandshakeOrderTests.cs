using Quorate.Kernel.StateMachine;
using Quorate.Tests.Kits;
using Quorate.Tests.StateMachine;

namespace Quorate.Tests.Frontend;

/// <summary>The order of the checks in a handshake: closed, refused or attached (kernel/docs/design/requests.md#handshake-order).</summary>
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

        // Nor does such a connection affect the owner of the session that it names.
        var owner = world.Client();
        world.Open().Handshake(owner.Session, owner.Password, 8000, lastZxid: long.MaxValue).SendAll().ExpectClose();
        Assert.False(owner.IsClosedByServer);
    }

    /// <summary>A server that restarts quickly has more terms than the clock gives to the next ensemble at its address.</summary>
    [Fact]
    public void A_server_that_has_lost_its_data_takes_a_later_term_than_its_former_clients_know()
    {
        var former = SoloWorld.Serving();
        for (var i = 0; i < 5; i++)
            former.KillAndRestart();
        var seen = former.Server.Machine.Zxid;

        var world = SoloWorld.Serving();
        var other = world.Client();
        Assert.True(world.Server.Machine.Zxid < seen);
        world.Open().Handshake(0, new byte[16], 8000, seen.Value).SendAll().ExpectClose();
        world.Settle();
        Assert.True(world.Server.Machine.Zxid > seen);
        world.Open().Handshake(0, new byte[16], 8000, seen.Value).SendAll().Expect("granted");
        other.Create("/a").SendAll().Expect("create /a");   // it keeps its connection
    }

    [Fact]
    public void A_false_zxid_does_not_use_up_the_terms()
    {
        var world = SoloWorld.Serving();
        var term = world.Server.Term;
        foreach (var epoch in (uint[])[1 << 13, 0x6100_0000, int.MaxValue])
            world.Open().Handshake(0, new byte[16], 8000, new Zxid(new(epoch), 1).Value).SendAll().ExpectClose();
        Assert.Equal(term, world.Server.Term);

        // Nor does any zxid move the term of a server that has its data.
        world.KillAndRestart();
        term = world.Server.Term;
        world.Open().Handshake(0, new byte[16], 8000, new Zxid(term.Next, 1).Value).SendAll().ExpectClose();
        Assert.Equal(term, world.Server.Term);
    }

    [Fact]
    public void A_wrong_password_does_not_affect_the_connection_of_the_session()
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
    public void A_wrong_password_moves_no_attachment()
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
    public void Earlier_writes_of_the_old_connection_are_applied_before_the_new_one_is_answered()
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
    public void Of_two_connections_that_request_a_session_the_later_gets_it()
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
    public void A_session_that_ends_during_a_reattach_is_refused()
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
    public void A_close_from_an_old_attachment_closes_nothing()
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
