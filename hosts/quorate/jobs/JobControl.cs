namespace Quorate.Cli.Jobs;

/// <summary>
/// Keeps shell job control, such as Ctrl-Z and fg, working for the program even though its parent (the guard process) has left the process
/// group of the quorate process that owns the session (the holder).
/// </summary>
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

    /// <summary>
    /// The helper shell's script. Each input line lists signals to clear from the shell's pending set, which the script does by ignoring
    /// them.
    /// </summary>
    private const string Discard = "while read -r signals; do trap : $signals; trap '' $signals; done";

    private static readonly TimeSpan DiscardWaitMax = TimeSpan.FromMilliseconds(20);

    private readonly string[] _own = StatOf("self");
    private Companion? _member = Companion.Start("job-signals", Discard, []);
    private ulong _pending;
    private bool _wasStopped;

    /// <summary>The foreground process group of this process's controlling terminal; -1 if it has no terminal.</summary>
    public static int ForegroundGroup => JobLink.Number(StatOf("self")[Foreground]);

    /// <summary>
    /// Returns whether the given process exists and is neither a zombie nor exiting. PF_EXITING must be checked too, because Linux
    /// reparents a process's children before it becomes a zombie.
    /// </summary>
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
        // Wait for the helper shell to clear these signals. Linux merges a signal with an identical pending one, so until then a second
        // delivery would go unnoticed.
        SpinWait.SpinUntil(() => taken is [] || (Read() & UnixProcess.SetOf(taken)) == 0, DiscardWaitMax);
        _pending &= known | Stops | UnixProcess.SetOf(taken);
        return taken;
    }

    /// <summary>
    /// Moves this guard process into its own process group. Starts a new session instead if job control cannot be emulated: there is no
    /// helper shell or terminal, or the current group is outside the PID namespace (shown as 0 in /proc).
    /// </summary>
    public void LeaveGroup()
    {
        if (_member is null || _own[Terminal] is "0" || _own[Group] is "0" || UnixProcess.EnterGroup(0, 0) != 0)
            UnixProcess.EnterNewSession();
    }

    /// <summary>
    /// Moves this guard process into a new session. It first rejoins its original process group, because setsid fails for a group leader,
    /// and sends the given signals to that group.
    /// </summary>
    public void LeaveSession(params int[] signals)
    {
        if (UnixProcess.EnterGroup(0, JobLink.Number(_own[Group])) == 0)
            Array.ForEach(signals, static signal => UnixProcess.Signal(0, signal));
        UnixProcess.EnterNewSession();
    }

    /// <summary>
    /// Returns SIGSTOP if job control has suspended the parent quorate process since the last call, SIGCONT if it has resumed it, and
    /// otherwise null. Call <c>TakeSignals</c> first.
    /// </summary>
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
