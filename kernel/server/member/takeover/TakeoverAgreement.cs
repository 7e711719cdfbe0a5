using Quorate.Kernel.Consensus;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// After a takeover, the members agree on a random cluster id and on the imported state's digest before they serve clients. The first
/// membership entry carries both (docs/design/takeover.md#identity-after-a-takeover).
/// </summary>
internal sealed class TakeoverAgreement(
    ServerContext context, Lifecycle lifecycle, Reconfigurer reconfigurer, Bootstrap bootstrap, LeaderHousekeeping housekeeping)
{
    /// <summary>How many election timeouts a leader waits for more voters to report, or for one to adopt its state.</summary>
    private const int ElectionTimeoutsAwaited = 10;

    private readonly Raft _raft = context.Raft;
    private readonly Digest?[] _states = new Digest?[byte.MaxValue + 1];   // each member's import digest, as reported in _term
    private Term _term;
    private Instant _awaitedUntil, _reportAt;
    private ServerId _adopter;   // the voter that this leader last told to adopt its state in _term, if any

    /// <summary>
    /// Advances the agreement on the cluster id and import digest. It needs no timer, because the server runs a step at least once per
    /// heartbeat interval.
    /// </summary>
    public void Advance(Effects effects)
    {
        if (!lifecycle.IsTakingOver)
            return;
        if (_raft.IsProvisional && FindCommittedId() is { } ensemble)
            Adopt(ensemble, effects);
        if (_raft.IsProvisional)
            CompareStates(effects);
        else if (context.Machine.HasMembership && context.HardState.IsDurable(HardStateChange.FinalId))
            Finish();
    }

    /// <summary>
    /// Adopts the sender's cluster id if an unapplied membership entry in the local log proposes the same id. A peer uses that id only
    /// after the entry is committed.
    /// </summary>
    public void Follow(in PeerIdentity sender, Effects effects)
    {
        if (_raft.IsProvisional && _raft.FirstUnappliedMembership is { } index && IdAt(index) == sender.Ensemble)
            Adopt(sender.Ensemble, effects);
    }

    /// <summary>Records the digest of a follower's imported state, or gives up this member's state for the leader's.</summary>
    public void StateReceived(ServerId from, in PeerMessage message)
    {
        if (message.Term != _raft.Term || message.Body.Length != Digest.Bytes)
            return;
        RestartInNewTerm();
        var state = Digest.Read(message.Body);
        _states[from.Value] = state;
        if (from == _raft.Leader && IsComparable && state != context.Machine.ContentDigest)
            _raft.RejectImport(ImportReset.StateDiffers, context.Now);
    }

    /// <summary>
    /// Whether this member has applied the leader's no-op entry and nothing else. No imported transaction follows that entry, so all
    /// members should have the same state.
    /// </summary>
    private bool IsComparable =>
        _raft.IsProvisional && _raft.Leader != default && context.Machine.AppliedTerm == _raft.Term && !_raft.IsChanging;

    private ulong? FindCommittedId()
    {
        if (context.Machine.HasMembership)
            return context.Machine.Ensemble;
        return _raft.FirstUnappliedMembership is { } index && index <= _raft.Committed ? IdAt(index) : null;
    }

    private ulong IdAt(LogIndex index) => ReconfigDecision.Read(CommandCodec.Read(_raft.Log[index].Body).ReconfigDecision).Ensemble;

    private void Adopt(ulong ensemble, Effects effects)
    {
        context.HardState.WriteFinalId(ensemble, effects);
        _raft.UseEnsemble(ensemble);
        bootstrap.SendHelloToAll(effects);   // members that still have the provisional id accept the new one only after a hello
    }

    private void Finish()
    {
        lifecycle.EndTakeover();
        if (_raft.IsEstablishedLeader)
            housekeeping.Begin();
    }

    /// <summary>Followers report their digests, and the leader proposes the one that a majority has.</summary>
    /// <remarks>
    /// A state that only a minority has could be lost with the leader. The others would discard theirs, and none could ever serve.
    /// </remarks>
    private void CompareStates(Effects effects)
    {
        if (!IsComparable)
            return;
        RestartInNewTerm();
        _states[context.Settings.Id.Value] = context.Machine.ContentDigest;
        if (!_raft.IsEstablishedLeader)
            Report(_raft.Leader, effects);
        else if (ChooseState() is { } state)
            reconfigurer.ProposeFirstMembership(EnsembleId.Draw(_raft.Identity.Ensemble, context.Random), state);
        else if (_adopter != default || !AwaitsReports())
            SpreadOwnState(effects);
    }

    private void RestartInNewTerm()
    {
        if (_term == _raft.Term)
            return;
        Array.Clear(_states);
        _term = _raft.Term;
        _adopter = default;
        _reportAt = context.Now.Instant;
        BeginWait();
    }

    private void BeginWait() => _awaitedUntil = context.Now.Instant + ElectionTimeoutsAwaited * context.Settings.ElectionTimeout;

    private void Report(ServerId to, Effects effects)
    {
        if (context.Now.Instant < _reportAt)
            return;
        _reportAt = context.Now.Instant + context.Settings.HeartbeatInterval;
        Span<byte> body = stackalloc byte[Digest.Bytes];
        context.Machine.ContentDigest.Write(body);
        context.Links.Send(to, PeerKind.ImportedState, body, effects);
    }

    /// <summary>Returns the majority's digest, or the leader's if an adopter is overdue, as with a stuck disk. Otherwise null.</summary>
    private Digest? ChooseState()
    {
        var own = context.Machine.ContentDigest;
        // An adopter may no longer have the state that it reported, so only the leader's own state can still win.
        if (_adopter != default)
            return IsMajority(voter => StateOf(voter) == own) || context.Now.Instant >= _awaitedUntil ? own : null;
        foreach (var voter in _raft.Membership.Voters)
            if (StateOf(voter) is { } state && IsMajority(other => StateOf(other) == state))
                return state;
        return null;
    }

    /// <summary>Returns whether the leader still waits for voters that could complete a majority for one of the states.</summary>
    private bool AwaitsReports()
    {
        foreach (var voter in _raft.Membership.Voters)
            if (StateOf(voter) is { } state && IsMajority(other => (StateOf(other) ?? state) == state))
                return context.Now.Instant < _awaitedUntil;
        return false;
    }

    /// <summary>
    /// Tells a voter with a different state to adopt this leader's. The others keep their logs, so they can still elect a leader.
    /// </summary>
    private void SpreadOwnState(Effects effects)
    {
        foreach (var voter in _raft.Membership.Voters)
        {
            if (CanAdopt(_adopter) || !CanAdopt(voter.Id))
                continue;
            _adopter = voter.Id;
            BeginWait();
        }
        if (CanAdopt(_adopter))
            Report(_adopter, effects);
    }

    private bool CanAdopt(ServerId voter) =>
        _states[voter.Value] is { } state && state != context.Machine.ContentDigest && _raft.IsResponsive(voter, context.Now);

    private bool IsMajority(Predicate<Member> counts) => _raft.Membership.SpareVoters(counts) >= 0;

    private Digest? StateOf(Member voter) => _states[voter.Id.Value];
}
