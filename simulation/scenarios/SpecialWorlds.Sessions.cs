using static Quorate.Simulation.FaultText;
using static Quorate.Simulation.Swarm;
using static Quorate.Simulation.SwarmWorlds;

namespace Quorate.Simulation;

// Scenario generators that test session expiry.
internal static partial class SpecialWorlds
{
    /// <summary>
    /// Overloads the members so that they start every batch late. The session of a paused client must still expire on time.
    /// </summary>
    public static Scenario WithBusyMembers(Scenario scenario)
    {
        var readers = 6 * scenario.Members;
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(18),
            Settings = new() { ElectionTimeout = TimeSpan.FromMilliseconds(300), MinSessionTimeout = TimeSpan.FromSeconds(2) },
            BatchTime = TimeSpan.FromMilliseconds(25),
            Limits = scenario.Limits with { AnswerBytesPerBatch = 1 },
            Clients = Crowd(readers, "readers", TimeSpan.FromMilliseconds(1)),
            Faults = [Parse($"at 2.5s pause c{readers + 1} for 18s")],
        }, LatePinger.Name, 3);
    }

    /// <summary>
    /// Pauses a member repeatedly. Despite the pauses, two sessions must expire: that of a silent client, and that of a client that freezes
    /// while it is throttled.
    /// </summary>
    public static Scenario WithRegularPauses(Scenario scenario) => WithClients(WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(40),
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2), MaxSessionTimeout = TimeSpan.FromSeconds(2) },
        Limits = scenario.Limits with { RequestsPerConnection = 50 },
        Clients = [],
        Faults = [Parse("at 3s pause c1 for 40s"), .. Enumerable.Range(6, 80).Select(n => Parse($"at {500 * n}ms pause 1 for 300ms"))],
    }, SlowReaderClient.Name, 1), Intruder.Name, 1);

    /// <summary>
    /// Pauses all lock clients for longer than their session timeout, often just as the lock is being granted to one of them (S-44).
    /// </summary>
    /// <remarks>
    /// The clients all rejoin the lock queue simultaneously. In half of the seeds the parent znode's sequence counter is exhausted, so they
    /// all get the same sequence number.
    /// </remarks>
    public static Scenario WithPausedContenders(Scenario scenario)
    {
        var chance = scenario.Choice("swarm paused contenders");
        var contenders = Crowd(4, "locker", TimeSpan.FromMilliseconds(3));
        return scenario with
        {
            Storm = TimeSpan.FromSeconds(20),
            Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
            Network = new() { Floor = TimeSpan.FromMilliseconds(20) },
            FirstSequenceNumber = Pick(ref chance, 0, int.MaxValue),
            Clients = [.. contenders.Select(static plan => plan with { SessionTimeout = TimeSpan.FromSeconds(2) })],
            Faults = [.. Enumerable.Range(0, 5).Select(n => Parse($"at {3000 + 4000 * n + chance.Below(200)}ms pause clients for 2.5s"))],
        };
    }

    /// <summary>
    /// Builds up a backlog of requests in the members' input queues, while their timers still fire on time. A session must not expire while
    /// its ping waits in the backlog.
    /// </summary>
    public static Scenario WithQueuedInputs(Scenario scenario) => WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(12),
        BatchTime = TimeSpan.FromMilliseconds(2),
        BatchInputs = 1,
        Clients = Crowd(4, "pipeline", TimeSpan.FromMilliseconds(100)),
    }, LatePinger.Name, 12);

    /// <summary>
    /// Limits the frames per batch, so that each connection waits several batches before it is served. A session must not expire while its
    /// ping waits to be served.
    /// </summary>
    /// <remarks>The load comes and goes, because a steady delay of all pings would endanger no session.</remarks>
    public static Scenario WithWaitingTurns(Scenario scenario)
    {
        var readers = Crowd(16 * scenario.Members, "readers", TimeSpan.FromMilliseconds(60));
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(8),
            Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
            BatchTime = TimeSpan.FromMilliseconds(6),
            Limits = scenario.Limits with { FramesPerBatch = 1 + scenario.Choice("swarm turns").Below(3) },
            Clients = readers,
            Faults = [Parse($"at 3s pause {string.Join(',', readers.Select(static it => $"c{it.Number}"))} for 800ms every 1300ms")],
        }, LatePinger.Name, 12 * scenario.Members);
    }

    /// <summary>
    /// Makes a follower resend forwarded writes that are already in the log. The duplicates arrive after their sessions have gone silent.
    /// </summary>
    public static Scenario WithLateCopies(Scenario scenario) => WithClients(scenario with
    {
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
        Network = new() { Datagrams = true },
        Faults = [Parse("at 3s drop leader -> follower for 1.5s append"), Parse("at 3.1s hold follower -> leader for 1.4s forward"),
            Parse("at 3.1s pause clients for 1.6s"), Parse("at 3.5s enable follower for 500ms resendNow")],
    }, Writer.Name, 6);

    /// <summary>
    /// Expires TTL znodes while leaders fail. A slow disk lets client writes race with the deletion of the container znodes that held them.
    /// </summary>
    public static Scenario WithTtlNodes(Scenario scenario) => WithClients(scenario with
    {
        Settings = new() { ContainerCheckInterval = TimeSpan.FromMilliseconds(50), SnapshotEveryEntries = 20 },
        Disk = new() { Flush = TimeSpan.FromMilliseconds(10), Stalls = 0 },
        Faults = [Parse("at 2.5s crash leader for 100ms"), Parse("at 4s kill leader for 100ms")],
    }, TtlNodeOwner.Name, 2);

    /// <summary>
    /// Has clients idle until the leader logs their sessions as silent, and then send a sync. The reply must wait for a log entry that
    /// marks the session as active again. A failpoint often delays that entry by making the leader's log appear full.
    /// </summary>
    public static Scenario WithSyncsAfterSilence(Scenario scenario) => scenario with
    {
        Settings = new() { MinSessionTimeout = TimeSpan.FromSeconds(2) },
        Disk = new() { Flush = TimeSpan.FromMilliseconds(10), Stalls = 0 },
        Clients = [.. scenario.Clients, .. Enumerable.Range(2, 9).Select(static number => new ClientPlan
        {
            Number = number, Workload = ScriptedClient.Name, Script = [.. Enumerable.Repeat(ScriptedRequest.Parse(["2s", "sync", "/"]), 3)],
            ThinkTime = TimeSpan.FromMilliseconds(1050 + 17 * number), SessionTimeout = TimeSpan.FromSeconds(2),
        })],
        Faults = [Parse("at 2s enable others for 3s upkeepFull")],
    };

    /// <summary>
    /// Transfers leadership repeatedly, each time before a dead client's session can time out. The session must still expire (S-73).
    /// </summary>
    public static Scenario WithTransfersBeforeExpiry(Scenario scenario) => WithClients(scenario with
    {
        Storm = TimeSpan.FromSeconds(40),
        Clients = [],
        Faults = [.. Enumerable.Range(0, 12).Select(static turn => Parse($"at {3400 + turn * 3400}ms transfer leader"))],
    }, Intruder.Name, 1);

    /// <summary>Changes the leader often, while many clients ping only just before their sessions would time out.</summary>
    public static Scenario WithLateClientsAndTransfers(Scenario scenario)
    {
        var chance = scenario.Choice("swarm late clients");
        return WithClients(scenario with
        {
            Storm = TimeSpan.FromSeconds(12),
            Clients = [new() { Number = 1, Workload = TimeoutNegotiator.Name }, new() { Number = 2, Workload = TimeoutNegotiator.Name }],
            Faults =
            [
                .. Enumerable.Range(1, 8).Select(turn => Parse(
                    $"at {500 + turn * 1500}ms {Pick(ref chance, "transfer leader", "cut leader | others for 1s", "pause leader for 1s")} "
                    + $"on {Pick(ref chance, "silenceAppended", "silenceEnded", "expiryAppended")}")),
            ],
        }, LatePinger.Name, 8);
    }
}
