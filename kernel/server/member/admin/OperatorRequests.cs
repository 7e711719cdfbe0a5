using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Carries out the requests of an operator.</summary>
internal sealed class OperatorRequests(
    ServerContext context, Checkpointer checkpointer, OnlineBackup backup, LeaderHousekeeping housekeeping, Shutdown shutdown,
    EnsembleReporter reporter, FormatUpgrade upgrade, Proposer proposer, Takeover takeover, MemberSurvey survey, Newcomers newcomers)
{
    private readonly Raft _raft = context.Raft;

    /// <summary>Handles a request. Most requests for the leader have no effect on other members.</summary>
    public void Handle(OperatorRequest request, ReadOnlySpan<byte> bytes, Effects effects)
    {
        switch (request)
        {
            case OperatorRequest.Snapshot:
                checkpointer.Request();
                break;
            case OperatorRequest.Backup:
                backup.Begin();
                break;
            case OperatorRequest.EndBackup:
                backup.End(effects);
                break;
            case OperatorRequest.TransferLeadership when _raft.IsEstablishedLeader:
                _raft.Transfer(context.Now);
                break;
            case OperatorRequest.MoveLeadership when bytes.Length == 1 && _raft.IsEstablishedLeader:
                _raft.Move(new(bytes[0]), context.Now, effects);
                break;
            case OperatorRequest.MoveLeadership when bytes.Length == 1 && context.FollowsAnother:
                context.SendPeer(context.Followed.Leader, PeerKind.MoveLeadership, bytes, effects);
                break;
            case OperatorRequest.PauseWrites when bytes is [var tenths]:
                proposer.HeldUntil = context.Now.Instant + TimeSpan.FromMilliseconds(100 * tenths);
                break;
            case OperatorRequest.AskMembers when bytes is [> 0 and var id]:
                reporter.Ask(new(id), effects);
                break;
            case OperatorRequest.AskMembers:
                reporter.Ask(effects);
                break;
            case OperatorRequest.DescribeHost:
                reporter.DescribeHost(bytes);
                break;
            case OperatorRequest.WantMembers:
                survey.FileRead(bytes);
                break;
            case OperatorRequest.ConfirmAddresses:
                newcomers.Reached(bytes);
                break;
            case OperatorRequest.CommitUpgrade:
                upgrade.Commit(effects);
                break;
            case OperatorRequest.ExpireSession when _raft.IsEstablishedLeader && bytes.Length == sizeof(long):
                housekeeping.Expire(new(BinaryPrimitives.ReadInt64LittleEndian(bytes)));
                break;
            case OperatorRequest.StopWrites when context.FollowsAnother:
                context.SendPeer(context.Followed.Leader, PeerKind.StopWrites, [], effects);
                break;
            case OperatorRequest.StopWrites:
                proposer.StopWrites();
                break;
            case OperatorRequest.Import when _raft.IsImporting:
                takeover.Add(bytes);
                break;
            case OperatorRequest.TakeOver when _raft.IsImporting:
                takeover.End(bytes);
                break;
            case OperatorRequest.Stop:
                shutdown.Begin();
                break;
        }
    }
}
