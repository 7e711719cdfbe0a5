using Quorate.Kernel.Consensus;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel.Members;

/// <summary>
/// Finds the newest membership in a data directory: in the superblock, or in an intact record after the snapshot. A record counts even if
/// it follows corrupt ones (docs/design.md#corrupt-members).
/// </summary>
/// <param name="superblock">The contents of the superblock.</param>
internal sealed class NewestMembership(SuperblockState superblock)
{
    private LogPosition _position = superblock.Snapshot.Position;
    private Membership? _membership = Membership.TryDecode(superblock.Membership, out var membership) ? membership : null;

    /// <summary>Whether the owner of this data directory is the only voter, and so may hold the only copy of committed entries.</summary>
    public bool IsSoleVoter => _membership is { Voters: [var voter] } newest && newest.IsSoleVoter(voter.Id, superblock.DiskId);

    /// <summary>Adopts the membership in an intact record, if the record has one and is newer.</summary>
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
