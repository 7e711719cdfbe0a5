using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Carries out the requests of an operator.</summary>
internal sealed class OperatorRequests(
    ServerContext context, ProposalParts proposals, SnapshotParts snapshots, ClusterSearch search, AutopilotParts autopilot,
    TakeoverParts takeover, Shutdown shutdown, EnsembleReporter reporter, FormatUpgrade upgrade)
{
    private readonly Raft _raft = context.Raft;

    /// <summary>Executes an operator request. On a follower, a leader-only request is either forwarded to the leader or ignored.</summary>
    public void Handle(OperatorRequest request, ReadOnlySpan<byte> bytes, Effects effects)
    {
        switch (request)
        {
            case OperatorRequest.Snapshot:
                snapshots.Checkpointer.Request();
                break;
            case OperatorRequest.Backup:
                snapshots.Backup.Begin();
                break;
            case OperatorRequest.EndBackup:
                snapshots.Backup.End(effects);
                break;
            case OperatorRequest.TransferLeadership when _raft.IsEstablishedLeader:
                _raft.Transfer(context.Now);
                break;
            case OperatorRequest.MoveLeadership when bytes.Length == 1 && _raft.IsEstablishedLeader:
                _raft.Move(new(bytes[0]), context.Now, effects);
                break;
            case OperatorRequest.MoveLeadership when bytes.Length == 1 && context.Leader.IsAnother:
                context.Links.Send(context.Leader.Id, PeerKind.MoveLeadership, bytes, effects);
                break;
            case OperatorRequest.PauseWrites when bytes is [var tenths]:
                proposals.Proposer.PauseUntil(context.Now.Instant + TimeSpan.FromMilliseconds(100 * tenths));
                break;
            case OperatorRequest.AskMembers when bytes is [> 0 and var id]:
                reporter.Ask(new(id), effects);
                break;
            case OperatorRequest.AskMembers:
                reporter.Ask(effects);
                break;
            case OperatorRequest.AskHosts:
                foreach (var peer in bytes)
                    reporter.Query(new(peer), effects);
                break;
            case OperatorRequest.DescribeHost:
                reporter.DescribeHost(bytes);
                break;
            case OperatorRequest.WantMembers:
                autopilot.Survey.FileRead(bytes);
                break;
            case OperatorRequest.ConfirmAddresses:
                autopilot.Newcomers.Reached(bytes);
                break;
            case OperatorRequest.ReportAbsent when bytes is [var peer]:
                search.FoundAbsent(new(peer));
                break;
            case OperatorRequest.CommitUpgrade:
                upgrade.Commit(effects);
                break;
            case OperatorRequest.ExpireSession when _raft.IsEstablishedLeader && bytes.Length == sizeof(long):
                proposals.Housekeeping.Expire(new(BinaryPrimitives.ReadInt64LittleEndian(bytes)));
                break;
            case OperatorRequest.StopWrites when context.Leader.IsAnother:
                context.Links.Send(context.Leader.Id, PeerKind.StopWrites, [], effects);
                break;
            case OperatorRequest.StopWrites:
                proposals.Proposer.StopWrites();
                break;
            case OperatorRequest.Import:
                takeover.Import(bytes);
                break;
            case OperatorRequest.TakeOver:
                takeover.EndImport(bytes);
                break;
            case OperatorRequest.Stop:
                shutdown.Begin();
                break;
        }
    }
}
