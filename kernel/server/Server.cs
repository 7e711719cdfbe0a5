using System.Runtime.InteropServices;
using Quorate.Kernel.Admission;
using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.Members;
using Quorate.Kernel.Scans;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>
/// A member of an ensemble as a function of state and input: storage, consensus, machine and front, and the connections between them. It
/// does no I/O and never waits. It appends the required actions to <see cref="Effects"/>, and takes the time from its input.
/// </summary>
/// <remarks>
/// The contract of a step (README.md#the-contract-of-a-step):
/// <para>Effects on one subject are performed in order. A flush completes after every earlier write to its file. No effect depends on the
/// result of another. A step never calls out. Time never goes backwards. It advances before the input is handled, so a server that wakes
/// from a pause first learns how much time has passed.</para>
/// <para>Run a server with a <see cref="Driver{TPorts}"/>. It ends each batch of steps, and answers the reads.</para>
/// </remarks>
public sealed class Server : IReplica
{
    private readonly ServerContext _context;
    private readonly Raft _raft;
    private readonly HostDeadline _deadline;
    private readonly OperatorWarnings _notes;
    private readonly ProposalForwarder _forwarder;
    private readonly ReadIndex _readIndex;
    private readonly PendingReconfig _pendingReconfig;
    private readonly Proposer _proposer;
    private readonly NonMembers _nonMembers;
    private readonly Contacts _contacts;
    private readonly Reconfigurer _reconfigurer;
    private readonly Newcomers _newcomers;
    private readonly Autopilot _autopilot;
    private readonly Bootstrap _bootstrap;
    private readonly Checkpointer _checkpointer;
    private readonly FollowerCatchUp _catchUp;
    private readonly LogWriter _logWriter;
    private readonly SnapshotInstaller _installer;
    private readonly LeaderHousekeeping _housekeeping;
    private readonly DivergenceCheck _divergence;
    private readonly Applier _applier;
    private readonly ApplyStall _applyStall;
    private readonly DiskProbe _diskProbe;
    private readonly StalledLeader _stalledLeader;
    private readonly ServerRecovery _recovery;
    private readonly LeaderlessMode _leaderless;
    private readonly Shutdown _shutdown;
    private readonly LeaderTracker _leader;
    private readonly MemberMessages _memberMessages;
    private readonly DiskCompletions _diskCompletions;
    private readonly OperatorRequests _operatorRequests;
    private readonly AdminView _admin;
    private readonly EnsembleReporter _reporter;
    private readonly FormatUpgrade _upgrade;
    private readonly Takeover _takeover;
    private readonly TakeoverAgreement _agreement;
    private readonly ImportReset _importReset;
    private readonly ExpiryPostponement _postponement;
    private QueuedInputs _backlog;
    private bool _isStarted, _hasSubmitted;

    /// <summary>Creates a server. It starts to read its disk at the first tick.</summary>
    /// <param name="settings">The identity and the settings.</param>
    /// <param name="limits">The limits. The constructor validates them.</param>
    /// <param name="seed">The seed of all random numbers. Production hosts take it from the operating system.</param>
    /// <param name="trace">An observer. The server does not depend on it.</param>
    /// <exception cref="ArgumentException">Settings or limits are invalid or contradict each other. The message says which.</exception>
    public Server(Settings settings, Limits limits, ulong seed, ITrace trace)
    {
        _context = new(settings.Validated(), limits.Validated(), new(seed), trace, this);
        _raft = _context.Raft;
        _deadline = new(_context);
        _notes = new(_context);
        _forwarder = new(_context, _notes);
        _readIndex = new(_context);
        _pendingReconfig = new(settings);
        _proposer = new(_context, _forwarder, _readIndex, _pendingReconfig, _notes);
        _nonMembers = new(_context);
        _contacts = new(_context, _pendingReconfig);
        var addresses = new AddressExchange(_context);
        _reconfigurer = new(_context, _pendingReconfig, _proposer, _nonMembers, _contacts, addresses);
        var survey = new MemberSurvey(_context);
        _newcomers = new(_context);
        _autopilot = new(_context, survey, _newcomers, _reconfigurer, _contacts);
        _bootstrap = new(_context, _contacts, addresses, _nonMembers);
        Backup = new(_context, _readIndex);
        _checkpointer = new(_context, Backup);
        _catchUp = new(_context, _checkpointer);
        _logWriter = new(_context, _forwarder);
        _installer = new(_context, _checkpointer, _logWriter, _forwarder, _proposer);
        _housekeeping = new(_context, _proposer);
        _divergence = new(_context);
        _applier = new(_context, _forwarder, _checkpointer, _nonMembers, _divergence, _housekeeping, new(_context, _forwarder, _proposer));
        _applyStall = new(_context);
        _diskProbe = new(_context, _applyStall);
        _stalledLeader = new(_context, _applyStall);
        _recovery = new(_context, _applier, _logWriter, _proposer, _bootstrap);
        _leaderless = new(_context);
        _shutdown = new(_context, _checkpointer);
        _leader = new(_context, _readIndex, _proposer, _forwarder, _nonMembers);
        _admin = new(_context, _notes, _readIndex, _divergence, survey);
        _reporter = new(_context, _admin, _nonMembers, _bootstrap);
        _upgrade = new(_context, _reporter);
        _agreement = new(_context, _reconfigurer, _bootstrap, _housekeeping);
        _importReset = new(_context, _checkpointer, _installer);
        _postponement = new(_context);
        Readiness = new(_context);
        _memberMessages = new(
            _context, _proposer, _forwarder, _readIndex, _installer, _catchUp, _reporter, _agreement, _postponement, Readiness, survey,
            _diskProbe, _stalledLeader);
        _diskCompletions = new(_context, _bootstrap, _logWriter, _checkpointer, _catchUp, _installer, _importReset, _applyStall);
        _takeover = new(_context, _applier, _logWriter, _checkpointer);
        _operatorRequests = new(
            _context, _checkpointer, Backup, _housekeeping, _shutdown, _reporter, _upgrade, _proposer, _takeover, survey, _newcomers);
    }

    /// <summary>The state of the server.</summary>
    public ServerState State => _context.State;

    /// <summary>Why the state is <see cref="ServerState.Failed"/>: error, place and remedy; otherwise null.</summary>
    public string? Failure => _context.Failure;

    /// <summary>Whether this member leads, as far as it knows. Another leader may have been elected since.</summary>
    public bool Leads => _raft.IsEstablishedLeader;

    /// <summary>The current term.</summary>
    public Term Term => _raft.Term;

    /// <summary>When the server needs a tick if no other input comes before. Valid after <see cref="EndBatch"/>.</summary>
    public Instant NextDeadline => _deadline.Next;

    /// <summary>What <see cref="ITrace.RoleChanged"/> last told. A new leader has its role before it <see cref="Leads"/>.</summary>
    internal (Role Role, ServerId Leader) Leadership => (_raft.Role, _raft.Leader);

    internal int ReadyReads => _context.Front?.Pipeline.ReadyReads ?? 0;

    /// <summary>Whether committed entries wait for earlier reads of their sessions (docs/design.md#reads-before-later-writes).</summary>
    internal bool HasBlockedEntries => _applier.HasBlockedEntries && IsActive;

    /// <summary>The members in the log; null while this server belongs to no ensemble. Each change creates a new object.</summary>
    internal MemberList? MemberList => _contacts.MemberList;

    /// <summary>
    /// The servers that this server connects to. A member with several possible addresses is listed several times. Each change creates a
    /// new list; hosts compare it after each batch.
    /// </summary>
    public IReadOnlyList<EnsembleMember> Contacts => _contacts.Servers;

    /// <summary>
    /// Reads all <see cref="Metrics"/>, in the order of that table; null for those that do not apply. Empty until recovery has ended.
    /// </summary>
    internal IReadOnlyList<MetricValue?> ReadMetrics() => _context.IsRecovered ? Metrics.Read(_admin) : [];

    /// <summary>Returns what this server knows about its ensemble. There are no members until recovery has ended.</summary>
    internal EnsembleReport ReportEnsemble() => _context.IsRecovered ? _reporter.Report() : new() { Id = _context.Settings.Id };

    /// <summary>Returns what a server has said about its machine since it was asked; null without an answer.</summary>
    internal byte[]? HostReportOf(ServerId id) => _context.IsRecovered ? _reporter.StateOf(id)?.HostReport : null;

    /// <summary>The number of open client connections.</summary>
    internal int ConnectionCount => _context.Front?.Connections.Count ?? 0;

    /// <summary>The memory of the clients; null until recovery has ended.</summary>
    internal ClientBudget? ClientBudget => _context.Front?.Budget;

    /// <summary>Whether reads wait until the host reports less in <see cref="InputKind.HostBuffers"/>.</summary>
    internal bool ReadsAwaitMemory => _context.Front?.Pipeline.ReadsAwaitMemory ?? false;

    /// <inheritdoc cref="Front.HasLoggedIn"/>
    internal bool? HasLoggedIn(ConnectionId id) => _context.Front?.HasLoggedIn(id);

    /// <summary>The number of znodes, system nodes included.</summary>
    internal int ZnodeCount => _context.Machine.Tree.Count;

    internal int SessionCount => _context.Machine.Sessions.Count;

    /// <summary>The number of open sessions whose passwords everybody can compute: imported ones, and those of a rollback window.</summary>
    internal int GuessableSessionCount => _context.Machine.Sessions.Guessable;

    /// <summary>Whether this member has applied <see cref="OperatorRequest.StopWrites"/>. It serves no clients any more.</summary>
    internal bool WritesAreStopped => _context.Machine.WritesAreStopped;

    /// <summary>Whether a client may read now. Otherwise the tree may be incomplete, or have ACLs that were replaced.</summary>
    internal bool ServesReads => (State is ServerState.Serving || (State is ServerState.Looking && _admin.IsReadOnly))
        && !_context.IsNonMember && !WritesAreStopped;

    /// <summary>Reads the next portion of a scan, and returns whether it is complete. The server must serve reads.</summary>
    internal bool Advance(IScan scan) => scan.Advance(_context.Machine, _context.Front);

    /// <summary>Whether a rolling restart may go on. It needs <see cref="Settings.TracksReadiness"/>.</summary>
    internal Readiness Readiness { get; }

    /// <summary>Whether the member has no state while it loads a received snapshot (docs/design.md#one-state-at-a-time).</summary>
    internal bool HasReleasedState => _installer.HasReleasedState;

    /// <summary>Whether the member has a state, and may act on it.</summary>
    private bool IsActive => _context.IsRecovered && State is not ServerState.Failed && !HasReleasedState;

    /// <summary>The backup that an operator has requested.</summary>
    internal OnlineBackup Backup { get; }

    // For the checks of the simulator.
    internal Machine Machine => _context.Machine;
    internal IAdminView Admin => _admin;
    internal Raft Raft => _raft;
    internal PeerIdentity Identity => _raft.Identity;
    internal Membership Membership => _raft.Membership;
    internal TimeSpan ElectionTimeout => _raft.ElectionTimeout;
    internal LogIndex LogEnd => _raft.Log.Last;
    internal LogPosition Flushed => _context.Journal.Flushed;
    internal long BytesSent => _context.Front?.Statistics.BytesSent ?? 0;
    internal long FramesSent => _context.Front?.Statistics.PacketsSent ?? 0;
    internal bool RefusesClients => _leaderless.RefusesClients;
    internal bool HasPendingReconfig => _pendingReconfig.Command is not null || _autopilot.HasPlan;

    /// <summary>The members whose wanted addresses this leader has reported as not followed.</summary>
    internal IReadOnlyList<Member> MovedMembers => _autopilot.Moved;

    /// <summary>The work so far, in bytes touched (docs/design.md#work). The containers count it themselves.</summary>
    internal long Work => (_raft.Log.Visits + _forwarder.Visits) * WorkMeter.ItemBytes + Machine.Work + (_context.Front?.Work ?? 0);

    /// <summary>What the server holds, in the unit of <see cref="Work"/>. <see cref="Limits"/> bounds all of it.</summary>
    internal long Holdings =>
        (_raft.Log.Count + _forwarder.Count + Machine.Sessions.Rows + Machine.Tree.Count + (_context.Front?.ItemCount ?? 0L))
        * WorkMeter.ItemBytes + _raft.Log.BytesAfter(_raft.Log.Base) + Machine.Tree.Bytes + Machine.Tree.Acls.Bytes;

    /// <summary>The visits so far to log entries, forwarded proposals and sessions, and the number of these items.</summary>
    internal (long Visits, long Count) Items =>
        (_raft.Log.Visits + _forwarder.Visits + Machine.Sessions.Visits, _raft.Log.Count + _forwarder.Count + Machine.Sessions.Rows);

    /// <summary>The memory of znodes, watches, requests and cached replies, in bytes, with free parts (docs/design.md#memory).</summary>
    internal long RetainedBytes => Machine.Tree.RetainedBytes + (_context.Front?.RetainedBytes ?? 0);

    /// <summary>Processes an input: advances the time, then handles the input.</summary>
    public void Step(in Input input, Effects effects)
    {
        var last = _context.Now;
        Invariant.Holds(input.Now.Instant >= last.Instant);
        if (_isStarted)
            _notes.ClockStep(last, input.Now);
        _context.Now = input.Now;
        if (State is ServerState.Failed)
        {
            if (input.Kind == InputKind.ClientOpened)
                effects.Close(new(input.Subject));
            return;
        }
        if (!_isStarted)
            Start(effects);
        if (input.Now.Instant > last.Instant || input.Kind == InputKind.Tick)   // a deadline may be due at the instant of the last step
            AdvanceTime(effects);
        Handle(input, effects);
        Advance(effects);
    }

    private void Start(Effects effects)
    {
        Invariant.Holds(!_context.IsRecovered);
        _isStarted = true;
        _admin.StartedAt = _context.Now.Instant;
        _forwarder.Start();
        _recovery.Begin(effects);
    }

    private void AdvanceTime(Effects effects)
    {
        if (!_context.IsRecovered)
            return;
        _deadline.CheckLateness();
        _raft.IsSaturated = _context.Front.WaitingToPropose.HasBulk;
        if (!HasReleasedState)
            _raft.Tick(_context.Now, effects);
        _context.Front.Tick(_context.Now, effects);
    }

    private void Handle(in Input input, Effects effects)
    {
        var (connection, front) = (new ConnectionId(input.Subject), _context.Front);
        switch (input.Kind)
        {
            case InputKind.Tick:
                break;
            case InputKind.QueuedInputs:
                _backlog = (QueuedInputs)input.Subject;
                break;
            case InputKind.ClientOpened when front is null || State is ServerState.Stopping or ServerState.Stopped:
                effects.Close(connection);
                break;
            case InputKind.ClientOpened:
                front.Opened(connection, input.Bytes, _context.Now, effects);
                break;
            case InputKind.ClientFrame or InputKind.ClientAuth or InputKind.ClientSasl
                when _context.IsNonMember || WritesAreStopped || HasReleasedState:
                effects.Close(connection);
                break;
            case InputKind.ClientFrame or InputKind.ClientAuth when State is ServerState.Looking or ServerState.Serving:
                front!.Frame(connection, input.Bytes, _context.Now, effects, isHashed: input.Kind == InputKind.ClientAuth);
                break;
            case InputKind.ClientSasl when State is ServerState.Looking or ServerState.Serving:
                front!.Sasl(connection, input.Bytes, _context.Now, effects);
                break;
            case InputKind.ClientFourLetterWord when front is not null:
                front.FourLetterWord(connection, input.Bytes, _admin, _context.Now, effects);
                break;
            case InputKind.PeerFrame when IsActive:
                PeerFrameReceived(new((byte)input.Subject), input.Bytes, effects);
                break;
            case InputKind.PeerConnected or InputKind.PeerDisconnected:
                PeerLinkChanged(new((byte)input.Subject), input.Kind == InputKind.PeerConnected, effects);
                break;
            case InputKind.ClientsRefused when front is not null:
                front.Statistics.ConnectionsRejected += (long)input.Subject;
                break;
            case InputKind.ClientsWait:
                _postponement.Changed(areHere: input.Subject != 0);
                break;
            case InputKind.Admission when MemoryMarshal.TryRead(input.Bytes, out AdmissionReport report):
                front?.Statistics.Count(report);
                break;
            case InputKind.HostBuffers when MemoryMarshal.TryRead(input.Bytes, out HostBuffers buffers):
                front?.Budget.Host = buffers;
                break;
            case InputKind.ClientStalled:
                front?.Stalled(connection);
                break;
            case InputKind.ClientDrained:
                front?.Drained(connection, _context.Now, effects);
                break;
            case InputKind.ClientClosed:
                front?.Closed(connection);
                break;
            case InputKind.DiskDone when front is null:
                _recovery.Completed(new(input.Subject), input.Outcome, input.Bytes, effects);
                break;
            case InputKind.DiskDone:
                _diskCompletions.Process(new(input.Subject), input.Outcome, input.Bytes, effects);
                break;
            case InputKind.Operator:
                _operatorRequests.Handle((OperatorRequest)input.Subject, input.Bytes, effects);
                break;
        }
    }

    private void PeerLinkChanged(ServerId peer, bool isUp, Effects effects)
    {
        (_context.IsLinked[peer.Value], _context.Senders[peer.Value]) = (isUp, default);
        if (!_context.IsRecovered)
            return;   // processed when recovery has ended
        _bootstrap.LinkChanged(peer, isUp, effects);
        _leader.LinkChanged(peer);
        _reporter.LinkChanged(peer);
        _newcomers.LinkChanged(peer);
    }

    private void PeerFrameReceived(ServerId from, ReadOnlySpan<byte> frame, Effects effects)
    {
        if (!PeerCodec.TryRead(frame, out var message) || message.Sender.Format > _context.Settings.NewestFormat
            || !EntryChecks.CanApplyAll(message))
        {
            _notes.UnreadableFrame(from);
            return;
        }
        _context.Senders[from.Value] = message.Sender;
        _agreement.Follow(message.Sender, effects);
        _upgrade.Follow(from, message.Sender, effects);
        _nonMembers.Remember(from, message);
        _newcomers.Heard(from, message.Sender);
        // Other messages are ignored until both servers know their ensemble.
        if (!_bootstrap.TryProcess(from, message, effects) && _context.IsInEnsemble && message.Sender.Ensemble != 0)
            _memberMessages.Process(from, message, effects);
    }

    /// <summary>Processes all consequences of an input. The order of the phases matters.</summary>
    private void Advance(Effects effects)
    {
        if (!IsActive)
            return;
        if (_raft.IsImporting)
            _takeover.Advance(effects);
        if (_raft.IsImporting)
            return;
        _proposer.OpenTerm();                      // the first entry of a new leader comes before all others of its term
        _logWriter.CountUnflushed();
        _applier.Apply(effects);                   // everything below judges the state as applied
        _applyStall.Update();
        _diskProbe.Advance(effects);
        _stalledLeader.Advance(effects);
        _agreement.Advance(effects);
        _importReset.Advance(effects);
        _bootstrap.ScheduleHello();
        _reconfigurer.Review(effects);             // membership decides whether this server serves clients
        _leader.ServeAsFollower();
        _leaderless.ReviewReadOnly(effects);       // before connections are closed that read-only mode can keep
        _leaderless.CloseConnections(effects);
        _leader.Review();                          // a new leader gets all forwarded proposals again,
        _proposer.ProposeForwarded();              // and a member that became the leader proposes them before new ones
        _reconfigurer.Advance();
        _readIndex.Advance(effects);               // releases pongs, syncs and linearizable reads
        if (Backup.Advance())
            _checkpointer.Request();
        _housekeeping.ProposeDeletes();                  // before clients take the room that applied entries have left
        _context.Front.UpdateFlowControl(effects);              // may open the write window
        _proposer.ProposeWaiting(effects);
        _proposer.EndTermIfNecessary();
        _context.HardState.Keep(_context, effects);   // after everything that can change the term or the vote
        _notes.MissingMajority();
        _shutdown.Advance(effects);
        _divergence.Judge(effects);
        if (_raft.Failure is { } failure && (!_raft.IsOutdated || _context.HardState.IsMarkedOutdated(effects)))
            _context.Fail(failure, effects);
    }

    /// <summary>Answers ready reads up to a limit of bytes or work, then applies the entries that waited for these reads.</summary>
    /// <returns>The bytes of the replies, and the work.</returns>
    internal (int Bytes, long Work) AnswerReads(int bytesMax, long workMax, Effects effects)
    {
        if (!IsActive)
            return default;
        if (_hasSubmitted)
        {
            _hasSubmitted = false;
            _autopilot.Advance(effects);
            _postponement.Advance(effects);
            _housekeeping.Advance(_backlog);
            _context.Front.BeginReadBatch(_context.Now, effects);
        }
        var answered = _context.Front.AnswerReads(bytesMax, workMax, _context.Now, effects);
        Advance(effects);
        return answered;
    }

    /// <summary>Tells the server that no effect refers to its cache of large replies any more.</summary>
    internal void EffectsPerformed() => _context.Front?.TrimReplies();

    /// <summary>Writes the records appended in this batch to the disk in one request. Call it once at the end of a batch.</summary>
    public void EndBatch(Effects effects)
    {
        if (IsActive)
        {
            _forwarder.Send(effects);
            _readIndex.SendReport(effects);
            Readiness.Advance(effects);
            if (_context.Now.Instant >= _bootstrap.HelloAt)
                _bootstrap.SendHello(effects);
            _raft.EndBatch(_context.Now, effects);
            _catchUp.Advance(effects);
            _installer.DropIfOvertaken(effects);
            _logWriter.Submit(effects);
            _checkpointer.Advance(effects);
        }
        (_hasSubmitted, _backlog) = (true, QueuedInputs.Empty);
        _deadline.Publish(FindNextDeadline());
    }

    private Instant FindNextDeadline()
    {
        var now = _context.Now.Instant;
        if (!_context.IsRecovered || State is ServerState.Failed)
            return Instant.Never;
        var next = State is ServerState.Stopped ? Instant.Never : _context.Front.NextDeadline;
        if (HasReleasedState)
            return next;
        if (_applier.HasMore || ReadyReads > 0 || HasBlockedEntries
            || _context.Front.Pipeline.AnyReadWaits || _context.Front.HasUnusedWatches)
            next = now;
        _applier.BeginBatch();
        foreach (var deadline in (ReadOnlySpan<Instant>)[
            _housekeeping.Deadline, _raft.NextDeadline, _bootstrap.HelloAt, _catchUp.Deadline, _leaderless.Deadline, _readIndex.Deadline,
            _forwarder.Deadline, _pendingReconfig.Deadline(now), _checkpointer.Deadline, _logWriter.Deadline, _proposer.Deadline,
            _readIndex.RetryDeadline, _autopilot.Deadline])
            next = Instant.Earlier(next, deadline);
        if (Leads && State is ServerState.Serving && !WritesAreStopped)
            next = Instant.Earlier(next, _deadline.PauseCheckBefore(_context.Front.Expiry.NextDeadline));
        if (!_raft.IsAlone)
            next = Instant.Earlier(next, now + _context.Settings.HeartbeatInterval);   // so that a follower detects its own pauses
        return next;
    }

    (LogIndex Applied, Digest Digest) IReplica.State => _divergence.Newest;

    Digest? IReplica.StateAt(LogIndex index) => _divergence.After(index);

    void IReplica.PeerState(ServerId peer, LogIndex applied, Digest digest) => _divergence.Compare(peer, applied, digest);

    Membership? IReplica.MembershipIn(ReadOnlySpan<byte> body) => Reconfigurer.MembershipIn(body);

    void IReplica.Truncating(in LogPosition keep)
    {
        _forwarder.Truncating(keep.Index);
        _context.Trace.Truncated(keep.Index);
        _logWriter.Truncate(keep);
    }

    bool IReplica.JournalHas(LogIndex index) => _catchUp.JournalHas(index);

    void IReplica.ReadJournal(ServerId to, LogIndex from) => _catchUp.ReadJournal(to, from);

    void IReplica.SendSnapshot(ServerId to) => _catchUp.SendSnapshot(to);
}
