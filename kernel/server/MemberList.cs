namespace Quorate.Kernel;

/// <summary>The members of an ensemble and their addresses, as recorded in the log.</summary>
/// <param name="Members">The members by ascending id, including a member that is being removed.</param>
/// <param name="IsReconfigured">Whether a reconfig has changed the members. Afterwards the list determines the addresses; before, the
/// configuration does. False for a foreign list.</param>
/// <param name="IsForeign">Whether the addresses may be those of another cluster, so that this server must not use them.</param>
internal sealed record MemberList(IReadOnlyList<EnsembleMember> Members, bool IsReconfigured, bool IsForeign = false);
