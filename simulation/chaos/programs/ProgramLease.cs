namespace Quorate.Simulation.Programs;

/// <summary>Records a lock or leadership that a program has acquired, with its start and end in the simulator's global time.</summary>
internal sealed class ProgramLease
{
    private readonly ProgramComputer _computer;
    private readonly ContenderHandle _handle;
    private (TrueTime At, LeaseEndReason Reason)? _end;

    public ProgramLease(ProgramComputer computer, LeaseKind kind, string path, ContenderHandle handle)
    {
        (_computer, _handle, Kind, Path, Begun) = (computer, handle, kind.Name, path, computer.World.Now);
        handle.Ended.UnsafeRegister(_ => Close(handle.EndReason), null);
    }

    public string Who => _computer.Name;

    public string Kind { get; }

    public string Path { get; }

    public long Token => _handle.Token.Value;

    public bool MayAct => _end is null && _handle.MayAct;

    /// <summary>Whether the lease has ended but its cancellation token has not fired yet.</summary>
    public bool HasEndedUnnoticed => _end is null && !_handle.MayAct;

    public bool IsNearDeadline => _handle.IsNearDeadline;

    public TrueTime Begun { get; }

    /// <summary>
    /// When and why the lease ended. The reason is <see cref="LeaseEndReason.None"/> if it was valid when the computer or the run stopped.
    /// </summary>
    public (TrueTime At, LeaseEndReason Reason) End => _end ?? EndNow(LeaseEndReason.None);

    /// <summary>Records that the lease has ended for the given reason, unless its end is already recorded.</summary>
    public void Close(LeaseEndReason reason) => _end ??= EndNow(reason);

    /// <summary>
    /// Returns the end time and reason to record for the lease. The time is normally now. For a lease that expired, it is the lease's
    /// deadline instead, because a paused program notices the expiry only later.
    /// </summary>
    private (TrueTime, LeaseEndReason) EndNow(LeaseEndReason reason) => _handle.EndReason == LeaseEndReason.Fenced
        ? (TrueTime.Later(Begun, TrueTime.Earlier(_computer.Clock.When(_handle.Deadline), _computer.World.Now)), LeaseEndReason.Fenced)
        : (_computer.World.Now, reason);
}
