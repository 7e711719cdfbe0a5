using System.Text;
using Quorate.Kernel;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Frontend;

/// <summary>
/// Tests the replies, identities and errors that the kernel produces for each step of a SASL exchange. The host runs the SASL mechanism
/// itself, so the tests supply its results.
/// </summary>
public class SaslTests
{
    private const string NullToken = "FFFFFFFF";

    [Fact]
    public void Each_step_is_answered_with_its_token_and_the_last_one_adds_the_identity()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.Sasl(client, 1, "challenge", "");
        var reply = client.Take();
        Assert.Equal((1, 0L, ErrorCode.Ok, "challenge"), (reply.Xid, reply.Zxid, reply.Error, reply.Text));
        Assert.Equal(["ip:10.0.0.1"], WhoAmI(client));
        world.Sasl(client, 2, "proof", "bob");
        Assert.Equal((ErrorCode.Ok, "proof"), (client.Take() is var last ? last.Error : default, last.Text));
        Assert.Equal(["ip:10.0.0.1", "sasl:bob"], WhoAmI(client));
    }

    [Fact]
    public void The_last_token_of_Kerberos_is_null_and_ends_the_exchange()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.Sasl(client, 1, "", "bob@EXAMPLE.COM");
        Assert.Equal((ErrorCode.Ok, NullToken), Outcome(client));
        Assert.Equal(["ip:10.0.0.1", "sasl:bob@EXAMPLE.COM"], WhoAmI(client));
        world.Sasl(client, 2, "", "eve@EXAMPLE.COM");
        Assert.Equal((ErrorCode.AuthFailed, NullToken), Outcome(client));
        Assert.True(client.IsClosedByServer);
    }

    [Fact]
    public void An_identity_listed_in_SuperSasl_is_the_superuser()
    {
        var world = new FrontWorld(new() { SuperSasl = ["root", "admin@EXAMPLE.COM"] });
        var (bob, admin) = (world.Client(), world.Client());
        world.Sasl(bob, 1, "proof", "bob");
        world.Sasl(admin, 1, "", "admin@EXAMPLE.COM");
        Assert.DoesNotContain("super:", WhoAmI(bob, skip: 1));
        Assert.Contains("super:", WhoAmI(admin, skip: 1));
    }

    [Theory]
    [InlineData(false, "", ErrorCode.AuthFailed)]
    [InlineData(false, "digest", ErrorCode.AuthFailed)]
    [InlineData(false, "sasl", ErrorCode.SessionClosedRequireSaslAuth)]
    [InlineData(true, "", ErrorCode.Ok)]
    [InlineData(true, "digest", ErrorCode.Ok)]
    [InlineData(true, "sasl", ErrorCode.SessionClosedRequireSaslAuth)]
    public void A_failure_closes_the_connection_unless_it_is_tolerated(bool isTolerated, string required, ErrorCode error)
    {
        var world = new FrontWorld(new() { ServesAfterFailedSasl = isTolerated, RequiredSchemes = required.Length > 0 ? [required] : [] });
        var client = world.Client();
        world.Sasl(client, 7, "", null);
        Assert.Equal((error, NullToken), Outcome(client));
        Assert.Equal(error != ErrorCode.Ok, client.IsClosedByServer);
        Assert.Equal(1, world.Machine.Sessions.Count);
        if (client.IsClosedByServer)
            return;
        world.Sasl(client, 8, "", null);
        Assert.Equal((ErrorCode.AuthFailed, NullToken), Outcome(client));
        Assert.True(client.IsClosedByServer);
    }

    [Fact]
    public void An_existing_identity_is_kept_once()
    {
        var world = new FrontWorld(new() { SuperSasl = ["bob", "bob"] });
        var client = world.Client();
        world.Sasl(client, 1, "proof", "bob");
        world.Sasl(client, 2, "proof", "bob");
        Assert.Equal(["ip:10.0.0.1", "sasl:bob", "super:"], WhoAmI(client, skip: 2));
    }

    [Fact]
    public void An_identity_beyond_the_limit_is_refused()
    {
        var world = new FrontWorld(limits: new() { IdentityBytes = 200 });
        var client = world.Client();
        world.Sasl(client, 1, "proof", new string('b', 200));
        Assert.Equal((ErrorCode.AuthFailed, NullToken), Outcome(client));
        Assert.True(client.IsClosedByServer);
    }

    [Fact]
    public void Where_sasl_is_required_other_requests_are_served_after_it()
    {
        var world = new FrontWorld(new() { RequiredSchemes = ["sasl"] });
        var client = world.Client();
        world.Sasl(client, 1, "proof", "bob");
        client.Take();
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(2, OpCode.Exists, "/")).Error);
    }

    [Fact]
    public void A_step_for_a_connection_that_has_ended_is_dropped()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.CloseAll();
        world.Sasl(client, 1, "proof", "bob");
        Assert.False(client.HasReceived);
    }

    private static (ErrorCode Error, string Body) Outcome(TestClient client)
    {
        var reply = client.Take();
        return (reply.Error, Convert.ToHexString(reply.Body));
    }

    private static List<string> WhoAmI(TestClient client, int skip = 0)
    {
        for (; skip > 0; skip--)
            client.Take();
        var reader = new JuteReader(client.Call(RequestFrames.Request(1, OpCode.WhoAmI, _ => { })).Body);
        var lines = new List<string>();
        for (var left = reader.Int(); left > 0; left--)
            lines.Add(Encoding.UTF8.GetString(reader.Buffer(out _)) + ":" + Encoding.UTF8.GetString(reader.Buffer(out _)));
        lines.Sort(StringComparer.Ordinal);
        return lines;
    }
}
