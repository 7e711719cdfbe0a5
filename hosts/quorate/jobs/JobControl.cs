namespace Quorate.Cli.Jobs;

/// <summary>Makes shell job control behave as if the guard, the program's parent, had stayed in the holder's process group.</summary>
/// <remarks>
/// Terminal stop signals do not affect an <i>orphaned</i> process group: one in which no process has its parent in another group of the
/// same session. The guard therefore stays in the terminal's session, so that a group created by the program, as by timeout(1), is not
/// orphaned. As a side effect, the holder's group is never orphaned either. When it should be, the guard sends it SIGCONT and leaves the
/// session.
/// <para>
/// Linux does not report whether a signal was sent to one process or to its group. So a helper shell that blocks signals stays in the
/// holder's group: any signal pending there was sent to the whole group. Stop signals stay pending until SIGCONT, and others until <see
/// cref="TakeSignals"/> discards them.
/// </para>
/// </remarks>
internal sealed class JobControl : IDisposable
{
    public const ulong Stops = 0b111 << 19;   // the set of SIGTSTP, SIGTTIN and SIGTTOU
    private const int State = 1, Parent = 2, Group = 3, Session = 4, Terminal = 5, Foreground = 6, Flags = 7;

    /// <summary>The helper shell's script. It clears the pending signals named on each input line by setting them to ignored.</summary>
    private const string Discard = "while read -r signals; do trap : $signals; trap '' $signals; done";

    private static readonly TimeSpan DiscardWaitMax = TimeSpan.FromMilliseconds(20);

    private readonly string[] _own = StatOf("self");
    private Companion? _member = Companion.Start("job-signals", Discard, []);
    private ulong _pending;
    private bool _wasStopped;

    /// <summary>The process group in the foreground of the terminal of this process; -1 without a terminal.</summary>
    public static int ForegroundGroup => JobLink.Number(StatOf("self")[Foreground]);

    /// <summary>Returns whether a process is alive and not exiting (PF_EXITING). Children are reparented before it is a zombie.</summary>
    public static bool IsLiving(int process) =>
        StatOf($"{process}") is [_, not "Z", ..] stat && (uint.Parse(stat[Flags], CultureInfo.InvariantCulture) & 4) == 0;

    /// <summary>Returns the forwardable signals that were sent to the holder's process group since the last call.</summary>
    public int[] TakeSignals()
    {
        var known = _pending;
        ulong Read() => _pending = _member is null ? 0 : UnixProcess.SignalsOf($"{_member.Id}", "ShdPnd");
        int[] Of(ulong set) => set == 0 ? [] : Array.FindAll(SignalRelay.Passed, signal => (set & UnixProcess.SetOf(signal)) != 0);
        if (Of(Read()) is [_, ..] all)
            _member!.Send(string.Join(' ', all));
        var taken = Of(_pending & ~known);
        // Wait for the helper shell to discard the signals. While one is still pending, a repeat of it would go unnoticed.
        SpinWait.SpinUntil(() => taken is [] || (Read() & UnixProcess.SetOf(taken)) == 0, DiscardWaitMax);
        _pending &= known | Stops | UnixProcess.SetOf(taken);
        return taken;
    }

    /// <summary>Leaves the holder's process group. /proc shows that group as 0 if it is outside the PID namespace.</summary>
    public void LeaveGroup()
    {
        if (_member is null || _own[Terminal] is "0" || _own[Group] is "0" || UnixProcess.EnterGroup(0, 0) != 0)
            UnixProcess.EnterNewSession();
    }

    /// <summary>
    /// Rejoins the holder's group, sends it the signals, and calls setsid. Rejoining is required: setsid fails for a group leader.
    /// </summary>
    public void LeaveSession(params int[] signals)
    {
        if (UnixProcess.EnterGroup(0, JobLink.Number(_own[Group])) == 0)
            Array.ForEach(signals, static signal => UnixProcess.Signal(0, signal));
        UnixProcess.EnterNewSession();
    }

    /// <summary>Returns SIGSTOP or SIGCONT if the signals last taken show that job control has stopped or continued the holder.</summary>
    public int? Follow()
    {
        var holder = (_pending & Stops) != 0 ? StatOf(_own[Parent]) : [];
        // Emulate Linux, which sends SIGHUP and SIGCONT to a stopped group that becomes orphaned.
        if (holder is not [] && IsOrphaned(holder))
            LeaveSession(_wasStopped ? [UnixProcess.Hangup, UnixProcess.Continue] : [UnixProcess.Continue]);
        else if (_wasStopped != (holder is not [] && holder[State] is "T"))
            return (_wasStopped = !_wasStopped) ? UnixProcess.Stop : UnixProcess.Continue;
        return null;
    }

    public void Dispose()
    {
        _member?.Dispose();
        _member = null;
    }

    private bool IsOrphaned(string[] process) =>
        process is [] || (process[Group] == _own[Group] ? IsOrphaned(StatOf(process[Parent])) : process[Session] != _own[Session]);

    private static string[] StatOf(string process) =>
        UnixProcess.ReadOrEmpty($"/proc/{process}/stat") is not "" and var stat ? stat.Split(')')[^1].Split(' ') : [];
}
