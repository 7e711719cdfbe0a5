using System.Text;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests <c>GetLeaderAsync</c> and <c>WatchLeaderAsync</c>, which report the current leader of an election.</summary>
public sealed class WhoLeadsTests : IDisposable
{
    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start(members: 3);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _ensemble.Dispose();

    [Theory]
    [InlineData(LeaseLayout.Curator)]
    [InlineData(LeaseLayout.Kazoo)]
    public async Task GetLeader_and_WatchLeader_report_each_leader_with_its_fencing_token_and_data(LeaseLayout layout)
    {
        await using var connection = Connect(TimeSpan.FromSeconds(40));
        await using var observer = connection.Election("/jobs/leader");
        await using var watch = observer.WatchLeaderAsync(Cancel).GetAsyncEnumerator(Cancel);
        Assert.Null(await observer.GetLeaderAsync(Cancel));
        Assert.Equal(new(null, IsConfirmed: true), await Next(watch));
        await using var first = connection.Election("/jobs/leader", new() { Layout = layout, Data = "first"u8.ToArray() });
        await using var second = connection.Election("/jobs/leader", new() { Layout = layout, Data = "second"u8.ToArray() });
        var leadership = await first.AcquireLeadershipAsync(Cancel);
        await (await connection.GetSessionAsync(Cancel)).CreateAsync("/jobs/leader/a-note", cancellationToken: Cancel);
        var waiting = second.AcquireLeadershipAsync(Cancel).AsTask();
        foreach (var leader in new[] { await observer.GetLeaderAsync(Cancel), (await Next(watch)).Leader })
            Assert.Equal(
                (leadership.HolderPath, leadership.FencingToken, "first"),
                (leader!.HolderPath, leader.FencingToken, Encoding.UTF8.GetString(leader.Data.Span)));
        await leadership.DisposeAsync();
        Assert.Equal((await waiting).FencingToken, (await Next(watch)).Leader!.FencingToken);
        await second.DisposeAsync();
        Assert.Equal(new(null, IsConfirmed: true), await Next(watch));
    }

    [Fact]
    public async Task Lock_and_election_znodes_hold_the_machine_name_and_pid_by_default()
    {
        await using var connection = Connect(TimeSpan.FromSeconds(40));
        await using var held = await connection.Lock("/lock").AcquireAsync(cancellationToken: Cancel);
        await using var silent = await connection.Lock("/silent", new() { Data = default }).AcquireAsync(cancellationToken: Cancel);
        await using var election = connection.Election("/leader", new() { Layout = LeaseLayout.Kazoo });
        await election.AcquireLeadershipAsync(Cancel);
        var process = $"{Environment.MachineName}, process {Environment.ProcessId}";
        Assert.Equal([process, process, ""], [await HolderOf("/lock"), await HolderOf("/leader"), await HolderOf("/silent")]);

        async Task<string> HolderOf(string path) =>
            Encoding.UTF8.GetString((await connection.Election(path).GetLeaderAsync(Cancel))!.Data.Span);
    }

    [Fact]
    public async Task Without_a_quorum_GetLeader_fails_and_WatchLeader_reports_the_leader_as_unconfirmed()
    {
        await using var candidates = Connect(TimeSpan.FromSeconds(40));
        await using var election = candidates.Election("/leader");
        var leadership = await election.AcquireLeadershipAsync(Cancel);
        await using var connection = Connect(TimeSpan.FromSeconds(4));
        await using var observer = connection.Election("/leader");
        await using var watch = observer.WatchLeaderAsync(Cancel).GetAsyncEnumerator(Cancel);
        var confirmed = await Next(watch);
        Assert.Equal((leadership.FencingToken, true), (confirmed.Leader!.FencingToken, confirmed.IsConfirmed));
        _ensemble.Members[1].Kill();
        _ensemble.Members[2].Kill();
        await Assert.ThrowsAsync<ConnectionLossException>(() => observer.GetLeaderAsync(Cancel).AsTask());
        Assert.Equal(confirmed with { IsConfirmed = false }, await Next(watch));
        _ensemble.Members[1].Restart();
        Assert.True((await Next(watch)).IsConfirmed);
    }

    [Fact]
    public async Task ResignAfter_cancels_a_stalled_leader_and_RunAsync_throws_a_TimeoutException()
    {
        await using var connection = Connect(TimeSpan.FromSeconds(40));
        await using var election = connection.Election("/leader");
        var stalled = await Assert.ThrowsAsync<TimeoutException>(() => election.RunAsync(static async leadership =>
        {
            leadership.ResignAfter(TimeSpan.FromMilliseconds(10));
            await Task.Delay(Timeout.InfiniteTimeSpan, leadership.CancellationToken);
        }, Cancel).AsTask());
        Assert.Contains("The leader of /leader made no progress", stalled.Message, StringComparison.Ordinal);
        Assert.Null(await election.GetLeaderAsync(Cancel));
    }

    private static async Task<LeaderStatus> Next(IAsyncEnumerator<LeaderStatus> watch)
    {
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromMinutes(2), Cancel));
        return watch.Current;
    }

    private QuorateConnection Connect(TimeSpan timeout) =>
        new(new QuorateOptions { ConnectionString = "member-1", Transport = new MemoryTransport(_ensemble), SessionTimeout = timeout });
}
