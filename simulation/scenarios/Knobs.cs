namespace Quorate.Simulation;

/// <summary>A name=value option in a scenario file, with the functions that print and parse it.</summary>
/// <param name="Name">The name in the text.</param>
/// <param name="Get">Prints the value.</param>
/// <param name="Set">
/// Returns a copy with a value parsed from text. Throws a <see cref="FormatException"/> that says what was expected.
/// </param>
internal sealed record Knob<T>(string Name, Func<T, string> Get, Func<T, string, T> Set)
{
    public static Knob<T> Of(string name, Func<T, TimeSpan> get, Func<T, TimeSpan, T> set) =>
        new(name, it => ScenarioValueText.Span(get(it)), (it, text) => set(it, ScenarioValueText.ParseSpan(text, isSigned: true)));

    public static Knob<T> Of(string name, Func<T, long> get, Func<T, long, T> set) =>
        new(name, record => get(record).ToString(CultureInfo.InvariantCulture),
            (record, text) => set(record, ScenarioValueText.ParseNumber(text)));

    public static Knob<T> Of(string name, Func<T, int> get, Func<T, int, T> set) =>
        new(name, record => get(record).ToString(CultureInfo.InvariantCulture),
            (record, text) => set(record, ScenarioValueText.ParseInt(text)));

    public static Knob<T> Of(string name, Func<T, bool> get, Func<T, bool, T> set) =>
        new(name, record => get(record) ? "yes" : "no", (record, text) => set(record, ScenarioValueText.ParseYes(text)));

    public static Knob<T> Of(string name, Func<T, IReadOnlyList<string>> get, Func<T, IReadOnlyList<string>, T> set) =>
        new(name, record => string.Join(',', get(record)), (record, text) => set(record, text.Length == 0 ? [] : text.Split(',')));
}

/// <summary>The name=value options of scenario files. A printed scenario omits the options that have their default value.</summary>
internal static class Knobs
{
    public static readonly Knob<Settings>[] Settings =
    [
        Knob<Settings>.Of("heartbeat", s => s.HeartbeatInterval, (s, v) => s with { HeartbeatInterval = v }),
        Knob<Settings>.Of("electionTimeout", s => s.ElectionTimeout, (s, v) => s with { ElectionTimeout = v }),
        Knob<Settings>.Of("leaderless", s => s.LeaderlessTimeout, (s, v) => s with { LeaderlessTimeout = v }),
        Knob<Settings>.Of("minSession", s => s.MinSessionTimeout, (s, v) => s with { MinSessionTimeout = v }),
        Knob<Settings>.Of("maxSession", s => s.MaxSessionTimeout, (s, v) => s with { MaxSessionTimeout = v }),
        Knob<Settings>.Of("handshake", s => s.HandshakeTimeout, (s, v) => s with { HandshakeTimeout = v }),
        Knob<Settings>.Of("linearizableReads", s => s.LinearizableReads, (s, v) => s with { LinearizableReads = v }),
        Knob<Settings>.Of("containerCheck", s => s.ContainerCheckInterval, (s, v) => s with { ContainerCheckInterval = v }),
        Knob<Settings>.Of("snapshotEntries", s => s.SnapshotEveryEntries, (s, v) => s with { SnapshotEveryEntries = v }),
        Knob<Settings>.Of("snapshotBytes", s => s.SnapshotEveryBytes, (s, v) => s with { SnapshotEveryBytes = v }),
        Knob<Settings>.Of("snapshotsKept", s => s.SnapshotsKept, (s, v) => s with { SnapshotsKept = v }),
        Knob<Settings>.Of("segment", s => s.SegmentBytes, (s, v) => s with { SegmentBytes = v }),
        Knob<Settings>.Of("flushBeforeReply", s => s.FlushBeforeReply, (s, v) => s with { FlushBeforeReply = v }),
        Knob<Settings>.Of("enforceQuota", s => s.EnforceQuota, (s, v) => s with { EnforceQuota = v }),
        Knob<Settings>.Of("containerNeverUsed", s => s.ContainerNeverUsed, (s, v) => s with { ContainerNeverUsed = v }),
        Knob<Settings>.Of("containerDeletes", s => s.ContainerDeletesPerMinute, (s, v) => s with { ContainerDeletesPerMinute = v }),
        Knob<Settings>.Of("extendedTypes", s => s.ExtendedTypes, (s, v) => s with { ExtendedTypes = v }),
        Knob<Settings>.Of("skipAcl", s => s.SkipAcl, (s, v) => s with { SkipAcl = v }),
        Knob<Settings>.Of("closedRoot", s => s.ClosedRoot, (s, v) => s with { ClosedRoot = v }),
        Knob<Settings>.Of("x509", s => s.X509Enabled, (s, v) => s with { X509Enabled = v }),
        Knob<Settings>.Of("sasl", s => s.SaslEnabled, (s, v) => s with { SaslEnabled = v }),
        Knob<Settings>.Of("failedSasl", s => s.ServesAfterFailedSasl, (s, v) => s with { ServesAfterFailedSasl = v }),
        new("digestAlgorithm", s => s.DigestAlgorithm, (s, v) => s with { DigestAlgorithm = v }),
        new("superDigest", s => s.SuperDigest ?? "", (s, v) => s with { SuperDigest = v.Length == 0 ? null : v }),
        new("superX509", s => s.SuperX509 ?? "", (s, v) => s with { SuperX509 = v.Length == 0 ? null : v }),
        Knob<Settings>.Of("closed", s => s.RequiresVerifiedIdentity, (s, v) => s with { RequiresVerifiedIdentity = v }),
        Knob<Settings>.Of("superSasl", s => s.SuperSasl, (s, v) => s with { SuperSasl = v }),
        Knob<Settings>.Of("requiredSchemes", s => s.RequiredSchemes, (s, v) => s with { RequiredSchemes = v }),
        Knob<Settings>.Of("ensembleNames", s => s.EnsembleNames ?? [], (s, v) => s with { EnsembleNames = v.Count == 0 ? null : v }),
        Knob<Settings>.Of("rollbackWindowEnd", s => s.RollbackWindowEnd.Milliseconds, (s, v) => s with { RollbackWindowEnd = new(v) }),
        Knob<Settings>.Of("readOnly", s => s.ReadOnlyMode, (s, v) => s with { ReadOnlyMode = v }),
        Knob<Settings>.Of("reconfig", s => s.ReconfigEnabled, (s, v) => s with { ReconfigEnabled = v }),
        Knob<Settings>.Of("autopilot", s => s.Autopilot, (s, v) => s with { Autopilot = v }),
        Knob<Settings>.Of("newDiskStable", s => s.NewDiskStableTime, (s, v) => s with { NewDiskStableTime = v }),
        Knob<Settings>.Of("acceptsNewDisks", s => s.AcceptsNewDisks, (s, v) => s with { AcceptsNewDisks = v }),
        Knob<Settings>.Of("standalone", s => s.StandaloneEnabled, (s, v) => s with { StandaloneEnabled = v }),
    ];

    public static readonly Knob<Limits>[] Limits =
    [
        Knob<Limits>.Of("frame", l => l.FrameBytes, (l, v) => l with { FrameBytes = v }),
        Knob<Limits>.Of("identity", l => l.IdentityBytes, (l, v) => l with { IdentityBytes = v }),
        Knob<Limits>.Of("ringEntries", l => l.LogRingEntries, (l, v) => l with { LogRingEntries = v }),
        Knob<Limits>.Of("ringBytes", l => l.LogRingBytes, (l, v) => l with { LogRingBytes = v }),
        Knob<Limits>.Of("peerFrame", l => l.PeerFrameBytes, (l, v) => l with { PeerFrameBytes = v }),
        Knob<Limits>.Of("inflightFrames", l => l.InflightFrames, (l, v) => l with { InflightFrames = v }),
        Knob<Limits>.Of("inflightBytes", l => l.InflightBytes, (l, v) => l with { InflightBytes = v }),
        Knob<Limits>.Of("uncommitted", l => l.UncommittedBytes, (l, v) => l with { UncommittedBytes = v }),
        Knob<Limits>.Of("replicationFloor", l => l.ReplicationWindowFloor, (l, v) => l with { ReplicationWindowFloor = v }),
        Knob<Limits>.Of("writeFloor", l => l.WriteWindowFloor, (l, v) => l with { WriteWindowFloor = v }),
        Knob<Limits>.Of("unflushed", l => l.UnflushedBytes, (l, v) => l with { UnflushedBytes = v }),
        Knob<Limits>.Of("requests", l => l.RequestsPerConnection, (l, v) => l with { RequestsPerConnection = v }),
        Knob<Limits>.Of("requestBytes", l => l.RequestBytesPerConnection, (l, v) => l with { RequestBytesPerConnection = v }),
        Knob<Limits>.Of("clientBytes", l => l.ClientBytes, (l, v) => l with { ClientBytes = v }),
        Knob<Limits>.Of("queuedRequests", l => l.QueuedRequestBytes, (l, v) => l with { QueuedRequestBytes = v }),
        Knob<Limits>.Of("readWindow", l => l.ReadWindowMax, (l, v) => l with { ReadWindowMax = v }),
        Knob<Limits>.Of("batchFrames", l => l.FramesPerBatch, (l, v) => l with { FramesPerBatch = v }),
        Knob<Limits>.Of("batchEntries", l => l.EntriesPerBatch, (l, v) => l with { EntriesPerBatch = v }),
        Knob<Limits>.Of("batchWork", l => l.WorkPerBatch, (l, v) => l with { WorkPerBatch = v }),
        Knob<Limits>.Of("sessions", l => l.Sessions, (l, v) => l with { Sessions = v }),
        Knob<Limits>.Of("ephemerals", l => l.EphemeralsPerSession, (l, v) => l with { EphemeralsPerSession = v }),
        Knob<Limits>.Of("outstanding", l => l.RequestsOutstanding, (l, v) => l with { RequestsOutstanding = v }),
        Knob<Limits>.Of("connections", l => l.Connections, (l, v) => l with { Connections = v }),
        Knob<Limits>.Of("answerBytes", l => l.AnswerBytesPerBatch, (l, v) => l with { AnswerBytesPerBatch = v }),
        Knob<Limits>.Of("multiReadBytes", l => l.MultiReadBytes, (l, v) => l with { MultiReadBytes = v }),
        Knob<Limits>.Of("listBytes", l => l.ListBytes, (l, v) => l with { ListBytes = v }),
        Knob<Limits>.Of("multi", l => l.MultiOperations, (l, v) => l with { MultiOperations = v }),
        Knob<Limits>.Of("depth", l => l.PathDepth, (l, v) => l with { PathDepth = v }),
        Knob<Limits>.Of("dataBytes", l => l.DataBytes, (l, v) => l with { DataBytes = v }),
        Knob<Limits>.Of("aclEntries", l => l.AclEntries, (l, v) => l with { AclEntries = v }),
        Knob<Limits>.Of("bytesPerAcl", l => l.BytesPerAcl, (l, v) => l with { BytesPerAcl = v }),
        Knob<Limits>.Of("stateBytes", l => l.StateBytes, (l, v) => l with { StateBytes = v }),
        Knob<Limits>.Of("oneState", l => l.HoldsOneState, (l, v) => l with { HoldsOneState = v }),
        Knob<Limits>.Of("aclChecks", l => l.AclEntriesPerTransaction, (l, v) => l with { AclEntriesPerTransaction = v }),
        Knob<Limits>.Of("watches", l => l.WatchesPerConnection, (l, v) => l with { WatchesPerConnection = v }),
        Knob<Limits>.Of("events", l => l.NotificationsPerTransaction, (l, v) => l with { NotificationsPerTransaction = v }),
        Knob<Limits>.Of("eventBytes", l => l.NotificationBytesPerTransaction, (l, v) => l with { NotificationBytesPerTransaction = v }),
        Knob<Limits>.Of("cachedList", l => l.CachedListBytes, (l, v) => l with { CachedListBytes = v }),
        Knob<Limits>.Of("pacedList", l => l.PacedListBytes, (l, v) => l with { PacedListBytes = v }),
        Knob<Limits>.Of("pacedWatchers", l => l.PacedWatchers, (l, v) => l with { PacedWatchers = v }),
        Knob<Limits>.Of("pacedRate", l => l.PacedBytesPerSecond, (l, v) => l with { PacedBytesPerSecond = v }),
        Knob<Limits>.Of("znodes", l => l.Znodes, (l, v) => l with { Znodes = v }),
        Knob<Limits>.Of("snapshotInflight", l => l.SnapshotBytesInFlight, (l, v) => l with { SnapshotBytesInFlight = v }),
        Knob<Limits>.Of("snapshotOverflow", l => l.SnapshotOverflowBytes, (l, v) => l with { SnapshotOverflowBytes = v }),
        Knob<Limits>.Of("zxidCounter", l => (long)l.ZxidCounter, (l, v) => l with { ZxidCounter = checked((uint)v) }),
    ];

    public static readonly Knob<Scenario>[] Process =
    [
        Knob<Scenario>.Of("late", s => s.TimerLateness, (s, v) => s with { TimerLateness = v }),
        Knob<Scenario>.Of("batch", s => s.BatchTime, (s, v) => s with { BatchTime = v }),
        Knob<Scenario>.Of("input", s => s.InputTime, (s, v) => s with { InputTime = v }),
        Knob<Scenario>.Of("send", s => s.SendTime, (s, v) => s with { SendTime = v }),
        Knob<Scenario>.Of("work", s => s.WorkTime, (s, v) => s with { WorkTime = v }),
        Knob<Scenario>.Of("accept", s => s.AcceptTime, (s, v) => s with { AcceptTime = v }),
        Knob<Scenario>.Of("connection", s => s.ConnectionTime, (s, v) => s with { ConnectionTime = v }),
        Knob<Scenario>.Of("handshake", s => s.TlsTime, (s, v) => s with { TlsTime = v }),
        Knob<Scenario>.Of("tls", s => s.Tls, (s, v) => s with { Tls = v }),
        Knob<Scenario>.Of("audit", s => s.HasAuditLog, (s, v) => s with { HasAuditLog = v }),
        Knob<Scenario>.Of("slowdown", s => s.Slowdown, (s, v) => s with { Slowdown = v }),
        Knob<Scenario>.Of("inputs", s => s.BatchInputs, (s, v) => s with { BatchInputs = v }),
        Knob<Scenario>.Of("vainStarts", s => s.FailedStartsMax, (s, v) => s with { FailedStartsMax = v }),
    ];

    public static readonly Knob<NetworkPlan>[] Network =
    [
        Knob<NetworkPlan>.Of("datagrams", n => n.Datagrams, (n, v) => n with { Datagrams = v }),
        Knob<NetworkPlan>.Of("floor", n => n.Floor, (n, v) => n with { Floor = v }),
        Knob<NetworkPlan>.Of("tail", n => n.Tail, (n, v) => n with { Tail = v }),
        Knob<NetworkPlan>.Of("bandwidth", n => n.BytesPerSecond, (n, v) => n with { BytesPerSecond = v }),
        Knob<NetworkPlan>.Of("capacity", n => n.Capacity, (n, v) => n with { Capacity = v }),
        Knob<NetworkPlan>.Of("loss", n => n.Loss, (n, v) => n with { Loss = v }),
        Knob<NetworkPlan>.Of("duplication", n => n.Duplication, (n, v) => n with { Duplication = v }),
        Knob<NetworkPlan>.Of("reordering", n => n.Reordering, (n, v) => n with { Reordering = v }),
        Knob<NetworkPlan>.Of("clientBreaks", n => n.ClientBreaks, (n, v) => n with { ClientBreaks = v }),
        Knob<NetworkPlan>.Of("eventBreaks", n => n.EventBreaks, (n, v) => n with { EventBreaks = v }),
    ];

    public static readonly Knob<NetworkPlan>[] Link = Array.FindAll(Network, static knob => knob.Name is "floor" or "tail" or "bandwidth");

    public static readonly Knob<ZooKeeperPlan>[] ZooKeeper =
    [
        Knob<ZooKeeperPlan>.Of("end", z => z.End, (z, v) => z with { End = v }),
        Knob<ZooKeeperPlan>.Of("transactions", z => z.Transactions, (z, v) => z with { Transactions = v }),
        Knob<ZooKeeperPlan>.Of("epoch", z => z.Epoch, (z, v) => z with { Epoch = v }),
        Knob<ZooKeeperPlan>.Of("elections", z => z.Elections, (z, v) => z with { Elections = v }),
        Knob<ZooKeeperPlan>.Of("lag", z => z.Lag, (z, v) => z with { Lag = v }),
        Knob<ZooKeeperPlan>.Of("orphans", z => z.Orphans, (z, v) => z with { Orphans = v }),
        Knob<ZooKeeperPlan>.Of("diverged", z => z.Diverged, (z, v) => z with { Diverged = v }),
        Knob<ZooKeeperPlan>.Of("ahead", z => z.IsOneAhead, (z, v) => z with { IsOneAhead = v }),
        Knob<ZooKeeperPlan>.Of("crashes", z => z.HasCrashes, (z, v) => z with { HasCrashes = v }),
    ];

    public static readonly Knob<DiskPlan>[] Disk =
    [
        Knob<DiskPlan>.Of("access", d => d.Access, (d, v) => d with { Access = v }),
        Knob<DiskPlan>.Of("flush", d => d.Flush, (d, v) => d with { Flush = v }),
        Knob<DiskPlan>.Of("tail", d => d.Tail, (d, v) => d with { Tail = v }),
        Knob<DiskPlan>.Of("stalls", d => d.Stalls, (d, v) => d with { Stalls = v }),
        Knob<DiskPlan>.Of("stall", d => d.Stall, (d, v) => d with { Stall = v }),
        Knob<DiskPlan>.Of("bandwidth", d => d.BytesPerSecond, (d, v) => d with { BytesPerSecond = v }),
    ];

    public static readonly Knob<ClientPlan>[] Client =
    [
        new("program", c => c.Program ?? "", (c, v) => c with { Program = v }),
        new("workload", c => c.Workload, (c, v) => c with { Workload = v }),
        Knob<ClientPlan>.Of("zone", c => c.Zone, (c, v) => c with { Zone = v }),
        new("address", c => c.Address ?? "", (c, v) => c with { Address = v.Length == 0 ? null : v }),
        new("identity", c => c.Identity, (c, v) => c with { Identity = v }),
        Knob<ClientPlan>.Of("count", c => c.Count, (c, v) => c with { Count = v }),
        Knob<ClientPlan>.Of("start", c => c.Start, (c, v) => c with { Start = v }),
        Knob<ClientPlan>.Of("spread", c => c.Spread, (c, v) => c with { Spread = v }),
        Knob<ClientPlan>.Of("operations", c => c.Operations, (c, v) => c with { Operations = v }),
        Knob<ClientPlan>.Of("names", c => c.NameCount, (c, v) => c with { NameCount = v }),
        Knob<ClientPlan>.Of("outstanding", c => c.MaxOutstandingRequests, (c, v) => c with { MaxOutstandingRequests = v }),
        Knob<ClientPlan>.Of("think", c => c.ThinkTime, (c, v) => c with { ThinkTime = v }),
        Knob<ClientPlan>.Of("session", c => c.SessionTimeout, (c, v) => c with { SessionTimeout = v }),
        Knob<ClientPlan>.Of("timeout", c => c.RequestTimeout, (c, v) => c with { RequestTimeout = v }),
        new("tasks", c => string.Join(',', c.Tasks.Select(ScenarioValueText.Name)),
            (c, v) => c with { Tasks = [.. v.Split(',').Select(static it => ScenarioValueText.ParseName<DotnetTaskKind>(it, "task"))] }),
        Knob<ClientPlan>.Of("guarded", c => c.WritesGuarded, (c, v) => c with { WritesGuarded = v }),
        Knob<ClientPlan>.Of("bytes", c => c.WriteBytes, (c, v) => c with { WriteBytes = v }),
        new("promise", c => ScenarioValueText.Name(c.Promise),
            (c, v) => c with { Promise = ScenarioValueText.ParseName<Promise>(v, "promise") }),
        new("habit", c => ScenarioValueText.Name(c.Habit),
            (c, v) => c with { Habit = ScenarioValueText.ParseName<HolderHabit>(v, "habit") }),
        new("witness", c => ScenarioValueText.Name(c.Witness),
            (c, v) => c with { Witness = ScenarioValueText.ParseName<Actors.WitnessKind>(v, "witness") }),
    ];
}
