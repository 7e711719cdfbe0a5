namespace Quorate.Simulation;

/// <summary>The kinds of faults in a scenario. "The end" means the end of the fault's duration.</summary>
internal enum FaultKind
{
    /// <summary>Pauses a process.</summary>
    Pause,
    /// <summary>Kills a process, and starts it again at the end.</summary>
    Kill,
    /// <summary>Cuts the power of a computer, and starts it again at the end.</summary>
    Crash,
    /// <summary>Stops a server or an application in an orderly way, and starts it again.</summary>
    Restart,
    /// <summary>Cuts links in one direction or both.</summary>
    Cut,
    /// <summary>Holds back all traffic until the end.</summary>
    Clog,
    /// <summary>Sets a wall clock.</summary>
    Jump,
    /// <summary>Changes the rate of a clock, by an amount in parts per million.</summary>
    Rate,
    /// <summary>Slows a disk down by a factor.</summary>
    Slow,
    /// <summary>Fills a disk.</summary>
    Full,
    /// <summary>Makes writes fail, at a rate per million.</summary>
    FailWrites,
    /// <summary>Makes flushes fail, at a rate per million.</summary>
    FailFlushes,
    /// <summary>Flips a bit in flushed data.</summary>
    Rot,
    /// <summary>Misdirects the next write to a kind of file to another place in the file.</summary>
    Misdirect,
    /// <summary>Makes flushes report success without any effect.</summary>
    Lie,
    /// <summary>Cuts the power of a computer and empties its disk, and starts it again at the end.</summary>
    Wipe,
    /// <summary>Copies a disk. At the end, the computer loses power and starts again on the copy.</summary>
    Revert,
    /// <summary>Makes a server write a snapshot.</summary>
    Snapshot,
    /// <summary>Asks the leader to transfer leadership.</summary>
    Transfer,
    /// <summary>Drops frames of one kind between members. This needs a datagram network.</summary>
    Drop,
    /// <summary>Delays frames of one kind between members until the end, while others overtake them. This needs datagrams.</summary>
    Hold,
    /// <summary>Asks the operator to change the role of the targets in the ensemble, in a single reconfig.</summary>
    Reconfig,
    /// <summary>Enables a failpoint that forces a server to take a valid but rarely used code path.</summary>
    Enable,
    /// <summary>Makes reads and listings of files fail, at a rate per million. The files stay intact.</summary>
    FailReads,
    /// <summary>Stops all members, and starts a new ensemble from the newest backup, which is restored on the target.</summary>
    Restore,
    /// <summary>Delays each connection that a computer opens by an amount in milliseconds, as a slow name server does.</summary>
    Lookup,
    /// <summary>Makes a member take a backup.</summary>
    Backup,
    /// <summary>Stops all members, and starts a new ensemble from an import of their state into the target. Sessions continue.</summary>
    Import,
    /// <summary>Restarts a member with the previous release, and with the newest at the end.</summary>
    Downgrade,
    /// <summary>Makes a member ask the others for their releases, and commit the newest format version at the end.</summary>
    Commit,
    /// <summary>Truncates or deletes a file, zeroes its tail, flips a bit, or replaces it with another file.</summary>
    Tamper,
    /// <summary>Sends an arbitrary operator request to a member, with the fault's amount as its argument.</summary>
    Ask,
    /// <summary>Makes a member go on following ZooKeeper, so that it takes over only at the end.</summary>
    Follow,
    /// <summary>Stops all writes and exports the state through the target. At the end a new ensemble begins with the export.</summary>
    Export,
    /// <summary>Connects the receivers to a foreign cluster's member that has the target's id, instead of to the target.</summary>
    Stranger,
    /// <summary>
    /// Restarts a member on the disk of a foreign cluster's member with the same id, and on its own disk when the fault ends.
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
    /// <summary>Cuts the power of a computer, and starts it with an empty disk, if the autopilot keeps a majority.</summary>
    NewDisk,
    /// <summary>
    /// Cuts the power of a computer, and starts it with the disk that was last taken out of it, if the autopilot keeps a majority.
    /// </summary>
    OldDisk,
    /// <summary>Delays all traffic by one to two times an amount in milliseconds, as a congested link does.</summary>
    Congest,
    /// <summary>Loses packets at a rate per million. TCP retransmits them, so they and all later data arrive late.</summary>
    Retransmit,
    /// <summary>Kills servers, and starts them at the end at new addresses, with new server lines.</summary>
    Move,
    /// <summary>
    /// Moves servers and configures them to list only each other. Their previous addresses belong to the original cluster.
    /// </summary>
    Clone,
}

/// <summary>The flush that a crash or a kill waits for after its start time.</summary>
internal enum FaultCue
{
    /// <summary>None: the fault occurs at its start time.</summary>
    None,
    /// <summary>Before a flush of a kind of file takes effect, so that the flushed data may be lost.</summary>
    Before,
    /// <summary>After a flush of a kind of file took effect, but before the server continues.</summary>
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
    /// <summary>Empties the disk of a server, and accepts the new disk in one change.</summary>
    Renew,
    /// <summary>Makes the targets voters, and removes all other members.</summary>
    Only,
}

/// <summary>The kinds of targets. Roles such as leader are resolved when the fault begins.</summary>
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
    /// <summary>The running member with the lowest id that does not lead. The former leader is chosen only if there is no other.</summary>
    Follower,
    /// <summary>All members, except those on the other side of a link fault.</summary>
    Others,
    /// <summary>All clients, except those on the other side of a link fault.</summary>
    Clients,
    /// <summary>The client that leads or holds a lock, if there is one. Leaders come first.</summary>
    Holder,
    /// <summary>All members and clients of a zone, by number.</summary>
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

    /// <summary>The client that leads or holds a lock.</summary>
    public static readonly FaultTarget Holder = new(FaultTargetKind.Holder);

    public static FaultTarget Member(ServerId id) => new(FaultTargetKind.Member, id.Value);

    public static FaultTarget Client(int number) => new(FaultTargetKind.Client, number);

    /// <summary>Returns the text used in scenarios.</summary>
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

    /// <summary>The duration, or zero for faults without one.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>The time after which the fault begins again until the storm ends, or zero.</summary>
    public TimeSpan Period { get; init; }

    public required FaultKind Kind { get; init; }

    /// <summary>The targets. For faults of links these are the senders.</summary>
    public required IReadOnlyList<FaultTarget> Targets { get; init; }

    /// <summary>The receivers, for faults of links.</summary>
    public IReadOnlyList<FaultTarget> Receivers { get; init; } = [];

    /// <summary>Whether a fault of links affects both directions.</summary>
    public bool BothWays { get; init; }

    /// <summary>The amount, for kinds that have one: a factor, parts per million, or the milliseconds of a jump or a lookup.</summary>
    public int Amount { get; init; }

    /// <summary>What a crash does to unflushed writes.</summary>
    public CrashMode Mode { get; init; }

    /// <summary>The servers in the rewritten list of desired members; empty to simulate a malformed file.</summary>
    public IReadOnlyList<WantedLine> Wanted { get; init; } = [];

    /// <summary>The membership change of a reconfig.</summary>
    public MemberChange Change { get; init; }

    /// <summary>The kind of file that is corrupted, that hangs, or whose flush triggers the fault.</summary>
    public DiskFileKind FileKind { get; init; } = DiskFileKind.Journal;

    /// <summary>The flush that a crash or a kill waits for. The fault affects the first target that flushes such a file.</summary>
    public FaultCue Cue { get; init; }

    /// <summary>The kind of frames that are dropped or delayed.</summary>
    internal PeerKind FrameKind { get; init; } = PeerKind.Append;

    /// <summary>What the operator asks for.</summary>
    internal OperatorRequest Request { get; init; } = OperatorRequest.AskMembers;

    /// <summary>The branch that is enabled.</summary>
    internal Failpoint Branch { get; init; }

    /// <summary>The failpoint that the fault waits for, or null. The fault affects the first target at which it fires.</summary>
    internal Failpoint? Trigger { get; init; }

    /// <summary>Whether rot affects the last sector of the kind of file, instead of a random sector.</summary>
    internal bool IsAtEnd { get; init; }

    /// <summary>Whether the fault can destroy data that a member has acknowledged.</summary>
    public bool IsCorruption =>
        Kind is FaultKind.Rot or FaultKind.Misdirect or FaultKind.Lie or FaultKind.Wipe or FaultKind.Revert or FaultKind.Tamper;

    /// <summary>
    /// Whether it is known at the start of the fault which data it destroys. Such a fault may affect any member, as long as the data stays
    /// intact on a majority. The effect of a misdirected write or a lying flush is not known, since the data is not on the disk yet.
    /// Superblock and tail mark hold no entries.
    /// </summary>
    public bool IsEffectKnown => Kind == FaultKind.Rot && FileKind is DiskFileKind.Journal or DiskFileKind.Snapshot;

    /// <summary>Whether the fault has senders and receivers.</summary>
    public bool HasTwoSides => Kind is FaultKind.Cut or FaultKind.Clog or FaultKind.Stranger || AffectsFrames || SlowsLinks;

    public bool SlowsLinks => Kind is FaultKind.Congest or FaultKind.Retransmit;

    public bool MovesServers => Kind is FaultKind.Move or FaultKind.Clone;

    public bool AffectsFrames => Kind is FaultKind.Drop or FaultKind.Hold;

    /// <summary>Whether the fault stops a process, and can wait for a flush.</summary>
    public bool StopsProcess => Kind is FaultKind.Crash or FaultKind.Kill;

    public bool Lasts =>
        Kind is not (FaultKind.Restart or FaultKind.Jump or FaultKind.Rot or FaultKind.Misdirect or FaultKind.Snapshot or FaultKind.Transfer
        or FaultKind.Reconfig or FaultKind.Restore or FaultKind.Backup or FaultKind.Import or FaultKind.Tamper or FaultKind.Ask
        or FaultKind.Reset or FaultKind.Want or FaultKind.NewDisk or FaultKind.OldDisk);

    /// <summary>Returns the line of the fault in a scenario.</summary>
    public override string ToString() => FaultText.Print(this);
}
