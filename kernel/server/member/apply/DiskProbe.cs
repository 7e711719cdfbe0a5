using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Shows a stalled leader that this follower could take part in an election and serve under another leader. The follower writes its
/// superblock again, as it must for a vote (docs/design.md#leaders-that-cannot-apply).
/// </summary>
internal sealed class DiskProbe(ServerContext context, ApplyStall stall)
{
    private readonly HardState _hardState = context.HardState;
    private readonly byte[] _round = new byte[sizeof(ulong)];
    private ServerId _leader;

    /// <summary>Processes the query of the leader. Its body is the number of the leader's round.</summary>
    public void QueryReceived(ServerId leader, ReadOnlySpan<byte> round, Effects effects)
    {
        if (round.Length != _round.Length)
            return;
        _leader = leader;
        round.CopyTo(_round);
        if (!_hardState.IsWritten(HardStateChange.Probe))
            _hardState.Write(HardStateChange.Probe, _hardState.State, effects);
    }

    /// <summary>Answers the newest query when the superblock is durable, and neither the snapshot nor the journal is stalled.</summary>
    public void Advance(Effects effects)
    {
        if (!_hardState.IsWritten(HardStateChange.Probe) || !_hardState.IsDurable(HardStateChange.Probe))
            return;
        if (stall.Since != Instant.Never || context.Raft.IsDiskStuck(context.Now))
            return;
        _hardState.Finish(HardStateChange.Probe);
        context.SendPeer(_leader, PeerKind.DiskResponse, _round, effects);
    }
}
