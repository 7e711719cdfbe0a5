using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Shows a stalled leader that this follower could take part in an election and serve under another leader. The follower writes its
/// superblock again, as it must for a vote (docs/design/consensus.md#leaders-that-cannot-apply).
/// </summary>
internal sealed class DiskProbe(Raft raft, HardState hardState, LinkTable links, InputClock clock, ApplyStall stall)
{
    private readonly byte[] _round = new byte[sizeof(ulong)];
    private ServerId _leader;

    /// <summary>Processes the query of the leader. Its body is the number of the leader's round.</summary>
    public void QueryReceived(ServerId leader, ReadOnlySpan<byte> round, Effects effects)
    {
        if (round.Length != _round.Length)
            return;
        _leader = leader;
        round.CopyTo(_round);
        if (!hardState.IsWritten(HardStateChange.Probe))
            hardState.Write(HardStateChange.Probe, hardState.State, effects);
    }

    /// <summary>Responds to the newest query when the superblock is durable, and neither the snapshot nor the journal is stalled.</summary>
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
