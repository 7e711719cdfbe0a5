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

    private void StartEmpty(Settings settings)
    {
        _world.Replace(new(_world, settings));
        _world.Restart(settings.Id.Value);
        _world.Run(settings.ElectionTimeout);
    }
}
