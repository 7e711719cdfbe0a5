using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// The newest membership that a data folder names: that of the superblock, or of an intact record after its snapshot. The record counts
/// even if corruption lies before it (docs/design.md#corrupt-members).
/// </summary>
/// <param name="superblock">The contents of the superblock.</param>
internal sealed class NewestMembership(SuperblockState superblock)
{
    private LogPosition _position = superblock.Snapshot.Position;
    private Membership? _membership = Membership.TryDecode(superblock.Membership, out var membership) ? membership : null;

    /// <summary>Whether the member of the folder is the only voter, so that no other member needs to have its entries.</summary>
    public bool IsSoleVoter => _membership is { Voters: [var voter] } newest && newest.IsSoleVoter(voter.Id, superblock.DiskId);

    /// <summary>Takes the membership of an intact record, if it has one and is newer.</summary>
    public void Consider(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        var position = new LogPosition(entry.Index, entry.Term, entry.Chain);
        if (!position.IsNewerThan(_position) || !EntryChecks.CanApply(body))
            return;
        if (Reconfigurer.MembershipIn(body) is { } named)
        {
            _position = position;
            _membership = named;
        }
    }
}
