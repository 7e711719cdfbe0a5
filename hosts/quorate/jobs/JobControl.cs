namespace Quorate.Cli.Jobs;

/// <summary>Job control as if the guard, which is the program's parent, had stayed in the holder's process group.</summary>
/// <remarks>
/// A terminal does not stop an <i>orphaned</i> group: one in which no process has its parent in another group of the same session. So the
/// guard stays in the terminal's session, for a program that starts a group, as timeout(1) does. But then the holder's group is never
/// orphaned. Where it would be, the guard undoes a stop, and leaves the session.
/// </remarks>
internal sealed class JobControl : IDisposable
{
    public const ulong Stops = 0b111 << 19;   // the set of SIGTSTP, SIGTTIN and SIGTTOU
    private const int State = 1, Parent = 2, Group = 3, Session = 4, Terminal = 5;

    private readonly string[] _own = StatOf("self");
    private bool _wasStopped;

    /// <summary>A process in the holder's group, but not its child. Signals stay pending, those of job control until SIGCONT.</summary>
    public Companion? Member { get; } = Companion.Start(["/bin/cat"], []);

    /// <summary>Leaves the holder's group, which is 0 if it lies outside the PID namespace.</summary>
    public void LeaveGroup()
    {
        if (Member is null || _own[Terminal] is "0" || _own[Group] is "0" || UnixProcess.EnterGroup(0, 0) != 0)
            UnixProcess.EnterNewSession();
    }

    /// <summary>Leaves the session, and sends signals to the holder's group on the way. The leader of a group cannot leave.</summary>
    public void LeaveSession(params int[] signals)
    {
        if (UnixProcess.EnterGroup(0, JobLink.Number(_own[Group])) == 0)
            Array.ForEach(signals, static signal => UnixProcess.Signal(0, signal));
        UnixProcess.EnterNewSession();
    }

    /// <summary>Returns SIGSTOP or SIGCONT if job control has stopped or continued the holder since the last call.</summary>
    public int? Follow()
    {
        var holder = Member is not null && (UnixProcess.SignalsOf($"{Member.Id}", "ShdPnd") & Stops) != 0 ? StatOf(_own[Parent]) : [];
        // Linux hangs up a group that becomes orphaned while it is stopped.
        if (holder is not [] && IsOrphaned(holder))
            LeaveSession(_wasStopped ? [UnixProcess.Hangup, UnixProcess.Continue] : [UnixProcess.Continue]);
        else if (_wasStopped != (holder is not [] && holder[State] is "T"))
            return (_wasStopped = !_wasStopped) ? UnixProcess.Stop : UnixProcess.Continue;
        return null;
    }

    public void Dispose() => Member?.Dispose();

    private bool IsOrphaned(string[] process) =>
        process is [] || (process[Group] == _own[Group] ? IsOrphaned(StatOf(process[Parent])) : process[Session] != _own[Session]);

    private static string[] StatOf(string process) =>
        UnixProcess.ReadOrEmpty($"/proc/{process}/stat") is not "" and var stat ? stat.Split(')')[^1].Split(' ') : [];
}
