using Quorate.Kernel;
using Quorate.Kernel.Consensus;
using Quorate.Tests.Kits;
using static Quorate.Tests.Kits.Zones;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a member disconnects its clients in time for them to reconnect elsewhere when the leader does not confirm that it has renewed
/// their sessions. The clients only read and never ping. Member 3 is the leader.
/// </summary>
public class UnansweredReportTests
{
    private readonly Zones _zones = new([0, 0, 0]);
    private readonly List<ServerClient> _clients = [];
    private readonly HashSet<string> _output = [];

    private ServerWorld World => _zones.World;

    [Fact]
    public void A_follower_that_cannot_renew_sessions_disconnects_each_client_after_two_thirds_of_its_timeout()
    {
        var (brief, lasting) = (Connect(1, seconds: 4), Connect(1, seconds: 18));
        Poll(20);
        LoseReports();
        Poll(2.25);
        Assert.True(IsConnected(brief));
        Poll(0.5);
        Assert.False(IsConnected(brief));
        Poll(8.75);
        Assert.True(IsConnected(lasting));
        Poll(0.5);
        Assert.False(IsConnected(lasting));
    }

    [Fact]
    public void A_follower_that_cannot_renew_a_4_second_session_leaves_its_client_a_second_to_reconnect_elsewhere()
    {
        // Switching on the simulated link latency temporarily raises the adaptive election timeout. Wait until it is back to normal.
        _zones.Run(40 * Second);
        var client = Connect(1, seconds: 4);
        client.Get("/");
        _zones.Run(4 * Second / 3);
        LoseReports();
        client.Get("/");
        _zones.Until(() => !IsConnected(client));
        _zones.Run(Second);
        Assert.Equal(client.Session, Connect(2, seconds: 4, before: client).Session);
    }

    [Fact]
    public void Briefly_reaching_the_leader_does_not_postpone_disconnecting_clients_with_unrenewed_sessions()
    {
        var client = Connect(1, seconds: 12);
        for (var contact = 0; contact < 4; contact++)
        {
            Assert.True(IsConnected(client));
            _zones.Fate = static (flight, _) => flight.From.Value == 1 || flight.To.Value == 1 ? null : TimeSpan.Zero;
            _zones.Link(1, 3, isUp: false);
            Poll(1.5);
            LoseReports();
            _zones.Link(1, 3, isUp: true);
            Poll(0.5);
        }
        Assert.False(IsConnected(client));
    }

    [Fact]
    public void A_follower_that_could_not_renew_sessions_rejects_new_clients_until_the_leader_responds_again()
    {
        Connect(1, seconds: 4);
        LoseReports();
        Poll(4);
        Assert.False(IsConnected(Connect(1, seconds: 30)));
        _zones.Link(1, 3, isUp: false);
        _zones.Link(1, 3, isUp: true);
        _zones.Fate = static (_, _) => TimeSpan.Zero;
        Poll(1);
        Assert.NotEqual(SessionId.None, Connect(1, seconds: 30).Session);
    }

    [Theory]
    [InlineData(false), InlineData(true)]
    public void An_election_or_a_stall_of_all_disks_disconnects_no_reading_client(bool isStall)
    {
        Connect(1, seconds: 4);
        Connect(2, seconds: 4).Create("/n", "");
        foreach (var member in World.All)
            member.IsDiskSlow = isStall;
        if (!isStall)
            World.Isolate(3);
        Poll(9);
        Assert.All(_clients, client => Assert.True(IsConnected(client)));
    }

    [Fact]
    public void An_isolated_follower_keeps_its_clients_longer_if_late_heartbeats_had_raised_its_election_timeout()
    {
        foreach (var seconds in (double[])[0.4, 0.8, 1.2])
        {
            World.Suspend(3);
            World.Run(seconds * Second);
            World.Resume(3, stoodStill: false);
            World.Run(Second / 5);
        }
        var client = Connect(1, seconds: 4);
        World.Isolate(1);
        Poll(4.75);
        Assert.True(IsConnected(client));
        Poll(0.5);
        Assert.False(IsConnected(client));
    }

    [Fact]
    public void A_deposed_leader_does_not_immediately_disconnect_clients_whose_sessions_it_renewed_as_leader()
    {
        var client = Connect(3, seconds: 12);
        Poll(20);
        World.Isolate(3);
        Poll(3.25);
        Assert.True(IsConnected(client));
    }

    [Fact]
    public void A_follower_resuming_from_a_pause_reads_the_leaders_pending_response_before_disconnecting_clients()
    {
        var client = Connect(1, seconds: 4);
        client.Get("/");
        World.Suspend(1);
        World.Run(3 * Second);
        World.Resume(1, stoodStill: false);
        Poll(5);
        Assert.True(IsConnected(client));
    }

    private void LoseReports() =>
        _zones.Fate = static (flight, kind) => flight.From.Value == 1 && kind == PeerKind.TouchReport ? null : TimeSpan.Zero;

    private ServerClient Connect(int member, int seconds, ServerClient? before = null)
    {
        var client = new ServerClient($"c{_clients.Count}", World[member], line => _output.Add(line), before, timeout: 1000 * seconds);
        _clients.Add(client);
        _zones.Until(() => client.Session != SessionId.None || !IsConnected(client));
        return client;
    }

    private bool IsConnected(ServerClient client) => !_output.Contains($"{client.Name} is disconnected");

    /// <summary>Runs the cluster for the given number of seconds, while each connected client reads four times a second.</summary>
    private void Poll(double seconds)
    {
        for (var end = World.Now + seconds * Second; World.Now < end; _zones.Run(Second / 4))
            foreach (var client in _clients.Where(IsConnected))
                client.Get("/");
    }
}
