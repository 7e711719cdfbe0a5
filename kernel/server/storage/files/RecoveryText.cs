namespace Quorate.Kernel.Storage;

/// <summary>Recovery messages for operators. They give the file, the offset, the error and the remedy.</summary>
/// <remarks>The messages need no invariant culture, because non-negative integers are formatted the same way in every culture.</remarks>
internal static class RecoveryText
{
    private const string Restore =
        "Keep this directory: quorate inspect shows which parts are readable. Restore a backup into a new one: quorate restore.";

    // The advice is to rejoin, not to restore an older copy of the superblock: with an outdated vote, the member could vote twice in one
    // term.
    private const string Rejoin = "For a single server, keep this directory and restore a backup into a new one: quorate restore. "
        + "A cluster member must rejoin as a new member, but only while a majority of the others is serving. The steps follow. "
        + $"A dataLogDir counts as part of its data directory. {Replace}";

    private const string CheckDevice = "Check the device and the system log.";

    private const string NoMajorityWithout =
        "If the others cannot form a majority without it, follow \"Lost majority\" in hosts/docs/operating/recovery.md.";

    private const string AfterRestore = "After a restore, move only journal-* and tailmark out of dataLogDir.";

    public const string ThenStart = ", then start the server again.";

    public const string SetAsideFolder = "the set-aside directory";

    public const string SetAsideDeleted = $"Deleting {SetAsideFolder}: this member has recovered all of its entries.";

    public const string NoRoomForRepair = $"A received snapshot does not fit on the device. Free some space, or move {SetAsideFolder} "
        + "to another device. Then start the server again.";

    public const string SuperblockMissing = "The superblock is missing from dataDir, but there is a journal or a snapshot. If dataDir "
        + "has changed or its volume is not mounted, correct that. Otherwise this member's votes are lost. " + Rejoin;

    public const string SuperblockLost = "Both superblock slots are corrupt: this member's votes are lost. " + Rejoin;

    public const string Outdated = "This data directory is an older copy: it is missing entries that this member had acknowledged, "
        + "and possibly votes. If the member has moved to another machine, leave this server stopped. Otherwise move everything but myid "
        + "out of the directory and start the server again. Then readmit it from another member's host: quorate members replace ID.";

    public const string Replace = "Move everything but myid out of its data directory and start it again. "
        + "Then readmit it from another member's host: quorate members replace ID.";

    public const string TailMarkLost = "The tail mark is missing or corrupt, so it is unknown where the journal ended. "
        + "Acknowledged writes may have been lost with it.";

    public const string TailMarkSlotCorrupt = $"One slot of the tail mark is corrupt. Using the other slot. {CheckDevice}";

    public static string OtherId(ServerId owner, ServerId id) =>
        $"This data directory belongs to member {owner}, but this server has id {id} (without server lines, it is always 1). If it "
        + $"should be member {owner}, write {owner} to the myid file, and check that the configuration has its cluster's server lines. "
        + $"If no other server has this data (for example, it ran standalone), it must stay member {owner}: give its machine the line "
        + $"server.{owner} on all servers. "
        + "If two servers have each other's data, delete nothing: stop both and swap their data directories. Each myid must then "
        + "match its machine's server line. Otherwise move everything but myid out of the directory. Then start the server again.";

    public static string Newer(string what, uint version) =>
        $"{what} has format version {version}; this binary reads up to {FormatVersion.Newest}. Use a newer version.";

    public static string Older(string what, uint version) =>
        $"{what} has format version {version}, which this binary no longer reads. "
        + "Start the version that wrote it, take a backup with quorate snapshot, and restore it with this version's quorate restore.";

    public static string SlotRepaired(int slot) => $"Superblock slot {slot} was corrupt. Restoring it from the other slot.";

    public static string Unreadable(string what, long offset) =>
        $"{what} could not be read{(offset > 0 ? $" at offset {offset}" : "")}. It may be intact, and nothing was changed. Give this user "
        + "read and write access (ls -l, lsattr), or check the device and the system log. Then start the server again.";

    public static string SetAside(LogPosition? end) => $"A copy of the corrupt files is in {SetAsideFolder}. " + (end is { } last
        ? $"The member deletes it once it can prove that it holds the same entries up to {last.Index} again. "
            + "If it remains after the repair, "
        : "The member cannot tell what it contains. Once the cluster has your data, ") + "check it with quorate inspect and delete it.";

    public static string NoRoomAside(string corruption) =>
        $"{corruption} Repair first sets corrupt files aside, but {SetAsideFolder} still "
        + "holds files from an earlier repair. Nothing was changed. Move that directory out of dataDir and dataLogDir, or delete it if you "
        + "do not need it, then start the server again.";

    public static string OtherMember(ulong segment, ulong diskId, ulong expected) =>
        $"journal segment {segment} was written by another member (disk id {diskId:x16}, the superblock says {expected:x16}). "
        + $"This directory needs the files of a single member. {AfterRestore}";

    public static string OlderSegment(ulong segment, uint version) =>
        $"journal segment {segment} has format version {version}, so it does not belong to this superblock. {AfterRestore}";

    public static string OtherPosition(ulong snapshot, LogIndex found, LogIndex expected) =>
        $"snapshot {snapshot}, offset 0: it ends at entry {found}, the superblock says {expected}.";

    public static string NoSnapshot(IEnumerable<string> problems) => $"{string.Join(' ', problems)} No older snapshot is intact. {Restore}";

    public static string NeedsRepair(LogIndex last, RepairTarget repairTarget) => $"Entries up to {last} are intact and were kept. "
        + "The other members will supply the rest. Until this member holds "
        + (repairTarget.IsUnknown
            ? $"everything that a confirmed leader has, it does not vote, and it does not start elections. {NoMajorityWithout}"
            : $"entry {repairTarget.Position.Index} again, it votes only for members that have this entry, "
                + "and it does not start elections.");

    public static string RingTooSmall(LogIndex commit, LogIndex last) =>
        $"The journal ends at entry {last}, but only entries up to {commit} are known to be committed. "
        + "The rest do not fit in the buffer for recent entries, which was larger when they were written. "
        + "Start the server with the previous jute.maxbuffer and amount of memory, which determine that size.";

    public static string Torn(ulong segment, long offset, LogIndex last) =>
        $"journal segment {segment}, offset {offset}: the log ends with an incomplete write from a crash. "
        + $"The log now ends at entry {last}.";

    public static string Corruption(string what, LogIndex last) => $"{what} The journal is intact up to entry {last}. "
        + "Keep this directory: quorate inspect shows what is readable, and quorate snapshot backs that up. "
        + "Then restore the backup with the highest zxid into a new directory: quorate restore.";

    public static string InvalidEntry(ulong segment, long offset, LogIndex entry, string flaw) =>
        $"journal segment {segment}, offset {offset}: entry {entry} is intact, but cannot be applied: {flaw}. Nothing was changed. "
        + "Keep this directory: quorate inspect shows how to save the state before the entry.";

    public static string HeaderCopyCorrupt(ulong segment, long offset) =>
        $"journal segment {segment}, offset {offset}: one copy of the header is corrupt. Using the other copy. {CheckDevice}";

    public static string HeaderLost(ulong segment) =>
        $"journal segment {segment}, offset 0: both copies of the header are corrupt, so the segment cannot be used. {CheckDevice}";

    public static string OldSegmentUnreadable(ulong segment) =>
        $"journal segment {segment} could not be read. The snapshot contains its entries. {CheckDevice}";

    public static string NewestSegmentLost(ulong segment, bool exists) => exists
        ? $"journal segment {segment}, offset 0: the header is corrupt or truncated. This segment held the newest writes."
        : $"journal segment {segment} is missing. This segment held the newest writes.";

    public static string CorruptBeforeSnapshot(ulong segment, long offset, LogIndex entry) =>
        $"journal segment {segment}, offset {offset}: the record for entry {entry} is corrupt or missing. "
        + $"The snapshot contains that entry. {CheckDevice}";

    public static string SegmentMissing(LogIndex missing, LogIndex proven) =>
        $"the journal segment with entry {missing} is missing, although all entries up to {proven} had been flushed.";

    public static string RecordMissing(ulong segment, long offset, LogIndex missing, bool isCorrupt, LogIndex proven) =>
        $"journal segment {segment}, offset {offset}: the record for entry {missing} is {(isCorrupt ? "corrupt" : "missing")}, "
        + $"although all entries up to {proven} had been flushed.";

    public static string Contradicted(ulong segment, LogIndex entry) =>
        $"journal segment {segment}: entry {entry} contradicts the snapshot or a flush mark.";
}
