namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks crash recovery. A member that has lost committed entries after acknowledging them must detect the loss, and must not start an
/// election. A member whose disk was never corrupted must not report a loss, however it crashed. Entries that recovery treats as flushed
/// must survive a power loss.
/// </summary>
internal sealed class RecoveryRule(World world) : MemberChecker
{
    private readonly LogIndex[] _acknowledged = new LogIndex[world.Scenario.Servers + 1];

    /// <inheritdoc/>
    public override void Wiped(ServerId member) => _acknowledged[member.Value] = LogIndex.Zero;

    /// <summary>
    /// Checks that the recovered log is durable. After a process kill, recovery can read unflushed data from the page cache, which a later
    /// power loss would destroy.
    /// </summary>
    public override void Recovered(MemberComputer member)
    {
        var end = member.Server!.Flushed;
        if (!member.Disk.MayHaveLostData && !DurableLog.Of(member.Disk).HasAllUpTo(end))
            Report($"Member {member.Id} starts with a log up to entry {end.Index}, of which a loss of power would take a part.");
    }

    /// <summary>
    /// Checks on each outgoing peer frame that the sender knows whether it has lost acknowledged entries, and records its new
    /// acknowledgements.
    /// </summary>
    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame)
    {
        var (raft, acknowledged, kind) = (member.Server!.Raft, _acknowledged[member.Id.Value], PeerCodec.KindOf(frame));
        var mayNotKnowLoss = raft.VotingPosition == default && world.FaultAtlas.MayNotKnowLoss(member);
        var forgets = raft.VotingPosition.Index < acknowledged && !mayNotKnowLoss;
        if (raft.Log.Last < acknowledged && (forgets || kind is PeerKind.PreVote or PeerKind.Vote))
            Report($"Member {member.Id} had acknowledged the committed entry {acknowledged}. Its log ends at entry {raft.Log.Last}, and it "
                + $"{(forgets ? "does not know the whole loss" : "starts an election")}.");
        if (acknowledged > LogIndex.Zero && !raft.IsIntact && !member.Disk.MayHaveLostData
            && world.TakeoverRule?.HasRejectedImport(member.Id) != true)
            Report($"Member {member.Id} considers its journal corrupt, although its disk had no errors.");
        if (kind is PeerKind.AppendResponse or PeerKind.HeartbeatResponse && member.Settings.FlushBeforeReply && raft.IsIntact)
        {
            var matched = AppendResponse.Read(frame[PeerCodec.HeaderBytes..]).Matched;
            _acknowledged[member.Id.Value] = new(Math.Max(acknowledged.Value, Math.Min(matched.Value, raft.Committed.Value)));
        }
    }
}
