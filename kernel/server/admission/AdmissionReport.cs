namespace Quorate.Kernel.Admission;

/// <summary>The state of an <see cref="AdmissionGate"/> at its last tick.</summary>
/// <param name="Waiting">The number of connections that are queued for a handshake step.</param>
/// <param name="QueueDelay">How long the oldest queued connection has been waiting.</param>
/// <param name="Abandoned">The total number of clients that gave up before their ConnectRequest was answered.</param>
/// <param name="TimedOut">The total number of connections that were closed because the client was silent or too slow.</param>
internal readonly record struct AdmissionReport(long Waiting, TimeSpan QueueDelay, long Abandoned, long TimedOut);
