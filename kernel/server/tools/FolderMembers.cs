using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;
using Quorate.Kernel.Storage;

namespace Quorate.Kernel;

/// <summary>Reads the members recorded in a data directory's superblock and journal, without modifying any file.</summary>
/// <remarks>
/// The result covers the last membership known to be committed and all later ones, because a member whose removal is uncommitted may still
/// be needed for a majority. It is empty if the directory does not belong to a cluster.
/// </remarks>
internal sealed class FolderMembers : IRecoverySink
{
    private readonly List<(LogPosition Position, Membership Membership)> _memberships = [];   // oldest first
    private ulong _diskId;
    private bool _logHasReachedOwnDisk;

    public FolderMembers() => Reader = new(new(new(), this));

    /// <summary>Reads the data directory. The host must run it to completion before querying the members.</summary>
    public ReadOnlyRecovery Reader { get; }

    /// <summary>
    /// Returns the most recently recorded addresses and role of each member, equivalent to its <c>server.N</c> configuration line. Members
    /// without a peer address are omitted.
    /// </summary>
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
    /// Returns whether the given member is recorded with this data directory's disk id. This can be true of several members, if they were
    /// started from copies of the same directory.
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
        // A member that joins with an empty disk may receive the whole log, including outdated memberships from before it joined. Skip them
        // until one includes this disk.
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
