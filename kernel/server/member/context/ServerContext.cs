using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// What the parts of a server share: its settings, the time of the current input, consensus, the replicated state, and the open files.
/// </summary>
/// <remarks>The files, the front end and the incarnation are available only after recovery.</remarks>
internal sealed class ServerContext
{
    /// <param name="settings">The validated settings.</param>
    /// <param name="limits">The validated limits.</param>
    /// <param name="random">The source of all random numbers.</param>
    /// <param name="trace">Receives log messages and diagnostic events.</param>
    /// <param name="replica">The callbacks through which Raft calls the rest of the server.</param>
    public ServerContext(Settings settings, Limits limits, SeededRandom random, ITrace trace, IReplica replica)
    {
        Settings = settings;
        Limits = limits;
        Random = random;
        Trace = trace;
        Raft = new(settings, limits, random, trace, replica);
        Links = new(Raft);
        Leader = new(settings.Id);
        DiscardMachine();
    }

    public Settings Settings { get; }

    public Limits Limits { get; }

    /// <summary>The source of all random numbers.</summary>
    public SeededRandom Random { get; }

    /// <summary>Receives log messages and diagnostic events. It never influences the server's behavior.</summary>
    public ITrace Trace { get; }

    public InputClock Clock { get; } = new();

    /// <summary>The time of the current input.</summary>
    public ClockReading Now => Clock.Now;

    /// <summary>Issues the tickets that match disk completions to their requests.</summary>
    public DiskTickets Tickets { get; } = new();

    /// <summary>Consensus: the log, the term and the role of this member.</summary>
    public Raft Raft { get; }

    public LinkTable Links { get; }

    public FollowedLeader Leader { get; }

    /// <summary>The superblock, with the term and the vote.</summary>
    public HardState HardState { get; } = new();

    /// <summary>
    /// The cluster's disk and wire format version. This member uses no newer format, even if its release supports one
    /// (docs/design/storage.md#format-versions).
    /// </summary>
    public uint Format => Raft.Identity.Format;

    /// <summary>The replicated state. Recovery and an installed snapshot replace it.</summary>
    public Machine Machine { get; private set; } = null!;

    /// <summary>Identifies the current run of this member by disk id and start count. Its proposals are tagged with this value.</summary>
    public Incarnation Incarnation { get; private set; }

    public Journal Journal { get; private set; } = null!;

    public SnapshotFiles SnapshotFiles { get; private set; } = null!;

    public SetAsideFiles SetAside { get; private set; } = null!;

    public Front Front { get; private set; } = null!;

    /// <summary>Deletes empty containers and expired TTL znodes while this member leads.</summary>
    public ContainerCleaner ContainerCleaner { get; private set; } = null!;

    /// <summary>
    /// Creates the component that recovers the data directory, and initializes <see cref="SetAside"/>, which tracks the copies that are
    /// made of corrupt files before a repair.
    /// </summary>
    public Recovery CreateRecovery(IRecoverySink sink)
    {
        var recovery = new Recovery(Tickets, sink, Settings.NewestFormat);
        SetAside = recovery.SetAside;
        return recovery;
    }

    /// <summary>Opens the files of the data folder for writing.</summary>
    /// <param name="diskId">The disk id of the folder.</param>
    /// <param name="folder">What recovery has found; null for an empty folder.</param>
    public void OpenFiles(ulong diskId, RecoveredFolder? folder)
    {
        HardState.Open(Tickets, folder?.Superblock);
        Journal = new(Settings.SegmentBytes, Tickets, diskId, folder?.Journal ?? JournalStart.Empty);
        SnapshotFiles = new(Tickets, folder?.Snapshots ?? [], folder?.NextSnapshot ?? 1);
    }

    /// <summary>Replaces the replicated state by an empty state.</summary>
    public void DiscardMachine() => ReplaceMachine(new(Random.Next()));

    /// <summary>Replaces the replicated state. The front end still refers to the previous state, and must be reopened.</summary>
    public void ReplaceMachine(Machine machine)
    {
        machine.Tree.FirstSequenceNumber = Limits.FirstSequenceNumber;
        Machine = machine;
    }

    /// <summary>Creates a front end for the current state machine, with no client connections and no known leader.</summary>
    public void OpenFront(Incarnation incarnation, IProposer proposer)
    {
        Incarnation = incarnation;
        ContainerCleaner = new(Settings, Limits, Machine.Tree);
        Front = new(new(Settings, Limits, Machine, proposer, Incarnation, new(), new(Trace)), Random, Trace);
        Leader.Forget();
    }
}
