using System.Text;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

public class AuthenticationTests
{
    private readonly FrontWorld _world = new();

    [Fact]
    public void Auth_is_answered_at_once_with_zxid_zero_and_its_own_xid()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Create(1, "/a"), RequestFrames.Auth("digest", "bob:pw", xid: 77));
        var reply = client.Take();
        Assert.Equal((77, 0L, ErrorCode.Ok, 0), (reply.Xid, reply.Zxid, reply.Error, reply.Body.Length));
    }

    [Theory]
    [InlineData("nosuch")]
    [InlineData("world")]
    [InlineData("ensemble")]
    [InlineData("")]
    public void An_unsupported_auth_scheme_closes_the_connection_but_keeps_the_session(string scheme)
    {
        var client = _world.Client();
        client.Send(RequestFrames.Auth(scheme, "x"));
        var reply = client.Take();
        Assert.Equal((-4, 0L, ErrorCode.AuthFailed), (reply.Xid, reply.Zxid, reply.Error));
        Assert.True(client.IsClosedByServer);
        Assert.Equal(1, _world.Machine.Sessions.Count);
    }

    [Theory]
    [InlineData(OpCode.Auth)]
    [InlineData(OpCode.Sasl)]
    public void A_truncated_auth_or_SASL_packet_closes_the_connection_without_a_reply(OpCode op)
    {
        var client = _world.Client();
        client.Send(RequestFrames.Request(1, op, w => w.Int(5)));
        Assert.True(client.IsClosedByServer);
        Assert.False(client.HasReceived);
    }

    [Fact]
    public void A_SASL_request_gets_a_null_token_when_SASL_is_not_configured()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Request(1, OpCode.Sasl, w => w.Buffer("token"u8)));
        var reply = client.Take();
        Assert.Equal((0L, ErrorCode.Ok), (reply.Zxid, reply.Error));
        Assert.Equal([0xff, 0xff, 0xff, 0xff], reply.Body);
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(2, OpCode.Exists, "/")).Error);
    }

    /// <summary>
    /// A server without SASL replies with a null token. The kazoo client treats that as a challenge and would answer it forever, so the
    /// second SASL packet must fail.
    /// </summary>
    [Fact]
    public void A_second_SASL_request_fails_when_SASL_is_not_configured()
    {
        var client = _world.Client();
        client.Send(RequestFrames.Request(1, OpCode.Sasl, w => w.Buffer([])), RequestFrames.Request(2, OpCode.Sasl, w => w.Buffer([])));
        Assert.Equal((1, ErrorCode.Ok), (client.Take() is var first ? first.Xid : 0, first.Error));
        Assert.Equal((2, ErrorCode.AuthFailed), (client.Take() is var second ? second.Xid : 0, second.Error));
        Assert.True(client.IsClosedByServer);
    }

    [Fact]
    public void Auth_fails_when_a_connections_identities_exceed_IdentityBytes()
    {
        var world = new FrontWorld(limits: new() { IdentityBytes = 200 });
        var client = world.Client();
        for (var i = 0; i < 3; i++)
        {
            client.Send(RequestFrames.Auth("digest", $"bob:{i}"));
            Assert.Equal(ErrorCode.Ok, client.Take().Error);
        }
        client.Send(RequestFrames.Auth("digest", "bob:again"));
        Assert.Equal(ErrorCode.AuthFailed, client.Take().Error);
    }

    [Fact]
    public void Requests_before_authentication_are_rejected_when_an_auth_scheme_is_required()
    {
        var world = new FrontWorld(new() { RequiredSchemes = ["digest"] });
        var (unauthenticated, authenticated) = (world.Client(), world.Client());
        unauthenticated.Send(RequestFrames.Ping);
        Assert.Equal(ErrorCode.SessionClosedRequireSaslAuth, unauthenticated.Take().Error);
        Assert.True(unauthenticated.IsClosedByServer);
        authenticated.Send(RequestFrames.Auth("digest", "bob:pw"));
        Assert.Equal(ErrorCode.Ok, authenticated.Take().Error);
        Assert.Equal(ErrorCode.Ok, authenticated.Call(RequestFrames.Read(1, OpCode.Exists, "/")).Error);
    }

    [Theory]
    [InlineData("shop", true)]
    [InlineData("", true)]
    [InlineData("Shop", false)]
    [InlineData("other", false)]
    public void A_client_that_expects_another_ensemble_is_disconnected_without_a_reply(string name, bool isServed)
    {
        var world = new FrontWorld(new() { EnsembleNames = ["shop", "store"] });
        var client = world.Client();
        client.Send(RequestFrames.Auth("ensemble", name));
        Assert.Equal((isServed, !isServed), (client.HasReceived, client.IsClosedByServer));
        if (isServed)
            Assert.Equal(ErrorCode.Ok, client.Take().Error);
    }

    [Fact]
    public void Ensemble_auth_accepts_any_name_and_adds_no_identity_if_the_configured_name_list_is_empty()
    {
        var client = new FrontWorld(new() { EnsembleNames = [] }).Client();
        client.Send(RequestFrames.Auth("ensemble", "shop"));
        Assert.Equal(ErrorCode.Ok, client.Take().Error);
        Assert.Equal(1, new JuteReader(client.Call(RequestFrames.Request(1, OpCode.WhoAmI, _ => { })).Body).Int());
    }

    [Fact]
    public void WhoAmI_lists_the_address_and_the_user_without_the_hash()
    {
        var client = _world.Client();
        client.Send(
            RequestFrames.Auth("digest", "bob:pw"), RequestFrames.Auth("digest", "bob:other"), RequestFrames.Auth("digest", "bob:pw"));
        client.TakeAll();
        var reader = new JuteReader(client.Call(RequestFrames.Request(1, OpCode.WhoAmI, _ => { })).Body);
        var lines = new List<string>();
        for (var left = reader.Int(); left > 0; left--)
            lines.Add(Encoding.UTF8.GetString(reader.Buffer(out _)) + ":" + Encoding.UTF8.GetString(reader.Buffer(out _)));
        Assert.Equal(["digest:bob", "digest:bob", "ip:10.0.0.1"], lines.Order());
    }
}
