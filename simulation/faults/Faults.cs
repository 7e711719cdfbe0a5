namespace Quorate.Simulation;

/// <summary>
/// Specifies the fault classes to inject during a storm. Each seed disables about half of the fault kinds in the selected classes, so that
/// each kind also occurs without the others.
/// </summary>
[Flags]
public enum Faults
{
    /// <summary>No faults.</summary>
    None = 0,

    /// <summary>
    /// Process pauses on members and your machines, like those caused by a long garbage collection, system suspend or SIGSTOP.
    /// </summary>
    Pauses = 1,

    /// <summary>
    /// Crashes. Members are killed or restarted, or suffer a power failure that discards unflushed writes. Your machines lose power and
    /// reboot.
    /// </summary>
    Crashes = 2,

    /// <summary>Network partitions among members and your machines: two-way splits, isolated members, bridges and one-way links.</summary>
    Partitions = 4,

    /// <summary>Network delays: traffic that arrives late and in bursts.</summary>
    Delays = 8,

    /// <summary>Wall-clock jumps and clock rate changes. Drift never exceeds the bound that clients assume.</summary>
    Clocks = 16,

    /// <summary>Disk faults on members: slow disks, full disks, failed writes and failed flushes.</summary>
    Disks = 32,

    /// <summary>Leadership transfers and snapshots at any time.</summary>
    Leadership = 64,

    /// <summary>
    /// Graceful shutdowns of applications, as in a deployment. The host is told to stop, and the application restarts once it has exited.
    /// An application that outlasts its shutdown timeout fails the run, unless another fault may have held it up.
    /// </summary>
    Shutdowns = 128,

    /// <summary>All fault classes.</summary>
    All = Pauses | Crashes | Partitions | Delays | Clocks | Disks | Leadership | Shutdowns,
}
