using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>Reads the members recorded in a data directory's superblock and journal, without modifying any file.</summary>
/// <remarks>
/// It includes the last membership known to be committed, and all later ones. A member whose removal is not committed may still be needed
/// for a majority. A directory that belongs to no ensemble names no members.
/// </remarks>
internal sealed class FolderMembers : IRecoverySink
{
    private readonly List<(LogPosition Position, Membership Membership)> _memberships = [];   // the oldest first
    private ulong _diskId;
    private bool _logHasReachedOwnDisk;

    public FolderMembers() => Reader = new(new(new(), this));

    /// <summary>The disk requests that the host must perform before it asks for the members.</summary>
    public ReadOnlyRecovery Reader { get; }

    /// <summary>Returns the latest server line of each member that has an address.</summary>
    public List<EnsembleMember> Lines()
    {
        var lines = new List<EnsembleMember>();
        foreach (var (_, membership) in _memberships)
            foreach (var member in membership.Members.FindAll(static member => member.PeerAddress.Length > 0))
            {
                lines.RemoveAll(older => older.Id == member.Id);
                lines.Add(new(member.Id, member.PeerAddress, member.ClientAddress, membership.IsObserver(member.Id)));
            }
        return lines;
    }

    /// <summary>
    /// Returns whether a member has this directory's disk id. Several members do if they started from copies of one directory.
    /// </summary>
    public bool HasOwnDiskId(ServerId id) => _memberships.Exists(named => named.Membership.Find(id)?.DiskId == _diskId);

    bool IRecoverySink.IsAlone => false;

    bool IRecoverySink.NeedsSnapshot => false;

    void IRecoverySink.Superblock(SuperblockState state)
    {
        _diskId = state.DiskId;
        _logHasReachedOwnDisk = state.Snapshot.Number != 0;
        if (state.Ensemble != 0 && Membership.TryDecode(state.Membership, out var membership))
            _memberships.Add((state.Snapshot.Position, membership));
    }

    void IRecoverySink.Record(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        var position = new LogPosition(entry.Index, entry.Term, entry.Chain);
        if (_memberships.Count == 0 || !position.IsNewerThan(_memberships[^1].Position))
            return;
        if (EntryChecks.CanApply(body) && Reconfigurer.MembershipIn(body) is { } membership)
            Add(position, membership);
        while (_memberships.Count > 1 && _memberships[1].Position.Index <= entry.Commit)
            _memberships.RemoveAt(0);
    }

    private void Add(in LogPosition position, Membership membership)
    {
        // A new disk receives the whole log. Skip the memberships from before it joined.
        _logHasReachedOwnDisk |= membership.Members.Exists(member => member.Matches(_diskId));
        if (_logHasReachedOwnDisk)
            _memberships.Add((position, membership));
    }

    void IRecoverySink.Entry(in JournalEntry entry, ReadOnlySpan<byte> body) { }

    void IRecoverySink.SnapshotLost() { }

    void ISnapshotContent.SnapshotHeader(ReadOnlySpan<byte> header) { }

    void ISnapshotContent.SnapshotRecord(ReadOnlySpan<byte> record) { }

    bool ISnapshotContent.SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer) => true;
}
