namespace Quorate.Cli.Jobs;

/// <summary>Job control as if the guard, which is the program's parent, had stayed in the holder's process group.</summary>
/// <remarks>
/// A terminal does not stop an <i>orphaned</i> group: one in which no process has its parent in another group of the same session. So the
/// guard stays in the terminal's session, for a program that starts a group, as timeout(1) does. But then the holder's group is never
/// orphaned. Where it would be, the guard undoes a stop, and leaves the session.
/// <para>
/// Linux does not tell whether a signal went to one process or to its group. So a companion that blocks signals stays in the holder's
/// group: what is pending there went to the whole group. Signals of job control stay pending until SIGCONT, others until they are taken.
/// </para>
/// </remarks>
internal sealed class JobControl : IDisposable
{
    public const ulong Stops = 0b111 << 19;   // the set of SIGTSTP, SIGTTIN and SIGTTOU
    private const int State = 1, Parent = 2, Group = 3, Session = 4, Terminal = 5, Foreground = 6, Flags = 7;

    /// <summary>A process discards a pending signal when it begins to ignore it.</summary>
    private const string Discard = "while read -r signals; do trap : $signals; trap '' $signals; done";

    private static readonly TimeSpan DiscardWaitMax = TimeSpan.FromMilliseconds(20);

    private readonly string[] _own = StatOf("self");
    private Companion? _member = Companion.Start("job-signals", Discard, []);
    private ulong _pending;
    private bool _wasStopped;

    /// <summary>The process group in the foreground of the terminal of this process; -1 without a terminal.</summary>
    public static int ForegroundGroup => JobLink.Number(StatOf("self")[Foreground]);

    /// <summary>Returns whether a process has not begun to end (PF_EXITING). Its children leave it before it is a zombie.</summary>
    public static bool IsLiving(int process) =>
        StatOf($"{process}") is [_, not "Z", ..] stat && (uint.Parse(stat[Flags], CultureInfo.InvariantCulture) & 4) == 0;

    /// <summary>Returns the signals that have gone to the holder's group since the last call, of those that are passed on.</summary>
    public int[] TakeSignals()
    {
        var known = _pending;
        ulong Read() => _pending = _member is null ? 0 : UnixProcess.SignalsOf($"{_member.Id}", "ShdPnd");
        int[] Of(ulong set) => set == 0 ? [] : Array.FindAll(SignalRelay.Passed, signal => (set & UnixProcess.SetOf(signal)) != 0);
        if (Of(Read()) is [_, ..] all)
            _member!.Send(string.Join(' ', all));
        var taken = Of(_pending & ~known);
        // Until the companion has discarded a signal, it cannot show the next one of that number.
        SpinWait.SpinUntil(() => taken is [] || (Read() & UnixProcess.SetOf(taken)) == 0, DiscardWaitMax);
        _pending &= known | Stops | UnixProcess.SetOf(taken);
        return taken;
    }

    /// <summary>Leaves the holder's group, which is 0 if it lies outside the PID namespace.</summary>
    public void LeaveGroup()
    {
        if (_member is null || _own[Terminal] is "0" || _own[Group] is "0" || UnixProcess.EnterGroup(0, 0) != 0)
            UnixProcess.EnterNewSession();
    }

    /// <summary>Leaves the session, and sends signals to the holder's group on the way. The leader of a group cannot leave.</summary>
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
        // Linux hangs up a group that becomes orphaned while it is stopped.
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
