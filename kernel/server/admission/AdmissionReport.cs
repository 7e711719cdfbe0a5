namespace Quorate.Kernel.Admission;

/// <summary>The state of an <see cref="AdmissionGate"/> at its last tick.</summary>
/// <param name="Waiting">The connections that wait for a turn.</param>
/// <param name="QueueDelay">The longest of these waits so far.</param>
/// <param name="Abandoned">All connections so far whose clients gave up before the answer to their ConnectRequest.</param>
/// <param name="TimedOut">All connections so far that were closed because their clients were silent or slow.</param>
internal readonly record struct AdmissionReport(long Waiting, TimeSpan QueueDelay, long Abandoned, long TimedOut);
