using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>The worlds of the swarm in which servers move or are cloned, amid reconfigs, replaced disks, crashes and partitions.</summary>
internal sealed class MoveWorlds
{
    private const int StormMilliseconds = 14_000;

    private readonly Scenario _scenario;
    private readonly List<Fault> _faults = [];
    private RandomStream _chance;

    private MoveWorlds(Scenario plain)
    {
        _chance = plain.Choice("swarm moves");
        var shortened = plain with { Clients = [.. plain.Clients.Take(2)], Storm = TimeSpan.FromMilliseconds(StormMilliseconds) };
        _scenario = WithOperator(SwarmWorlds.WithModerateLoad(shortened));
    }

    private List<ServerId> All => [.. _scenario.Ids];

    /// <summary>Moves one server at a time. In some seeds the whole cluster moves, too.</summary>
    public static Scenario DrawMovedMembers(Scenario plain) => new MoveWorlds(plain).WithMovedMembers();

    /// <summary>Moves all servers at once. A second move may interrupt the first.</summary>
    public static Scenario DrawMovedCluster(Scenario plain) => new MoveWorlds(plain).WithMovedCluster();

    /// <summary>Clones a majority of the voters. Observers, and a voter, may be left out.</summary>
    public static Scenario DrawClones(Scenario plain) => new MoveWorlds(plain).WithClones();

    private Scenario WithMovedMembers()
    {
        for (var count = 1 + _chance.Below(6); count > 0; count--)
            Add(AnyTime(), $"move {AnyOf(All)} for {1 + _chance.Below(1500)}ms");
        if (_chance.Below(4) == 0)
            StopAndStart("move", AnyTime(), All);
        Reconfigure(All, "add", "remove", "observe", "renew", "replace");
        return WithFaults();
    }

    private Scenario WithMovedCluster()
    {
        var at = 2000 + _chance.Below(6000);
        StopAndStart("move", at, All);
        if (_chance.Below(3) == 0)
            StopAndStart("move", at + _chance.Below(4000), All);
        Reconfigure(All, "add", "remove", "observe", "renew", "replace");
        return WithFaults() with { Lines = DrawWildcards() };
    }

    private Scenario WithClones()
    {
        var omitsVoter = _scenario.Members >= 3 && _chance.Below(4) == 0;
        var clones = All;
        if (omitsVoter)
            clones.RemoveAt(_scenario.Members - 1);
        if (_chance.Below(3) > 0)
            clones.RemoveAll(id => id.Value > _scenario.Members && id.Value <= _scenario.Members + _scenario.Observers);
        StopAndStart("clone", 2000 + _chance.Below(4000), clones);

        // The clones need a majority. If they lack a voter, the others must keep their votes and their disks.
        if (omitsVoter)
            Reconfigure(clones.FindAll(id => id.Value < _scenario.Members), "add");
        else
            Reconfigure(clones, "add", "renew", "replace");
        return WithFaults() with { Lines = DrawWildcards() };
    }

    /// <summary>Adds a move or clone fault. A server may miss the last changes or start late, and the first leader may fail.</summary>
    private void StopAndStart(string kind, int at, List<ServerId> servers)
    {
        var duration = 1 + _chance.Below(1000);
        Add(at, $"{kind} {string.Join(',', servers)} for {duration}ms");
        if (_chance.Below(2) == 0)
            Add(at - _chance.Below(Math.Min(at, 3000) + 1), $"kill {AnyOf(servers)} for {3000 + _chance.Below(4000)}ms");
        if (_chance.Below(2) == 0)
            Add(at + duration, $"{Pick(ref _chance, "kill", "crash")} others for {1 + _chance.Below(3000)}ms on membershipAppended");
    }

    private void Reconfigure(List<ServerId> servers, params string[] changes)
    {
        // Most seeds reconfigure early. Until the first reconfig, the member list simply follows the server lines, so a move is trivial.
        if (_chance.Below(4) > 0)
            Add(_chance.Below(500), "reconfig 1 add");
        for (var count = _chance.Below(7); count > 0; count--)
            Add(AnyTime(), $"reconfig {AnyOf(servers)} {Pick(ref _chance, changes)}");
    }

    /// <summary>Gives the voters of some seeds 0.0.0.0 as their own address, as in containers.</summary>
    private List<(ServerId Reader, EnsembleMember Line)> DrawWildcards()
    {
        if (_scenario.Members < 3 || _chance.Below(3) > 0)
            return [];
        return [.. All.Take(_scenario.Members).Select(static id => (id, new EnsembleMember(id, "")))];
    }

    private Scenario WithFaults()
    {
        for (var count = _chance.Below(6); count > 0; count--)
        {
            var target = Pick(ref _chance, "leader", $"{AnyOf(All)}");
            var what = Pick(ref _chance, $"cut {target} | others", $"crash {target}", $"kill {target}", $"pause {target}");
            Add(AnyTime(), $"{what} for {1 + _chance.Below(3000)}ms");
        }
        for (var count = _chance.Below(3); count > 0; count--)
            Add(AnyTime(), Pick(ref _chance, "transfer leader", $"snapshot {AnyOf(All)}"));
        return _scenario with { Faults = [.. _faults.OrderBy(static fault => fault.At)] };
    }

    private int AnyTime() => _chance.Below(StormMilliseconds);

    private ServerId AnyOf(List<ServerId> servers) => servers[_chance.Below(servers.Count)];

    private void Add(int at, string what)
    {
        if (at < StormMilliseconds)
            _faults.Add(FaultText.Parse($"at {(int)_scenario.WarmUp.TotalMilliseconds + at}ms {what}"));
    }
}
