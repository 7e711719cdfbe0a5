using static Quorate.Simulation.SpecialWorlds;

namespace Quorate.Simulation;

/// <summary>
/// The table of all worlds (scenario families). To add a world, add a row. Doing so does not affect the seeds that tests have pinned,
/// because each pinned seed names its world explicitly.
/// </summary>
internal static class WorldKinds
{
    public static WorldKind Ordinary { get; } =
        new("ordinary", Weight: 439, Swarm.DrawOrdinaryWorld,
            "Random clients and settings meet random network, disk, clock and process faults.", AddsFaults: false);

    /// <summary>All worlds. A seed selects one with a probability proportional to its weight.</summary>
    public static IReadOnlyList<WorldKind> All { get; } =
    [
        Ordinary,

        // Address changes
        new("moved-members", Weight: 12, MoveWorlds.DrawMovedMembers,
            "Members move to other addresses one at a time, and an operator corrects the member list.", AddsFaults: false),
        new("moved-cluster", Weight: 12, MoveWorlds.DrawMovedCluster,
            "All servers move to other addresses at once, and must correct the member list themselves.", AddsFaults: false),
        new("clones", Weight: 12, MoveWorlds.DrawClones,
            "Clones with their own server lines form a cluster, and must never dial the original.", AddsFaults: false),

        // Operations and applications
        new("dotnet", Weight: 200, DotnetWorld.Draw,
            "Programs use the .NET client and all its recipes under ordinary faults, and must be told the truth.", AddsFaults: false),
        new("autopilot", Weight: 50, AutopilotWorld.Draw,
            "The autopilot changes the membership while member lists differ and disks are lost or return.", AddsFaults: false),
        new("replaced-machines", Weight: 16, static plain => ReplacementWorld.Draw(Quiet(plain)),
            "All machines are replaced by empty ones; the data must survive, or be missed.", MembersMin: 3, AddsFaults: false),
        new("takeover", Weight: 16, Migrations.DrawTakeover,
            "Members take over from ZooKeeper, some of them late or with a crash.", AddsFaults: false),
        new("export", Weight: 16, Migrations.DrawExport,
            "An export to ZooKeeper stops all writes, and must lose none.", AddsFaults: false),
        new("two-clusters", Weight: 16, Migrations.DrawStrangers,
            "A wrong address or a swapped disk connects two clusters, which must not mix.", MembersMin: 2, AddsFaults: false),
        new("cutovers", Weight: 28, Deployments.WithCutovers,
            "The cluster is restored from a backup or imported while its clients keep running.", AddsFaults: false),
        new("discovery", Weight: 31, DiscoveryWorld.Draw,
            "Calls to a service must continue while callers or instances lose the cluster.", AddsFaults: false),
        new("ttl-nodes", Weight: 8, static plain => WithTtlNodes(Quiet(plain)),
            "Containers with data must follow their expired TTL children, through restarts and leader changes."),

        // Consensus and membership
        new("priorities", Weight: 11, static plain => WithMovesUnderPriorities(Quiet(plain)),
            "An operator moves the leadership among members with priorities.", MembersMin: 3),
        new("only-heartbeats", Weight: 4, static plain => WithOnlyHeartbeats(Quiet(plain)),
            "A leader whose heartbeats arrive but whose entries do not must be replaced.", MembersMin: 3),
        new("interrupted-removal", Weight: 8, static plain => WithInterruptedRemovalOfLeader(Quiet(plain)),
            "The leader of two members is cut off while it removes itself.", MembersMin: 2),
        new("longer-stale-log", Weight: 8, static plain => WithLongerStaleLog(Quiet(plain)),
            "A deposed leader returns with a longer log than its successor's, and must give it up.", MembersMin: 3),
        new("only-voter", Weight: 6, static plain => WithOnlyVoterAndRival(Quiet(plain)),
            "An uncommitted change leaves a single voter, and another member asks for its vote.", MembersMin: 3),
        new("growth", Weight: 22, static plain => WithGrowth(Quiet(plain)),
            "A single server grows to three, is cut off, and restarts.", MembersMax: 1),
        new("cut-while-joint", Weight: 11, static plain => WithCutWhileJoint(Quiet(plain)),
            "A single server is cut off in a joint membership, and must confirm no sync.", MembersMax: 1),
        new("leader-behind", Weight: 11, static plain => WithLeaderBehind(Quiet(plain)),
            "Followers apply writes long before the leader; a sync must still show them.", MembersMin: 3),
        new("lost-forwards", Weight: 11, static plain => WithLostForwards(Quiet(plain)),
            "Forwarded writes and their retries are lost while later ones arrive.", MembersMin: 3),
        new("far-zone", Weight: 5, Deployments.FarZone,
            "A client that reaches only a distant member must keep its throughput.", MembersMin: 3),
        new("bad-links", Weight: 12, static plain => BadLinks.Draw(Quiet(plain)),
            "Links lose packets or are congested; the leadership must leave a sick member, and not flap.", MembersMin: 3),

        // Storage
        new("hung-disk", Weight: 29, static plain => HungDisks.Draw(Quiet(plain)),
            "A disk hangs; the leadership must move only if another member could do better.", MembersMin: 3),
        new("stops-between-segments", Weight: 14, static plain => WithStopsBetweenSegments(Quiet(plain)),
            "Members stop before they flush the header or the batch of a new segment."),
        new("many-starts", Weight: 3, static plain => WithManyStarts(Quiet(plain)),
            "A single server restarts 40 times, and must not pile up journal segments."),
        new("restart-at-install", Weight: 13, static plain => WithRestartAtInstall(Quiet(plain)),
            "A member loses power while it installs a snapshot.", MembersMin: 3),
        new("reverted-disk", Weight: 13, static plain => WithRevertedDisk(Quiet(plain)),
            "A member starts on an older copy of its disk, and must stop.", MembersMin: 3, AddsFaults: false),
        new("accepted-copy", Weight: 8, static plain => WithAcceptedCopy(Quiet(plain)),
            "A member starts on an older copy of its disk when no other member can tell.", MembersMin: 3, AddsFaults: false),
        new("repair-by-observer", Weight: 6, static plain => WithRepairByObserver(Quiet(plain)),
            "Only an observer has the entries that a corrupt voter lost.", MembersMin: 3),
        new("repair-by-snapshot", Weight: 8, static plain => WithRepairBySnapshot(WithRepairByObserver(Quiet(plain))),
            "Only an observer's snapshot has the entries that a corrupt voter lost.", MembersMin: 3),
        new("interrupted-repair", Weight: 8, static plain => WithInterruptedRepair(Quiet(plain)),
            "The power fails during the first write of a repair.", MembersMin: 3),
        new("repeated-corruption", Weight: 8, static plain => WithRepeatedCorruption(Quiet(plain)),
            "A journal is corrupted again before it is repaired.", MembersMin: 3),
        new("corruption-at-catch-up", Weight: 11, static plain => WithCorruptionAtCatchUp(WithRestartAtInstall(Quiet(plain))),
            "A snapshot is corrupt when a follower must catch up.", MembersMin: 3),
        new("corruption-after-shrinking", Weight: 8, static plain => WithCorruptionAfterShrinking(Quiet(plain)),
            "The last voter finds its snapshot corrupt, and must refuse to start.", MembersMin: 3, AddsFaults: false),
        new("corruption-after-growing", Weight: 10, static plain => WithCorruptionAfterGrowing(Quiet(plain)),
            "New voters must repair the corrupt member from which the cluster grew.", MembersMin: 3, AddsFaults: false),
        new("corrupt-old-leader", Weight: 8, static plain => WithCorruptionOfFormerLeader(Quiet(plain)),
            "A deposed leader's journal is corrupted while it has entries that no other member has.", MembersMin: 3),

        // Sessions
        new("busy-members", Weight: 4, static plain => WithBusyMembers(Quiet(plain)),
            "Members are late for every batch, and must still expire a dead session.", MembersMax: 3),
        new("regular-pauses", Weight: 24, static plain => WithRegularPauses(Quiet(plain)),
            "A single server pauses twice a second, and must still expire dead sessions.", MembersMax: 1),
        new("queued-inputs", Weight: 10, static plain => WithQueuedInputs(Quiet(plain)),
            "A session whose ping waits behind a burst of requests must not expire.", MembersMax: 3),
        new("waiting-turns", Weight: 7, static plain => WithWaitingTurns(Quiet(plain)),
            "A session whose connection waits several batches for its turn must not expire."),
        new("paused-contenders", Weight: 8, static plain => WithPausedContenders(Quiet(plain)),
            "Clients that wait for a lock pause until their sessions expire, and must not take it."),
        new("late-copies", Weight: 11, static plain => WithLateCopies(Quiet(plain)),
            "Duplicates of forwarded writes arrive after their sessions have fallen silent.", MembersMin: 3),
        new("syncs-after-silence", Weight: 11, static plain => WithSyncsAfterSilence(Quiet(plain)),
            "Silent sessions send syncs while the leader's log is full.", MembersMin: 3),
        new("transfers-before-expiry", Weight: 4, static plain => WithTransfersBeforeExpiry(Quiet(plain)),
            "Leaders change faster than sessions time out; a dead session must still expire.", MembersMin: 3),
        new("late-clients", Weight: 17, WithLateClientsAndTransfers,
            "Leaders change while many sessions are about to expire.", MembersMin: 3),
        new("unheard-follower", Weight: 12, static plain => WithUnheardFollower(Quiet(plain)),
            "A follower that cannot report its sessions must disconnect its Java clients in time.", MembersMin: 3),
        new("frozen-clients", Weight: 6, static plain => WithFrozenClients(Quiet(plain)),
            "Throttled clients freeze, and must lose their sessions after a few of their own timeouts."),

        // Watches
        new("breaks-between-events", Weight: 5, static plain => WithBreaksBetweenEvents(Quiet(plain)),
            "Connections break between the watch events of one write.", MembersMin: 3),
        new("snapshots-under-watches", Weight: 7, static plain => WithSnapshotsUnderListeners(Quiet(plain)),
            "Members install snapshots while their idle clients have watches.", MembersMin: 3),
        new("delayed-events", Weight: 15, static plain => WithSnapshotsUnderDelayedEvents(WithSnapshotsUnderListeners(Quiet(plain))),
            "Members install snapshots while they hold back watch events.", MembersMin: 3),

        // Load and memory
        new("fleets", Weight: 31, FleetWorld.Draw,
            "40 to 10,000 clients register, watch and wait for a lock through an outage.", AddsFaults: false),
        new("overload", Weight: 31, OverloadWorld.Draw,
            "A steady load must recover from stalled disks, bulk writes or a reconnect storm."),
        new("busy-processors", Weight: 2, Deployments.BusyProcessors,
            "Writers saturate slow processors; the cluster must keep its throughput and its leader.", MembersMin: 3),
        new("full-log", Weight: 7, WithFullLog,
            "Writers keep a small log full; dead sessions must expire, and live ones must not."),
        new("full-queues", Weight: 25, static plain => WithOverload(Quiet(plain)),
            "Leaders change while all queues are full; no client may be left waiting."),
        new("default-limits", Weight: 1, WithShippedLimits,
            "72,000 writes fill a log with the default limits, and the leader fails."),
        new("little-memory", Weight: 14, WithLittleMemory,
            "Slow and fast clients read large znodes from members with little memory.", AddsFaults: false),
        new("reused-slots", Weight: 14, WithReusedSlots,
            "New znodes reuse the memory of deleted ones whose replies are cached.", AddsFaults: false),
    ];

    /// <summary>Returns the world with the given name, or null if there is none.</summary>
    public static WorldKind? Find(string name) => All.FirstOrDefault(world => world.Name == name);

    /// <summary>Returns the world with the given name.</summary>
    /// <exception cref="ArgumentException">No world has that name.</exception>
    public static WorldKind Named(string name) => Find(name) ?? throw new ArgumentException($"There is no world '{name}'.", nameof(name));

    /// <summary>Returns the world that the given seed selects, by a weighted random choice.</summary>
    /// <param name="seed">The seed. Any number is valid.</param>
    /// <param name="members">The number of voters, from 1 to <see cref="Scenario.MembersMax"/>, or null to let the seed decide.</param>
    public static WorldKind Of(ulong seed, int? members = null)
    {
        var voters = Swarm.DrawSize(seed, members).Voters;
        var chance = new RandomStream(seed, "swarm world kind");
        return Swarm.Weighted(ref chance, [.. All.Where(world => world.Allows(voters)).Select(static world => (world, world.Weight))]);
    }
}
