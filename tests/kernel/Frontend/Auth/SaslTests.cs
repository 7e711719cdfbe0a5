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
    public void Each_SASL_step_replies_with_the_server_token_and_the_final_step_adds_the_identity()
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
    public void A_Kerberos_exchange_ends_with_a_null_token_and_further_SASL_packets_fail()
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
    public void Failed_SASL_closes_the_connection_unless_failures_are_allowed(bool isTolerated, string required, ErrorCode error)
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
    public void Repeating_a_SASL_login_does_not_duplicate_identities()
    {
        var world = new FrontWorld(new() { SuperSasl = ["bob", "bob"] });
        var client = world.Client();
        world.Sasl(client, 1, "proof", "bob");
        world.Sasl(client, 2, "proof", "bob");
        Assert.Equal(["ip:10.0.0.1", "sasl:bob", "super:"], WhoAmI(client, skip: 2));
    }

    [Fact]
    public void A_SASL_identity_that_exceeds_IdentityBytes_fails_authentication()
    {
        var world = new FrontWorld(limits: new() { IdentityBytes = 200 });
        var client = world.Client();
        world.Sasl(client, 1, "proof", new string('b', 200));
        Assert.Equal((ErrorCode.AuthFailed, NullToken), Outcome(client));
        Assert.True(client.IsClosedByServer);
    }

    [Fact]
    public void Requests_are_served_after_a_required_SASL_login_succeeds()
    {
        var world = new FrontWorld(new() { RequiredSchemes = ["sasl"] });
        var client = world.Client();
        world.Sasl(client, 1, "proof", "bob");
        client.Take();
        Assert.Equal(ErrorCode.Ok, client.Call(RequestFrames.Read(2, OpCode.Exists, "/")).Error);
    }

    [Fact]
    public void A_SASL_result_for_a_closed_connection_is_ignored()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.CloseAll();
        world.Sasl(client, 1, "proof", "bob");
        Assert.False(client.HasReceived);
    }

    [Fact]
    public void A_SASL_step_keeps_the_session_alive()
    {
        var world = new FrontWorld();
        var client = world.Client();
        world.Leads = false;
        Assert.False(world.Front.TouchReports.HasHeard);
        world.Sasl(client, 1, "challenge", "");
        Assert.True(world.Front.TouchReports.HasHeard);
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
