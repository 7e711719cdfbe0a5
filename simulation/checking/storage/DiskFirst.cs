namespace Quorate.Simulation.Checking;

/// <summary>
/// Checks that everything a member sends or does rests on flushed data, whichever unflushed sectors a crash would lose.
/// An acknowledged entry must have been flushed since the log was last truncated (S-70).
/// Both superblock slots must hold the term in which the member votes or leads (kernel/docs/design.md#durable-before-it-counts).
/// Both slots must refer to a received snapshot before it is installed (S-11), and neither may refer to a snapshot that is being deleted
/// (S-42) or that had a failed write or flush.
/// To open a journal segment, a member must flush the earlier entries, then the segment's header, then a tail mark that names the segment.
/// The segment's records must follow without a gap or overlap (kernel/docs/design/storage.md#segments).
/// The journal must keep all entries after the oldest retained snapshot. The last entry of a locally taken snapshot must be flushed before
/// the superblock refers to that snapshot.
/// </summary>
/// <remarks>
/// The checker sees disk requests, their results and messages to other members. It knows nothing about data from before a restart until
/// that data is written again, and does not check it. It trusts every reported flush, even if the disk lied.
/// </remarks>
internal sealed class DiskFirst(World world) : MemberChecker
{
    /// <summary>A journal flush that does not count as durable yet, because it or an earlier flush is still in progress.</summary>
    private readonly record struct Batch(DiskTicket Ticket, ulong Segment, LogIndex Through);

    /// <summary>
    /// The checker's view of one member's disk. For the superblock and the tail mark, it tracks both the last written and the last flushed
    /// content.
    /// </summary>
    private sealed class Member
    {
        public SuperblockState?[] WrittenStates { get; } = new SuperblockState?[2];
        public SuperblockState?[] States { get; } = new SuperblockState?[2];
        public TailMarkState WrittenMark { get; set; }
        public TailMarkState Mark { get; set; }
        public DiskTicket StateFlush { get; set; }
        public DiskTicket MarkFlush { get; set; }
        public List<Batch> Batches { get; } = [];
        public HashSet<DiskTicket> Ended { get; } = [];
        /// <summary>
        /// The last flushed journal entry. It starts at <c>LogIndex.Max</c>, so that all entries recovered at startup count as flushed.
        /// </summary>
        public LogIndex Flushed { get; set; } = LogIndex.Max;
        public LogIndex Written { get; set; } = LogIndex.Max;
        /// <summary>
        /// The last entry index of each journal segment written since the member last started, truncated its log or installed a snapshot.
        /// </summary>
        public Dictionary<ulong, LogIndex> SegmentEnds { get; } = [];
        /// <summary>The number of the most recently created journal segment, or 0 if none was created since the member started.</summary>
        public ulong NewestSegment { get; set; }
        /// <summary>The last entry of the newest segment, or the preceding entry if the segment is empty.</summary>
        public LogPosition NewestSegmentEnd { get; set; }
        /// <summary>The segment that was flushed last.</summary>
        public ulong FlushedSegment { get; set; }
        /// <summary>Maps each pending snapshot write or flush to the number of its snapshot file.</summary>
        public Dictionary<DiskTicket, ulong> SnapshotRequests { get; } = [];
        /// <summary>The snapshots with a failed write or flush. A later flush that succeeds does not make them durable.</summary>
        public HashSet<ulong> FailedSnapshots { get; } = [];
    }

    private readonly Member?[] _members = new Member?[byte.MaxValue + 1];   // indexed by server id
    private readonly LogPosition[] _newest = new LogPosition[byte.MaxValue + 1];

    /// <inheritdoc/>
    public override void Started(ServerId member) => _members[member.Value] = new();

    /// <inheritdoc/>
    public override void Became(ServerId member, Role role, Term term, ServerId leader)
    {
        if (role == Role.Leader)
            MustHold(member, term, member, "leads");
    }

    /// <inheritdoc/>
    public override void Truncated(ServerId member, LogIndex keep)
    {
        var known = _members[member.Value]!;
        known.Flushed = Earlier(known.Flushed, keep);
        known.Written = Earlier(known.Written, keep);
        known.SegmentEnds.Clear();
        for (var i = 0; i < known.Batches.Count; i++)
            known.Batches[i] = known.Batches[i] with { Through = Earlier(known.Batches[i].Through, keep) };
    }

    /// <inheritdoc/>
    public override void Installed(ServerId member, LogIndex index, Zxid zxid, Digest digest)
    {
        var known = _members[member.Value]!;
        known.Flushed = known.Written = index;
        known.Batches.Clear();
        known.SegmentEnds.Clear();
        foreach (var state in known.States)
            if (state is not null && state.Snapshot.Position.Index < index)
                Report($"Member {member} has installed a snapshot up to entry {index}, "
                    + $"but a slot of its superblock names one up to entry {state.Snapshot.Position.Index}.");
    }

    /// <summary>Returns the given member's last flushed entry, or <c>LogIndex.Max</c> if that is not known yet after a restart.</summary>
    public LogIndex FlushedBy(ServerId member) => _members[member.Value]!.Flushed;

    /// <summary>Returns the newest entry that a member has ever written to its journal or named in its superblock.</summary>
    public LogPosition NewestOf(ServerId member) => _newest[member.Value];

    public override void Sends(MemberComputer member, ServerId to, ReadOnlySpan<byte> frame) => CheckFrame(member.Id, to, frame);

    public override void DiskRequested(MemberComputer member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        // Disk requests are not checked during an import from ZooKeeper, except for the tail mark. The import's journal segment stays open
        // afterwards, and later writes to it are checked against that tail mark.
        if (!member.IsImporting || request.Place.File.Kind == DiskFileKind.TailMark)
            CheckRequest(member.Id, request, bytes);
        else if (request.Kind == EffectKind.DiskWrite)
            RecordImport(member.Id, request, bytes);
    }

    /// <summary>
    /// Records the newest entry that an import from ZooKeeper has written. Imported entries count toward <c>NewestOf</c>, because ZooKeeper
    /// may have committed any of them.
    /// </summary>
    private void RecordImport(ServerId member, in Effect write, ReadOnlySpan<byte> bytes)
    {
        switch (write.Place.File.Kind)
        {
            case DiskFileKind.Journal when write.Place.Offset >= SegmentHeader.RecordsAt:
                Holds(member, LastEntryIn(bytes));
                break;
            case DiskFileKind.Superblock when SuperblockImage.Read(bytes, 0, out var image, FormatVersion.ForTests) == BlockCondition.Valid:
                Holds(member, image!.State.Snapshot.Position);
                break;
        }
    }

    /// <summary>Checks that a vote or acknowledgement in an outgoing peer frame is already durable on the sender's disk.</summary>
    private void CheckFrame(ServerId member, ServerId to, ReadOnlySpan<byte> frame)
    {
        var body = frame[PeerCodec.HeaderBytes..];
        switch (PeerCodec.KindOf(frame))
        {
            case PeerKind.VoteResponse when VoteResponse.Read(body) is { Granted: true } vote:
                MustHold(member, vote.Term, to, "votes");
                break;
            case PeerKind.AppendResponse or PeerKind.HeartbeatResponse when AppendResponse.Read(body).Matched is var matched
                && matched > _members[member.Value]!.Flushed && world.Scenario.Settings.FlushBeforeReply:
                Report($"Member {member} acknowledges entry {matched} to member {to}; "
                    + $"its disk has flushed the log up to entry {_members[member.Value]!.Flushed}.");
                break;
        }
    }

    /// <summary>Checks that the data on which the given disk request depends is already flushed, and records the request.</summary>
    private void CheckRequest(ServerId member, in Effect request, ReadOnlySpan<byte> bytes)
    {
        var known = _members[member.Value]!;
        switch (request.Kind, request.Place.File.Kind)
        {
            case (EffectKind.DiskWrite, DiskFileKind.Journal) when request.Place.Offset >= SegmentHeader.RecordsAt:
                Wrote(member, known, request.Place.File.Number, bytes);
                known.SegmentEnds[request.Place.File.Number] = known.Written;
                break;
            case (EffectKind.DiskWrite, DiskFileKind.Journal) when request.Place.Offset == 0:
                Creates(member, known, SegmentPreamble.Read(bytes, request.Place.File.Number).Header);
                break;
            case (EffectKind.DiskFlush, DiskFileKind.Journal):
                known.Batches.Add(new(request.Ticket, request.Place.File.Number, known.Written));
                break;
            case (EffectKind.DiskWrite, DiskFileKind.Superblock)
                when SuperblockImage.Read(bytes, 0, out var image, FormatVersion.ForTests) == BlockCondition.Valid:
                ref var slot = ref known.WrittenStates[request.Place.Offset / SuperblockImage.SlotBytes];
                if (image!.State.Snapshot.Position.Index < slot?.Snapshot.Position.Index
                    && world.Members[world.NodeOf(member)] is { Disk.MayHaveLostData: false, Server.Raft.IsImportRejected: false })
                    Report($"Member {member} replaces its snapshot up to entry {slot.Snapshot.Position.Index} by an older one.");
                if (NamesOwnSnapshot(image.State, slot) && image.State.Snapshot.Position.Index > known.Flushed)
                    Report($"Member {member} names its snapshot up to entry {image.State.Snapshot.Position.Index}; "
                        + $"its disk has flushed the log up to entry {known.Flushed}.");
                if (known.FailedSnapshots.Contains(image.State.Snapshot.Number))
                    Report($"Member {member} names snapshot {image.State.Snapshot.Number}, although a write or flush of it has failed.");
                slot = image.State;
                Holds(member, slot.Snapshot.Position);
                break;
            case (EffectKind.DiskFlush, DiskFileKind.Superblock):
                known.StateFlush = request.Ticket;
                break;
            case (EffectKind.DiskWrite, DiskFileKind.TailMark) when TailMarkState.Read(bytes, out var mark) == BlockCondition.Valid:
                if (mark.Segment == known.NewestSegment && mark.Segment > known.FlushedSegment)
                    Report($"Member {member} names journal segment {mark.Segment} in its tail mark before the header is flushed.");
                known.WrittenMark = mark;
                break;
            case (EffectKind.DiskFlush, DiskFileKind.TailMark):
                known.MarkFlush = request.Ticket;
                break;
            case (EffectKind.DiskDrop, DiskFileKind.Journal) when known.SegmentEnds.Remove(request.Place.File.Number, out var end):
                foreach (var state in known.States)
                    if (end > state?.OldestSnapshotIndex && !IsSetAsideImport(member, request.Place.File))
                        Report($"Member {member} deletes entry {end}, but keeps a snapshot up to entry {state.OldestSnapshotIndex}.");
                break;
            case (EffectKind.DiskWrite or EffectKind.DiskFlush, DiskFileKind.Snapshot):
                known.SnapshotRequests[request.Ticket] = request.Place.File.Number;
                break;
            case (EffectKind.DiskDrop, DiskFileKind.Snapshot):
                Drops(member, known, request.Place.File.Number);
                break;
        }
    }

    /// <summary>
    /// Returns whether the new superblock state refers to a new snapshot that the member took itself. Installing a snapshot from the leader
    /// also changes <c>Starts</c>, which tells the two cases apart.
    /// </summary>
    private static bool NamesOwnSnapshot(SuperblockState state, SuperblockState? before) =>
        state.Starts == before?.Starts && state.Snapshot.Number != before.Snapshot.Number;

    /// <summary>Records a completed disk request.</summary>
    public override void DiskDone(MemberComputer member, DiskTicket ticket, DiskOutcome outcome)
    {
        if (_members[member.Id.Value] is not { } known)
            return;
        if (known.SnapshotRequests.Remove(ticket, out var snapshot) && outcome != DiskOutcome.Done)
            known.FailedSnapshots.Add(snapshot);
        if (outcome != DiskOutcome.Done)
            return;
        if (known.StateFlush == ticket)
            known.WrittenStates.CopyTo(known.States, 0);
        else if (known.MarkFlush == ticket)
            known.Mark = known.WrittenMark;
        if (known.Batches.Count > 0)
            known.Ended.Add(ticket);
        while (known.Batches.Count > 0 && known.Ended.Contains(known.Batches[0].Ticket))
        {
            known.Flushed = known.Batches[0].Through;
            known.FlushedSegment = known.Batches[0].Segment;
            known.Batches.RemoveAt(0);
        }
    }

    private void Creates(ServerId member, Member known, SegmentHeader header)
    {
        if (header.Before.Index > known.Flushed)
            Report($"Member {member} begins journal segment {header.Number} after entry {header.Before.Index}; "
                + $"its disk has flushed the log up to entry {known.Flushed}.");
        known.NewestSegment = header.Number;
        known.NewestSegmentEnd = header.Before;
    }

    private void Wrote(ServerId member, Member known, ulong segment, ReadOnlySpan<byte> records)
    {
        var first = JournalRecord.Read(records);
        if (known.Written == LogIndex.Max)
            known.Flushed = first.Index.Previous;
        var last = LastEntryIn(records);
        known.Written = last.Index;
        Holds(member, last);
        if (known.Mark.Segment != segment || known.Mark.Position.Index >= first.Index)
            Report($"Member {member} writes entry {first.Index} to journal segment {segment}; "
                + $"its flushed tail mark names entry {known.Mark.Position.Index} and segment {known.Mark.Segment}.");
        // Continuity is checked only if the checker saw this segment being created. It does not see segments created during an import.
        if (segment == known.NewestSegment && !JournalRecord.Continues(first, known.NewestSegmentEnd))
            Report($"Member {member} writes entry {first.Index} to journal segment {segment}, which ends with another history.");
        known.NewestSegmentEnd = last;
    }

    private static LogPosition LastEntryIn(ReadOnlySpan<byte> records)
    {
        while (true)
        {
            var record = JournalRecord.Read(records);
            records = records[JournalRecord.SizeOf(record.BodyLength)..];
            if (records.IsEmpty)
                return record.Position;
        }
    }

    /// <summary>
    /// Returns whether the given member has abandoned its ZooKeeper import and has copied the given file to the set-aside directory, so
    /// that the original may be deleted.
    /// </summary>
    private bool IsSetAsideImport(ServerId member, DiskFile file) =>
        world.TakeoverRule?.HasRejectedImport(member) == true && world.Members[world.NodeOf(member)].Disk.Has(file.ToSetAside());

    private void Holds(ServerId member, LogPosition entry) =>
        _newest[member.Value] = entry.IsNewerThan(NewestOf(member)) ? entry : NewestOf(member);

    private void Drops(ServerId member, Member known, ulong snapshot)
    {
        foreach (var state in known.States)
            if (state?.Keeps(snapshot) == true)
                Report($"Member {member} deletes snapshot {snapshot}, which a slot of its superblock names.");
    }

    private void MustHold(ServerId member, Term term, ServerId votedFor, string what)
    {
        foreach (var state in _members[member.Value]!.States)
            if (state is not null && (state.Term < term || (state.Term == term && state.VotedFor != votedFor)))
                Report($"Member {member} {what} in term {term}; "
                    + $"a slot of its superblock has term {state.Term} and a vote for {state.VotedFor}.");
    }

    private static LogIndex Earlier(LogIndex a, LogIndex b) => a < b ? a : b;
}
