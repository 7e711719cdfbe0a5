namespace Quorate.Kernel.Storage;

/// <summary>The texts of recovery for operators: the file, the offset, the error, and what to do.</summary>
/// <remarks>All numbers in these texts are positive, so they look the same in every culture.</remarks>
internal static class RecoveryText
{
    private const string Restore =
        "Keep this folder: quorate inspect shows which parts are readable. Restore a backup into a new one: quorate restore.";

    // An older copy of the superblock would bring back an old vote.
    private const string Rejoin = "For a single server, keep this folder, and restore a backup into a new one: quorate restore. "
        + "A member of an ensemble must rejoin as a new one, but only while a majority of the others serves. Its steps follow. "
        + $"A dataLogDir counts as a part of its data folder. {Replace}";

    private const string CheckDevice = "Check the device and the system log.";

    private const string AfterRestore = "After a restore, move only journal-* and tailmark out of dataLogDir.";

    public const string ThenStart = ", then start the server again.";

    public const string SetAsideFolder = "the folder set-aside";

    public const string SetAsideDeleted = $"This member holds all entries of {SetAsideFolder} again, and deletes it.";

    public const string NoRoomForRepair = $"A received snapshot does not fit on the device. Free some space, or move {SetAsideFolder} "
        + "to another device. Then start the server again.";

    public const string SuperblockMissing = "The superblock is missing in dataDir, but there is a journal or a snapshot. If dataDir names "
        + "another folder than before, or its volume is not mounted, correct that. Otherwise the votes of this member are lost. " + Rejoin;

    public const string SuperblockLost = "Both slots of the superblock are damaged: the votes of this member are lost. " + Rejoin;

    public const string Outdated = "This data folder is an older copy of itself: it lacks entries that this member had acknowledged, "
        + "and perhaps votes. If the member has moved to another machine, leave this server stopped. Otherwise move everything but myid "
        + "out of the folder and start the server again. Then accept it on the machine of another member: quorate members replace ID.";

    public const string Replace = "Move everything but myid out of its data folder and start it again. "
        + "Then accept it on the machine of another member: quorate members replace ID.";

    public const string TailMarkReplaced = "The tail mark is missing or corrupt, so a new one is written. The journal ends cleanly, "
        + "but if its newest segment was lost too, acknowledged writes are missing.";

    public const string TailMarkSlotCorrupt = $"One slot of the tail mark is corrupt. The other slot is used. {CheckDevice}";

    public const string NoJournal = "This server has run before, but has neither a journal nor a tail mark. "
        + "If these files were deleted, all writes since its last snapshot are lost.";

    public const string SegmentNotNeeded =
        "If the file stays unreadable, move it out of the directory: the snapshot contains all its entries.";

    public static string OtherId(ServerId owner, ServerId id) =>
        $"This data folder belongs to member {owner}, but this server has the id {id} (without server lines, it is always 1). If it is "
        + $"to be member {owner}, write {owner} into the file myid, and check that the configuration has the server lines of its ensemble. "
        + $"If no other server has these data, as after it has served alone, it must stay member {owner}: give its machine the line "
        + $"server.{owner} on all servers. "
        + "If two servers have each other's data, empty no folder: stop both, and exchange their data folders. Each myid must then "
        + "have the id of its machine's server line. Otherwise move everything but myid out of the folder. Then start the server again.";

    public static string Newer(string what, uint version) =>
        $"{what} has format version {version}; this program reads up to {FormatVersion.Newest}. Use a newer version.";

    public static string Older(string what, uint version) =>
        $"{what} has format version {version}, which this program no longer reads. "
        + "Start the version that wrote it, make a backup with quorate snapshot, and restore it with quorate restore of this version.";

    public static string SlotRepaired(int slot) => $"Slot {slot} of the superblock was damaged. It is restored from the other slot.";

    public static string Unreadable(string what, long offset) =>
        $"{what} could not be read{(offset > 0 ? $" at offset {offset}" : "")}. It may be intact, and nothing was changed. Let this user "
        + "read and write it (ls -l, lsattr), or check the device and the system log. Then start the server again.";

    public static string SetAside(LogPosition? end) => $"A copy of the damaged files is in {SetAsideFolder}. " + (end is { } last
        ? $"The member deletes it when it can prove that it holds the same entries up to {last.Index} again. If it stays after the repair, "
        : "The member cannot tell what it contains. When the ensemble has your data, ") + "check it with quorate inspect and delete it.";

    public static string NoRoomAside(string damage) => $"{damage} A repair first sets the damaged files aside, but {SetAsideFolder} still "
        + "holds files of an earlier repair. Nothing was changed. Move that folder out of dataDir and dataLogDir, or delete it if you "
        + "do not need it, then start the server again.";

    public static string OtherMember(ulong segment, ulong diskId, ulong expected) =>
        $"journal segment {segment} was written by another member (disk id {diskId:x16}, the superblock says {expected:x16}). "
        + $"Put the files of one member into this folder. {AfterRestore}";

    public static string OlderSegment(ulong segment, uint version) =>
        $"journal segment {segment} has format version {version}, so it does not belong to this superblock. {AfterRestore}";

    public static string OtherPosition(ulong snapshot, LogIndex found, LogIndex expected) =>
        $"snapshot {snapshot}, offset 0: it ends at entry {found}, the superblock says {expected}.";

    public static string NoSnapshot(IEnumerable<string> problems) => $"{string.Join(' ', problems)} No older snapshot is intact. {Restore}";

    public static string TornWithoutMark(ulong segment, long offset) =>
        $"journal segment {segment}, offset {offset}: the log ends with an incomplete write. "
        + "The tail mark is missing or corrupt, so it is unknown whether that write was acknowledged.";

    public static string NeedsRepair(LogIndex last, RepairTarget repairTarget) => $"Entries up to {last} are intact and kept. "
        + "The other members supply the rest. Until this member holds "
        + (repairTarget.IsUnknown
            ? "everything that a confirmed leader has, it does not vote"
            : $"entry {repairTarget.Position.Index} again, it votes only for members that have this entry")
        + ", and it starts no election.";

    public static string RingTooSmall(LogIndex commit, LogIndex last) =>
        $"The journal ends at entry {last}, but only entries up to {commit} are known to be committed. "
        + "The others do not fit into the memory for recent entries, which was larger when they were written. "
        + "Start the server with the former value of jute.maxbuffer and the former memory, which determine that size.";

    public static string Torn(ulong segment, long offset, LogIndex last) =>
        $"journal segment {segment}, offset {offset}: the log ends with an incomplete write from a crash. "
        + $"The write was never acknowledged. The log now ends at entry {last}.";

    public static string Damage(string what, LogIndex last) => $"{what} The journal is intact up to entry {last}. "
        + "Keep this directory: quorate inspect shows what is readable, and quorate snapshot backs that up. "
        + "Then restore the backup with the highest zxid into a new directory: quorate restore.";

    public static string InvalidEntry(ulong segment, long offset, LogIndex entry, string flaw) =>
        $"journal segment {segment}, offset {offset}: entry {entry} is intact, but cannot be applied: {flaw}. Nothing was changed. "
        + "Keep this folder: quorate inspect shows how to save the state before the entry.";

    public static string HeaderCopyCorrupt(ulong segment, long offset) =>
        $"journal segment {segment}, offset {offset}: one copy of the header is corrupt. The other copy is used. {CheckDevice}";

    public static string HeaderLost(ulong segment) =>
        $"journal segment {segment}, offset 0: both copies of the header are corrupt, so the segment cannot be used. {CheckDevice}";

    public static string NewestSegmentLost(ulong segment, bool exists) => exists
        ? $"journal segment {segment}, offset 0: the header is corrupt or truncated. This segment held the newest writes."
        : $"journal segment {segment} is missing. This segment held the newest writes.";

    public static string CorruptBeforeSnapshot(ulong segment, long offset, LogIndex entry) =>
        $"journal segment {segment}, offset {offset}: the record of entry {entry} is corrupt or missing. "
        + $"The snapshot contains that entry. {CheckDevice}";

    public static string SegmentMissing(LogIndex missing, LogIndex proven) =>
        $"the journal segment with entry {missing} is missing, although all entries up to {proven} had been flushed.";

    public static string RecordMissing(ulong segment, long offset, LogIndex missing, bool isDamaged, LogIndex proven) =>
        $"journal segment {segment}, offset {offset}: the record of entry {missing} is {(isDamaged ? "damaged" : "missing")}, "
        + $"although all entries up to {proven} had been flushed.";

    public static string Contradicted(ulong segment, LogIndex entry) =>
        $"journal segment {segment}: entry {entry} contradicts the snapshot or a flush mark.";
}
