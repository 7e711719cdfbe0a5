namespace Quorate.Kernel.Clients;

/// <summary>The scope within which pids and process start times can be compared.</summary>
/// <param name="BootId">The id of the machine's current boot.</param>
/// <param name="PidNamespace">The name of the PID namespace. It is unique only within one machine.</param>
/// <param name="TimeNamespace">The name of the time namespace, which shifts start times; empty if it is not known.</param>
internal readonly record struct ProcessScope(string BootId, string PidNamespace, string TimeNamespace);

/// <summary>Identifies a process uniquely across machines. The start time is in clock ticks since boot.</summary>
internal readonly record struct ProcessIdentity(ProcessScope Scope, int Pid, long StartTime);

/// <summary>The result of a pid lookup by a witness, the process that closes the sessions of exited clients on its machine.</summary>
/// <param name="Scope">The boot and the namespaces in which the witness runs.</param>
/// <param name="IsGone">Whether the operating system reports that the pid does not exist, or that its process has exited.</param>
/// <param name="StartTime">The start time of the process that has the pid; null if the witness cannot read it.</param>
internal readonly record struct PidLookup(ProcessScope Scope, bool IsGone, long? StartTime);

/// <summary>
/// Decides whether a session's owner process has provably exited, so that a witness (another process on the same machine) may close the
/// session (hosts/docs/reference/session-files.md#what-counts-as-proof).
/// </summary>
/// <remarks>
/// A lock holder keeps acting until its fence without contacting a server. So closing its session before the fence is safe only if the
/// holder can never run again. A process that the witness cannot see may still run. Silence, a broken connection and a free file lock prove
/// nothing either, so they are not considered here.
/// </remarks>
internal static class ProofOfDeath
{
    /// <summary>Returns whether a pid refers to the same process for the witness as for the session's owner.</summary>
    /// <remarks>A different boot id does not prove a reboot: the session file may have been copied from another running machine.</remarks>
    public static bool CanSee(ProcessScope witness, ProcessScope owner) =>
        witness is { BootId.Length: > 0, PidNamespace.Length: > 0 }
        && witness.BootId == owner.BootId && witness.PidNamespace == owner.PidNamespace;

    /// <summary>Returns whether the lookup of the owner's pid proves that the owner has exited.</summary>
    public static bool Exists(ProcessIdentity owner, PidLookup found) =>
        CanSee(found.Scope, owner.Scope) && (found.IsGone || IsPidReused(owner, found));

    /// <summary>
    /// Whether the owner's pid now belongs to a process that started later than the owner. An earlier start time does not prove reuse,
    /// because under an emulator the start time that the owner recorded for itself may be too late, or 0.
    /// </summary>
    private static bool IsPidReused(ProcessIdentity owner, PidLookup found) =>
        owner.StartTime > 0 && found.StartTime > owner.StartTime && found.Scope.TimeNamespace == owner.Scope.TimeNamespace;
}
