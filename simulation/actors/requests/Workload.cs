namespace Quorate.Simulation.Actors;

/// <summary>The workload of a client with random requests. Probabilities are per thousand steps.</summary>
internal sealed record Workload
{
    /// <summary>The number of steps. After the last, the client only keeps its session alive.</summary>
    public int Steps { get; init; } = 1000;

    /// <summary>The mean time between two steps.</summary>
    public TimeSpan ThinkTime { get; init; } = TimeSpan.FromMilliseconds(10);

    /// <summary>The session timeout that the client requests.</summary>
    public TimeSpan SessionTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The average number of steps between two pauses.</summary>
    public int Burst { get; init; } = 2;

    public int MaxOutstandingRequests { get; init; } = 4;

    /// <summary>
    /// The number of top-level subtrees that requests target. They are named /i0, /i1, …, or /isle0, /isle1, … if <c>KeepsToOneIsland</c>
    /// is set.
    /// </summary>
    public int Islands { get; init; } = 3;

    /// <summary>How many different child names random paths choose from. Fewer names cause more conflicts.</summary>
    public int KnownNames { get; init; } = 3;

    public bool OnlyReads { get; init; }

    /// <summary>Whether half of the requests are syncs.</summary>
    public bool Syncs { get; init; }

    public bool WatchesReads { get; init; }

    /// <summary>
    /// Whether the client creates ephemeral znodes under one parent and watches its children, as the clients of a service registry do.
    /// </summary>
    public bool Lists { get; init; }

    /// <summary>Whether the client creates one ephemeral znode after the other and keeps them all.</summary>
    public bool KeepsEphemerals { get; init; }

    /// <summary>
    /// Whether each client uses only one subtree and never the root, so that each subtree's history can be checked on its own.
    /// </summary>
    public bool KeepsToOneIsland { get; init; }

    /// <summary>Whether reads can set watches, and the client also sends addWatch, checkWatches and removeWatches.</summary>
    public bool Watches { get; init; } = true;

    /// <summary>Whether some znodes are ephemeral.</summary>
    public bool Ephemerals { get; init; } = true;

    /// <summary>Whether some znodes are containers or have a TTL.</summary>
    public bool Containers { get; init; } = true;

    /// <summary>Whether some znodes have restrictive ACLs, and some clients authenticate.</summary>
    public bool Acls { get; init; } = true;

    /// <summary>
    /// Whether the client also misuses the protocol, by sending deleteContainer, a check outside a multi, or an invalid path.
    /// </summary>
    public bool Misuses { get; init; } = true;

    /// <summary>Whether ACLs and auth packets use all schemes, with valid and invalid ids.</summary>
    public bool Schemes { get; init; }

    /// <summary>Whether the client sets, changes and removes quotas.</summary>
    public bool Quotas { get; init; }

    /// <summary>Whether some paths, flags, TTLs and sizes are at or beyond their bounds.</summary>
    public bool Extremes { get; init; }

    /// <summary>Whether the client creates and deletes many large znodes.</summary>
    public bool Bulk { get; init; }

    /// <summary>
    /// Whether most requests read or write a few large znodes. Their replies are big enough that the server may have to delay them until it
    /// has buffer memory.
    /// </summary>
    public bool LargeData { get; init; }

    /// <summary>
    /// How long the client takes to read 100 received bytes, to simulate a slow reader. It reads at full speed once fault injection ends.
    /// </summary>
    public TimeSpan ReadPace { get; init; }

    /// <summary>How often the client drops its connection and connects to the next server.</summary>
    public int Reconnects { get; init; } = 5;

    /// <summary>How often the client closes its session and opens another.</summary>
    public int Closes { get; init; } = 3;

    /// <summary>
    /// How often, per thousand steps, the client abandons its session without closing it, and stays away for one to three session timeouts
    /// to let it expire.
    /// </summary>
    public int Vanishings { get; init; } = 1;

    /// <summary>How often the client cancels its newest request.</summary>
    public int Cancels { get; init; }

    /// <summary>The names of the general-purpose workloads, which randomly generated scenarios choose from.</summary>
    public static IReadOnlyList<string> Names { get; } = ["mixed", "islands", "watchers", "churn", "pipeline"];

    /// <summary>The names of the special-purpose workloads, each of which targets one feature.</summary>
    public static IReadOnlyList<string> Special { get; } =
    [
        "readers", "syncers", "sleepers", "listers", "hoarders", "acls", "quotas", "extremes", "bulk", "registers", "impatient",
        "large", "largeslow",
    ];

    /// <summary>The think time multiplier for the "sleepers" workload, whose clients mostly just wait for watch events.</summary>
    private const int SleepFactor = 50;

    /// <summary>Returns the workload of a plan.</summary>
    /// <exception cref="ArgumentException">There is no workload with this name.</exception>
    public static Workload Of(ClientPlan plan)
    {
        var workload = new Workload
        {
            Steps = plan.Operations,
            ThinkTime = plan.ThinkTime,
            SessionTimeout = plan.SessionTimeout,
            KnownNames = plan.NameCount,
        };
        var reader = workload with { OnlyReads = true, Reconnects = 0, Closes = 0, Vanishings = 0 };
        return plan.Workload switch
        {
            "mixed" => workload,
            "islands" => workload with { KeepsToOneIsland = true, Containers = false, Acls = false, Watches = false, Vanishings = 0 },
            "watchers" => workload with { Islands = 1, Containers = false, Acls = false, Reconnects = 30, MaxOutstandingRequests = 8 },
            "churn" => workload with { Reconnects = 60, Closes = 30, Vanishings = 10 },
            "pipeline" => workload with { Burst = 32, MaxOutstandingRequests = 64, Reconnects = 10, Closes = 0, Vanishings = 0 },
            "impatient" => workload with { Cancels = 200, Reconnects = 30, Burst = 4 },
            "readers" => reader,
            "syncers" => reader with { Syncs = true, Watches = false },
            "sleepers" => reader with { WatchesReads = true, ThinkTime = SleepFactor * plan.ThinkTime },
            // Use a long session timeout to make pings rare. A ping reply flushes the watch events that the server is delaying, so frequent
            // pings would leave that delay untested.
            "listers" => workload with
            {
                Lists = true,
                Islands = 1,
                ThinkTime = 4 * plan.ThinkTime,
                SessionTimeout = 4 * plan.SessionTimeout,
                Reconnects = 40,
                Closes = 20,
            },
            "hoarders" => workload with { KeepsEphemerals = true, Reconnects = 0, Closes = 0, Vanishings = 5 },
            "acls" => workload with { Islands = 1, Schemes = true, Closes = 10 },
            "quotas" => workload with { Islands = 1, Quotas = true, Acls = false },
            "extremes" => workload with { Islands = 1, Extremes = true },
            "bulk" => workload with { Bulk = true, ThinkTime = plan.ThinkTime + TimeSpan.FromMilliseconds(30) },
            "large" => workload with { LargeData = true, Islands = 1, Misuses = false, Burst = 6, MaxOutstandingRequests = 8 },
            "largeslow" => Of(plan with { Workload = "large" }) with { ReadPace = TimeSpan.FromMilliseconds(2) },
            // Tailored to the Wing-Gong linearizability checker: no ephemerals or protocol misuse, because it skips subtrees that have
            // them, and one request at a time, because its search is exponential in the number of concurrent writes.
            "registers" => Of(plan with { Workload = "islands" }) with
            {
                Islands = 2,
                Ephemerals = false,
                Misuses = false,
                MaxOutstandingRequests = 1,
                ThinkTime = plan.ThinkTime + TimeSpan.FromMilliseconds(30),
            },
            _ => throw new ArgumentException($"Unknown workload {plan.Workload}."),
        };
    }
}
