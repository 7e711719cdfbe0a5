namespace Quorate.Simulation;

/// <summary>The classes of faults that are counted.</summary>
internal enum FaultClass
{
    /// <summary>A process was paused.</summary>
    Pause,
    /// <summary>A process was killed. Its disk was not affected.</summary>
    Kill,
    /// <summary>A member's computer lost power.</summary>
    Crash,
    /// <summary>A crash lost all unflushed writes.</summary>
    LostWrites,
    /// <summary>A crash kept a part of the unflushed writes.</summary>
    TornWrites,
    /// <summary>A server or an application was stopped in an orderly way and restarted.</summary>
    Restart,
    /// <summary>A client's computer lost power.</summary>
    ClientCrash,
    /// <summary>A link was cut, in one direction or both.</summary>
    Cut,
    /// <summary>A link held back its traffic for a time.</summary>
    Clog,
    /// <summary>A frame between members was lost.</summary>
    Loss,
    /// <summary>A frame between members was duplicated.</summary>
    Duplicate,
    /// <summary>A frame between members overtook another.</summary>
    Reorder,
    /// <summary>A connection broke.</summary>
    Break,
    /// <summary>A link's send buffer overflowed, or a server evicted a client that was not reading its replies.</summary>
    Overflow,
    /// <summary>A server applied backpressure because the receiver was reading too slowly.</summary>
    SlowReader,
    /// <summary>A wall clock jumped forward or backward.</summary>
    ClockJump,
    /// <summary>A clock's rate changed.</summary>
    ClockRate,
    /// <summary>A disk request stalled.</summary>
    DiskStall,
    /// <summary>A disk was slow.</summary>
    SlowDisk,
    /// <summary>A write failed because the disk was full.</summary>
    DiskFull,
    /// <summary>A write failed.</summary>
    FailedWrite,
    /// <summary>A flush failed.</summary>
    FailedFlush,
    /// <summary>A file read or directory listing failed.</summary>
    FailedRead,
    /// <summary>Flushed data was corrupted on disk.</summary>
    BitRot,
    /// <summary>A disk write landed at the wrong offset in its file.</summary>
    Misdirection,
    /// <summary>A flush reported success without making the data durable.</summary>
    Lie,
    /// <summary>A member's disk was emptied or replaced by an older copy.</summary>
    Wipe,
    /// <summary>The operator changed the membership.</summary>
    MemberChange,
    /// <summary>A failpoint forced a server to take a rarely used code path.</summary>
    RareBranch,
    /// <summary>A new connection waited for a name server.</summary>
    SlowLookup,
    /// <summary>An ensemble changed to the newest format version.</summary>
    Upgrade,
    /// <summary>A member took over from ZooKeeper.</summary>
    Takeover,
    /// <summary>A cluster stopped all writes and was replaced by a new cluster that started from its exported state.</summary>
    Export,
    /// <summary>A member of another ensemble connected.</summary>
    Stranger,
    /// <summary>Congestion or a retransmission delayed data.</summary>
    SlowLink,
}

/// <summary>
/// Counts how often each class of fault had an effect, to reveal faults that never have one across many seeds and so test nothing.
/// </summary>
internal sealed class FaultCounts
{
    private readonly long[] _counts = new long[Enum.GetValues<FaultClass>().Length];
    private readonly long[] _failpoints = new long[Enum.GetValues<Failpoint>().Length];

    public long this[FaultClass fault] => _counts[(int)fault];

    /// <summary>The names of the failpoints that have never fired.</summary>
    public IEnumerable<string> UnreachedFailpoints =>
        Enum.GetValues<Failpoint>().Where(point => _failpoints[(int)point] == 0).Select(ScenarioValueText.Name);

    public long Total => _counts.Sum();

    public void Add(FaultCounts other)
    {
        for (var i = 0; i < _counts.Length; i++)
            _counts[i] += other._counts[i];
        for (var i = 0; i < _failpoints.Length; i++)
            _failpoints[i] += other._failpoints[i];
    }

    internal void Fired(FaultClass fault) => _counts[(int)fault]++;

    internal void Fired(Failpoint point) => _failpoints[(int)point]++;
}
