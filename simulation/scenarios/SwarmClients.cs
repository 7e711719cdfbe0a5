using static Quorate.Simulation.Swarm;

namespace Quorate.Simulation;

/// <summary>
/// Randomizes a scenario's client workloads, and the settings and limits that affect the replies. It replaces workloads instead of adding
/// clients, so fault targets stay valid and a seed takes no longer to run.
/// </summary>
internal static class SwarmClients
{
    /// <summary>Changes the workloads and settings of two scenarios in five, and returns the others unchanged.</summary>
    public static Scenario Vary(Scenario scenario)
    {
        var chance = scenario.Choice("swarm requests");
        if (chance.Below(5) >= 2)
            return scenario;
        if (scenario.HasQueues && chance.Below(2) == 0)
            return WithObstructedQueues(scenario);
        var workloads = Pick<string[]>(
            ref chance, ["registers"], ["acls"], ["quotas"], ["extremes"], [RawClient.Name, RawClient.Name, "acls"],
            [RawClient.Name, "watchers"], [RawClient.Name, "acls", "quotas", "extremes"]);
        scenario = scenario with
        {
            Clients = [.. scenario.Clients.Select(plan => IsOrdinary(plan) ? plan with { Workload = Pick(ref chance, workloads) } : plan)],
        };
        if (workloads is ["registers"])
            return scenario;
        scenario = WithFeatures(scenario);
        if (workloads is ["extremes"] && scenario.Limits.FrameBytes > RequestGenerator.BulkBytes && chance.Below(2) == 0)
            return WithLargeTree(scenario);
        return scenario.Clients.All(ToleratesRefusals) ? WithSmallLimits(WithRestrictions(scenario)) : scenario;
    }

    private static bool IsOrdinary(ClientPlan plan) => plan.Workload == "probe" || Workload.Names.Contains(plan.Workload);

    private static bool ToleratesRefusals(ClientPlan plan) =>
        plan.Workload == RawClient.Name || Workload.Names.Concat(Workload.Special).Contains(plan.Workload);

    /// <summary>Lets clients fill the tree, so that a snapshot has several chunks and takes several reads and frames.</summary>
    private static Scenario WithLargeTree(Scenario scenario) => scenario with
    {
        Settings = scenario.Settings with { SnapshotEveryEntries = 60 },
        // Each new leader restarts a transfer. A small zxid counter would replace it before megabytes can pass through a tiny window.
        Limits = scenario.Limits with { ZxidCounter = uint.MaxValue },
        Clients = [.. scenario.Clients.Select(static plan => plan.Workload == "extremes" ? plan with { Workload = "bulk" } : plan)],
    };

    /// <summary>
    /// Makes the requests of lock clients fail in two ways: an obstructor client causes the server to reject them, and a low client-side
    /// limit on outstanding requests rejects them locally.
    /// </summary>
    private static Scenario WithObstructedQueues(Scenario scenario)
    {
        var chance = scenario.Choice("swarm obstructions");
        // Lift the limit on zxids per term. Lock clients retry a rejected request immediately, so they would exhaust a small zxid counter
        // and force each new election before the obstructor's session could expire.
        var limits = scenario.Limits with { ZxidCounter = uint.MaxValue };
        return scenario with { Limits = limits, Clients = [.. scenario.Clients.Select(Obstructed)] };

        ClientPlan Obstructed(ClientPlan plan) =>
            plan.Number == 1 && IsOrdinary(plan) ? plan with { Workload = Obstructor.Name, ThinkTime = TimeSpan.FromMilliseconds(50) }
            : LockWorkload.Of(plan.Workload) is null ? plan
            : plan with { MaxOutstandingRequests = Pick(ref chance, 1, 1, 2, plan.MaxOutstandingRequests) };
    }

    /// <summary>Randomizes those feature settings and limits that do not keep any of the scenario's clients from making progress.</summary>
    private static Scenario WithFeatures(Scenario scenario)
    {
        var chance = scenario.Choice("swarm features");
        var limits = scenario.Limits;
        return scenario with
        {
            Settings = scenario.Settings with
            {
                EnforceQuota = chance.Below(4) > 0,
                ExtendedTypes = chance.Below(8) > 0,
                X509Enabled = chance.Below(4) > 0,
                SaslEnabled = chance.Below(4) > 0,
                ServesAfterFailedSasl = chance.Below(2) == 0,
                SuperDigest = Operator.SuperDigest,
                SuperSasl = [RequestGenerator.SaslSuperUser],
                EnsembleNames = chance.Below(4) > 0 ? [RequestGenerator.EnsembleName] : null,
                ReadOnlyMode = chance.Below(4) > 0 && scenario.Clients.Any(static plan => plan.Workload == RawClient.Name),
            },
            Limits = limits with
            {
                AnswerBytesPerBatch = Pick(ref chance, 100, limits.AnswerBytesPerBatch),
                MultiReadBytes = Pick(ref chance, 80 + chance.Below(40), limits.MultiReadBytes),
                IdentityBytes = Pick(ref chance, 130 + chance.Below(60), limits.IdentityBytes),
                PathDepth = Pick(ref chance, 8, limits.PathDepth),
                AclEntries = Pick(ref chance, 3, 12, limits.AclEntries, limits.AclEntries),
                BytesPerAcl = Pick(ref chance, 100 + chance.Below(250), limits.BytesPerAcl, limits.BytesPerAcl),
                StateBytes = Pick(ref chance, IfTreeMayFill(3000 + 8 * chance.Below(800)), limits.StateBytes, limits.StateBytes),
                AclEntriesPerTransaction = Pick(ref chance, 1, limits.AclEntriesPerTransaction),
            },
        };

        // Use a small limit on the state size only with a single server. In a cluster the state includes the member list, whose size the
        // checker's model does not know. All clients must also tolerate rejected writes, which lock and registration clients do not: they
        // never finish if there is no space for their znode.
        long IfTreeMayFill(long stateBytes) =>
            scenario.Servers == 1 && scenario.Clients.All(ToleratesRefusals) ? stateBytes : limits.StateBytes;
    }

    private static Scenario WithRestrictions(Scenario scenario)
    {
        var chance = scenario.Choice("swarm restrictions");
        return scenario with
        {
            Settings = scenario.Settings with
            {
                SkipAcl = chance.Below(10) == 0,
                ClosedRoot = chance.Below(10) == 0,
                DigestAlgorithm = Pick(ref chance, "SHA1", "SHA1", "SHA1", "SHA256", "SHA512"),
                RequiredSchemes = Pick<string[]>(ref chance, [], [], [], ["digest"], ["sasl", "digest"]),
                ContainerNeverUsed = TimeSpan.FromMilliseconds(Pick(ref chance, 0, 500)),
                ContainerDeletesPerMinute = Pick(ref chance, 2, 10_000),
            },
        };
    }

    private static Scenario WithSmallLimits(Scenario scenario)
    {
        var chance = scenario.Choice("swarm small limits");
        var limits = scenario.Limits;
        return scenario with
        {
            Limits = limits with
            {
                Znodes = Sometimes(16 + chance.Below(16), limits.Znodes),
                // Limit the total data size only with a single server. In a cluster the data includes the member list, whose size the
                // checker's model does not know.
                DataBytes = scenario.Servers == 1 ? 300 + chance.Below(3000) : limits.DataBytes,
                EphemeralsPerSession = Sometimes(1 + chance.Below(3), limits.EphemeralsPerSession),
                MultiOperations = Sometimes(3, limits.MultiOperations),
                ListBytes = Sometimes(16 + chance.Below(60), limits.ListBytes),
                Sessions = Sometimes(scenario.Clients.Count + 2, limits.Sessions),
                Connections = Sometimes(scenario.Clients.Count + 1, limits.Connections),
                RequestsOutstanding = Sometimes(limits.RequestsPerConnection, limits.RequestsOutstanding),
                WatchesPerConnection = Sometimes(4 + chance.Below(20), limits.WatchesPerConnection),
                ClientBytes = Sometimes(Math.Max(1 << 20, limits.FrameBytes), limits.ClientBytes),
                NotificationsPerTransaction = Sometimes(3, limits.NotificationsPerTransaction),
                NotificationBytesPerTransaction = Sometimes(100, limits.NotificationBytesPerTransaction),
            },
        };

        T Sometimes<T>(T small, T usual) => chance.Below(3) == 0 ? small : usual;
    }
}
