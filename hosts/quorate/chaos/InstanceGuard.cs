using Microsoft.Win32.SafeHandles;
using Quorate.Cli.Jobs;

namespace Quorate.Cli.Chaos;

/// <summary>
/// A helper process that runs the program under test as its child. It kills all its descendants when the program exits or the control
/// socket closes, so that no process is leaked.
/// </summary>
/// <remarks>
/// The socket also closes when quorate chaos is killed. The guard has its own process group and name, so that Ctrl-C and <c>pkill -9
/// quorate</c> miss it. It does not call setsid, because Linux may give each session an equal share of CPU time.
/// </remarks>
internal sealed class InstanceGuard : IDisposable
{
    public const string Name = "chaos-guard";

    /// <summary>The exit code for a program that cannot be started, as in shells.</summary>
    private const int CannotRun = 127;

    private const int SocketNumber = 3;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly int _id;
    private readonly SafeFileHandle _socket;

    /// <summary>Starts a guard process, which in turn starts the program under test.</summary>
    /// <param name="program">The program and its arguments, as undecoded bytes (see <c>UnixProcess.Raw</c>).</param>
    /// <param name="variables">The program's complete environment, in the same encoding.</param>
    /// <param name="terminal">The terminal for the program's standard input, output and error.</param>
    public InstanceGuard(string[] program, string[] variables, SafeFileHandle terminal)
    {
        var own = OwnProgram.With(Name);
        string[] command = [.. own.ArgumentList.Prepend(own.FileName).Select(UnixProcess.Raw), .. program];
        var device = (int)terminal.DangerousGetHandle();
        (_socket, var other) = UnixProcess.SocketPair();
        using (other)
            _id = UnixProcess.Start(
                command, variables, SignalRelay.Blocked,
                [(device, 0), (device, 1), (device, 2), ((int)other.DangerousGetHandle(), SocketNumber)]);
    }

    /// <summary>The exit code of the program, once <see cref="Reap"/> has seen that all its processes have ended.</summary>
    public int? ExitCode { get; private set; }

    /// <summary>The entry point of the guard process. Returns the program's exit code.</summary>
    public static int Run(string[] program)
    {
        _ = UnixProcess.EnterGroup(0, 0);
        UnixProcess.OwnProcFiles();
        File.WriteAllText("/proc/self/comm", Name);
        var socket = new FileStream(UnixProcess.Inherit(SocketNumber), FileAccess.Read, bufferSize: 0);
        var released = Task.Factory.StartNew(socket.ReadByte, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        ProcessTree tree;
        try
        {
            var noCgroup = new Cgroup("", HidesLimit: false);
            tree = new(noCgroup, () => UnixProcess.Start(UnixProcess.RawArguments(program), UnixProcess.Variables, blocked: 0, []));
        }
        catch (Win32Exception e)
        {
            JobOptions.Print($"cannot run {program[0]}: {e.Message}");
            return CannotRun;
        }
        while (tree.ExitCode is null && Task.WaitAny([released], CheckInterval) < 0)
            tree.Reap();
        for (tree.Apply(JobAction.Kill); tree.Reap(); tree.Apply(JobAction.Kill))
            Thread.Sleep(CheckInterval / 10);
        return tree.ExitCode ?? 0;
    }

    public void Reap()
    {
        if (ExitCode is null && UnixProcess.Reap(_id, wait: false, out var code) != 0)
            ExitCode = code;
    }

    /// <summary>Returns whether any thread of the program is runnable or waiting for disk I/O.</summary>
    public bool IsBusy() => ExitCode is null && IsBusy(_id);

    /// <summary>Closes the control socket, which makes the guard process kill the program.</summary>
    public void Dispose() => _socket.Dispose();

    private static bool IsBusy(int process) =>
        DiskErrors.ReadOr<string[]>([], () => Directory.GetDirectories($"/proc/{process}/task")).Any(static thread =>
            UnixProcess.ReadOrEmpty($"{thread}/stat").Split(") ") is [_, .., ['R' or 'D', ..]]
            || UnixProcess.ReadOrEmpty($"{thread}/children").Split(' ')[..^1].Select(JobLink.Number).Any(IsBusy));
}
