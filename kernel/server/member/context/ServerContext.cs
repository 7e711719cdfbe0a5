using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// What the parts of a server share: its settings, the time of the current input, the replicated state, and the files that recovery opens.
/// </summary>
/// <param name="settings">The validated settings.</param>
/// <param name="limits">The validated limits.</param>
/// <param name="random">The source of all random numbers.</param>
/// <param name="trace">An observer.</param>
/// <param name="replica">Receives the requests of consensus.</param>
internal sealed class ServerContext(Settings settings, Limits limits, SeededRandom random, ITrace trace, IReplica replica)
{
    public Settings Settings { get; } = settings;

    public Limits Limits { get; } = limits;

    /// <summary>The source of all random numbers.</summary>
    public SeededRandom Random { get; } = random;

    /// <summary>An observer. The server does not depend on it.</summary>
    public ITrace Trace { get; } = trace;

    /// <summary>The source of numbers for disk requests.</summary>
    public DiskTickets Tickets { get; } = new();

    /// <summary>Consensus: the log, the term and the role of this member.</summary>
    public Raft Raft { get; } = new(settings, limits, random, trace, replica);

    /// <summary>The replicated state. Recovery and an installed snapshot replace it.</summary>
    public Machine Machine { get; set => field = Prepared(value, Limits); } = Prepared(new(random.Next()), limits);

    /// <summary>The time of the current input.</summary>
    public ClockReading Now { get; set; }

    public ServerState State { get; set; } = ServerState.Recovering;

    /// <summary>Why the server has failed; otherwise null.</summary>
    public string? Failure { get; private set; }

    /// <summary>The superblock, with the term and the vote.</summary>
    public HardState HardState { get; } = new();

    /// <summary>
    /// Whether recovery has ended. The files, the front and the incarnation are set from then on, and the state of
    /// <see cref="HardState"/>.
    /// </summary>
    public bool IsRecovered => Front is not null;

    /// <summary>The format version of the ensemble. The member writes and sends nothing newer (docs/design.md#format-versions).</summary>
    public uint Format => Raft.Identity.Format;

    /// <summary>The present run of this member. Its proposals carry this number.</summary>
    public Incarnation Incarnation { get; set; }

    public Journal Journal { get; set; } = null!;

    public SnapshotFiles SnapshotFiles { get; set; } = null!;

    public SetAsideFiles SetAside { get; set; } = null!;

    public Front Front { get; private set; } = null!;

    /// <summary>Deletes empty containers and expired TTL znodes while this member leads.</summary>
    public ContainerCleaner ContainerCleaner { get; private set; } = null!;

    /// <summary>Whether the member serves reads to clients that accept a read-only server.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Whether this member belongs to an ensemble, or follows one that it is to join. True until recovery has ended.</summary>
    public bool IsInEnsemble { get; set; } = true;

    /// <summary>Whether this server follows an ensemble without being a member, according to the applied entries.</summary>
    public bool IsNonMember { get; set; }

    /// <summary>Whether this member must not serve yet: it waits for the entry that ends a takeover, or writes the final id.</summary>
    public bool IsTakingOver { get; set; }

    /// <summary>Whether this start founded the ensemble, of this member alone.</summary>
    public bool IsFounder { get; set; }

    /// <summary>The members to which a link is established, by id.</summary>
    public bool[] IsLinked { get; } = new bool[byte.MaxValue + 1];

    /// <summary>The sender of the last frame on each link, by id; default before the first frame.</summary>
    public PeerIdentity[] Senders { get; } = new PeerIdentity[byte.MaxValue + 1];

    /// <summary>The servers without an ensemble that hold or await a state for a new one, such as a restored backup, by id.</summary>
    public bool[] HasInitialState { get; } = new bool[byte.MaxValue + 1];

    /// <summary>
    /// The established leader whose first entry this member has applied, possibly this member; 0 without such a leader. And the current
    /// term, also without a leader.
    /// </summary>
    public (ServerId Leader, Term Term) Followed { get; set; }

    /// <summary>When this member began to follow its leader, or to lead.</summary>
    public Instant FollowedSince { get; set; }

    /// <summary>Whether this member follows another one that is established as the leader.</summary>
    public bool FollowsAnother => Followed.Leader != default && Followed.Leader != Settings.Id;

    /// <summary>The buffer in which the body of a frame for another member is written.</summary>
    public Arena PeerBody { get; } = new(4096, 4 << 20);

    /// <summary>Sends a frame to another member.</summary>
    public void SendPeer(ServerId to, PeerKind kind, ReadOnlySpan<byte> body, Effects effects) =>
        effects.Send(to, PeerCodec.Write(effects, kind, Raft.Identity, Raft.Term, body));

    /// <summary>Creates the front for the present state of the machine. It has no client connections yet.</summary>
    public void OpenFront(IProposer proposer)
    {
        ContainerCleaner = new(Settings, Limits, Machine.Tree);
        Front = new(new(Settings, Limits, Machine, proposer, Incarnation, new(), new(Trace)), Random, Trace);
        IsReadOnly = false;   // offered to clients of the new state again if there is still no leader
    }

    /// <summary>Ends the server because of an error. The reason names the place and the remedy.</summary>
    public void Fail(string reason, Effects effects)
    {
        if (State is ServerState.Failed)
            return;
        State = ServerState.Failed;
        Failure = reason;
        Trace.Log(LogSeverity.Error, 0, reason);
        Front?.CloseAll(effects);
    }

    private static Machine Prepared(Machine machine, Limits limits)
    {
        machine.Tree.FirstSequenceNumber = limits.FirstSequenceNumber;
        return machine;
    }
}
