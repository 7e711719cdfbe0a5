using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Tests this follower's disk on behalf of a stalled leader that is considering a leadership transfer. The follower rewrites its
/// superblock, as a vote would require, and replies only if it could vote and serve under a new leader
/// (docs/design/consensus.md#leaders-that-cannot-apply).
/// </summary>
internal sealed class DiskProbe(Raft raft, HardState hardState, LinkTable links, InputClock clock, ApplyStall stall)
{
    private readonly byte[] _round = new byte[sizeof(ulong)];
    private ServerId _leader;

    /// <summary>
    /// Starts a test write of the superblock for the leader's disk query, and saves the round number to echo in the reply.
    /// </summary>
    public void QueryReceived(ServerId leader, ReadOnlySpan<byte> round, Effects effects)
    {
        if (round.Length != _round.Length)
            return;
        _leader = leader;
        round.CopyTo(_round);
        if (!hardState.IsWritten(HardStateChange.Probe))
            hardState.Write(HardStateChange.Probe, hardState.State, effects);
    }

    /// <summary>
    /// Replies to the leader's latest disk query once the test write is durable, provided that neither snapshot nor journal writes are
    /// stalled.
    /// </summary>
    public void Advance(Effects effects)
    {
        if (!hardState.IsWritten(HardStateChange.Probe) || !hardState.IsDurable(HardStateChange.Probe))
            return;
        if (stall.Since != Instant.Never || raft.IsDiskStuck(clock.Now))
            return;
        hardState.Finish(HardStateChange.Probe);
        links.Send(_leader, PeerKind.DiskResponse, _round, effects);
    }
}
