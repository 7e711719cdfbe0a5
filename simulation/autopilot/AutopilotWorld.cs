using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Generates random scenarios that test the autopilot with conflicting members files, disks that are lost and later reattached, and
/// partitions.
/// </summary>
internal sealed class AutopilotWorld
{
    private const int StormMilliseconds = 40_000;

    private readonly Scenario _scenario;
    private readonly List<Fault> _faults = [];
    private RandomStream _chance;

    private AutopilotWorld(Scenario plain)
    {
        _chance = plain.Choice("swarm autopilot");
        var observers = plain.Members < 5 ? Pick(ref _chance, 0, 0, 1, 2) : 0;
        _scenario = plain with
        {
            Observers = observers,
            Spares = Math.Max(5 - plain.Members - observers, 0) + _chance.Below(2),
            Settings = plain.Settings with
            {
                Autopilot = true,
                NewDiskStableTime = TimeSpan.FromSeconds(Pick(ref _chance, 1, 3, 10)),
            },
            Clients = [.. plain.Clients.Take(2)],
            Storm = TimeSpan.FromMilliseconds(StormMilliseconds),
            Calm = TimeSpan.FromMinutes(2),
            Core = [],
            Others = OthersState.Well,
        };
    }

    /// <summary>Derives an autopilot scenario from a fault-free scenario.</summary>
    public static Scenario Draw(Scenario plain) => SwarmWorlds.WithModerateLoad(new AutopilotWorld(plain).WithFaults());

    private Scenario WithFaults()
    {
        for (var count = _chance.Below(6); count > 0; count--)
            ChangeFiles(_chance.Below(StormMilliseconds));
        for (var count = _chance.Below(5); count > 0; count--)
            LoseDisk(_chance.Below(StormMilliseconds), AnyServer());
        for (var count = _chance.Below(8); count > 0; count--)
            Disturb(_chance.Below(StormMilliseconds));
        return _scenario with { Faults = [.. _faults.OrderBy(static fault => fault.At)] };
    }

    /// <summary>
    /// Adds faults that roll out a new members file to most servers, each at a different time. Some servers get a malformed file, and the
    /// servers that the new file omits are sometimes stopped first.
    /// </summary>
    private void ChangeFiles(int at)
    {
        var wanted = _chance.Below(2) == 0 ? [.. _scenario.Ids.Take(Pick(ref _chance, 1, 3, 3, 5))] : SomeServers();
        var lines = string.Join(',', LinesOf(wanted));
        var spread = Pick(ref _chance, 100, 3000, 12_000);
        var stopsUnwanted = _chance.Below(4) == 0;
        foreach (var id in _scenario.Ids)
        {
            if (stopsUnwanted && !wanted.Contains(id))
                Add(at, $"kill {id} for 15s");
            if (_chance.Below(8) == 0)
                Add(at + _chance.Below(spread), $"want {id}");
            if (_chance.Below(8) > 0)
                Add(at + _chance.Below(spread), $"want {id} {lines}");
            if (_chance.Below(4) == 0)
                Add(at + spread + _chance.Below(1000), $"restart {id}");
        }
        if (_chance.Below(3) == 0)
            LoseDisk(at + _chance.Below(2 * spread), wanted[0]);
        if (_chance.Below(2) == 0)
            Disturb(at + _chance.Below(spread + 2000));
    }

    /// <summary>
    /// Generates the lines of a members file for the given servers. It may make some of them observers, but keeps at least one voter, and
    /// may list some at their alternative address.
    /// </summary>
    private List<WantedLine> LinesOf(List<ServerId> servers)
    {
        var voter = servers[_chance.Below(servers.Count)];
        var hasObservers = _chance.Below(2) == 0;
        var hasMoves = _chance.Below(3) == 0;
        return servers.ConvertAll(id => new WantedLine(
            id, IsObserver: hasObservers && id != voter && _chance.Below(2) == 0, HasMoved: hasMoves && _chance.Below(2) == 0));
    }

    private void LoseDisk(int at, ServerId id)
    {
        Add(at, $"newDisk {id}");
        for (var count = _chance.Below(4); count > 0; count--)
        {
            at += _chance.Below(2 * (int)_scenario.Settings.NewDiskStableTime.TotalMilliseconds + 4000);
            Add(at, Pick(ref _chance, $"oldDisk {id}", $"oldDisk {id}", $"newDisk {id}", $"newDisk {AnyServer()}", $"kill {id} for 100ms"));
        }
    }

    private void Disturb(int at)
    {
        var target = Pick(ref _chance, "leader", $"{AnyServer()}");
        var what = Pick(
            ref _chance, $"cut {string.Join(',', SomeServers())} | others", $"cut {target} | others", $"cut {target} -> others",
            $"cut {target} | {AnyServer()}", $"clog {target} -> others", $"crash {target}", $"kill {target}", $"pause {target}",
            $"stall {target}", "enable others stayJoint");
        var duration = 1 + _chance.Below(Math.Clamp(StormMilliseconds - at, 1, 8000));
        var moment = Pick(ref _chance, "", "", " on membershipAppended", " on jointLeft");
        Add(at, $"{what} for {duration}ms{moment}");
    }

    private ServerId AnyServer() => new((byte)(1 + _chance.Below(_scenario.Servers)));

    private List<ServerId> SomeServers() =>
        [.. Enumerable.Range(0, 1 + _chance.Below(6)).Select(_ => AnyServer()).Distinct().OrderBy(static id => id.Value)];

    private void Add(int at, string what)
    {
        if (at < StormMilliseconds)
            _faults.Add(FaultText.Parse($"at {(int)_scenario.WarmUp.TotalMilliseconds + at}ms {what}"));
    }
}
