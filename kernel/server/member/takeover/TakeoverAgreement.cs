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
    /// <summary>How many election timeouts a leader waits for more voters to report, while no digest has a majority.</summary>
    private const int ElectionTimeoutsAwaited = 10;

    private readonly Raft _raft = context.Raft;
    private readonly Digest?[] _states = new Digest?[byte.MaxValue + 1];   // each member's import digest, as reported in _term
    private Term _term;
    private Instant _awaitedUntil, _reportAt;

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

    /// <summary>Records the digest of another member's imported state.</summary>
    public void StateReceived(ServerId from, in PeerMessage message)
    {
        if (message.Term != _raft.Term || message.Body.Length != Digest.Bytes)
            return;
        RestartInNewTerm();
        _states[from.Value] = Digest.Read(message.Body);
    }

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

    /// <summary>
    /// Once the no-op entry is applied, followers report their digests and the leader chooses one. No imported transaction follows that
    /// entry, so the digests are comparable.
    /// </summary>
    private void CompareStates(Effects effects)
    {
        if (_raft.Leader == default || context.Machine.AppliedTerm != _raft.Term || _raft.IsChanging)
            return;
        RestartInNewTerm();
        if (!_raft.IsEstablishedLeader)
            Report(effects);
        else if (ChooseState() is { } state)
            reconfigurer.ProposeFirstMembership(EnsembleId.Draw(_raft.Identity.Ensemble, context.Random), state);
    }

    private void RestartInNewTerm()
    {
        if (_term == _raft.Term)
            return;
        Array.Clear(_states);
        _term = _raft.Term;
        _reportAt = context.Now.Instant;
        _awaitedUntil = context.Now.Instant + ElectionTimeoutsAwaited * context.Settings.ElectionTimeout;
    }

    private void Report(Effects effects)
    {
        if (context.Now.Instant < _reportAt)
            return;
        _reportAt = context.Now.Instant + context.Settings.HeartbeatInterval;
        Span<byte> body = stackalloc byte[Digest.Bytes];
        context.Machine.ContentDigest.Write(body);
        context.Links.Send(_raft.Leader, PeerKind.ImportedState, body, effects);
    }

    /// <summary>
    /// Returns the majority's digest, or else this leader's; null while waiting for voters that could still complete a majority.
    /// </summary>
    private Digest? ChooseState()
    {
        _states[context.Settings.Id.Value] = context.Machine.ContentDigest;
        var membership = _raft.Membership;
        var isMajorityPossible = false;
        foreach (var voter in membership.Voters)
        {
            if (StateOf(voter) is not { } state)
                continue;
            if (membership.SpareVoters(other => StateOf(other) == state) >= 0)
                return state;
            isMajorityPossible |= membership.SpareVoters(other => (StateOf(other) ?? state) == state) >= 0;
        }
        return isMajorityPossible && context.Now.Instant < _awaitedUntil ? null : context.Machine.ContentDigest;
    }

    private Digest? StateOf(Member voter) => _states[voter.Id.Value];
}
