using Quorate.Kernel.StateMachine;

namespace Quorate.Tests.Frontend;

public class ReconfigReplyTests
{
    private readonly FrontWorld _world = new(new() { ReconfigEnabled = true })
    {
        Decision = new ReconfigDecision
        {
            Error = ErrorCode.Ok,
            Publishes = true,
            Text = "server.1=there\n"u8,
            Membership = [1, 2, 3],
        }.Encode(),
    };

    /// <summary>The final membership entry, which completes the reconfig.</summary>
    private static byte[] End => new ReconfigDecision { Error = ErrorCode.Ok, Membership = [1, 2] }.Encode();

    private static byte[] Reconfig(int xid) => RequestFrames.Request(xid, OpCode.Reconfig, w =>
    {
        w.Null();
        w.Buffer("3"u8);
        w.Null();
        w.Long(-1);
    });

    [Fact]
    public void A_reconfig_is_answered_only_when_its_final_membership_entry_is_applied()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Read(1, OpCode.GetData, "/zookeeper/config", watch: true));
        _world.Settle();
        client.TakeAll();
        client.Send(Reconfig(2));
        _world.Settle();
        // the config znode has changed, but the reconfig is not complete, so there is no reply yet
        Assert.Equal(["NodeDataChanged /zookeeper/config"], client.TakeAll());
        _world.Log(new() { Kind = CommandKind.Membership, ReconfigDecision = End });
        _world.Settle();
        var reply = client.Take();
        Assert.Equal((2, ErrorCode.Ok), (reply.Xid, reply.Error));
        Assert.Equal("server.1=there\nversion=" + reply.Zxid.ToString("x", null), reply.Text);
    }

    [Fact]
    public void A_reconfig_reply_does_not_carry_a_lower_zxid_than_earlier_replies()
    {
        var (client, other) = (_world.Client(), _world.Client());
        client.Send(Reconfig(1));
        _world.Settle();
        var shown = other.Call(RequestFrames.Create(1, "/meanwhile")).Zxid;
        client.Send(RequestFrames.Ping);
        _world.Settle();
        Assert.Equal((-2, shown), (client.Take() is var pong ? pong.Xid : 0, pong.Zxid));
        _world.Log(new() { Kind = CommandKind.Membership, ReconfigDecision = End });
        _world.Settle();
        var reply = client.Take();
        Assert.Equal(shown, reply.Zxid);
        Assert.EndsWith($"version={shown - 1:x}", reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Requests_after_a_reconfig_are_not_proposed_until_the_reconfig_is_answered()
    {
        var client = _world.Client();
        client.Send(Reconfig(1), RequestFrames.Create(2, "/a"), RequestFrames.Read(3, OpCode.Exists, "/a"));
        Assert.Equal(1, _world.Pending);
        _world.Settle();
        Assert.Empty(client.TakeAll());
        _world.Log(new() { Kind = CommandKind.Membership, ReconfigDecision = End });
        _world.Settle();
        Assert.Equal(["1 Ok", "2 Ok", "3 Ok"], client.TakeAll());
    }

    [Fact]
    public void A_refused_reconfig_is_answered_at_once()
    {
        _world.Decision = new ReconfigDecision { Error = ErrorCode.NewConfigNoQuorum }.Encode();
        var client = _world.Client();
        client.Send(Reconfig(1), RequestFrames.Create(2, "/a"));
        _world.Settle();
        Assert.Equal(["1 NewConfigNoQuorum", "2 Ok"], client.TakeAll());
    }

    [Fact]
    public void No_reconfig_reply_is_sent_if_the_connection_closes_before_the_reconfig_completes()
    {
        var client = _world.Client();
        client.Send(Reconfig(1));
        _world.Settle();
        _world.Close(client);
        _world.Log(new() { Kind = CommandKind.Membership, ReconfigDecision = End });
        _world.Settle();
        Assert.Empty(client.TakeAll());
    }
}
