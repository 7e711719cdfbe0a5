using System.Net;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Integrations.Clustering;

/// <summary>Tests that <c>MembershipTable</c> satisfies the contract of Orleans' <c>IMembershipTable</c>.</summary>
public sealed class MembershipTableTests : IAsyncLifetime
{
    private static readonly DateTime Start = new(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc);

    private readonly MemoryEnsemble _ensemble = MemoryEnsemble.Start();
    private readonly QuorateConnection _connection;
    private readonly MembershipTable _table;

    public MembershipTableTests()
    {
        _connection = MemoryConnections.Over(new(_ensemble));
        _table = new(_connection, "/orleans", "shop/eu");
    }

    public ValueTask InitializeAsync() => new(_table.InitializeMembershipTable(true));

    public async ValueTask DisposeAsync()
    {
        await _connection.DisposeAsync();
        _ensemble.Dispose();
    }

    [Fact]
    public async Task A_silo_row_is_read_back_with_all_fields_after_the_session_expires()
    {
        var silo = Silo(1);
        silo.AddSuspector(Silo(2).SiloAddress, Start.AddTicks(7));
        await Insert(silo, Silo(2));
        _ensemble.ExpireSession(_connection.Current!.Id);
        var read = Assert.Single((await _table.ReadRow(silo.SiloAddress)).Members).Item1;
        Assert.All(typeof(MembershipEntry).GetProperties(), field => Assert.Equal(field.GetValue(silo), field.GetValue(read)));
        Assert.Empty((await _table.ReadRow(Silo(3).SiloAddress)).Members);
    }

    [Fact]
    public async Task Row_writes_require_current_etags_and_UpdateIAmAlive_leaves_the_etags_unchanged()
    {
        var stale = await Next();
        await Insert(Silo(1));
        var (etag, next) = ((await _table.ReadAll()).Members[0].Item2, await Next());
        Assert.False(await _table.InsertRow(Silo(2), stale));
        Assert.False(await _table.InsertRow(Silo(1), next));
        Assert.False(await _table.UpdateRow(Silo(1), etag, stale));
        Assert.False(await _table.UpdateRow(Silo(2), etag, next));

        await _table.UpdateIAmAlive(new() { SiloAddress = Silo(1).SiloAddress, IAmAliveTime = Start.AddDays(1) });
        await _table.UpdateIAmAlive(Silo(2));
        Assert.True(await _table.UpdateRow(Silo(1, SiloStatus.Dead), etag, next));
        Assert.False(await _table.UpdateRow(Silo(1), etag, await Next()));
        var all = await _table.ReadAll();
        var row = Assert.Single(all.Members).Item1;
        Assert.Equal((2, SiloStatus.Dead, Start.AddDays(1)), (all.Version.Version, row.Status, row.IAmAliveTime));
    }

    [Fact]
    public async Task ReadAll_returns_rows_consistent_with_the_table_version_while_silos_join()
    {
        await Task.WhenAll(Enumerable.Range(0, 4).Select(async writer =>
        {
            for (var joined = 0; joined < 10;)
            {
                var all = await _table.ReadAll();
                Assert.Equal(all.Version.Version, all.Members.Count);
                // Vary the number of extra requests, so that the writers do not run in lockstep.
                for (var request = 0; request < writer * 2; request++)
                    await _table.UpdateIAmAlive(Silo(1));
                joined += await _table.InsertRow(Silo((writer * 10) + joined + 1), all.Version.Next()) ? 1 : 0;
            }
        }));
        Assert.Equal(40, (await _table.ReadAll()).Members.Count);
    }

    [Fact]
    public async Task ReadAll_through_a_lagging_follower_sees_all_acknowledged_writes()
    {
        using var trio = MemoryEnsemble.Start(new() { Time = new ManualTime(Start) }, members: 3);
        trio.Advance(TimeSpan.FromSeconds(10));
        var behind = trio.Members.First(static member => !member.Leads).Id.Value;
        await using var toLeader = MemoryConnections.Over(new(trio), $"member-{trio.Leader!.Id.Value}");
        await using var toFollower = MemoryConnections.Over(new(trio), $"member-{behind}");
        MembershipTable writer = new(toLeader, "/", "shop"), reader = new(toFollower, "/", "shop");
        await reader.InitializeMembershipTable(true);
        trio.Partition(behind);
        Assert.True(await writer.InsertRow(Silo(1), (await writer.ReadAll()).Version.Next()));
        var (reading, steps) = (reader.ReadAll(), 0);
        await Until(() =>
        {
            trio.Advance(TimeSpan.FromMilliseconds(100));
            if (++steps == 10)
                trio.Heal();
            // Keep advancing time, because a connection cannot be disposed until its member has caught up.
            return reading.IsCompleted && steps >= 50;
        });
        Assert.Single((await reading).Members);
    }

    [Fact]
    public async Task CleanupDefunctSiloEntries_deletes_only_silos_that_died_before_the_cutoff()
    {
        var (justDeclared, justAlive) = (Silo(3, SiloStatus.Dead), Silo(4, SiloStatus.Dead));
        justDeclared.AddSuspector(Silo(1).SiloAddress, Start.AddDays(1));
        justAlive.IAmAliveTime = Start.AddDays(1);
        await Insert(Silo(1), Silo(2, SiloStatus.Dead), justDeclared, justAlive);
        await _table.CleanupDefunctSiloEntries(Start.AddDays(1));
        await _table.DeleteMembershipTableEntries("shop");
        Assert.Equal([1, 3, 4], (await _table.ReadAll()).Members.Select(static row => row.Item1.SiloAddress.Endpoint.Port).Order());
        await _table.DeleteMembershipTableEntries("shop/eu");
        Assert.Empty((await _table.ReadAll()).Members);
    }

    [Fact]
    public async Task The_gateways_are_the_active_silos_with_a_gateway_port()
    {
        var withoutGateway = Silo(3);
        withoutGateway.ProxyPort = 0;
        await Insert(Silo(1), Silo(2, SiloStatus.Joining), withoutGateway);
        Assert.Equal([new Uri("gwy.tcp://[::1]:30001/5")], await new GatewayList(_table, default).GetGateways());
        Assert.Empty(await new GatewayList(new(_connection, "/orleans", "not-started"), default).GetGateways());
    }

    private static MembershipEntry Silo(int port, SiloStatus status = SiloStatus.Active) => new()
    {
        SiloAddress = SiloAddress.New(IPAddress.IPv6Loopback, port, 5),
        Status = status,
        ProxyPort = 30_000 + port,
        HostName = "host",
        SiloName = "silo",
        RoleName = "role",
        UpdateZone = 2,
        FaultZone = 3,
        StartTime = Start,
        IAmAliveTime = Start.AddTicks(1),
    };

    private async Task<TableVersion> Next() => (await _table.ReadAll()).Version.Next();

    private async Task Insert(params MembershipEntry[] silos)
    {
        foreach (var silo in silos)
            Assert.True(await _table.InsertRow(silo, await Next()));
    }
}
