using Microsoft.Win32.SafeHandles;

namespace Quorate.Cli.Jobs;

/// <summary>The system calls for starting, signalling and reaping processes that .NET lacks. Constants have their Linux values.</summary>
/// <remarks>
/// <c>Process.Start</c> is unsuitable: it searches directories outside the PATH, and changes the child's environment and signal handling.
/// Arguments and environment variables need not be UTF-8, so this class uses <i>raw</i> strings, with one character for each byte.
/// </remarks>
internal static unsafe partial class UnixProcess
{
    public const int Hangup = 1, Kill = 9, Terminate = 15, Child = 17, Continue = 18, Stop = 19;
    public const int NoSuchFile = 2;

    private const int NoSuchProcess = 3, NotExecutable = 8, NoAccess = 13, NotAFolder = 20;

    /// <summary>
    /// The signals that were ignored when this process was launched, and that its children must ignore too. SIGCHLD is excluded, because
    /// ignoring it discards the exit codes of child processes.
    /// </summary>
    private static readonly ulong Ignored = (Recorded("_QUORATE_CALLER_IGNORES") ?? 0) & ~SetOf(Child);

    /// <summary>The initial environment of this process as raw strings, without later changes.</summary>
    public static string[] Variables => ReadRaw("/proc/self/environ");

    /// <summary>The signals that were blocked when this process was launched.</summary>
    public static ulong CallerBlocks => Recorded("_QUORATE_CALLER_BLOCKS") ?? SignalsOf("thread-self", "SigBlk");

    /// <summary>Converts text to a raw string, with one character for each UTF-8 byte.</summary>
    public static string Raw(string text) => Encoding.Latin1.GetString(Encoding.UTF8.GetBytes(text));

    /// <summary>
    /// Converts <paramref name="words"/> to raw strings. If they are the last arguments of this process, their original bytes are read from
    /// /proc. Other words, such as those typed into quorate shell, are encoded as UTF-8.
    /// </summary>
    public static string[] RawArguments(string[] words) => Environment.GetCommandLineArgs().AsSpan().EndsWith(words)
        ? ReadRaw("/proc/self/cmdline")[^words.Length..]
        : Array.ConvertAll(words, Raw);

    /// <summary>Returns the given signals as a bit mask, in which bit 0 is signal 1.</summary>
    public static ulong SetOf(params int[] signals) => signals.Aggregate(0UL, static (set, signal) => set | 1UL << (signal - 1));

    /// <summary>Returns a set of signals from /proc/PROCESS/status, such as SigBlk; the empty set if the process has ended.</summary>
    public static ulong SignalsOf(string process, string field) =>
        ReadOrEmpty($"/proc/{process}/status").Split($"\n{field}:\t") is [_, var rest]
            ? ulong.Parse(rest.AsSpan(0, rest.IndexOf('\n')), NumberStyles.HexNumber, CultureInfo.InvariantCulture)
            : 0;

    /// <summary>Reads a file of /proc or /sys; empty if it is gone or hidden.</summary>
    public static string ReadOrEmpty(string path) => DiskErrors.ReadOr("", () => Encoding.Latin1.GetString(File.ReadAllBytes(path)));

    /// <summary>Starts a program as execvp(3) does: from the PATH, and as a script of /bin/sh if it has no known format.</summary>
    /// <param name="command">The program and its arguments, as raw strings.</param>
    /// <param name="variables">The program's whole environment, as raw strings.</param>
    /// <param name="blocked">The program's initial signal mask.</param>
    /// <param name="inherited">Descriptors of this process, and their numbers in the program.</param>
    /// <param name="isApart">Whether to start it in a new session (setsid).</param>
    /// <param name="reset">The signals to reset to their default action, even if this process inherited them as ignored.</param>
    /// <returns>The process id.</returns>
    /// <exception cref="Win32Exception">The program cannot be started.</exception>
    public static int Start(
        string[] command, string[] variables, ulong blocked, (int Own, int Number)[] inherited, bool isApart = false, ulong reset = 0)
    {
        var path = Array.Find(Variables, static entry => entry.StartsWith("PATH=", StringComparison.Ordinal))?[5..] ?? "/bin:/usr/bin";
        var files = command[0] is "" || command[0].Contains('/')
            ? [command[0]]
            : path.Split(':').Select(folder => folder is "" ? command[0] : $"{folder}/{command[0]}").ToArray();
        var failure = NoSuchFile;
        foreach (var file in files)
        {
            var error = Spawn(out var process, file, command, variables, blocked, inherited, isApart, reset);
            if (error == NotExecutable)
                error = Spawn(out process, "/bin/sh", ["/bin/sh", file, .. command[1..]], variables, blocked, inherited, isApart, reset);
            if (error == 0)
                return process;
            if (error is not (NoSuchFile or NotAFolder or NoAccess) || files.Length == 1)
                throw new Win32Exception(error);
            failure = error == NoAccess ? error : failure;
        }
        throw new Win32Exception(failure);
    }

    /// <summary>Returns two connected sockets, which children do not inherit.</summary>
    public static (SafeFileHandle Own, SafeFileHandle Other) SocketPair()
    {
        const int unix = 1, stream = 1, closeOnExec = 0x80000;
        var ends = stackalloc int[2];
        return CreatePair(unix, stream | closeOnExec, 0, ends) == 0
            ? (new(ends[0], ownsHandle: true), new(ends[1], ownsHandle: true))
            : throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    /// <summary>Takes an inherited descriptor, and keeps children from inheriting it in turn (F_SETFD, FD_CLOEXEC).</summary>
    public static SafeFileHandle Inherit(int descriptor) =>
        Control(descriptor, 2, 1) == 0 ? new(descriptor, ownsHandle: true) : throw new Win32Exception(Marshal.GetLastPInvokeError());

    /// <summary>
    /// Writes to the inherited standard error. Drops the text on failure, or if it is not writable within <paramref name="wait"/>.
    /// </summary>
    /// <remarks>If the caller closed stderr, this process may have reused descriptor 2, as for a socket. FD_CLOEXEC reveals that.</remarks>
    public static void WriteError(byte[] text, TimeSpan wait)
    {
        if (Control(2, 1, 0) != 0)
            return;
        Span<int> polled = [2, 4];   // a pollfd with POLLOUT
        int ready;
        while ((ready = Poll(polled, 1, (int)wait.TotalMilliseconds)) < 0)
            Thread.Yield();   // interrupted by a signal (EINTR)
        if (ready > 0)
            _ = Write(2, text, text.Length);
    }

    /// <summary>Writes to a socket, unless that would wait or fail (MSG_DONTWAIT, MSG_NOSIGNAL).</summary>
    public static void TrySend(SafeFileHandle socket, byte[] bytes) => _ = Send(socket, bytes, bytes.Length, 0x40 | 0x4000);

    /// <summary>Makes this process the parent of all orphans among its descendants (PR_SET_CHILD_SUBREAPER).</summary>
    public static void BecomeSubreaper()
    {
        if (ControlProcess(36, 1, 0, 0, 0) != 0)
            throw new Win32Exception(Marshal.GetLastPInvokeError());
    }

    /// <summary>
    /// Regains access to /proc/self, which root owns if the real and effective user ids differ or the binary has capabilities.
    /// </summary>
    /// <remarks>This is PR_SET_DUMPABLE. Linux still denies ptrace to a less privileged process.</remarks>
    public static void OwnProcFiles() => _ = ControlProcess(4, 1, 0, 0, 0);

    /// <summary>Makes this process's group the terminal's foreground group, if the current foreground group no longer exists.</summary>
    public static void InheritTerminal(int foreground)
    {
        const int block = 0, restore = 2, closeOnExec = 0x80000;
        if (foreground <= 1 || Signal(-foreground, 0) || Marshal.GetLastPInvokeError() != NoSuchProcess)
            return;
        using var terminal = new SafeFileHandle(Open("/dev/tty\0"u8, closeOnExec), ownsHandle: true);
        var former = Padded(0);
        // Block SIGTTOU, which would suspend a background process group that calls tcsetpgrp.
        SetThreadMask(block, Padded(JobControl.Stops), former);
        SetForeground((int)terminal.DangerousGetHandle(), GroupOf(0));
        SetThreadMask(restore, former, null);
    }

    /// <summary>Gives the calling thread the highest priority (nice -20), if this process has permission.</summary>
    public static void RaisePriority() => _ = SetPriority(0, 0, -20);

    /// <summary>Reaps a child process. Returns its id, 0 if it is still running, or -1 if there is no such child.</summary>
    /// <param name="process">The child's process id, or -1 for any child.</param>
    /// <param name="wait">Whether to block until the child exits.</param>
    /// <param name="code">Its exit code, or 128 plus the number of the signal that killed it.</param>
    public static int Reap(int process, bool wait, out int code)
    {
        var child = WaitFor(process, out var status, wait ? 0 : 1);
        code = (status & 0x7f) == 0 ? status >> 8 & 0xff : InterruptSignal.Signalled + (status & 0x7f);
        return child;
    }

    /// <summary>Waits for one of the given signals, and returns its number. The signals must be blocked in all threads.</summary>
    public static int Await(ulong signals) => AwaitSignal(Padded(signals), out var signal) == 0 ? signal : Child;

    /// <summary>Terminates this process through a signal's default action. Returns if this is PID 1, which ignores such signals.</summary>
    public static void DieOf(int signal)
    {
        SetAction(signal, Padded(0), null);
        Signal(Environment.ProcessId, signal);
    }

    /// <summary>
    /// Sends a signal to the given process, if it exists and permissions allow. Process id 0 means this process's whole group.
    /// </summary>
    /// <returns>Whether the signal was sent.</returns>
    public static bool Signal(int process, int signal) => SendSignal(process, signal) == 0;

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    private static partial int SendSignal(int process, int signal);

    /// <summary>Returns the process group of a process; 0 is this process.</summary>
    [LibraryImport("libc", EntryPoint = "getpgid")]
    public static partial int GroupOf(int process);

    /// <summary>
    /// Moves the given process into a process group of the same session, or into a new group if <paramref name="group"/> is 0. Returns 0 on
    /// success.
    /// </summary>
    [LibraryImport("libc", EntryPoint = "setpgid")]
    public static partial int EnterGroup(int process, int group);

    /// <summary>
    /// Starts a new session, which detaches this process from its process group and terminal. Has no effect on a process group leader.
    /// </summary>
    [LibraryImport("libc", EntryPoint = "setsid")]
    public static partial void EnterNewSession();

    /// <summary>
    /// Returns the signal mask that caller_signals.c saved in the given environment variable at startup; null if the build does not include
    /// that file.
    /// </summary>
    private static ulong? Recorded(string variable) =>
        ulong.TryParse(Environment.GetEnvironmentVariable(variable), out var set) ? set : null;

    /// <summary>
    /// Returns a zero-padded buffer that starts with <paramref name="first"/>. It serves as a sigset_t if that value is a signal mask, or
    /// as a struct sigaction if it is a handler.
    /// </summary>
    private static ulong[] Padded(ulong first) => [first, .. new ulong[18]];

    private static string[] ReadRaw(string path) => Encoding.Latin1.GetString(File.ReadAllBytes(path)).Split('\0')[..^1];

    private static int Spawn(
        out int process, string file, string[] command, string[] variables, ulong blocked, (int, int)[] inherited, bool isApart,
        ulong reset)
    {
        const int opaqueWords = 64, setDefaultsAndMask = 0x04 | 0x08, setSession = 0x80, ignore = 1;
        var attributes = stackalloc long[opaqueWords];
        var actions = stackalloc long[opaqueWords];
        InitAttributes(attributes);
        SetFlags(attributes, (short)(setDefaultsAndMask | (isApart ? setSession : 0)));
        // Restore default actions in the child. It would otherwise ignore SIGPIPE (13) because of .NET, and signals 32 and 33 because of
        // posix_spawn.
        SetDefaults(attributes, Padded(SetOf(13, Child, 32, 33) & ~Ignored | reset));
        SetMask(attributes, Padded(blocked));
        InitActions(actions);
        foreach (var (own, number) in inherited)
            AddDuplicate(actions, own, number);
        string[] all = [file, .. command, .. variables];
        fixed (byte* text = Encoding.Latin1.GetBytes(string.Join('\0', all) + '\0'))
        {
            var starts = new nint[all.Length];
            var next = (nint)text;
            for (var i = 0; i < all.Length; next += all[i++].Length + 1)
                starts[i] = next;
            // posix_spawn cannot set a signal to ignored, so ignore it here briefly for the child to inherit, then restore .NET's handler.
            var former = Enumerable.Range(1, 64).Where(static signal => (Ignored & SetOf(signal)) != 0)
                .Select(static signal => (Signal: signal, Action: Padded(0))).ToList();
            former.ForEach(static each => SetAction(each.Signal, Padded(ignore), each.Action));
            var error = Spawn(
                out process, text, actions, attributes, [.. starts[1..^variables.Length], 0], [.. starts[^variables.Length..], 0]);
            former.ForEach(static each => SetAction(each.Signal, each.Action, null));
            DestroyActions(actions);
            return error;
        }
    }

    [LibraryImport("libc", EntryPoint = "posix_spawn")]
    private static partial int Spawn(out int process, byte* file, void* actions, void* attributes, nint[] arguments, nint[] variables);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    private static partial void InitAttributes(void* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    private static partial void SetFlags(void* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    private static partial void SetDefaults(void* attributes, ulong[] signals);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    private static partial void SetMask(void* attributes, ulong[] signals);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    private static partial void InitActions(void* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    private static partial void AddDuplicate(void* actions, int descriptor, int number);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    private static partial void DestroyActions(void* actions);

    [LibraryImport("libc", EntryPoint = "socketpair", SetLastError = true)]
    private static partial int CreatePair(int domain, int type, int protocol, int* ends);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    internal static partial int Control(int descriptor, int command, nint value);

    [LibraryImport("libc", EntryPoint = "write")]
    private static partial nint Write(int descriptor, byte[] bytes, nint count);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(Span<int> descriptorAndEvents, nuint count, int timeout);

    [LibraryImport("libc", EntryPoint = "send")]
    private static partial nint Send(SafeFileHandle socket, byte[] bytes, nint count, int flags);

    [LibraryImport("libc", EntryPoint = "prctl", SetLastError = true)]
    private static partial int ControlProcess(int option, nint second, nint third, nint fourth, nint fifth);

    [LibraryImport("libc", EntryPoint = "setpriority")]
    private static partial int SetPriority(int kind, int id, int nice);

    [LibraryImport("libc", EntryPoint = "open")]
    private static partial int Open(ReadOnlySpan<byte> path, int flags);

    [LibraryImport("libc", EntryPoint = "sigprocmask")]
    private static partial void SetThreadMask(int how, ulong[] signals, [Out] ulong[]? former);

    [LibraryImport("libc", EntryPoint = "tcsetpgrp")]
    private static partial void SetForeground(int terminal, int group);

    [LibraryImport("libc", EntryPoint = "waitpid")]
    private static partial int WaitFor(int process, out int status, int options);

    [LibraryImport("libc", EntryPoint = "sigwait")]
    private static partial int AwaitSignal(ulong[] signals, out int signal);

    [LibraryImport("libc", EntryPoint = "sigaction")]
    private static partial void SetAction(int signal, ulong[] action, [Out] ulong[]? former);
}
