namespace Quorate;

/// <summary>Represents the elected leader as seen by other clients.</summary>
/// <param name="HolderPath">The leader's <see cref="Lease.HolderPath"/>.</param>
/// <param name="FencingToken">The leader's <see cref="Lease.FencingToken"/>.</param>
/// <param name="Data">The leader's <see cref="LeaseOptions.Data"/>, such as its address.</param>
public sealed record ElectedLeader(string HolderPath, long FencingToken, ReadOnlyMemory<byte> Data);

/// <summary>Represents an election's leader status as observed by a watch.</summary>
/// <param name="Leader">The leader, or <see langword="null"/> if there is none.</param>
/// <param name="IsConfirmed">
/// Whether a majority confirmed this status and the client has stayed connected since. If not, it is only the last known status.
/// </param>
public readonly record struct LeaderStatus(ElectedLeader? Leader, bool IsConfirmed);
