namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that a member never deletes its last copy of any data (kernel/docs/design/storage.md#files-set-aside). If a read fails during
/// startup, the member must change no file and must not start, unless the unreadable file is a journal segment that a snapshot covers. A
/// member with a corrupt disk may delete a file only if it has set a copy aside, or holds the file's committed entries elsewhere. It may
/// delete a set-aside copy only once it again holds all entries of the corrupt data directory, with the same history. A cluster's sole
/// voter must not begin a repair.
/// </summary>
/// <remarks>
/// The checker compares the bytes that a disk has reported as flushed with the committed log. A server cannot know more than that: a
/// restart reveals corruption, but a file that the disk falsely reported as flushed reads back intact until the power fails.
/// <see cref="DiskFirst"/> checks deletions on disks without corruption.
/// </remarks>
internal sealed class LastCopy(World world, LogAgreement log) : MemberChecker
{
    // Indexed by server id: the log that the disk had reported as flushed when the member last started. Null if the disk had neither been
    // corrupted nor falsely reported a flush by then.
    private readonly DurableLog?[] _found = new DurableLog?[byte.MaxValue + 1];
    // Indexed by server id: the last entry of each corrupt log that the member has copied to its set-aside directory.
    private readonly List<LogPosition>?[] _setAside = new List<LogPosition>?[byte.MaxValue + 1];
    // Indexed by server id: whether the member failed to read a required file during its latest startup.
    private readonly bool[] _lacksFile = new bool[byte.MaxValue + 1];
    private LogIndex _applied;
    private Membership? _membership;   // the newest membership that any member has applied

    /// <inheritdoc/>
    public override void Started(ServerId member)
    {
        var disk = world.Members[world.NodeOf(member)].Disk;
        _lacksFile[member.Value] = false;
        _found[member.Value] = disk.Corruption.HasHappened ? DurableLog.AsReported(disk) : null;
        if (_setAside[member.Value] is not null && !disk.Files.Any(static file => file.Name.IsSetAside && file.Length > 0))
            _setAside[member.Value] = null;
    }

    /// <summary>Checks that a server did not finish recovery after failing to read a required file.</summary>
    public override void Recovered(MemberComputer member)
    {
        if (_lacksFile[member.Id.Value])
            Report($"Member {member.Id} has started although it could not read a file.");
    }

    public override void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        var file = request.Place.File;
        if (request.Kind is not (EffectKind.DiskWrite or EffectKind.DiskDrop or EffectKind.DiskSetAside))
            return;
        if (member.IsReading && _lacksFile[member.Id.Value])
            Report($"Member {member.Id} could not read a file during its start, and changes {DiskRequests.NameOf(file)}.");
        if (_found[member.Id.Value] is not { } found)
            return;
        if (request.Kind == EffectKind.DiskSetAside)
            SetsAside(member, found);
        else if (request.Kind == EffectKind.DiskDrop && file.IsSetAside)
            DeletesCopy(member, file);
        else if (request.Kind == EffectKind.DiskDrop && !member.Disk.Has(file.ToSetAside()))
            Deletes(member, found, file);
    }

    public override void DiskDone(MemberComputer member, DiskTicket ticket, DiskOutcome outcome)
    {
        if (outcome == DiskOutcome.Failed && member.IsReading)
            _lacksFile[member.Id.Value] |= !member.Disk.Unreadable.All(file => IsSegmentInSnapshot(member.Disk, file));
    }

    /// <inheritdoc/>
    public override void Applied(ServerId member, in AppliedEntry entry)
    {
        if (entry.Index <= _applied)
            return;
        _applied = entry.Index;
        if (entry.Command.ReconfigDecision is { IsEmpty: false } decision
            && ReconfigDecision.Read(decision).Membership is { IsEmpty: false } membership)
            _membership = Membership.Decode(membership);
    }

    /// <summary>
    /// Returns whether the given file is a journal segment whose entries are all covered by a snapshot. The file itself is unreadable, so
    /// its end is taken from a later segment's header.
    /// </summary>
    private static bool IsSegmentInSnapshot(SimDisk disk, DiskFile file)
    {
        if (file.Kind != DiskFileKind.Journal)
            return false;
        var snapshots = DurableLog.SnapshotsNamedOn(disk);
        return disk.Files.Where(later => later.Name.Kind == DiskFileKind.Journal && later.Name.Number > file.Number)
            .Select(static later => SegmentPreamble.Read(later.Cached(), later.Name.Number))
            .Where(static preamble => preamble.Condition == BlockCondition.Valid)
            .Any(preamble => snapshots.Any(snapshot => snapshot.Position.Index >= preamble.Header.Before.Index));
    }

    private void SetsAside(MemberComputer member, DurableLog found)
    {
        if (_membership is { IsJoint: false, Voters: [var voter] } && voter.Id == member.Id)
            Report($"Member {member.Id} is the only voter, and begins a repair that no other member needs to be able to finish.");
        var end = found.ProvenRecords.Select(static record => record.Entry).Concat(found.NamedSnapshots.Select(static it => it.Position))
            .DefaultIfEmpty().MaxBy(static entry => entry.Index);
        if (_setAside[member.Id.Value]?.Contains(end) != true)
            (_setAside[member.Id.Value] ??= []).Add(end);
    }

    private void Deletes(MemberComputer member, DurableLog found, DiskFile file)
    {
        if (!member.IsReading && member.Disk.Corruption.IsUndetected)
            return;
        var contained = found.ProvenRecords.Where(record => file == new DiskFile(DiskFileKind.Journal, record.Segment))
            .Select(static record => record.Entry).LastOrDefault(entry => log.IsCommitted(entry) == true);
        if (file.Kind == DiskFileKind.Snapshot)
            contained = found.NamedSnapshots.FirstOrDefault(snapshot => snapshot.Number == file.Number).Position;
        if (contained != default && !Holds(DurableLog.AsReported(member.Disk, without: file), contained))
            Report($"Member {member.Id} deletes {DiskRequests.NameOf(file)} with the committed entry {contained.Index}. "
                + "It has set no copy aside, and its other files do not contain the log up to there.");
    }

    private void DeletesCopy(MemberComputer member, DiskFile file)
    {
        if (_setAside[member.Id.Value] is not { } ends || member.Disk.Corruption.IsUndetected)
            return;
        var disk = DurableLog.AsReported(member.Disk);
        foreach (var end in ends.Where(end => !Holds(disk, end)))
            Report($"Member {member.Id} deletes {DiskRequests.NameOf(file)}, but does not hold entry {end.Index} of term {end.Term}, "
                + "which it has set aside.");
        _setAside[member.Id.Value] = null;
    }

    /// <summary>
    /// Returns whether the given disk holds the log up to the given entry. A snapshot contains only committed entries, so it does not count
    /// if a different entry was committed at that index.
    /// </summary>
    private bool Holds(DurableLog disk, LogPosition entry) => disk.IsInSnapshot(entry.Index)
        ? log.IsCommitted(entry) != false
        : disk.HasAllUpTo(entry);
}
