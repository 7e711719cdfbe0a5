using System.Text;
using Quorate.Hosts.Memory;
using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests that a member without a leader keeps its client connections open long enough for an election to finish, and closes them if there
/// is still no leader by then.
/// </summary>
public class LeaderlessTests
{
    private static readonly TimeSpan Bound = new Settings().LeaderlessTimeout, Moment = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_isolated_member_closes_existing_and_new_connections_after_the_leaderless_timeout(bool isLeader)
    {
        using var trio = new MemoryTrio();
        var isolated = isLeader ? trio.Leader : trio.Follower;
        var (reading, writing) = (trio.Connect(isolated), trio.Connect(isolated));
        reading.Await(reading.BeginCreate("/x", "1"));
        trio.Ensemble.Partition(isolated.Id.Value);
        trio.Until(() => isolated.State is ServerState.Looking);   // an isolated leader takes a while to notice that it has lost its quorum

        var write = writing.BeginSet("/x", "2");
        var arriving = trio.Connect(isolated);
        trio.Advance(Bound - Moment);
        Assert.False(reading.IsClosed || writing.IsClosed || arriving.IsClosed);
        Assert.Equal("1", Encoding.ASCII.GetString(reading.Await(reading.BeginGet("/x")).Data));

        trio.Advance(2 * Moment);
        Assert.True(reading.IsClosed && writing.IsClosed && arriving.IsClosed);
        Assert.True(writing.Find(write) is null && !arriving.IsConnected);
        var late = trio.Connect(isolated);
        var operators = isolated.Connect();
        Assert.False(late.IsClosed);                             // closing immediately would make the client reconnect in a tight loop
        trio.Advance(Moment);
        Assert.True(late.IsClosed);
        Assert.Contains("not currently serving", Word(operators, "srvr"), StringComparison.Ordinal);

        writing.Reconnect(trio.Leader);                          // the client can resume its session on a healthy member
        Assert.Equal(0, writing.Await(writing.BeginSet("/x", "3")).Error);

        trio.Ensemble.Heal();
        trio.Until(() => isolated.State is ServerState.Serving);
        arriving.Reconnect(isolated);
        trio.Until(() => arriving.IsConnected);
    }

    /// <summary>
    /// Late heartbeats make a member increase its election timeout. The time for which it keeps connections open without a leader must grow
    /// too, or a single failed election would disconnect its clients.
    /// </summary>
    [Fact]
    public void Late_heartbeats_raise_the_leaderless_timeout_to_five_seconds()
    {
        using var trio = new MemoryTrio();
        var isolated = trio.Follower;
        foreach (var milliseconds in (int[])[400, 800, 1200])
        {
            trio.Leader.Pause();
            trio.Advance(TimeSpan.FromMilliseconds(milliseconds));
            trio.Leader.Resume();
            trio.Advance(2 * Moment);
        }
        var client = trio.Connect(isolated);
        trio.Until(() => client.IsConnected);
        trio.Ensemble.Partition(isolated.Id.Value);
        trio.Until(() => isolated.State is ServerState.Looking);
        trio.Advance(TimeSpan.FromSeconds(5) - Moment);
        Assert.False(client.IsClosed);
        trio.Advance(2 * Moment);
        Assert.True(client.IsClosed);
    }

    [Fact]
    public void Followers_keep_their_client_connections_open_during_a_leader_election()
    {
        using var trio = new MemoryTrio();
        var leader = trio.Leader;
        var followers = trio.Members.Where(member => member != leader).ToList();
        var clients = followers.ConvertAll(member => trio.Connect(member));
        clients[0].Await(clients[0].BeginCreate("/x"));
        // the followers get no disconnect event, so they must wait for the election timeout
        trio.Ensemble.Partition(leader.Id.Value);
        clients.AddRange(followers.ConvertAll(member => trio.Connect(member)));
        trio.Until(() => followers.Exists(static member => member.Leads));
        Assert.All(clients, client => Assert.Equal(0, client.Await(client.BeginSet("/x", "1")).Error));
        Assert.DoesNotContain(clients, static client => client.IsClosed);
    }

    [Fact]
    public void The_leaderless_timeout_runs_from_startup_and_not_per_connection()
    {
        using var trio = new MemoryTrio();
        var members = trio.Members;
        foreach (var member in members)
            member.Kill();
        members[0].Restart();
        trio.Advance(Bound / 2);
        var early = trio.Connect(members[0]);
        trio.Advance(Bound / 2 - Moment);
        var late = trio.Connect(members[0]);
        Assert.False(early.IsClosed || late.IsClosed);
        trio.Advance(2 * Moment);
        Assert.True(early.IsClosed && late.IsClosed);

        members[1].Restart();
        trio.Until(() => members[0].State is ServerState.Serving);
        late.Reconnect(members[0]);
        trio.Until(() => late.IsConnected);
    }

    [Fact]
    public void A_member_without_a_leader_warns_once_however_many_clients_it_rejects()
    {
        var log = new List<string>();
        var world = new ServerWorld(3, 0, new(), new(), (_, text) => log.Add(text), static _ => { });
        world.Elect(1);
        world.Isolate(3);
        world.Run(3 * Bound);
        _ = new ServerClient("late", world[3], static _ => { }, null, isOperator: false);
        world.Run(2 * Moment);
        Assert.Single(log, static line => line.Contains("closing all client connections", StringComparison.Ordinal));
    }

    private static string Word(MemoryConnection connection, string word)
    {
        connection.Send(Encoding.ASCII.GetBytes(word));
        var text = new StringBuilder();
        while (connection.TryReceive(out var bytes))
            text.Append(Encoding.ASCII.GetString(bytes));
        return text.ToString();
    }
}
