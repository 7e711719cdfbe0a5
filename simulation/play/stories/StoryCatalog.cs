using Quorate.Simulation.Live;

namespace Quorate.Simulation.Stories;

/// <summary>The guided stories of <c>quorate play</c>. A step ends only when the simulated state matches the page's next caption.</summary>
/// <remarks>The seeds were chosen so that the lines drawn for client connections do not cross at the start.</remarks>
internal static class StoryCatalog
{
    /// <summary>Shared settings: a network slow enough to watch, and practically unlimited restarts for members with full disks.</summary>
    private const string Common = """
        settings heartbeat=400ms electionTimeout=1200ms
        network floor=60ms tail=3ms
        process vainStarts=1000000
        warm-up 10s
        calm 60s

        """;

    private static readonly Move Repair = new(MoveKind.Repair);

    public static IReadOnlyList<Story> All { get; } =
        [Services(), Leader(), Turns(), Registry("registry", members: 3, seed: 1), Registry("registry5", members: 5, seed: 26)];

    /// <summary>Returns the story with the given name.</summary>
    /// <exception cref="FormatException">There is no such story.</exception>
    public static Story Find(string name) => All.FirstOrDefault(story => story.Name == name)
        ?? throw new FormatException($"'{name}' is not a story. Stories: {string.Join(", ", All.Select(static story => story.Name))}");

    private static Story Services()
    {
        const int CopyB = 4, CopyC = 5, CopyE = 7;
        return new("services", Common + """
            seed 98
            client 1 workload=instance session=5s
            client 2 workload=instance session=5s
            client 3 workload=instance session=5s
            client 4 workload=instance session=5s
            client 5 workload=instance session=5s
            client 6 workload=caller session=5s think=400ms
            at 100ms kill c5 for 3600s
            """,
        [
            new("kill", _ => new(MoveKind.Kill, CopyB), (world, _) => !Listed(world).Contains(CopyB)),
            new("cut", _ => new(MoveKind.Cut, CopyC), (world, _) => !Listed(world).Contains(CopyC)),
            new("add", _ => new(MoveKind.Start, CopyE), (world, _) => Listed(world).Contains(CopyE)),
            new("repair", _ => Repair, (world, _) => Listed(world).Length == 5),
        ]);

        static int[] Listed(WorldSnapshot world) => world.Machines[^1].Instances!;
    }

    private static Story Leader()
    {
        return new("leader", Common + """
            seed 353
            client 1 workload=job session=5s think=500ms witness=plain
            client 2 workload=job session=5s think=500ms witness=plain
            client 3 workload=job session=5s think=500ms witness=plain
            client 4 workload=naive session=5s think=500ms
            client 5 workload=naive session=5s think=500ms
            client 6 workload=naive session=5s think=500ms
            """,
        [
            new("cut", world => new(MoveKind.Cut, Nodes(world, Activity.Holding)), (world, cut) =>
                world.Machines[cut[0]].Activity == Activity.Fenced && Nodes(world, Activity.Holding).Length == 3
                    && world.Ledgers[^1].Duplicates > 1),
            new("connect", _ => Repair, IsInOrder),
            new("pause", world => new(MoveKind.Pause, Nodes(world, Activity.Holding)), IsInOrder),
            new("slow", world => new(MoveKind.Slow, First(world, Activity.Holding)), (_, _) => true),
            new("overlap", world => new(MoveKind.Cut, First(world, Activity.Holding)), (world, _) => world.Ledgers[0].Refusals > 0),
            new("repair", _ => Repair, IsInOrder),
            new("freeze", world => new(MoveKind.Pause, First(world, Activity.Holding)), IsInOrder),
            new("kill", world => new(MoveKind.Kill, First(world, Activity.Holding)),
                (world, _) => Nodes(world, Activity.Holding).Length == 2),
        ]);

        static bool IsInOrder(WorldSnapshot world, int[] _) =>
            Nodes(world, Activity.Holding).Length == 2 && Nodes(world, Activity.Waiting).Length == 4;
    }

    private static Story Turns()
    {
        return new("turns", Common + """
            seed 98
            client 1 workload=turns session=5s think=500ms
            client 2 workload=turns session=5s think=500ms
            client 3 workload=turns session=5s think=500ms
            client 4 workload=turns session=5s think=500ms
            """,
        [
            new("kill", world => new(MoveKind.Kill, [.. Queue(world).Take(1)]), MovesOnWithout),
            new("cut", world => new(MoveKind.Cut, [.. Queue(world).TakeLast(1)]), MovesOnWithout),
            new("repair", _ => Repair, (world, _) => Queue(world).Count() == 4),
        ]);

        static IEnumerable<int> Queue(WorldSnapshot world) =>
            world.Machines.Where(machine => machine.Place is not null).OrderBy(machine => machine.Place).Select(machine => machine.Node);

        static bool MovesOnWithout(WorldSnapshot world, int[] gone) =>
            world.Sessions.All(session => session.Node != gone[0]) && Nodes(world, Activity.Holding).Length == 1;
    }

    private static Story Registry(string name, int members, int seed)
    {
        var (firstWriter, secondWriter) = (members, members + 1);
        return new(name, Common + $"""
            seed {seed}
            members {members}
            client 1 workload=writer session=6s think=700ms
            client 2 workload=writer session=6s think=700ms
            """,
        [
            new("kill", world => new(MoveKind.Kill, First(world, Activity.Leading)), WorksWithout),
            new("start", _ => Repair, IsWhole),
            new("split", world => new(MoveKind.Split, [.. Minority(world), firstWriter]), (world, minority) =>
                IsLedWithout(world, minority) && Nodes(world, Activity.Working).SequenceEqual([secondWriter])),
            new("join", _ => Repair, IsWhole),
            new("fill", world => new(MoveKind.Fill, First(world, Activity.Leading)), WorksWithout),
            new("majority", world => new(MoveKind.Kill, [.. Majority(world)]), (world, _) => Nodes(world, Activity.Stalled).Length == 2),
            new("repair", _ => Repair, IsWhole),
        ]);

        // Returns the largest minority that includes the leader, choosing members that are adjacent on screen.
        IEnumerable<int> Minority(WorldSnapshot world) =>
            First(world, Activity.Leading).SelectMany(leader => Enumerable.Range(leader, members / 2)).Select(node => node % members);

        // Returns a bare majority to kill. It includes the member with the full disk, because that member keeps restarting and could
        // otherwise still vote.
        IEnumerable<int> Majority(WorldSnapshot world) =>
            world.Machines[..members].OrderByDescending(member => member.IsDiskFull).Take(members / 2 + 1).Select(member => member.Node);

        bool IsWhole(WorldSnapshot world, int[] _) => WorksWithout(world, []) && Nodes(world, Activity.Following).Length == members - 1;

        static bool WorksWithout(WorldSnapshot world, int[] gone) =>
            IsLedWithout(world, gone) && Nodes(world, Activity.Working).Length == 2;

        static bool IsLedWithout(WorldSnapshot world, int[] gone) =>
            Nodes(world, Activity.Leading) is [var leader] && !gone.Contains(leader);
    }

    private static int[] Nodes(WorldSnapshot world, Activity activity) =>
        [.. world.Machines.Where(machine => machine.Activity == activity).Select(static machine => machine.Node)];

    private static int[] First(WorldSnapshot world, Activity activity) => [.. Nodes(world, activity).Take(1)];
}
