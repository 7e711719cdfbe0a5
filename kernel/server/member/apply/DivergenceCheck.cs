using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Detects diverged replicas by comparing state digests, which must be equal on all members after the same entry. A member whose digest
/// differs from the majority's is stopped (docs/design/consensus.md#contradicting-members).
/// </summary>
internal sealed class DivergenceCheck(ServerContext context, Lifecycle lifecycle)
{
    private readonly DigestRing _digests = new();
    private readonly Divergence _divergence = new();
    private readonly List<(ServerId Peer, LogIndex Index)> _diverged = [];

    /// <summary>The most recently sampled state digest, with the log index at which it was taken.</summary>
    public (LogIndex Applied, Digest Digest) Newest => _digests.Newest;

    /// <summary>The digests that the four-letter word <c>hash</c> lists.</summary>
    public DigestLog Log { get; } = new();

    /// <summary>Returns the state digest as of the given log index; null if it was not sampled or is no longer kept.</summary>
    public Digest? After(LogIndex index) => _digests.TryFind(index, out var digest) ? digest : null;

    /// <summary>Records the digest after an applied entry, if the entry is sampled.</summary>
    /// <param name="index">The entry.</param>
    /// <param name="zxid">The zxid that the entry got; zero if none.</param>
    public void Applied(LogIndex index, Zxid zxid)
    {
        if (zxid != Zxid.Zero && zxid.Counter % DigestLog.Interval == 0)
            Log.Applied(zxid, context.Machine.Digest);
        // Record no digests until the first membership entry is applied. Before that, the states that members imported from ZooKeeper may
        // legitimately differ (docs/design/takeover.md#imports-that-differ).
        if (DigestRing.IsSampled(index) && context.Machine.HasMembership)
            _digests.Record(index, context.Machine.Digest);
    }

    /// <summary>Compares a peer's state digest with this member's at the same log index, and records any mismatch.</summary>
    public void Compare(ServerId peer, LogIndex index, Digest digest)
    {
        if (!_digests.TryFind(index, out var own))
            return;
        _divergence.Compared(peer, context.Raft.Term, index, own, digest);
        if (own != digest)
            _diverged.Add((peer, index));
    }

    /// <summary>Logs each digest mismatch, and stops whichever server disagrees with the majority: this leader or the peer.</summary>
    public void StopDivergedSide(Effects effects)
    {
        if (_diverged.Count == 0)
            return;
        foreach (var (peer, index) in _diverged)
        {
            context.Trace.Log(LogSeverity.Error, 0,
                $"The state of member {peer} differs from this leader's after entry {index}. "
                + "The member that disagrees with the majority will stop.");
            switch (_divergence.FindDiverged(peer, context.Settings.Id, context.Raft.Membership))
            {
                case DivergedSide.Member:
                    context.Raft.ReportContradiction(peer, index, effects);
                    break;
                case DivergedSide.Leader:
                    lifecycle.Fail($"This member's state differs from the majority's after entry {index}: "
                        + "its disk or memory is corrupt. " + RecoveryText.Replace, effects);
                    break;
            }
        }
        _diverged.Clear();
    }
}
