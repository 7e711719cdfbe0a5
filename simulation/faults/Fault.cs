namespace Quorate.Simulation;

/// <summary>The kinds of faults that a scenario can inject.</summary>
internal enum FaultKind
{
    /// <summary>Pauses a process.</summary>
    Pause,
    /// <summary>Kills a process, and restarts it when the fault ends.</summary>
    Kill,
    /// <summary>Cuts a machine's power, and reboots it when the fault ends.</summary>
    Crash,
    /// <summary>Gracefully stops a server or an application, and starts it again.</summary>
    Restart,
    /// <summary>Cuts links in one direction or both.</summary>
    Cut,
    /// <summary>Holds back all traffic on the affected links, and delivers it when the fault ends.</summary>
    Clog,
    /// <summary>Makes a machine's wall clock jump forward or backward.</summary>
    Jump,
    /// <summary>Changes the rate of a clock, by an amount in parts per million.</summary>
    Rate,
    /// <summary>Slows a disk down by a factor.</summary>
    Slow,
    /// <summary>Fills a disk.</summary>
    Full,
    /// <summary>Makes disk writes fail, with a probability given in parts per million.</summary>
    FailWrites,
    /// <summary>Makes disk flushes fail, with a probability given in parts per million.</summary>
    FailFlushes,
    /// <summary>Flips a bit in flushed data.</summary>
    Rot,
    /// <summary>Makes the next write to a file of the given kind land at the wrong offset.</summary>
    Misdirect,
    /// <summary>Makes disk flushes report success without making the data durable.</summary>
    Lie,
    /// <summary>Cuts a machine's power and erases its disk, and reboots it when the fault ends.</summary>
    Wipe,
    /// <summary>
    /// Rolls a disk back: copies it when the fault begins, and reboots the machine from that outdated copy when the fault ends.
    /// </summary>
    Revert,
    /// <summary>Makes a server write a snapshot.</summary>
    Snapshot,
    /// <summary>Asks the leader to transfer leadership.</summary>
    Transfer,
    /// <summary>Drops peer frames of one kind. The scenario's network must use datagrams rather than streams.</summary>
    Drop,
    /// <summary>
    /// Delays peer frames of one kind until the fault ends, while other frames overtake them. The scenario's network must use datagrams
    /// rather than streams.
    /// </summary>
    Hold,
    /// <summary>Makes the simulated operator change the cluster membership of the target servers, in a single reconfig.</summary>
    Reconfig,
    /// <summary>Enables a failpoint that forces a server to take a valid but rarely used code path.</summary>
    Enable,
    /// <summary>
    /// Makes file reads and directory listings fail, with a probability given in parts per million. The files stay intact.
    /// </summary>
    FailReads,
    /// <summary>Stops all members, and starts a new ensemble from the newest backup, which is restored on the target.</summary>
    Restore,
    /// <summary>Delays each connection that a computer opens by an amount in milliseconds, as a slow name server does.</summary>
    Lookup,
    /// <summary>Makes a member take a backup.</summary>
    Backup,
    /// <summary>
    /// Stops all members, imports their state on the target member, and starts a new cluster from it. Client sessions survive.
    /// </summary>
    Import,
    /// <summary>Restarts a member on the previous release, and upgrades it to the newest release when the fault ends.</summary>
    Downgrade,
    /// <summary>
    /// Commits a format upgrade: a member asks the others which releases they run, and is told to commit the newest format version when the
    /// fault ends.
    /// </summary>
    Commit,
    /// <summary>Truncates or deletes a file, zeroes its tail, flips a bit, or replaces it with another file.</summary>
    Tamper,
    /// <summary>Sends an arbitrary operator request to a member, with the fault's amount as its argument.</summary>
    Ask,
    /// <summary>Delays a member's takeover from ZooKeeper: the member keeps tailing ZooKeeper's logs until the fault ends.</summary>
    Follow,
    /// <summary>
    /// Stops all writes, and exports the state from the target member. When the fault ends, a new cluster starts from the export.
    /// </summary>
    Export,
    /// <summary>
    /// Simulates a wrong address: instead of the target member, the fault's receivers reach the server with the same id in a different
    /// cluster.
    /// </summary>
    Stranger,
    /// <summary>
    /// Simulates mounting the wrong disk: until the fault ends, a member runs on the disk of the server with the same id in a different
    /// cluster.
    /// </summary>
    Swap,
    /// <summary>Blocks a disk's flushes until the fault ends.</summary>
    Stall,
    /// <summary>Blocks all disk requests for one kind of file until the fault ends.</summary>
    Hang,
    /// <summary>Resets the connections of a client, or those of all clients at a member, as a proxy does when it restarts.</summary>
    Reset,
    /// <summary>Rewrites the configuration file that lists a server's desired members.</summary>
    Want,
    /// <summary>Reboots a machine with a new, empty disk. Skipped if that would leave the autopilot without a majority.</summary>
    NewDisk,
    /// <summary>
    /// Reboots a machine with the disk that was last removed from it. Skipped if that would leave the autopilot without a majority.
    /// </summary>
    OldDisk,
    /// <summary>
    /// Queues a machine for automation that replaces one machine at a time by an empty one, and waits for its client port.
    /// </summary>
    Replace,
    /// <summary>Like <see cref="Wipe"/>, but on any member, even one with the last copy of the data.</summary>
    Reimage,
    /// <summary>Simulates a congested link: delays all traffic by between one and two times the fault's amount, in milliseconds.</summary>
    Congest,
    /// <summary>
    /// Drops packets, with a probability given in parts per million. TCP retransmits them, so they and all later data arrive late.
    /// </summary>
    Retransmit,
    /// <summary>Kills servers, and restarts them at new addresses, with an updated configuration, when the fault ends.</summary>
    Move,
    /// <summary>
    /// Simulates cloning a cluster: like <c>Move</c>, but the servers are configured to list only each other, and their previous addresses
    /// still belong to the original cluster.
    /// </summary>
    Clone,
}

/// <summary>Specifies whether a crash or kill is deferred until a disk flush, and on which side of the flush it strikes.</summary>
internal enum FaultCue
{
    /// <summary>None: the fault occurs at its start time.</summary>
    None,
    /// <summary>Just before the next flush of the fault's file kind takes effect, so that the data being flushed may be lost.</summary>
    Before,
    /// <summary>Just after the next flush of the fault's file kind takes effect, but before the server learns of it.</summary>
    After,
}

/// <summary>The membership changes that an operator makes.</summary>
internal enum MemberChange
{
    /// <summary>Removes a server from the ensemble. The server continues to run.</summary>
    Remove,
    /// <summary>Makes a server a voter.</summary>
    Add,
    /// <summary>Makes a server an observer.</summary>
    Observe,
    /// <summary>Empties the disk of a server, removes the server and adds it again.</summary>
    Replace,
    /// <summary>Erases a server's disk, and readmits the server with its new disk id in a single reconfig.</summary>
    Renew,
    /// <summary>Makes the targets voters, and removes all other members.</summary>
    Only,
}

/// <summary>The ways to specify a fault's target. Roles such as leader are resolved to machines when the fault begins.</summary>
internal enum FaultTargetKind
{
    /// <summary>A member, by id.</summary>
    Member,
    /// <summary>A client, by number.</summary>
    Client,
    /// <summary>The current leader, if there is one.</summary>
    Leader,
    /// <summary>The leader before the current one, if leadership has changed.</summary>
    FormerLeader,
    /// <summary>The running non-leader with the lowest id. The previous leader is chosen only if no other follower is running.</summary>
    Follower,
    /// <summary>All members, except those on the other side of a link fault.</summary>
    Others,
    /// <summary>All clients, except those on the other side of a link fault.</summary>
    Clients,
    /// <summary>A client that has won an election or holds a lock, if there is one. An election winner is preferred.</summary>
    Holder,
    /// <summary>All members and clients in the zone with the given number.</summary>
    Zone,
}

/// <summary>A target of a fault.</summary>
/// <param name="Kind">The kind of target.</param>
/// <param name="Number">The id of the member, or the number of the client or zone.</param>
internal readonly record struct FaultTarget(FaultTargetKind Kind, int Number = 0)
{
    public static readonly FaultTarget Leader = new(FaultTargetKind.Leader);

    /// <summary>The leader before the current one.</summary>
    public static readonly FaultTarget FormerLeader = new(FaultTargetKind.FormerLeader);

    public static readonly FaultTarget Follower = new(FaultTargetKind.Follower);

    public static readonly FaultTarget Others = new(FaultTargetKind.Others);

    public static readonly FaultTarget Clients = new(FaultTargetKind.Clients);

    /// <summary>A client that has won an election or holds a lock.</summary>
    public static readonly FaultTarget Holder = new(FaultTargetKind.Holder);

    public static FaultTarget Member(ServerId id) => new(FaultTargetKind.Member, id.Value);

    public static FaultTarget Client(int number) => new(FaultTargetKind.Client, number);

    /// <summary>Returns the target as it is written in a scenario file, such as "2", "c1" or "leader".</summary>
    public override string ToString() => Kind switch
    {
        FaultTargetKind.Member => Number.ToString(CultureInfo.InvariantCulture),
        FaultTargetKind.Client => string.Create(CultureInfo.InvariantCulture, $"c{Number}"),
        FaultTargetKind.Zone => string.Create(CultureInfo.InvariantCulture, $"z{Number}"),
        FaultTargetKind.FormerLeader => "former",
        _ => ScenarioValueText.Name(Kind),
    };
}

/// <summary>A fault in a scenario.</summary>
internal sealed record Fault
{
    /// <summary>The start time, in true time.</summary>
    public required TimeSpan At { get; init; }

    /// <summary>How long the fault lasts, or zero for an instantaneous fault.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>The interval at which the fault repeats until the storm phase ends, or zero if it occurs only once.</summary>
    public TimeSpan Period { get; init; }

    public required FaultKind Kind { get; init; }

    /// <summary>The machines that the fault affects. For a link fault, these are the senders.</summary>
    public required IReadOnlyList<FaultTarget> Targets { get; init; }

    /// <summary>For a link fault, the machines at the receiving end.</summary>
    public IReadOnlyList<FaultTarget> Receivers { get; init; } = [];

    /// <summary>Whether a link fault affects both directions.</summary>
    public bool BothWays { get; init; }

    /// <summary>
    /// The fault's magnitude. Depending on its kind, this is a slowdown factor, a rate in parts per million, or the milliseconds of a clock
    /// jump or delay.
    /// </summary>
    public int Amount { get; init; }

    /// <summary>What a crash does to unflushed writes.</summary>
    public CrashMode Mode { get; init; }

    /// <summary>
    /// For a <c>Want</c> fault, the desired members to write to the configuration file. An empty list simulates a malformed file.
    /// </summary>
    public IReadOnlyList<WantedLine> Wanted { get; init; } = [];

    /// <summary>The membership change of a reconfig.</summary>
    public MemberChange Change { get; init; }

    /// <summary>The kind of file that is corrupted, that hangs, or whose flush triggers the fault.</summary>
    public DiskFileKind FileKind { get; init; } = DiskFileKind.Journal;

    /// <summary>
    /// Whether a crash or kill is deferred until just before or after a flush. It then hits the first target that flushes a file of kind
    /// <c>FileKind</c>.
    /// </summary>
    public FaultCue Cue { get; init; }

    /// <summary>The kind of frames that are dropped or delayed.</summary>
    internal PeerKind FrameKind { get; init; } = PeerKind.Append;

    /// <summary>The operator request that an <c>Ask</c> fault sends.</summary>
    internal OperatorRequest Request { get; init; } = OperatorRequest.AskMembers;

    /// <summary>The failpoint that an <c>Enable</c> fault turns on.</summary>
    internal Failpoint Branch { get; init; }

    /// <summary>
    /// The failpoint that triggers this fault, or null. The fault then hits the first target on which the failpoint fires.
    /// </summary>
    internal Failpoint? Trigger { get; init; }

    /// <summary>
    /// Whether a bit rot fault corrupts the last sector of the last file of kind <c>FileKind</c>, instead of a random sector.
    /// </summary>
    internal bool IsAtEnd { get; init; }

    /// <summary>Whether the fault can destroy data that a member has acknowledged.</summary>
    public bool IsCorruption =>
        Kind is FaultKind.Rot or FaultKind.Misdirect or FaultKind.Lie or FaultKind.Wipe or FaultKind.Revert or FaultKind.Tamper;

    /// <summary>
    /// Whether the simulator can tell in advance which log entries the fault destroys, as it can for bit rot in a journal or snapshot. Such
    /// a fault may hit any member, as long as those entries stay intact on a majority. This is false for misdirected writes and lying
    /// flushes, whose data is not on disk yet, and for the superblock and tail mark, which hold no entries.
    /// </summary>
    public bool IsEffectKnown => Kind == FaultKind.Rot && FileKind is DiskFileKind.Journal or DiskFileKind.Snapshot;

    /// <summary>Whether this is a link fault, which names both senders and receivers.</summary>
    public bool HasTwoSides => Kind is FaultKind.Cut or FaultKind.Clog or FaultKind.Stranger || AffectsFrames || SlowsLinks;

    public bool SlowsLinks => Kind is FaultKind.Congest or FaultKind.Retransmit;

    public bool MovesServers => Kind is FaultKind.Move or FaultKind.Clone;

    public bool AffectsFrames => Kind is FaultKind.Drop or FaultKind.Hold;

    /// <summary>Whether the fault is a crash or kill. Only these faults can be timed to a flush with <c>Cue</c>.</summary>
    public bool StopsProcess => Kind is FaultKind.Crash or FaultKind.Kill;

    public bool Lasts =>
        Kind is not (FaultKind.Restart or FaultKind.Jump or FaultKind.Rot or FaultKind.Misdirect or FaultKind.Snapshot or FaultKind.Transfer
        or FaultKind.Reconfig or FaultKind.Restore or FaultKind.Backup or FaultKind.Import or FaultKind.Tamper or FaultKind.Ask
        or FaultKind.Reset or FaultKind.Want or FaultKind.NewDisk or FaultKind.OldDisk or FaultKind.Replace);

    /// <summary>Returns the fault as a line of a scenario file.</summary>
    public override string ToString() => FaultText.Print(this);
}
