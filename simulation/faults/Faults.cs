namespace Quorate.Simulation;

/// <summary>
/// Classes of faults in a storm. Each seed omits about half of the kinds in the chosen classes, so that each kind also occurs without the
/// others.
/// </summary>
[Flags]
public enum Faults
{
    /// <summary>No faults.</summary>
    None = 0,

    /// <summary>Pauses of members and of your computers, as in a long garbage collection, a suspended machine or after SIGSTOP.</summary>
    Pauses = 1,

    /// <summary>
    /// Crashes. Members are killed, restarted, or lose power together with their unflushed writes. Your computers lose power and start
    /// again.
    /// </summary>
    Crashes = 2,

    /// <summary>Network partitions among members and your computers: halves, isolated members, bridges and one-way links.</summary>
    Partitions = 4,

    /// <summary>Network delays: traffic that arrives late and in bursts.</summary>
    Delays = 8,

    /// <summary>Jumps of wall clocks, and clocks that change their rate. The drift never exceeds the one that clients assume.</summary>
    Clocks = 16,

    /// <summary>Disk faults of members: slow disks, full disks, failed writes and failed flushes.</summary>
    Disks = 32,

    /// <summary>Leadership transfers and snapshots at any time.</summary>
    Leadership = 64,

    /// <summary>All classes.</summary>
    All = Pauses | Crashes | Partitions | Delays | Clocks | Disks | Leadership,
}
