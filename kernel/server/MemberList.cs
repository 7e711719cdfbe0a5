namespace Quorate.Kernel;

/// <summary>The members of an ensemble and their addresses, as recorded in the log.</summary>
/// <param name="Members">The members by ascending id, including a member that is being removed.</param>
/// <param name="IsReconfigured">
/// Whether a reconfig has changed the membership. If so, member addresses come from this list; otherwise they come from the server's
/// configuration. Always false if <c>IsForeign</c> is true.
/// </param>
/// <param name="IsForeign">Whether the addresses may be those of another cluster, so that this server must not use them.</param>
internal sealed record MemberList(IReadOnlyList<EnsembleMember> Members, bool IsReconfigured, bool IsForeign = false);
