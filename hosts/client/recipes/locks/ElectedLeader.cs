namespace Quorate;

/// <summary>The candidate that leads an election, as others see it.</summary>
/// <param name="Path">The znode of its leadership.</param>
/// <param name="FencingToken">The <see cref="Lease.FencingToken"/> of its leadership.</param>
/// <param name="Data">The <see cref="LeaseOptions.Data"/> of the candidate, such as its address.</param>
public sealed record ElectedLeader(string Path, long FencingToken, ReadOnlyMemory<byte> Data);

/// <summary>What a watch knows about the leader of an election.</summary>
/// <param name="Leader">The leader; null if no candidate leads.</param>
/// <param name="IsConfirmed">
/// Whether a majority has confirmed this answer, and the client has been connected since. If not, it is only the last known answer.
/// </param>
public readonly record struct LeaderStatus(ElectedLeader? Leader, bool IsConfirmed);
