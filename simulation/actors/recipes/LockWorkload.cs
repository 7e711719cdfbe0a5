namespace Quorate.Simulation.Actors;

/// <summary>A workload of a client that contends for locks. Probabilities are per thousand steps.</summary>
internal sealed record LockWorkload
{
    private static readonly LockMode Reader = LockMode.Read(LeaseLayout.Kazoo);

    public required string Name { get; init; }

    /// <summary>The path of the lock.</summary>
    public required string Queue { get; init; }

    /// <summary>The lock modes that the client may request. It picks one at random for each acquisition.</summary>
    public required IReadOnlyList<(LockMode Mode, LockSharing Sharing)> Modes { get; init; }

    /// <summary>The sibling of the queue znode that lock holders update with guarded writes.</summary>
    public string GuardedPath => $"{Queue}-done";

    /// <summary>Whether the lock admits only one writer at a time.</summary>
    public bool HasOneWriter => Modes.All(static pair => pair.Sharing != LockSharing.Counted);

    public bool HasResource => Acts > 0;

    /// <summary>
    /// How often, per thousand steps, a lock holder accesses the protected resource immediately after checking its lease.
    /// </summary>
    public int Acts { get; init; }

    /// <summary>
    /// How often, per thousand steps, a lock holder checks its lease but accesses the protected resource only in its next step, when the
    /// lease may have expired.
    /// </summary>
    public int ActsNextStep { get; init; }

    /// <summary>
    /// How often, per thousand steps, a lock holder sends the protected resource a request that is delayed by up to two session timeouts.
    /// </summary>
    public int Sends { get; init; }

    /// <summary>
    /// How often, per thousand steps, a lock holder sends a write guarded by its lock. Applies only if the client's plan enables guarded
    /// writes.
    /// </summary>
    public int GuardedWrites { get; init; } = 100;

    /// <summary>
    /// How often, per thousand steps, a lock holder prepares a guarded write but sends it up to two session timeouts later.
    /// </summary>
    public int PostponedWrites { get; init; } = 60;

    /// <summary>How often a holder releases the lock.</summary>
    public int Releases { get; init; } = 1;

    /// <summary>How often a waiting client cancels its request.</summary>
    public int Cancels { get; init; } = 10;

    /// <summary>How often a waiting client writes to its own znode.</summary>
    public int Writes { get; init; } = 20;

    /// <summary>How many of a thousand attempts to acquire the lock have a timeout. The others wait indefinitely.</summary>
    public int TimesOut { get; init; }

    /// <summary>How often the client drops its connection.</summary>
    public int Disconnects { get; init; } = 6;

    /// <summary>How often the connection breaks after a request that creates or deletes a znode, per thousand such requests.</summary>
    public int Breaks { get; init; } = 80;

    /// <summary>Whether the steps of the client come at equal intervals.</summary>
    public bool IsSteady { get; init; }

    /// <summary>The maximum number of steps for which a client holds the lock.</summary>
    public int StepsPerTurn { get; init; } = int.MaxValue;

    /// <summary>
    /// A batch job that runs for leader, and accesses the protected resource in every step while it leads. It never releases leadership,
    /// cancels or disconnects at random.
    /// </summary>
    public static LockWorkload Job { get; } = new()
    {
        Name = "job",
        Queue = "/billing",
        Modes = [(LockMode.Election(), LockSharing.Exclusive)],
        IsSteady = true,
        Acts = 1000,
        Releases = 0,
        Cancels = 0,
        Writes = 0,
        Disconnects = 0,
        Breaks = 0,
    };

    /// <summary>
    /// A workload in which clients take turns at a shared printer: each holds the lock for five steps, releases it, and queues again.
    /// </summary>
    public static LockWorkload Turns { get; } =
        Job with { Name = "turns", Queue = "/printer", Modes = [(LockMode.Lock(), LockSharing.Exclusive)], StepsPerTurn = 5 };

    /// <summary>
    /// A workload that mixes all lock recipes, with both Curator's and kazoo's znode names, on the same path that the semaphore workload
    /// uses.
    /// </summary>
    public static LockWorkload Mixer { get; } = new()
    {
        Name = "mixer",
        Queue = "/queues/places",
        Modes =
        [
            (LockMode.Election(), LockSharing.Exclusive), (LockMode.Lock(), LockSharing.Exclusive),
            (LockMode.Lock(LeaseLayout.Kazoo), LockSharing.Exclusive), (LockMode.Write(), LockSharing.Exclusive),
            (LockMode.Read(), LockSharing.Shared), (Reader, LockSharing.Shared), (LockMode.Semaphore(1), LockSharing.Exclusive),
            (LockMode.Semaphore(2), LockSharing.Counted), (LockMode.Semaphore(3), LockSharing.Counted),
            (LockMode.Lock(LeaseLayout.Automatic), LockSharing.Exclusive),
        ],
        Releases = 60,
        TimesOut = 200,
    };

    /// <summary>
    /// A variant of <see cref="Mixer"/> that mostly tries to acquire without waiting, and sometimes creates an unreadable znode.
    /// </summary>
    public static LockWorkload Trier { get; } = Mixer with { Name = "trier", TimesOut = 800 };

    /// <summary>Special-purpose workloads, which are not part of <see cref="All"/>.</summary>
    public static IReadOnlyList<LockWorkload> Special { get; } = [Job, Turns, Mixer, Trier];

    /// <summary>The lock workloads: leader election, a lock, a read-write lock and a semaphore with two permits.</summary>
    public static IReadOnlyList<LockWorkload> All { get; } =
    [
        new()
        {
            Name = "contender", Queue = "/queues/election", Modes = [(LockMode.Election(), LockSharing.Exclusive)],
            Acts = 500, ActsNextStep = 50, Sends = 50,
        },
        new()
        {
            Name = "locker", Queue = "/queues/lock", Modes = [(LockMode.Lock(), LockSharing.Exclusive)],
            Acts = 500, ActsNextStep = 50, Sends = 50, Releases = 60, Cancels = 10, TimesOut = 200,
        },
        new()
        {
            Name = "sharer", Queue = "/queues/shared",
            Modes =
            [
                (Reader, LockSharing.Shared), (Reader, LockSharing.Shared), (LockMode.Write(LeaseLayout.Kazoo), LockSharing.Exclusive),
            ],
            Releases = 60, Cancels = 10, TimesOut = 200,
        },
        new()
        {
            Name = "taker", Queue = "/queues/places", Modes = [(LockMode.Semaphore(2), LockSharing.Counted)],
            Releases = 60, Cancels = 10, TimesOut = 200,
        },
    ];

    public static IReadOnlyList<string> Names { get; } = [.. All.Select(static workload => workload.Name)];

    /// <summary>Returns the lock workload with the given name, or null.</summary>
    public static LockWorkload? Of(string name) => All.Concat(Special).FirstOrDefault(workload => workload.Name == name);
}
