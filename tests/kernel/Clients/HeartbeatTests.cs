using Quorate.Kernel;
using Quorate.Kernel.Clients;
using Quorate.Kernel.Wire;

namespace Quorate.Tests.Clients;

/// <summary>
/// Tests when the client pings, when it abandons a silent server, and how it computes the fence: the deadline after which it must not rely
/// on its session. The session timeout is 9 s, and the assumed clock drift is 0.1 %.
/// </summary>
public class HeartbeatTests
{
    /// <summary>The session timeout adjusted for clock drift: 9 s × (1 − 0.001)/(1 + 0.001), rounded down to whole ticks.</summary>
    private const long Fence = 89_820_179;

    [Fact]
    public void The_fence_is_the_connect_request_time_plus_the_timeout_minus_clock_drift()
    {
        var client = new ScriptedClient().Tick().Sleep(1).Opened();
        var sent = client.Now;
        client.Sleep(2).Granted();
        Assert.Equal(sent.Ticks + Fence, client.Client.FenceAt.Ticks);
    }

    [Fact]
    public void The_client_has_no_valid_lease_before_a_session_is_granted()
    {
        var client = new ScriptedClient().Tick().Opened();
        Assert.True(client.Client.FenceAt <= client.Now);
    }

    [Theory]
    [InlineData(OpCode.Create, ErrorCode.Ok, true)]
    [InlineData(OpCode.Create, ErrorCode.NodeExists, true)]
    [InlineData(OpCode.Delete, ErrorCode.BadVersion, true)]
    [InlineData(OpCode.Sync, ErrorCode.Ok, true)]
    [InlineData(OpCode.Sync, ErrorCode.MarshallingError, false)]
    [InlineData(OpCode.Create, ErrorCode.ThrottledOp, false)]
    [InlineData(OpCode.Create, ErrorCode.SessionClosedRequireSaslAuth, false)]
    [InlineData(OpCode.Create, ErrorCode.Unimplemented, false)]
    [InlineData(OpCode.GetData, ErrorCode.Ok, false)]
    [InlineData(OpCode.Exists, ErrorCode.NoNode, false)]
    public void Only_replies_confirmed_by_a_leader_extend_the_lease(OpCode op, ErrorCode error, bool moves)
    {
        var client = new ScriptedClient().Attached();
        var before = client.Client.FenceAt;
        client.Sleep(1).Ask(1, op).Sleep(1).Reply(1, 5, error);
        Assert.Equal(moves ? before + TimeSpan.FromSeconds(1) : before, client.Client.FenceAt);
    }

    [Fact]
    public void The_lease_runs_from_the_send_time_of_the_newest_confirmed_request()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Create).Advance(3);
        var pinged = client.Now;
        client.Advance(1).Pong(5);
        Assert.Equal(pinged.Ticks + Fence, client.Client.FenceAt.Ticks);
        client.Reply(1, 6);
        Assert.Equal(pinged.Ticks + Fence, client.Client.FenceAt.Ticks);
    }

    [Fact]
    public void A_shorter_session_timeout_granted_on_reconnect_shortens_the_lease()
    {
        var client = new ScriptedClient().Attached();
        client.Closed().Advance(1).Opened();
        var sent = client.Now;
        client.Granted(timeout: 4000);
        Assert.InRange((client.Client.FenceAt - sent).TotalSeconds, 3.99, 4);
    }

    [Fact]
    public void An_unanswered_connect_request_does_not_extend_the_lease()
    {
        var client = new ScriptedClient().Attached();
        var fence = client.Client.FenceAt;
        client.Closed().Advance(1).Opened().Closed();
        Assert.Equal(fence, client.Client.FenceAt);
    }

    [Fact]
    public void The_lease_ends_before_closeSession_is_sent()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.CloseSession);
        Assert.Equal(Instant.Origin, client.Client.FenceAt);
        client.Reply(1, 5);
        Assert.Equal(Instant.Origin, client.Client.FenceAt);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void A_reply_that_arrives_after_closeSession_was_sent_does_not_revive_the_lease(bool isZooKeeper)
    {
        var client = isZooKeeper ? ScriptedClient.AtZooKeeper().Tick().Grant() : new ScriptedClient().Attached();
        client.Sleep(1).Ask(1, OpCode.SetData).Ask(2, OpCode.CloseSession).Reply(1, 5);
        Assert.Equal(Instant.Origin, client.Client.FenceAt);
    }

    [Fact]
    public void The_maximum_session_timeout_does_not_overflow_the_lease_deadline()
    {
        var client = new ScriptedClient().Tick().Grant(timeout: int.MaxValue);
        Assert.InRange((client.Client.FenceAt - client.Now).TotalMilliseconds, int.MaxValue * 0.99, int.MaxValue);
    }

    [Fact]
    public void An_idle_client_pings_a_third_of_the_timeout_after_its_last_answered_ping()
    {
        var client = new ScriptedClient().Attached();
        client.Advance(2.9);
        Assert.Empty(client.TakeEffects());
        client.Advance(0.1);
        Assert.Equal(["send 1: -2 Ping"], client.TakeEffects());
        client.Advance(0.5).Pong(1).Advance(2.4);
        Assert.Empty(client.TakeEffects());
        client.Advance(0.1);
        Assert.Equal(["send 1: -2 Ping"], client.TakeEffects());
    }

    [Fact]
    public void Write_replies_make_pings_unnecessary_but_read_replies_do_not()
    {
        var (reader, writer) = (new ScriptedClient().Attached(), new ScriptedClient().Attached());
        for (var i = 1; i <= 10; i++)
        {
            reader.Ask((ulong)i, OpCode.GetData).Advance(0.5).Reply(i, 5);
            writer.Ask((ulong)i, OpCode.SetData).Advance(0.5).Reply(i, 5);
        }
        Assert.Single(reader.TakeEffects(), "send 1: -2 Ping");
        Assert.DoesNotContain("send 1: -2 Ping", writer.TakeEffects());
    }

    [Fact]
    public void A_client_still_sends_pings_when_the_server_throttles_its_writes()
    {
        var client = new ScriptedClient().Attached();
        for (var i = 1; i <= 8; i++)
            client.Ask((ulong)i, OpCode.Create).Advance(0.5).Reply(i, 5, ErrorCode.ThrottledOp);
        Assert.Contains("send 1: -2 Ping", client.TakeEffects());
    }

    [Fact]
    public void A_server_that_answers_reads_but_no_pings_is_abandoned_after_two_thirds_of_the_timeout()
    {
        var client = new ScriptedClient().Attached();
        for (var i = 1; i <= 11; i++)
            client.Ask((ulong)i, OpCode.GetData).Advance(0.5).Reply(i, 5);
        Assert.DoesNotContain("close 1", client.TakeEffects());
        client.Advance(0.5);
        Assert.Equal(["close 1", "Suspended"], client.TakeEffects().Take(2));
        Assert.Equal(LinkFault.Unconfirmed, client.Client.Fault);
        Assert.True(client.Client.FenceAt > client.Now);
    }

    [Fact]
    public void After_a_client_pause_a_buffered_pong_prevents_the_connection_from_timing_out()
    {
        var client = new ScriptedClient().Attached();
        client.Advance(3).TakeEffects();
        client.Sleep(5).Pong(5).Tick();
        Assert.Equal(["send 1: -2 Ping"], client.TakeEffects());
    }

    /// <summary>Replies buffered while the process was suspended answer old requests, so they do not renew the lease.</summary>
    [Fact]
    public void Replies_buffered_during_a_process_suspension_do_not_renew_the_lease()
    {
        var client = new ScriptedClient().Attached();
        client.Ask(1, OpCode.Create).Advance(3).TakeEffects();
        client.Sleep(3600);
        Assert.True(client.Client.FenceAt < client.Now);
        client.Pong(5).Reply(1, 6);
        Assert.True(client.Client.FenceAt < client.Now);
        client.Tick();
        Assert.Equal(["send 1: -2 Ping"], client.TakeEffects().Where(said => said.StartsWith("send", StringComparison.Ordinal)));
        var asked = client.Now;
        client.Sleep(1).Pong(7);
        Assert.Equal(asked.Ticks + Fence, client.Client.FenceAt.Ticks);
    }

    [Fact]
    public void A_pong_without_a_ping_ends_the_connection()
    {
        var client = new ScriptedClient().Attached();
        client.Pong(5);
        Assert.Equal(["close 1", "Suspended"], client.TakeEffects());
    }

    [Fact]
    public void Against_ZooKeeper_the_client_extends_its_lease_with_a_probe_write_every_quarter_timeout()
    {
        var client = ScriptedClient.AtZooKeeper().Tick();
        var attached = client.Now;
        client.Grant().TakeEffects();
        // Session creation is committed by a majority, so its reply starts the lease even against ZooKeeper.
        Assert.Equal(attached.Ticks + Fence, client.Client.FenceAt.Ticks);
        client.Advance(2.25);
        Assert.Equal(1, Probes(client));
        client.Sleep(0.1).Reply(1, 5, ErrorCode.NoNode);
        Assert.Equal(attached.Ticks + Fence, client.Client.FenceAt.Ticks);
        var first = attached + TimeSpan.FromSeconds(2.25);
        client.Advance(2.15);
        Assert.Equal(2, Probes(client));
        client.Reply(2, 6, ErrorCode.NoNode);
        Assert.Equal(first.Ticks + Fence, client.Client.FenceAt.Ticks);
        // Probe writes are internal, so their completions are not reported to the application.
        Assert.All(client.TakeEffects(), static said => Assert.StartsWith("send", said));
    }

    [Fact]
    public void Against_ZooKeeper_a_sync_or_reconnect_alone_does_not_extend_the_lease()
    {
        var client = ScriptedClient.AtZooKeeper().Attached();
        var fence = client.Client.FenceAt;
        client.Sleep(1).Ask(1, OpCode.Sync).Reply(1, 5);
        client.Sleep(1).Closed().Advance(1);
        var attached = client.Now;
        client.Grant();
        Assert.Equal(fence, client.Client.FenceAt);
        client.Tick();
        Assert.Equal(1, Probes(client));
        client.Reply(2, 6, ErrorCode.NoNode);
        Assert.Equal(attached.Ticks + Fence, client.Client.FenceAt.Ticks);
    }

    [Fact]
    public void Against_ZooKeeper_application_writes_extend_the_lease_and_replace_probe_writes()
    {
        var client = ScriptedClient.AtZooKeeper().Attached();
        var fence = client.Client.FenceAt;
        client.Sleep(1).Ask(1, OpCode.Create).Reply(1, 5);
        // The first write only confirms the connect request. The lease already runs from that request, so it is not extended.
        Assert.Equal(fence, client.Client.FenceAt);
        client.Sleep(2).Ask(2, OpCode.Create).Reply(2, 6).Sleep(2.25).Ask(3, OpCode.Create).Reply(3, 7);
        Assert.True(client.Client.FenceAt > fence);
        client.Advance(2.2);
        Assert.Equal(0, Probes(client));
    }

    [Fact]
    public void Against_ZooKeeper_the_client_sends_no_probe_writes_until_a_lease_is_used()
    {
        var client = new ScriptedClient(new(), version: ProtocolVersion.ZooKeeper).Attached();
        Assert.False(client.Client.ArePongsConfirmed);
        for (var ping = 0; ping < 3; ping++)
            client.Sleep(3).Tick().Pong(5);
        Assert.Equal(0, Probes(client));
        var fence = client.Client.FenceAt;
        client.CheckFence().Tick();
        Assert.Equal(1, Probes(client));
        client.Reply(1, 6, ErrorCode.NoNode).Advance(2.25).Reply(2, 7, ErrorCode.NoNode);
        Assert.Equal(2, Probes(client));
        Assert.True(client.Client.FenceAt > fence);
    }

    [Fact]
    public void The_client_sends_no_probe_writes_if_the_server_confirms_pongs()
    {
        var client = new ScriptedClient().CheckFence().Attached();
        Assert.True(client.Client.ArePongsConfirmed);
        for (var ping = 0; ping < 3; ping++)
            client.Sleep(3).Tick().Pong(5);
        Assert.Equal(0, Probes(client));
        Assert.True(client.Client.FenceAt > client.Now + TimeSpan.FromSeconds(4));
    }

    [Fact]
    public void Confirmed_pongs_are_negotiated_again_on_each_reconnect()
    {
        var client = new ScriptedClient().Attached();
        var fence = client.Client.FenceAt;
        client.Closed().Advance(2).Opened().Frame(static w =>
            ConnectResponse.WriteGranted(w, ProtocolVersion.ZooKeeper, 9000, new(ScriptedClient.SessionNumber), new byte[16], false));
        Assert.False(client.Client.ArePongsConfirmed);
        Assert.Equal(fence, client.Client.FenceAt);
    }

    private static int Probes(ScriptedClient client) => client.Frames.Count(static frame => frame[7] == (byte)OpCode.Delete);
}
