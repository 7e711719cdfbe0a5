using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Bootstrap of an ensemble from empty data folders or from an initial state. A server starts a new ensemble when all configured members
/// agree, or joins an existing one through a member (docs/design/membership.md#starting-an-ensemble). A member that has lost its leader
/// uses the same hello messages to find the ensemble again.
/// </summary>
internal sealed class Bootstrap(
    ServerContext context, Lifecycle lifecycle, Contacts contacts, AddressExchange addresses, NonMembers nonMembers, ClusterSearch search,
    Replacement replacement)
{
    private const string OnlyJoins = "Waiting for a cluster to accept this server. It will not bootstrap one. If this persists, run "
        + "quorate status on a member. Only if no cluster exists yet, set quorate.founders on all servers and restart them.";

    private readonly Raft _raft = context.Raft;
    private readonly Settings _settings = context.Settings;
    private readonly ITrace _trace = context.Trace;
    private BootstrapAgreement? _agreement;   // null once this member belongs to an ensemble
    // By peer id: why its last hello did not let this server join or form a cluster.
    private readonly string?[] _obstacles = new string?[byte.MaxValue + 1];
    private readonly bool[] _hasInitialState = new bool[byte.MaxValue + 1];
    private readonly bool[] _listsOtherDisk = new bool[byte.MaxValue + 1];
    private bool _hasLoggedDecline, _hasLoggedTwoStates, _hasLoggedOtherMembers, _hasLoggedAbandoned, _hasLoggedLoss;

    /// <summary>
    /// Why this server cannot join or form a cluster with its connected peers, and the remedy; null if there is no obstacle.
    /// </summary>
    public string? Obstacle
    {
        get
        {
            if (lifecycle.IsInEnsemble)
                return null;
            if (Array.Find(_obstacles, static obstacle => obstacle is not null) is { } obstacle)
                return obstacle;
            if (IsEmptyReplacement)
                return Replacement.LacksCluster;
            return _settings.MayFoundEnsemble ? null : OnlyJoins;
        }
    }

    /// <summary>
    /// Whether the host must keep the client ports closed. Automation takes an open port as the signal to replace the next machine, or to
    /// start the next member of a new cluster.
    /// </summary>
    public bool HoldsClientPorts => _agreement is null ? replacement.IsPending : IsEmptyReplacement || (IsEmpty && search.IsUnderWay);

    /// <summary>Whether this server belongs to no cluster, and neither holds nor awaits an initial state.</summary>
    private bool IsEmpty => _agreement?.OwnStatus == BootstrapStatus.Empty;

    /// <summary>Whether an empty cluster with this server would pass for one that had data.</summary>
    private bool IsEmptyReplacement => IsEmpty && replacement.IsPending;

    /// <summary>When the next hello messages are due.</summary>
    public Instant HelloAt { get; private set; } = Instant.Never;

    /// <summary>
    /// Returns whether the given peer, which is in no cluster yet, holds or awaits restored or imported data for a new cluster.
    /// </summary>
    public bool HasInitialState(ServerId peer) => _hasInitialState[peer.Value];

    /// <summary>Returns whether the membership in the given peer's last hello has another disk under this member's id.</summary>
    public bool ListsOtherDisk(ServerId peer) => _listsOtherDisk[peer.Value];

    /// <summary>
    /// Starts bootstrap on a server that belongs to no cluster: it contacts its peers to form a new cluster or join theirs.
    /// </summary>
    public void Begin(Effects effects)
    {
        var image = context.HardState.State.Snapshot.Position;
        var promised = context.HardState.State.RepairTarget.Position;
        lifecycle.AwaitEnsemble();
        // A server that may only join announces an empty member list. That never matches a peer's list, so no peer can count this server
        // toward forming a new cluster.
        var founders = _settings.MayFoundEnsemble ? _settings.Ensemble : [];
        _agreement = new(founders, _settings.Id, context.HardState.State.DiskId)
        {
            OwnStatus = image != LogPosition.Start ? new(image, HoldsImage: true) : new(promised, HoldsImage: false),
        };
        var what = _agreement.OwnStatus.HoldsImage ? "The data directory holds an initial state"
            : promised != LogPosition.Start ? "The data directory is empty, and another member holds the initial state"
            : "The data directory is empty";
        search.Begin();
        if (IsEmptyReplacement)
            _trace.Log(LogSeverity.Information, 0, $"{what}. {Replacement.LacksCluster}");
        else if (_settings.MayFoundEnsemble)
            _trace.Log(LogSeverity.Information, 0,
                $"{what}. Waiting until members {_agreement.Missing} report empty data directories"
                + $"{(_agreement.OwnStatus.HoldsImage ? "" : " too")}, or a cluster accepts this member.");
        else
            _trace.Log(LogSeverity.Information, 0, $"{what}. {OnlyJoins}");
        SendHello(effects);
    }

    /// <summary>Sends hello messages to all connected servers, and schedules the next ones.</summary>
    public void SendHello(Effects effects)
    {
        HelloAt = context.Now.Instant + _settings.ElectionTimeout;
        SendHelloToAll(effects);
    }

    /// <summary>Sends hello messages to all connected servers, once.</summary>
    public void SendHelloToAll(Effects effects)
    {
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
            SendHello(peer, effects);
    }

    /// <summary>
    /// Sends a hello with this server's identity. During bootstrap, nothing is sent until the disk id and the marks are durable, so that
    /// the announcement still holds after a restart.
    /// </summary>
    private void SendHello(ServerId to, Effects effects)
    {
        addresses.Ask(to, effects);
        if (lifecycle.IsInEnsemble)
        {
            new MemberHello(_raft.AnnouncedEnd, _raft.Membership).Write(context.Links.Body);
            context.Links.Send(to, PeerKind.Hello, context.Links.Body.Written, effects);
        }
        else if (context.HardState.IsDurable(HardStateChange.Start) && context.HardState.IsDurable(HardStateChange.Marks))
            SendBootstrapHello(to, context.HardState.State.DiskId, IsEmptyReplacement, effects);
    }

    private void SendBootstrapHello(ServerId to, ulong diskId, bool isReplacement, Effects effects)
    {
        Span<byte> body = stackalloc byte[BootstrapAgreement.HelloBytesMax];
        var hello = _agreement!.WriteHello(body, _settings.NewestFormat, isReplacement);
        effects.Send(to, PeerCodec.Write(effects, PeerKind.Hello, new(0, diskId), term: default, hello));
    }

    /// <summary>
    /// Schedules hello messages while this member has no leader. It may have been removed without learning of it. Then the leader does not
    /// replicate to it, and its vote requests may not reach the leader. So it sends hello messages to all connected servers until it has a
    /// leader.
    /// </summary>
    public void ScheduleHello()
    {
        var hasNoLeader = lifecycle.IsInEnsemble && _raft.Leader == default;
        if (hasNoLeader == contacts.HasNoLeader)
            return;
        contacts.LeaderChanged(hasNoLeader);
        HelloAt = hasNoLeader ? context.Now.Instant + _settings.ElectionTimeout : Instant.Never;
    }

    /// <summary>Discards what is known about a peer when its link goes up or down, and sends a hello on a new link.</summary>
    public void LinkChanged(ServerId peer, bool isUp, Effects effects)
    {
        nonMembers.Forget(peer);
        _obstacles[peer.Value] = null;
        _hasInitialState[peer.Value] = false;
        _listsOtherDisk[peer.Value] = false;
        // The peer's last hello may be obsolete: it may since have been wiped, or may have been using the wrong server id.
        _agreement?.Forget(peer);
        if (lifecycle.IsInEnsemble)
            _raft.Linked(peer, isUp, context.Now);
        if (isUp)
            SendHello(peer, effects);
    }

    /// <summary>Handles the bootstrap messages: hellos, join offers and address exchanges. Returns false for any other kind.</summary>
    public bool TryProcess(ServerId from, in PeerMessage message, Effects effects)
    {
        switch (message.Kind)
        {
            case PeerKind.Hello:
                HelloReceived(from, message, effects);
                return true;
            case PeerKind.JoinOffer:
                JoinOfferReceived(from, message, effects);
                return true;
            case PeerKind.AddressQuery:
                addresses.Respond(from, effects);
                return true;
            case PeerKind.Address:
                AddressReceived(from, message, effects);
                return true;
            case PeerKind.SurveyQuery when !lifecycle.IsInEnsemble:
                replacement.Surveyed();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Handles a peer's hello, which announces its identity and the cluster that it belongs to, if any.</summary>
    private void HelloReceived(ServerId from, in PeerMessage message, Effects effects)
    {
        // Repeat the address query, because the peer may not have been ready to answer when the link came up.
        addresses.Ask(from, effects);
        if (lifecycle.IsInEnsemble)
            HelloReceivedInEnsemble(from, message, effects);
        else if (!context.HardState.IsWritten(HardStateChange.Ensemble))
            HelloReceivedWithoutEnsemble(from, message, effects);
    }

    private void HelloReceivedInEnsemble(ServerId from, in PeerMessage message, Effects effects)
    {
        if (message.Sender.Ensemble == 0)
        {
            _hasInitialState[from.Value] = BootstrapAgreement.TryRead(message.Body, out var hello) && hello.Status != BootstrapStatus.Empty;
            SendHello(from, effects);
            nonMembers.OfferToJoin(from, message.Sender.DiskId, effects);
        }
        else if (MemberHello.Read(message.Body) is { } hello)
            MemberHelloReceived(from, message, hello, effects);
    }

    private void HelloReceivedWithoutEnsemble(ServerId from, in PeerMessage message, Effects effects)
    {
        _obstacles[from.Value] = null;
        if (message.Sender.Ensemble == 0)
        {
            // A hello without a disk id only withdraws an earlier one. The peer's answer is still to come.
            if (message.Sender.DiskId != 0)
                search.Answered(from);
            if (_settings.MayFoundEnsemble && BootstrapAgreement.TryRead(message.Body, out var hello))
                BootstrapHelloReceived(from, message.Sender.DiskId, hello, effects);
            return;
        }
        if (MemberHello.Read(message.Body) is not { Membership: { } membership })
            return;
        search.Answered(from);
        var isListed = membership.Find(_settings.Id)?.DiskId == context.HardState.State.DiskId;
        if (!isListed || !MayJoin(message.Sender.Ensemble, membership))
        {
            Decline(from, membership, effects);
            return;
        }
        // Adopt the sender's term. Only the members that bootstrap the cluster derive their first term from the clock.
        var term = new Term(Math.Max(context.HardState.State.Term.Value, message.Term.Value));
        JoinEnsemble(message.Sender.Ensemble, membership, term, message.Sender.Format, $"Joined member {from}'s cluster:", effects);
    }

    /// <summary>Handles a hello when both the sender and this server already belong to a cluster.</summary>
    private void MemberHelloReceived(ServerId from, in PeerMessage message, MemberHello hello, Effects effects)
    {
        _raft.RecordMembershipOf(from, hello.Membership ?? Membership.Empty);
        _listsOtherDisk[from.Value] = hello.Membership?.Find(_settings.Id) is { DiskId: not 0 } own && own.HasOtherDisk(_raft.Identity);
        _raft.OnHello(from, message, hello.LogEnd, effects);
        if (contacts.HasNoLeader && hello.Membership is { } heard && _raft.Recognizes(from, message.Sender))
            contacts.Heard(heard);
        if (EnsembleId.IsProvisional(message.Sender.Ensemble) && !_raft.IsProvisional)
            // The sender still has the provisional cluster id of a takeover. It accepts the permanent id only after a hello, and may have
            // missed the first one.
            SendHello(from, effects);
    }

    /// <summary>
    /// Whether this server may join an ensemble. A server that holds or awaits an initial state joins only an ensemble bootstrapped from
    /// that state. In another ensemble its log would conflict, and its later term would disrupt the leader.
    /// </summary>
    private bool MayJoin(ulong ensemble, Membership membership) =>
        _agreement!.OwnStatus == BootstrapStatus.Empty || BootstrapAgreement.IdOf(membership) == ensemble;

    private void BootstrapHelloReceived(ServerId from, ulong diskId, in BootstrapHello hello, Effects effects)
    {
        if (!_agreement!.HasSameMembers(hello.Members))
        {
            ReportOtherMembers(from);
            return;
        }
        _agreement.Record(from, diskId, hello);
        // The server that is wiped last finds no cluster any more, and can learn of it only from the other replacements.
        if (hello.IsReplacement)
            BecomeReplacement(effects);
        var status = hello.Status;
        if (status.Image != LogPosition.Start && _agreement.OwnStatus == BootstrapStatus.Empty)
            Promise(from, status.Image, effects);
        else if (_agreement.IsAbandoned)
            ReportAbandoned(from);
        else if (status.Image != LogPosition.Start && status.Image != _agreement.OwnStatus.Image)
            ReportTwoStates(from);
        else if (IsEmptyReplacement && _agreement.IsComplete)
            ReportLoss(from);
        TryStart(effects);
    }

    /// <summary>
    /// Records that a cluster lists this server's id, if the server is empty. Its peers may still count its last hello toward a new
    /// cluster, so it withdraws that with a hello that has no disk id.
    /// </summary>
    private void BecomeReplacement(Effects effects)
    {
        if (!IsEmpty || replacement.IsPending)
            return;
        replacement.Begin(effects);
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
            if (context.Links.SenderOf(peer).Ensemble == 0)
                SendBootstrapHello(peer, diskId: 0, isReplacement: false, effects);
    }

    /// <summary>Processes this member's address as reported by a peer. Bootstrap may have been waiting for it.</summary>
    private void AddressReceived(ServerId from, in PeerMessage message, Effects effects)
    {
        if (addresses.ResponseReceived(from, message) && !lifecycle.IsInEnsemble && _settings.MayFoundEnsemble)
            TryStart(effects);
    }

    /// <summary>Forms the new cluster once all configured members have agreed and this member knows its own address.</summary>
    private void TryStart(Effects effects)
    {
        if (context.HardState.IsWritten(HardStateChange.Ensemble) || !_agreement!.IsComplete
            || !context.HardState.IsDurable(HardStateChange.Start))
            return;
        if (IsEmptyReplacement)
            return;
        var membership = _agreement.Membership.WithAddresses(addresses.Locate);
        if (membership.Find(_settings.Id)!.PeerAddress.Length > 0)
            JoinEnsemble(
                BootstrapAgreement.IdOf(membership), membership,
                BootstrapTerm.Choose(context.Now.Wall, context.HardState.State.Term, _agreement.OwnStatus != BootstrapStatus.Empty),
                _agreement.CommonFormat(_settings.NewestFormat),
                _agreement.OwnStatus.Image == LogPosition.Start ? "All members are empty. Started a new cluster with members"
                    : $"All members are empty or hold the same initial state from term {_agreement.OwnStatus.Image.Term}. "
                        + "Started a new cluster with members",
                effects);
    }

    /// <summary>
    /// Persists this empty member's promise to wait for another member's restored or imported data, so that the cluster cannot start
    /// without that data. The promise is announced once it is durable.
    /// </summary>
    private void Promise(ServerId from, in LogPosition image, Effects effects)
    {
        if (context.HardState.IsWritten(HardStateChange.AwaitedState))
            return;
        _trace.Log(LogSeverity.Information, 0, $"Member {from} holds or expects an initial state. This member is now waiting for it too.");
        context.HardState.Write(
            HardStateChange.AwaitedState, context.HardState.State with { RepairTarget = RepairTarget.Until(image) }, effects);
    }

    private void FinishPromise(Effects effects)
    {
        if (lifecycle.IsInEnsemble || context.HardState.IsWritten(HardStateChange.Ensemble)
            || _agreement!.OwnStatus != BootstrapStatus.Empty)
            return;
        if (!context.HardState.IsWritten(HardStateChange.AwaitedState) || !context.HardState.IsDurable(HardStateChange.AwaitedState))
            return;
        _agreement.OwnStatus = new(context.HardState.State.RepairTarget.Position, HoldsImage: false);
        SendHello(effects);
        TryStart(effects);
    }

    /// <summary>
    /// Warns that a peer's configured member list differs from this server's, which prevents bootstrap. A common cause is a server that is
    /// meant to join later, and lists itself in addition to the initial members.
    /// </summary>
    private void ReportOtherMembers(ServerId from) => ReportObstacle(from, ref _hasLoggedOtherMembers, LogSeverity.Warning,
        $"Cannot start a new cluster with member {from}, because its server lines differ. Use the same server lines on all members.");

    private void ReportTwoStates(ServerId from) => ReportObstacle(from, ref _hasLoggedTwoStates, LogSeverity.Error,
        $"Cannot start a new cluster: member {from} and this member hold or expect different initial states. "
        + $"Connected members that hold one: {(_agreement!.Holders is { Length: > 0 } ids ? ids : "none; start the others")}. "
        + "Decide which state to keep. Stop all members but one that holds it, move everything but myid "
        + "out of their data directories, and only then start them again.");

    private void ReportAbandoned(ServerId from) => ReportObstacle(from, ref _hasLoggedAbandoned, LogSeverity.Error,
        "Cannot start a new cluster: the members are waiting for a restored or imported state that none of them holds anymore. "
        + "If its directory is not mounted, mount it and restart that member. Otherwise stop all members and move everything but myid out "
        + "of their data directories. Restore or import again on one member, unless you want an empty cluster. Only then start them.");

    private void ReportLoss(ServerId from) => ReportObstacle(from, ref _hasLoggedLoss, LogSeverity.Error,
        "Cannot start a new cluster: all members are empty, but they have replaced the members of a cluster that had data. "
        + "Bring back the previous data directories, or restore a backup on one member. To start an empty cluster instead, stop all "
        + "members, move everything but myid out of their data directories, and only then start them.");

    private void Decline(ServerId from, Membership membership, Effects effects)
    {
        contacts.Add(membership);
        var listed = membership.Find(_settings.Id);
        if (listed is not null)
            BecomeReplacement(effects);
        if (listed is not null && IsEmpty)
        {
            _obstacles[from.Value] = listed.DiskId == 0 ? Replacement.AwaitsDiskId : replacement.WaitFor(from);
            return;
        }
        if (listed?.DiskId == 0)
            return;   // no warning: this server is already listed, and the leader is about to record its disk id
        var howToAdd = _settings.MembersFile is { } file
            ? $"Autopilot will add it once its line is in {file} on a majority of the voters."
            : $"To add it, run this on member {from}'s host: quorate members add";
        ReportObstacle(from, ref _hasLoggedDecline, LogSeverity.Warning, _agreement!.OwnStatus != BootstrapStatus.Empty
            ? $"Member {from} already belongs to a cluster with members {membership}, but this member "
                + $"{(_agreement.OwnStatus.HoldsImage ? "holds" : "is waiting for")} a state for a new cluster. "
                + "To keep that cluster and its data, stop this member, move everything but myid out of its data directory, and start it. "
                + $"To replace the cluster and lose its data, do that on member {from}. If more of its members are up, stop and empty "
                + "them all before you start any. Give them all this member's server lines."
            : $"Member {from} belongs to a cluster with members {membership}, which does not include this member. {howToAdd}");
    }

    /// <summary>Records why bootstrap is blocked, for status reports. Each kind of obstacle is logged only once.</summary>
    private void ReportObstacle(ServerId from, ref bool isLogged, LogSeverity level, string obstacle)
    {
        _obstacles[from.Value] = obstacle;
        if (!isLogged)
            _trace.Log(level, 0, obstacle);
        isLogged = true;
    }

    private void JoinEnsemble(ulong ensemble, Membership membership, Term term, uint format, string how, Effects effects)
    {
        _trace.Log(LogSeverity.Information, 0, $"{how} {membership}.");
        // A server that starts a cluster from restored data, or waits to be added to one, takes no member's place.
        if (!IsEmpty || membership.Find(_settings.Id) is null)
            context.HardState.SetMark(DiskMarks.Replacement, isSet: false, effects);
        // If a promise to wait for restored data was written but never announced, no peer relies on it, so drop it.
        var waitsFor = _agreement!.OwnStatus == BootstrapStatus.Empty ? RepairTarget.None : context.HardState.State.RepairTarget;
        // Never lower the format version: restored data keeps its version, even if another member does not support it.
        var state = context.HardState.State with { Format = Math.Max(format, context.HardState.State.Format) };
        var isFounder = BootstrapAgreement.IdOf(membership) == ensemble && membership.Includes(_settings.Id, state.DiskId);
        if (!isFounder)
            state = state with { Marks = state.Marks | DiskMarks.Unvetted };
        context.HardState.Write(
            HardStateChange.Ensemble,
            state with { Ensemble = ensemble, Term = term, Membership = membership.Encode(), RepairTarget = waitsFor },
            effects);
    }

    /// <summary>Processes the leader's join offer to this empty server.</summary>
    private void JoinOfferReceived(ServerId from, in PeerMessage message, Effects effects)
    {
        if (lifecycle.IsInEnsemble || context.HardState.IsWritten(HardStateChange.Ensemble) || message.Sender.Ensemble == 0
            || message.Body.Length < sizeof(ulong))
            return;
        if (BinaryPrimitives.ReadUInt64LittleEndian(message.Body) == context.HardState.State.DiskId
            && context.HardState.IsDurable(HardStateChange.Start)
            && Membership.TryDecode(message.Body[sizeof(ulong)..], out var membership) && _agreement!.OwnStatus == BootstrapStatus.Empty)
            JoinEnsemble(
                message.Sender.Ensemble, membership, context.HardState.State.Term, message.Sender.Format,
                $"Following member {from} until a reconfig adds this server to the cluster:", effects);
    }

    /// <summary>
    /// Continues bootstrap after a superblock write is durable: announces the promise to wait for restored data, or starts Raft if the
    /// write recorded the cluster id.
    /// </summary>
    public void SuperblockDurable(Effects effects)
    {
        FinishPromise(effects);
        if (IsEmptyReplacement && !context.HardState.IsWritten(HardStateChange.Ensemble))
            SendHelloToAll(effects);
        if (lifecycle.IsInEnsemble || !context.HardState.IsWritten(HardStateChange.Ensemble)
            || !context.HardState.IsDurable(HardStateChange.Ensemble))
            return;
        _agreement = null;
        search.End();
        lifecycle.EnterEnsemble();
        HelloAt = Instant.Never;
        StartConsensus(context.HardState.State, wasNeverMember: true, effects);
    }

    /// <summary>Starts consensus after the member has joined an ensemble.</summary>
    public void StartConsensus(SuperblockState state, bool wasNeverMember, Effects effects)
    {
        _raft.Restore(
            new()
            {
                Identity = new(state.Ensemble, state.DiskId, state.Format),
                ProofKey = state.ProofKey,
                Membership = Membership.Decode(HardState.MembershipOf(context.Machine, state)),
                Term = state.Term,
                VotedFor = state.VotedFor,
                Applied = context.Machine.AppliedIndex,
                WasNeverMember = wasNeverMember,
                RepairTarget = state.RepairTarget,
            },
            context.Now);
        for (var peer = context.Links.NextAfter(default); peer != default; peer = context.Links.NextAfter(peer))
            LinkChanged(peer, isUp: true, effects);
        _raft.Tick(context.Now, effects);
    }
}
