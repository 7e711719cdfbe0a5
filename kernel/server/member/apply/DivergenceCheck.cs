using Quorate.Kernel.Consensus;
using Quorate.Kernel.Frontend;
using Quorate.Kernel.StateMachine;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Comparison of this member's state with that of the others: after the same entry, all members have the same digest. The side that a
/// majority contradicts stops (docs/design/consensus.md#contradicting-members).
/// </summary>
internal sealed class DivergenceCheck(ServerContext context, Lifecycle lifecycle)
{
    private readonly DigestRing _digests = new();
    private readonly Divergence _divergence = new();
    private readonly List<(ServerId Peer, LogIndex Index)> _diverged = [];

    /// <summary>The newest sampled entry and its digest.</summary>
    public (LogIndex Applied, Digest Digest) Newest => _digests.Newest;

    /// <summary>The digests that the four-letter word <c>hash</c> lists.</summary>
    public DigestLog Log { get; } = new();

    /// <summary>Returns the digest after an entry; null if it is not kept.</summary>
    public Digest? After(LogIndex index) => _digests.TryFind(index, out var digest) ? digest : null;

    /// <summary>Records the digest after an applied entry, if the entry is sampled.</summary>
    /// <param name="index">The entry.</param>
    /// <param name="zxid">The zxid that the entry got; zero if none.</param>
    public void Applied(LogIndex index, Zxid zxid)
    {
        if (zxid != Zxid.Zero && zxid.Counter % DigestLog.Interval == 0)
            Log.Applied(zxid, context.Machine.Digest);
        // Before the first membership, imported states may still differ (docs/design/takeover.md#imports-that-differ).
        if (DigestRing.IsSampled(index) && context.Machine.HasMembership)
            _digests.Record(index, context.Machine.Digest);
    }

    /// <summary>Compares the digest that another member has after an entry.</summary>
    public void Compare(ServerId peer, LogIndex index, Digest digest)
    {
        if (!_digests.TryFind(index, out var own))
            return;
        _divergence.Compared(peer, context.Raft.Term, index, own, digest);
        if (own != digest)
            _diverged.Add((peer, index));
    }

    /// <summary>Logs the differences, and stops the side that contradicts a majority: this leader or another member.</summary>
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
