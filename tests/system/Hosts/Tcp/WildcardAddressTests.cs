namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests clusters in which each member has 0.0.0.0 in its own <c>server.N</c> line, as is common with Docker Compose. The cluster's member
/// list must still contain the addresses at which the other members reach it.
/// </summary>
[Slow]
public sealed class WildcardAddressTests : IAsyncDisposable
{
    private readonly ConfiguredMembers _members = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _members.DisposeAsync();

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("[::]")]
    [InlineData("[0:0:0:0:0:0:0:0]")]
    public async Task A_cluster_bootstrapped_with_wildcard_addresses_lists_reachable_member_addresses(string host)
    {
        Configure(host, 1, 2, 3, 4);
        await _members.Start(1, 2, 3, 4);
        foreach (var id in (int[])[1, 2, 3, 4])
        {
            await _members.Serves(_members.Clients[id]);
            Assert.Equal(Enumerable.Range(1, 4).Select(Listed), await _members.List(_members.Clients[id]));
        }
    }

    [Fact]
    public async Task Members_with_wildcard_addresses_find_each_other_after_a_reconfig_and_restarts()
    {
        Configure("0.0.0.0", 1, 2, 3);
        await _members.Start(1, 2, 3);
        await _members.Serves(_members.Clients[1]);
        Assert.Equal(0, await _members.Change(_members.Clients[1], _members.Line(2)));
        await _members.Stop(1, 2, 3);
        await _members.Start(2, 3);
        await _members.Serves(_members.Clients[3]);
        Assert.DoesNotContain(_members.Log(2).All, line => line.Contains("The server lines differ", StringComparison.Ordinal));
        await _members.Stop(3);
        await _members.Start(1);
        await _members.Serves(_members.Clients[1]);
    }

    [Fact]
    public async Task A_reconfig_with_a_wildcard_peer_address_is_rejected_with_a_remedy()
    {
        await _members.StartThree();
        Assert.Equal(-8, await _members.Change(_members.Clients[2], _members.Line(4, host: "0.0.0.0")));
        foreach (var id in (int[])[1, 2, 3])
            if (await _members.Serves(_members.Clients[id]) == "leader")
                await _members.Log(id).Has("Use the address at which the other members reach server.4", Cancel);
    }

    [Fact]
    public async Task A_single_server_with_a_wildcard_address_can_grow_to_three_members()
    {
        _members.Configure(1, _members.Line(1, host: "0.0.0.0"));
        await _members.Start(1);
        await _members.Serves(_members.Clients[1]);
        await _members.Stop(1);
        Configure("0.0.0.0", 1, 2, 3);
        await _members.Start(1, 2, 3);
        await _members.Serves(_members.Clients[1]);
        Assert.Equal(0, await _members.Change(_members.Clients[1], _members.Line(2), _members.Line(3)));
        await _members.Serves(_members.Clients[2]);
        await _members.Serves(_members.Clients[3]);
        Assert.Equal(Enumerable.Range(1, 3).Select(Listed), await _members.List(_members.Clients[3]));
    }

    private string Listed(int id) => _members.Line(id, role: id == 4 ? ":observer" : ":participant");

    private void Configure(string host, params int[] ids)
    {
        foreach (var id in ids)
            _members.Configure(
                id, [.. ids.Select(other => _members.Line(other, other == id ? host : "127.0.0.1", role: other == 4 ? ":observer" : ""))]);
    }
}
