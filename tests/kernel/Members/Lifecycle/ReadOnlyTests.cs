using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>Tests read-only mode, in which a member without a leader serves reads to clients that accept a read-only server.</summary>
public class ReadOnlyTests
{
    private static readonly Settings Offered = new() { ReadOnlyMode = true, FourLetterWordsAllowed = ["*"] };

    /// <summary>
    /// Starts a cluster, creates the znode /before, and partitions off one follower, <paramref name="alone"/>, for long enough that it
    /// notices that it has no leader.
    /// </summary>
    private static MemoryTrio CutOff(Settings settings, out Quorate.Hosts.Memory.MemoryMember alone)
    {
        var trio = new MemoryTrio(settings: settings);
        var client = trio.Connect(trio.Leader);
        client.Await(client.BeginCreate("/before", "1"));
        trio.Until(trio.Agree);
        alone = trio.Follower;
        trio.Ensemble.Partition(alone.Id.Value);
        trio.Advance(TimeSpan.FromSeconds(10));
        return trio;
    }

    [Fact]
    public void A_read_only_member_serves_reads_and_watches_and_refuses_writes()
    {
        using var trio = CutOff(Offered, out var alone);
        var client = new MemoryClient(trio, alone, 10_000, acceptsReadOnly: true);
        trio.Until(() => client.IsConnected);
        Assert.True(client.IsReadOnly);
        Assert.Equal([(byte)'1'], client.Await(client.BeginGet("/before", watch: true)).Data);
        Assert.Equal(ErrorCode.NoNode, (ErrorCode)client.Await(client.BeginGet("/after")).Error);
        int[] requests = [client.BeginCreate("/a"), client.BeginSet("/before", "2"), client.BeginDelete("/before"), client.BeginSync()];
        foreach (var refused in requests)
            Assert.Equal(ErrorCode.NotReadOnly, (ErrorCode)client.Await(refused).Error);
    }

    [Fact]
    public void A_client_that_does_not_accept_a_read_only_server_is_not_served()
    {
        using var trio = CutOff(Offered, out var alone);
        var client = trio.Connect(alone);
        trio.Advance(TimeSpan.FromSeconds(1));
        Assert.False(client.IsConnected);
    }

    [Fact]
    public void With_read_only_mode_disabled_an_isolated_member_serves_no_read_only_client()
    {
        using var trio = CutOff(Offered with { ReadOnlyMode = false }, out var alone);
        var client = new MemoryClient(trio, alone, 10_000, acceptsReadOnly: true);
        trio.Advance(TimeSpan.FromSeconds(1));
        Assert.False(client.IsConnected);
    }

    [Fact]
    public void A_pending_connect_request_is_granted_read_only_when_no_leader_is_elected()
    {
        using var trio = new MemoryTrio(settings: Offered);
        var alone = trio.Follower;
        trio.Ensemble.Partition(alone.Id.Value);
        trio.Until(() => alone.State == ServerState.Looking);
        var client = new MemoryClient(trio, alone, 10_000, acceptsReadOnly: true);
        var asked = client.BeginGet("/");     // pipelined after the ConnectRequest, which has not been answered yet
        Assert.False(client.IsConnected);
        Assert.Equal(0, client.Await(asked).Error);
        Assert.True(client.IsReadOnly);
    }

    [Fact]
    public void A_read_only_client_reconnects_with_the_same_session_once_its_member_has_a_leader_again()
    {
        using var trio = CutOff(Offered, out var alone);
        var client = trio.Connect(trio.Leader, timeout: 40_000);
        trio.Until(() => client.IsConnected);
        var stranger = client.Session;
        client.Reconnect(alone, acceptsReadOnly: true);
        trio.Advance(TimeSpan.FromSeconds(1));
        // The session was created after the partition, so the isolated member does not know it. The member closes the connection rather
        // than wrongly report the session as expired.
        Assert.True(client.IsClosed);

        trio.Ensemble.Heal();
        trio.Until(trio.Agree);
        client.Reconnect(alone, 40_000, acceptsReadOnly: true);
        trio.Until(() => client.IsConnected);
        Assert.Equal((stranger, false), (client.Session, client.IsReadOnly));

        trio.Ensemble.Partition(alone.Id.Value);
        trio.Advance(TimeSpan.FromSeconds(10));
        client.Reconnect(alone, 40_000, acceptsReadOnly: true);
        trio.Until(() => client.IsConnected);
        Assert.Equal((stranger, true), (client.Session, client.IsReadOnly));

        trio.Ensemble.Heal();
        trio.Until(() => client.IsClosed);
        client.Reconnect(alone, 40_000, acceptsReadOnly: true);
        trio.Until(() => client.IsConnected);
        Assert.Equal((stranger, false), (client.Session, client.IsReadOnly));
        Assert.Equal(0, client.Await(client.BeginCreate("/after")).Error);
    }

    [Fact]
    public void A_read_only_member_disconnects_a_client_that_is_silent_for_its_session_timeout()
    {
        using var trio = CutOff(Offered, out var alone);
        var client = new MemoryClient(trio, alone, 10_000, acceptsReadOnly: true);
        trio.Until(() => client.IsConnected);
        trio.Advance(TimeSpan.FromSeconds(9));
        Assert.False(client.IsClosed);
        trio.Advance(TimeSpan.FromSeconds(2));
        Assert.True(client.IsClosed);
    }
}
