using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random scenarios in which servers move to new addresses or are cloned, combined with reconfigs, disk replacements, crashes and
/// partitions.
/// </summary>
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

    /// <summary>
    /// Generates a scenario in which individual servers move to new addresses. For some seeds, the whole cluster moves as well.
    /// </summary>
    public static Scenario DrawMovedMembers(Scenario plain) => new MoveWorlds(plain).WithMovedMembers();

    /// <summary>
    /// Generates a scenario in which all servers move to new addresses simultaneously. A second move may interrupt the first.
    /// </summary>
    public static Scenario DrawMovedCluster(Scenario plain) => new MoveWorlds(plain).WithMovedCluster();

    /// <summary>
    /// Generates a scenario in which the cluster is cloned to new addresses. The clone may omit the observers and one voter, but always has
    /// a majority of the voters.
    /// </summary>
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

        // The cloned cluster must keep a majority. If one voter was not cloned, avoid the reconfigs that wipe or remove another voter
        // (renew and replace).
        if (omitsVoter)
            Reconfigure(clones.FindAll(id => id.Value < _scenario.Members), "add");
        else
            Reconfigure(clones, "add", "renew", "replace");
        return WithFaults() with { Lines = DrawWildcards() };
    }

    /// <summary>
    /// Adds a fault that stops the given servers and restarts them moved or cloned, according to <paramref name="kind"/>. It sometimes also
    /// kills one server beforehand, so that it misses the last changes or restarts late, and sometimes stops a server just as it appends a
    /// membership entry.
    /// </summary>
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
        // Usually run a reconfig early, to make the move harder. Until the first reconfig, the member list is simply copied from the
        // server.N configuration lines, so a move is trivial.
        if (_chance.Below(4) > 0)
            Add(_chance.Below(500), "reconfig 1 add");
        for (var count = _chance.Below(7); count > 0; count--)
            Add(AnyTime(), $"reconfig {AnyOf(servers)} {Pick(ref _chance, changes)}");
    }

    /// <summary>
    /// For some seeds, returns configuration lines in which each voter lists its own address as 0.0.0.0, as is common in containers.
    /// </summary>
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
