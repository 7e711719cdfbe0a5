using Quorate.Kernel;
using Quorate.Kernel.Clients;

namespace Quorate.Tests.Clients;

/// <summary>Tests how the client opens a session, recovers from connection loss, and handles session close and expiry.</summary>
public class SessionTests
{
    [Fact]
    public void Nothing_is_sent_between_a_connect_request_and_its_reply()
    {
        var client = new ScriptedClient();
        client.Ask(1, OpCode.Create).Tick();
        Assert.Equal(["connect 1 to 0"], client.TakeEffects());
        client.Opened().Ask(2, OpCode.GetData).Ask(3, OpCode.Auth, "me:pw");
        Assert.Equal(["send 1: session 0x0 zxid 0x0 timeout 10000 password 0"], client.TakeEffects());
        client.Granted();
        Assert.Equal(["Connected", "send 1: -4 Auth me:pw", "send 1: 1 Create /a", "send 1: 2 GetData /a"], client.TakeEffects());
        Assert.Equal(SessionState.Connected, client.Client.State);
        Assert.Equal(new SessionId(ScriptedClient.SessionNumber), client.Client.Session);
        Assert.Equal(TimeSpan.FromSeconds(9), client.Client.Timeout);
    }

    [Fact]
    public void Replies_complete_requests_in_order()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(7, OpCode.Create).Ask(5, OpCode.GetData).Ask(6, OpCode.Delete).TakeEffects();
        client.Reply(1, 10).Reply(2, 10, ErrorCode.NoAuth).Reply(3, 11, ErrorCode.NotEmpty);
        Assert.Equal(
            ["done 7: Create Answered Ok", "done 5: GetData Answered NoAuth", "done 6: Delete Answered NotEmpty"], client.TakeEffects());
        Assert.Equal(0, client.Client.Outstanding);
        Assert.Equal(new Zxid(11), client.Client.LastZxidSeen);
    }

    [Fact]
    public void A_reply_out_of_order_ends_the_connection()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Create).Ask(2, OpCode.Create).TakeEffects();
        client.Reply(2, 10);
        Assert.Equal(["close 1", "Suspended", "done 1: Create Unknown ConnectionLoss", "done 2: Create Unknown ConnectionLoss"],
            client.TakeEffects());
        Assert.Equal(LinkFault.OutOfOrder, client.Client.Fault);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-2)]
    public void A_reply_with_an_older_zxid_ends_the_connection(int xid)
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData).Reply(1, 10).Ask(2, OpCode.GetData).Advance(3).TakeEffects();
        client.Reply(xid == 1 ? 2 : xid, 9);
        Assert.Equal(["close 1", "Suspended", "done 2: GetData NotExecuted ConnectionLoss"], client.TakeEffects());
        Assert.Equal(LinkFault.ZxidWentBack, client.Client.Fault);
    }

    [Fact]
    public void A_reply_with_an_older_zxid_than_a_previous_watch_event_closes_the_connection()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData, watch: true).Reply(1, 10).Event(WatchEvent.NodeDataChanged, "/a", 12).TakeEffects();
        client.Ask(2, OpCode.GetData).Reply(2, 11);
        Assert.Contains("close 1", client.TakeEffects());
    }

    [Fact]
    public void Connection_loss_fails_pending_requests_in_order_and_only_writes_have_an_unknown_outcome()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.GetData).Ask(2, OpCode.Create).Ask(3, OpCode.Sync).Ask(4, OpCode.SetData).TakeEffects();
        client.Reply(1, 10).TakeEffects();
        client.Closed();
        Assert.Equal(
            ["Suspended", "done 2: Create Unknown ConnectionLoss", "done 3: Sync NotExecuted ConnectionLoss",
                "done 4: SetData Unknown ConnectionLoss"],
            client.TakeEffects());
        client.Ask(5, OpCode.SetData).Advance(2);
        Assert.Equal(["connect 2 to 0"], client.TakeEffects().Take(1));
        client.Grant();
        Assert.Equal(["send 2: session 0x51 zxid 0xa timeout 10000 password 7", "Connected", "send 2: 5 SetData /a"], client.TakeEffects());
    }

    [Fact]
    public void Queued_requests_survive_failed_connection_attempts()
    {
        var client = new ScriptedClient();
        client.Tick().Ask(1, OpCode.Create).Closed().Advance(2).Opened().Closed().TakeEffects();
        Assert.Equal(LinkFault.Broken, client.Client.Fault);
        client.Advance(2).Grant();
        Assert.Contains("send 3: 1 Create /a", client.TakeEffects());
    }

    [Fact]
    public void A_session_that_the_server_does_not_know_is_expired()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Ask(1, OpCode.Create).Advance(2).TakeEffects();
        client.Refuse();
        Assert.Equal(
            ["send 2: session 0x51 zxid 0x0 timeout 10000 password 7", "close 2", "Expired", "done 1: Create NotExecuted SessionExpired"],
            client.TakeEffects());
        Assert.Equal(Instant.Never, client.Client.NextDeadline);
        Assert.Equal(Instant.Origin, client.Client.FenceAt);
        client.Ask(2, OpCode.GetData).Advance(100);
        Assert.Equal(["done 2: GetData NotExecuted SessionExpired"], client.TakeEffects());
    }

    [Fact]
    public void The_client_tries_another_server_if_one_refuses_to_open_a_session()
    {
        var client = new ScriptedClient(new() { Servers = 2 });
        client.Tick();
        var first = client.Server;
        client.Refuse().Advance(2);
        Assert.Equal(1 - first, client.Server);
        Assert.Equal(SessionState.Connecting, client.Client.State);
    }

    [Fact]
    public void The_client_rejects_a_reconnect_response_with_a_different_session_id()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Advance(2).Grant(session: 99);
        Assert.Equal(SessionState.Suspended, client.Client.State);
        Assert.Equal(new SessionId(ScriptedClient.SessionNumber), client.Client.Session);
    }

    [Fact]
    public void Closing_ends_the_session_when_the_server_confirms_it()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Create).Ask(2, OpCode.CloseSession).Ask(3, OpCode.GetData);
        Assert.Equal(["send 1: 1 Create /a", "send 1: 2 CloseSession", "done 3: GetData NotExecuted SessionExpired"], client.TakeEffects());
        client.Reply(1, 5).Reply(2, 6);
        Assert.Equal(["done 1: Create Answered Ok", "done 2: CloseSession Answered Ok", "close 1", "Closed"], client.TakeEffects());
    }

    [Fact]
    public void CloseSession_is_not_retried_if_its_reply_is_lost()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.CloseSession).TakeEffects();
        client.Closed();
        Assert.Equal(["Suspended", "done 1: CloseSession Unknown ConnectionLoss", "Closed"], client.TakeEffects());
        Assert.Equal(Instant.Never, client.Client.NextDeadline);
    }

    [Fact]
    public void CloseSession_while_disconnected_closes_the_client_without_contacting_a_server()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Ask(1, OpCode.Create).TakeEffects();
        client.Ask(2, OpCode.CloseSession);
        Assert.Equal(["done 2: CloseSession NotExecuted ConnectionLoss", "Closed", "done 1: Create NotExecuted SessionExpired"],
            client.TakeEffects());
    }

    [Fact]
    public void Credentials_are_resent_on_reconnect_but_each_auth_request_completes_only_once()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Auth, "a:1").Ask(2, OpCode.Auth, "b:2").Reply(-4, 0).TakeEffects();
        client.Reconnect();
        Assert.Equal(["send 2: session 0x51 zxid 0x0 timeout 10000 password 7", "Connected", "send 2: -4 Auth a:1", "send 2: -4 Auth b:2"],
            client.TakeEffects());
        client.Reply(-4, 0).Reply(-4, 0);
        Assert.Equal(["done 2: Auth Answered Ok"], client.TakeEffects());
    }

    [Fact]
    public void A_rejected_credential_puts_the_client_in_the_AuthFailed_state()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Auth, "a:1").Ask(2, OpCode.Create).TakeEffects();
        client.Reply(-4, 0, ErrorCode.AuthFailed);
        Assert.Equal(
            ["done 1: Auth Answered AuthFailed", "close 1", "AuthFailed", "done 2: Create Unknown AuthFailed"], client.TakeEffects());
    }

    [Fact]
    public void Input_from_a_former_connection_is_ignored()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Advance(2).TakeEffects();
        client.Opened(link: 1).Closed(link: 1);
        Assert.Empty(client.TakeEffects());
    }

    [Fact]
    public void An_attempt_to_connect_ends_after_a_third_of_the_timeout()
    {
        var client = new ScriptedClient();
        client.Tick().Opened().TakeEffects();
        client.Advance(3.3);
        Assert.Empty(client.TakeEffects());
        client.Advance(0.1);
        Assert.Equal(["close 1"], client.TakeEffects().Take(1));
        Assert.Equal(LinkFault.HandshakeTimedOut, client.Client.Fault);
    }

    [Fact]
    public void Each_client_tries_all_servers_in_its_own_order_before_it_repeats_one()
    {
        var orders = new HashSet<string>();
        for (ulong seed = 1; seed <= 40; seed++)
        {
            var client = new ScriptedClient(new() { Servers = 3 }, seed);
            var tried = new List<int>();
            for (client.Tick(); tried.Count < 6; client.Closed().Advance(client.Client.NextDeadline - client.Now))
                tried.Add(client.Server);
            Assert.Equal([0, 1, 2], tried.Take(3).Order());
            Assert.Equal(tried.Take(3), tried.Skip(3));
            orders.Add(string.Join(' ', tried));
        }
        Assert.Equal(6, orders.Count);
    }

    [Fact]
    public void Reconnects_skip_servers_with_unresolved_addresses_unless_all_are_unresolved()
    {
        var firsts = new HashSet<int>();
        for (ulong seed = 1; seed <= 40; seed++)
        {
            HashSet<int> known = [4];
            var client = new ScriptedClient(new() { Servers = 5, HasAddress = known.Contains }, seed).Tick();
            firsts.Add(client.Server);
            Assert.Equal([4, 4], NextServers(2));
            known.Add(1);
            Assert.Equal([1, 4], NextServers(2));
            known.Clear();
            Assert.Equal([0, 1, 2, 3, 4], NextServers(5));

            int[] NextServers(int count) => [.. Enumerable.Range(0, count)
                .Select(_ => client.Closed().Advance(client.Client.NextDeadline - client.Now).Server).Order()];
        }
        Assert.Equal(5, firsts.Count);
    }

    [Fact]
    public void Reconnect_backoff_is_randomized_and_grows_up_to_a_limit()
    {
        TimeSpan Longest(int failures) => Enumerable.Range(1, 200).Max(seed =>
        {
            var client = new ScriptedClient(new() { Servers = 2 }, (ulong)seed);
            client.Tick();
            for (var i = 1; i < failures; i++)
                client.Closed().Advance(client.Client.NextDeadline - client.Now);
            client.Closed();
            return client.Client.NextDeadline - client.Now;
        });
        Assert.InRange(Longest(2).TotalSeconds, 0.09, 0.1);
        Assert.InRange(Longest(4).TotalSeconds, 0.18, 0.2);
        Assert.InRange(Longest(30).TotalSeconds, 1.8, 2);
    }

    [Fact]
    public void The_same_seed_and_inputs_give_the_same_effects()
    {
        string[] Run(ulong seed)
        {
            var client = new ScriptedClient(new() { Servers = 5 }, seed);
            client.Tick().Grant().Ask(1, OpCode.GetData, watch: true).Reply(1, 3);
            for (var i = 0; i < 20; i++)
                client.Closed().Advance(1);
            return [.. client.TakeEffects()];
        }
        Assert.Equal(Run(3), Run(3));
        Assert.NotEqual(Run(3), Run(4));
    }
}
