using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>The facade through which the rest of the server drives a takeover from a running ZooKeeper (docs/design/takeover.md).</summary>
internal sealed class TakeoverParts
{
    private readonly Raft _raft;
    private readonly Takeover _import;
    private readonly TakeoverAgreement _agreement;
    private readonly ImportReset _reset;

    public TakeoverParts(
        ServerContext context, Lifecycle lifecycle, ProposalParts proposals, SnapshotParts snapshots, MembershipParts membership,
        Applier applier)
    {
        _raft = context.Raft;
        _import = new(context, applier, proposals.LogWriter, proposals.TermWriter, snapshots.Checkpointer);
        _agreement = new(context, lifecycle, membership.Reconfigurer, membership.Bootstrap, proposals.Housekeeping);
        _reset = new(context, lifecycle, snapshots.Checkpointer, snapshots.Installer);
    }

    /// <summary>
    /// Whether the member is still importing transactions from ZooKeeper's logs. Meanwhile it serves no clients and takes no part in
    /// elections.
    /// </summary>
    public bool IsImporting => _raft.IsImporting;

    /// <summary>Whether the member rejects entries and snapshots while it discards an import that differs from the cluster's.</summary>
    public bool RefusesEntries => _raft.IsImportRejected;

    /// <inheritdoc cref="Takeover.Add"/>
    public void Import(ReadOnlySpan<byte> transactions)
    {
        if (IsImporting)
            _import.Add(transactions);
    }

    /// <inheritdoc cref="Takeover.End"/>
    public void EndImport(ReadOnlySpan<byte> acceptedEpoch)
    {
        if (IsImporting)
            _import.End(acceptedEpoch);
    }

    /// <inheritdoc cref="Takeover.Advance"/>
    public void AdvanceImport(Effects effects)
    {
        if (IsImporting)
            _import.Advance(effects);
    }

    /// <summary>
    /// Advances the members' comparison of their ZooKeeper imports, and discards this member's import if it differs from the chosen one.
    /// </summary>
    public void AdvanceAgreement(Effects effects)
    {
        _agreement.Advance(effects);
        _reset.Advance(effects);
    }

    /// <inheritdoc cref="TakeoverAgreement.Follow"/>
    public void Follow(in PeerIdentity sender, Effects effects) => _agreement.Follow(sender, effects);

    /// <inheritdoc cref="TakeoverAgreement.StateReceived"/>
    public void StateReceived(ServerId from, in PeerMessage message) => _agreement.StateReceived(from, message);

    /// <inheritdoc cref="ImportReset.Completed"/>
    public void DiskCompleted(DiskTicket ticket, DiskOutcome outcome, Effects effects) => _reset.Completed(ticket, outcome, effects);
}
