namespace Quorate.Kernel.Clients;

/// <summary>The place in which a pid and a start time have a meaning.</summary>
/// <param name="BootId">The id of the machine's current boot.</param>
/// <param name="PidNamespace">The name of the PID namespace. Names repeat on other machines.</param>
/// <param name="TimeNamespace">The name of the time namespace, which shifts start times; empty if it is not known.</param>
internal readonly record struct ProcessScope(string BootId, string PidNamespace, string TimeNamespace);

/// <summary>A process, among all processes of all machines. Its start time counts clock ticks since the boot.</summary>
internal readonly record struct ProcessIdentity(ProcessScope Scope, int Pid, long StartTime);

/// <summary>What a witness finds when it looks for a pid.</summary>
/// <param name="Scope">The witness's own scope.</param>
/// <param name="IsGone">Whether the operating system says that no process has the pid, or that the one that had it has ended.</param>
/// <param name="StartTime">The start time of the process that has the pid; null if the witness cannot read it.</param>
internal readonly record struct PidLookup(ProcessScope Scope, bool IsGone, long? StartTime);

/// <summary>The decision whether a witness may close a session (hosts/docs/reference/session-files.md#what-counts-as-proof).</summary>
/// <remarks>
/// A holder acts until its fence without asking anybody. So a close before the fence is safe only if the holder can never run again. A
/// process that the witness cannot see may still run. Silence, a broken connection and a free file lock prove nothing either, so they are
/// no inputs here.
/// </remarks>
internal static class ProofOfDeath
{
    /// <summary>Returns whether a pid means the same to a witness as to the owner of a session.</summary>
    /// <remarks>Another boot id may be that of an earlier boot, but also that of a running machine from which a file was copied.</remarks>
    public static bool CanSee(ProcessScope witness, ProcessScope owner) =>
        witness is { BootId.Length: > 0, PidNamespace.Length: > 0 }
        && witness.BootId == owner.BootId && witness.PidNamespace == owner.PidNamespace;

    /// <summary>Returns whether the result of a look for the owner's pid proves that the owner has ended.</summary>
    public static bool Exists(ProcessIdentity owner, PidLookup found) =>
        CanSee(found.Scope, owner.Scope) && (found.IsGone || IsPidReused(owner, found));

    /// <summary>
    /// Whether another process has the owner's pid. Such a process has started later than the owner. An earlier start time proves nothing,
    /// because under an emulator the owner may have read too late a start time for itself, or 0.
    /// </summary>
    private static bool IsPidReused(ProcessIdentity owner, PidLookup found) =>
        owner.StartTime > 0 && found.StartTime > owner.StartTime && found.Scope.TimeNamespace == owner.Scope.TimeNamespace;
}
