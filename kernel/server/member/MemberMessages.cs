using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Passes messages between members of the same ensemble to the parts that they are for.</summary>
internal sealed class MemberMessages(
    ServerContext context, Proposer proposer, ProposalForwarder forwarder, ReadIndex readIndex, SnapshotInstaller installer,
    FollowerCatchUp catchUp, EnsembleReporter reporter, TakeoverAgreement agreement, ExpiryPostponement postponement, Readiness readiness,
    MemberSurvey survey, DiskProbe diskProbe, StalledLeader stalledLeader)
{
    /// <summary>Processes a message. Messages of a former leader are ignored.</summary>
    public void Process(ServerId from, in PeerMessage message, Effects effects)
    {
        var raft = context.Raft;
        switch (message.Kind)
        {
            case PeerKind.Append or PeerKind.RepairEntries when installer.IsInstalling:
                break;   // the leader sends them again after the snapshot
            case PeerKind.Append or PeerKind.RepairEntries or PeerKind.SnapshotChunk when raft.IsImportRejected:
                break;
            case < PeerKind.SnapshotChunk:   // the kinds that consensus reads
                raft.Receive(from, message, context.Now, effects);
                break;
            case var _ when !raft.CheckEnsemble(from, message):
                break;
            case PeerKind.Forward:
                proposer.ForwardReceived(from, message, effects);
                break;
            case PeerKind.Refused when from == raft.Leader:
                forwarder.Refused();
                break;
            case PeerKind.TouchReport:
                readIndex.ReportReceived(from, message.Body);
                break;
            case PeerKind.Confirmed when from == raft.Leader && message.Term == raft.Term:
                readIndex.AnswerReceived(message.Body, effects);
                break;
            case PeerKind.MoveLeadership when message.Body.Length == 1:
                raft.Move(new(message.Body[0]), context.Now, effects);
                break;
            case PeerKind.StopWrites:
                proposer.StopWrites();
                break;
            case PeerKind.ImportedState:
                agreement.StateReceived(from, message);
                break;
            case PeerKind.ClientsWait:
                postponement.Postpone();
                break;
            case PeerKind.SurveyQuery:
                survey.Answer(from, message, effects);
                break;
            case PeerKind.SurveyResponse:
                survey.AnswerReceived(from, message);
                break;
            case PeerKind.DiskQuery when from == raft.Leader && message.Term == raft.Term:
                diskProbe.QueryReceived(from, message.Body, effects);
                break;
            case PeerKind.DiskResponse when message.Term == raft.Term:
                stalledLeader.AnswerReceived(from, message);
                break;
            case PeerKind.StateQuery:
                reporter.Answer(from, effects);
                break;
            case PeerKind.State:
                reporter.AnswerReceived(from, message.Body);
                readiness.StateReceived(from, reporter.StateOf(from));
                break;
            case PeerKind.SnapshotChunk:
                installer.PortionReceived(from, message, effects);
                break;
            case PeerKind.SnapshotResponse:
                catchUp.AnswerReceived(from, message.Body);
                break;
        }
    }
}
