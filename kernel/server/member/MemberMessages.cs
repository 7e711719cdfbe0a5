using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>Routes peer frames and link changes to the components that handle them.</summary>
internal sealed class MemberMessages(
    ServerContext context, Lifecycle lifecycle, ServingParts serving, SessionParts sessions, ProposalParts proposals,
    SnapshotParts snapshots, MembershipParts membership, AutopilotParts autopilot, ApplyParts apply, TakeoverParts takeover,
    AdminParts admin, LeaderTracker leader)
{
    /// <summary>Handles a peer link going up or down.</summary>
    public void LinkChanged(ServerId peer, bool isUp, Effects effects)
    {
        context.Links.Changed(peer, isUp);
        // Needed even during recovery: a link change invalidates peer addresses that the host has already confirmed.
        autopilot.Newcomers.LinkChanged(peer);
        if (!lifecycle.IsRecovered)
            return;   // the other components learn of the link once recovery has finished
        membership.Bootstrap.LinkChanged(peer, isUp, effects);
        leader.LinkChanged(peer);
        admin.Reporter.LinkChanged(peer);
    }

    /// <summary>Processes a frame. The sender's identity is recorded even if the message is then ignored.</summary>
    public void FrameReceived(ServerId from, ReadOnlySpan<byte> frame, Effects effects)
    {
        if (!PeerCodec.TryRead(frame, out var message) || !IsSupported(message))
        {
            serving.Warnings.UnreadableFrame(from);
            return;
        }
        RecordSender(from, message, effects);
        if (membership.Bootstrap.TryProcess(from, message, effects))
            return;
        // Only bootstrap messages are processed until both this server and the sender have a cluster id.
        if (lifecycle.IsInEnsemble && message.Sender.Ensemble != 0)
            Process(from, message, effects);
    }

    private bool IsSupported(in PeerMessage message) =>
        message.Sender.Format <= context.Settings.NewestFormat && EntryChecks.CanApplyAll(message);

    private void RecordSender(ServerId from, in PeerMessage message, Effects effects)
    {
        context.Links.FrameReceived(from, message.Sender);
        takeover.Follow(message.Sender, effects);
        admin.Upgrade.Follow(from, message.Sender, effects);
        membership.NonMembers.Remember(from, message);
        autopilot.Newcomers.Heard(from, message.Sender);
    }

    /// <summary>
    /// Dispatches a peer message by its kind. Kinds that only a leader sends are ignored if they come from a deposed leader.
    /// </summary>
    private void Process(ServerId from, in PeerMessage message, Effects effects)
    {
        var raft = context.Raft;
        switch (message.Kind)
        {
            case PeerKind.Append or PeerKind.RepairEntries when snapshots.Installer.IsInstalling:
                break;   // drop the entries; the leader resends them after the snapshot is installed
            case PeerKind.Append or PeerKind.RepairEntries or PeerKind.SnapshotChunk when takeover.RefusesEntries:
                break;
            case < PeerKind.SnapshotChunk:   // all kinds below SnapshotChunk are Raft messages
                raft.Receive(from, message, context.Now, effects);
                break;
            case var _ when !raft.AdmitOrWarnOfStranger(from, message):
                break;
            case PeerKind.Forward:
                proposals.Proposer.ForwardReceived(from, message, effects);
                break;
            case PeerKind.Refused when from == raft.Leader:
                proposals.Forwarder.Refused();
                break;
            case PeerKind.TouchReport:
                sessions.ReadIndex.ReportReceived(from, message, effects);
                break;
            case PeerKind.Confirmed when from == raft.Leader && message.Term == raft.Term:
                sessions.ReadIndex.ResponseReceived(message.Body, effects);
                break;
            case PeerKind.MoveLeadership when message.Body.Length == 1:
                raft.Move(new(message.Body[0]), context.Now, effects);
                break;
            case PeerKind.StopWrites:
                proposals.Proposer.StopWrites();
                break;
            case PeerKind.ImportedState:
                takeover.StateReceived(from, message);
                break;
            case PeerKind.ClientsWait:
                sessions.Postponement.Postpone();
                break;
            case PeerKind.SurveyQuery:
                autopilot.Survey.Respond(from, message, effects);
                break;
            case PeerKind.SurveyResponse:
                autopilot.Survey.ResponseReceived(from, message);
                break;
            case PeerKind.DiskQuery when from == raft.Leader && message.Term == raft.Term:
                apply.DiskProbe.QueryReceived(from, message.Body, effects);
                break;
            case PeerKind.DiskResponse when message.Term == raft.Term:
                apply.StalledLeader.ResponseReceived(from, message);
                break;
            case PeerKind.LinkProbe:
                raft.ProbeReceived(from, message, context.Now);
                break;
            case PeerKind.StateQuery:
                admin.Reporter.Respond(from, effects);
                break;
            case PeerKind.State:
                admin.Reporter.ResponseReceived(from, message.Body);
                serving.Readiness.StateReceived(from, admin.Reporter.StateOf(from));
                break;
            case PeerKind.SnapshotChunk:
                snapshots.Installer.PortionReceived(from, message, effects);
                break;
            case PeerKind.SnapshotResponse:
                raft.SnapshotResponded(from, message, context.Now);
                snapshots.CatchUp.ResponseReceived(from, message.Body);
                break;
        }
    }
}
