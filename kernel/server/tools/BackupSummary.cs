namespace Quorate.Kernel;

/// <summary>A description of a backup.</summary>
/// <param name="Ensemble">The id of the ensemble.</param>
/// <param name="Members">The ids of the members, observers in brackets.</param>
/// <param name="Member">The id of the member that wrote the backup; 0 if its data directory does not say.</param>
/// <param name="Taken">When the backup was taken, by that member's clock.</param>
/// <param name="IsConfirmed">Whether the backup holds every write acknowledged before it was requested. Otherwise it holds the state of
/// that member alone, and may contain uncommitted writes.</param>
/// <param name="LacksAcknowledged">Whether that member knew that it had lost entries that it had acknowledged.</param>
/// <param name="NewestTerm">The newest term that the member knew.</param>
/// <param name="Index">The last applied entry.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Zxid">The last zxid.</param>
/// <param name="Digest">The digest of the state.</param>
/// <param name="Znodes">The number of znodes, system nodes included.</param>
/// <param name="Ephemerals">The number of ephemerals.</param>
/// <param name="Sessions">The number of open sessions.</param>
/// <param name="Bytes">The length of the file in bytes.</param>
/// <param name="IsEarlier">Whether this is a point-in-time backup, which omits all writes after a zxid chosen by the operator.</param>
internal sealed record BackupSummary(
    ulong Ensemble, string Members, ServerId Member, WallTime Taken, bool IsConfirmed, bool LacksAcknowledged, Term NewestTerm,
    LogIndex Index, Term Term, Zxid Zxid, Digest Digest, int Znodes, int Ephemerals, int Sessions, long Bytes, bool IsEarlier);
