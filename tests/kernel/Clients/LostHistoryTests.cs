using Quorate.Kernel.Clients;

namespace Quorate.Tests.Clients;

/// <summary>Servers that reject a session for ever, because they have lost data that its client has seen.</summary>
public class LostHistoryTests
{
    private const string NewSession = "session 0x0 zxid 0x0 timeout 0";
    private const string OldSession = "session 0x51 zxid 0x64 timeout 10000";

    /// <summary>Returns a client that has seen a zxid and lost its connection. The servers accept connections and close them.</summary>
    private static ScriptedClient DisconnectedByAll(double seconds, int servers = 3)
    {
        var client = new ScriptedClient(new() { Servers = servers }).Attached();
        client.Ask(1, OpCode.GetData).Reply(1, 100).Closed();
        for (var until = client.Now + TimeSpan.FromSeconds(seconds); client.Now < until;)
            Close(client);
        client.TakeEffects();
        return client;
    }

    private static void UntilAskedForAnother(ScriptedClient client)
    {
        for (var attempts = 0; !client.TakeEffects().Any(said => said.Contains(NewSession, StringComparison.Ordinal)); attempts++)
        {
            Assert.True(attempts < 100, "No server is asked for another session.");
            if (attempts > 0)
                client.Closed();
            client.Advance(client.Client.NextDeadline - client.Now).Opened();
        }
    }

    private static void Close(ScriptedClient client) => client.Advance(client.Client.NextDeadline - client.Now).Opened().Closed();

    [Fact]
    public void The_session_has_expired_when_a_server_opens_another_and_then_refuses_it_again()
    {
        var client = DisconnectedByAll(seconds: 9);
        client.Ask(2, OpCode.Create, "/waits");
        UntilAskedForAnother(client);
        var server = client.Server;
        client.Granted(session: 0x99);
        Assert.Equal([$"close {client.Link}"], client.TakeEffects());
        client.Tick().Opened();
        Assert.Equal(server, client.Server);
        Assert.Contains(client.TakeEffects(), said => said.Contains(OldSession, StringComparison.Ordinal));
        client.Closed();
        Assert.Equal(["Expired", "done 2: Create NotExecuted SessionExpired"], client.TakeEffects());
    }

    [Fact]
    public void A_server_that_accepts_the_session_later_keeps_it()
    {
        var client = DisconnectedByAll(seconds: 9);
        UntilAskedForAnother(client);
        client.Granted(session: 0x99).Tick().Grant();
        Assert.Equal(SessionState.Connected, client.Client.State);
        Assert.Equal(ScriptedClient.SessionNumber, client.Client.Session.Value);
    }

    [Fact]
    public void A_server_that_opens_another_session_and_then_falls_silent_does_not_end_it()
    {
        var client = DisconnectedByAll(seconds: 9);
        UntilAskedForAnother(client);
        client.Granted(session: 0x99).Tick().Opened();
        client.Advance(client.Client.NextDeadline - client.Now);
        Assert.Equal((LinkFault.HandshakeTimedOut, SessionState.Suspended), (client.Client.Fault, client.Client.State));
    }

    [Fact]
    public void Within_the_session_timeout_the_client_requests_no_other_session()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData).Reply(1, 100).Closed();
        for (var until = client.Now + TimeSpan.FromSeconds(8); client.Now < until;)
            Close(client);
        Assert.DoesNotContain(client.TakeEffects(), said => said.Contains(NewSession, StringComparison.Ordinal));
    }

    [Fact]
    public void Servers_that_open_no_other_session_do_not_end_it()
    {
        var client = DisconnectedByAll(seconds: 120);
        Assert.Equal(SessionState.Suspended, client.Client.State);
        client.Advance(client.Client.NextDeadline - client.Now).Opened();
        if (client.TakeEffects().Any(said => said.Contains(NewSession, StringComparison.Ordinal)))
            client.Closed().Advance(client.Client.NextDeadline - client.Now).Opened();
        client.Granted();
        Assert.Equal(SessionState.Connected, client.Client.State);
    }
}
