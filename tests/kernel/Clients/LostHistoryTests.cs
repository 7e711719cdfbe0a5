using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>
/// Tests how the client handles servers that close its connections during the handshake, either temporarily, or permanently because they
/// have lost transactions that the client has seen.
/// </summary>
public class LostHistoryTests
{
    private const string WithoutZxid = "session 0x51 zxid 0x0 timeout 10000";
    private const string WithZxid = "session 0x51 zxid 0x64 timeout 10000";

    /// <summary>Returns a client that has seen a zxid and lost its connection.</summary>
    private static ScriptedClient Disconnected()
    {
        var client = new ScriptedClient(new() { Servers = 3 }).Attached();
        client.Ask(1, OpCode.GetData).Reply(1, 100).Closed().TakeEffects();
        return client;
    }

    private static ScriptedClient Attempt(ScriptedClient client) => client.Advance(client.Client.NextDeadline - client.Now).Opened();

    private static bool HasSent(ScriptedClient client, string request) =>
        client.TakeEffects().Any(said => said.Contains(request, StringComparison.Ordinal));

    /// <summary>
    /// Closes each new connection during its handshake, until the client probes with a connect request whose last seen zxid is 0. Returns
    /// how long that took.
    /// </summary>
    private static TimeSpan CloseUntilAskedWithoutZxid(ScriptedClient client)
    {
        var begun = client.Now;
        for (var attempts = 0; !HasSent(Attempt(client), WithoutZxid); attempts++)
        {
            Assert.True(attempts < 100, "No server is asked without a zxid.");
            client.Closed();
        }
        return client.Now - begun;
    }

    [Fact]
    public void The_client_reports_expiry_when_a_server_rejects_its_zero_zxid_probe()
    {
        var client = Disconnected().Ask(2, OpCode.Create, "/waits");
        Assert.True(CloseUntilAskedWithoutZxid(client) >= client.Client.Timeout);
        client.Frame(static writer => ConnectResponse.WriteRefused(writer, withReadOnly: false));
        Assert.Equal([$"close {client.Link}", "Expired", "done 2: Create NotExecuted SessionExpired"], client.TakeEffects());
    }

    [Fact]
    public void After_a_successful_zero_zxid_probe_the_client_reconnects_with_its_real_zxid_before_sending_requests()
    {
        var client = Disconnected().Ask(2, OpCode.Create, "/waits");
        CloseUntilAskedWithoutZxid(client);
        var server = client.Server;
        client.Granted();
        Assert.Equal([$"close {client.Link}"], client.TakeEffects());
        Assert.True(HasSent(Attempt(client), WithZxid));
        Assert.Equal(server, client.Server);
        client.Granted();
        Assert.Equal(SessionState.Connected, client.Client.State);
    }

    [Fact]
    public void A_failed_reconnect_after_a_successful_zero_zxid_probe_does_not_expire_the_session()
    {
        var client = Disconnected();
        CloseUntilAskedWithoutZxid(client);
        Attempt(client.Granted()).Closed();
        Assert.Equal(SessionState.Suspended, client.Client.State);
        Attempt(client).Granted();
        Assert.Equal(SessionState.Connected, client.Client.State);
    }

    [Fact]
    public void Probes_without_a_zxid_do_not_keep_a_session_alive_on_servers_that_lost_data()
    {
        var client = Disconnected();
        CloseUntilAskedWithoutZxid(client);
        client.Granted();
        Assert.True(CloseUntilAskedWithoutZxid(client) >= 2 * client.Client.Timeout);
    }

    [Fact]
    public void Repeatedly_failed_handshakes_leave_the_session_suspended_instead_of_expired()
    {
        var client = Disconnected();
        for (var until = client.Now + TimeSpan.FromMinutes(2); client.Now < until;)
            Attempt(client).Closed();
        Assert.Equal(SessionState.Suspended, client.Client.State);
    }
}
