namespace Quorate.Simulation.Programs;

/// <summary>A lock or leadership that a program has acquired, in true time.</summary>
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

    /// <summary>Whether the lease is over, but its token has not been cancelled yet.</summary>
    public bool HasEndedUnnoticed => _end is null && !_handle.MayAct;

    public bool IsNearDeadline => _handle.IsNearDeadline;

    public TrueTime Begun { get; }

    /// <summary>
    /// When and why the lease ended. The reason is <see cref="LeaseEndReason.None"/> if it was valid when the computer or the run stopped.
    /// </summary>
    public (TrueTime At, LeaseEndReason Reason) End => _end ?? EndNow(LeaseEndReason.None);

    /// <summary>Records the end, unless the lease has ended before.</summary>
    public void Close(LeaseEndReason reason) => _end ??= EndNow(reason);

    /// <summary>
    /// Returns the end time and reason of a lease that is closed now. A fenced lease is backdated to its deadline, which a paused program
    /// notices late.
    /// </summary>
    private (TrueTime, LeaseEndReason) EndNow(LeaseEndReason reason) => _handle.EndReason == LeaseEndReason.Fenced
        ? (TrueTime.Later(Begun, TrueTime.Earlier(_computer.Clock.When(_handle.Deadline), _computer.World.Now)), LeaseEndReason.Fenced)
        : (_computer.World.Now, reason);
}
