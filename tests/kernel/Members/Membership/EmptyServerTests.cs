using Quorate.Kernel;
using Quorate.Tests.Kits;

namespace Quorate.Tests.Members;

/// <summary>
/// Tests the cases in which a server with an empty disk must not bootstrap or join a cluster on its own
/// (kernel/docs/design/membership.md#starting-an-ensemble).
/// </summary>
public class EmptyServerTests
{
    private readonly List<string> _log = [];
    private readonly ServerWorld _world;

    public EmptyServerTests() => _world = new(3, 0, new(), new(), (_, text) => _log.Add(text), static _ => { });

    [Fact]
    public void No_cluster_is_bootstrapped_if_one_of_its_servers_is_configured_as_join_only()
    {
        for (var id = 1; id <= 3; id++)
            _world.End(id, keeps: null);
        for (var id = 1; id <= 3; id++)
            StartEmpty(_world[id].Settings with { MayFoundEnsemble = id != 3 });
        Assert.All(_world.All, static member => Assert.False(member.Server.Lifecycle.IsInEnsemble));
    }

    [Fact]
    public void A_server_that_is_not_a_member_logs_how_to_add_it()
    {
        var settings = _world[1].Settings;
        StartEmpty(settings with { Id = new(4), Ensemble = [.. settings.Ensemble, new(new(4), "member-4:2888")] });
        Assert.Contains(_log, static line => line.Contains("does not include this member. To add it", StringComparison.Ordinal));
    }

    [Fact]
    public void After_a_majority_is_wiped_both_sides_report_the_different_data_directories()
    {
        Wipe(2);
        Wipe(3);
        _world.Run(TimeSpan.FromSeconds(30));
        Assert.Equal("A majority is missing: member 1 of 1 2 3 sees a different data directory on 2, 3.", _world[1].Server.Admin.Missing);
        var obstacle = _world[2].Server.ReportEnsemble().JoinObstacle;
        Assert.Contains("member 2 has a different data directory", obstacle, StringComparison.Ordinal);
    }

    [Fact]
    public void An_empty_server_contacts_the_cluster_members_that_its_configuration_omits()
    {
        _world[2].Settings = _world[2].Settings with { Ensemble = [.. _world[2].Settings.Ensemble.Take(2)] };
        Wipe(2);
        _world.Run(_world.Settings.ElectionTimeout);
        Assert.Contains(_world[2].Server.Contacts, static server => server.PeerAddress == "member-3:2888");
    }

    [Fact]
    public void An_empty_server_learns_of_members_that_its_configuration_does_not_list()
    {
        var settings = _world[1].Settings;
        _world.Elect(2);
        _world.End(2, keeps: null);   // a leader would let the server join, which also tells it the membership
        _world.End(3, keeps: null);
        StartEmpty(settings with { Id = new(4), Ensemble = [settings.Ensemble[0], new(new(4), "member-4:2888")] });
        Assert.False(_world[4].Server.Lifecycle.IsInEnsemble);
        Assert.Equal([1, 2, 3, 4], _world[4].Server.Contacts.Select(static server => (int)server.Id.Value).Order());
    }

    private void StartEmpty(Settings settings)
    {
        _world.Replace(new(_world, settings));
        _world.Restart(settings.Id.Value);
        _world.Run(settings.ElectionTimeout);
    }

    private void Wipe(int id)
    {
        _world.End(id, keeps: null);
        _world[id].Disk = new();
        _world.Restart(id);
    }
}
