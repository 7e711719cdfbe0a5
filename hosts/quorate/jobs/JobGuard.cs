using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.IO.Pipes;
using System.Runtime.InteropServices;
using Quorate.Hosts;

namespace Quorate.Cli.Jobs;

/// <summary>
/// quorate guard: runs a program for <see cref="Job"/>, and stops it in time even if the process that holds the lease is stopped, killed or
/// too slow.
/// </summary>
/// <remarks>
/// The guard leads a process group of its own, to which the program and everything that it starts belong. It learns the deadlines through a
/// pipe. When the other end is closed, the holder of the lease has ended, and the program has to end, too.
/// </remarks>
internal static class JobGuard
{
    public const string Name = "guard";

    /// <summary>The exit code for a program that cannot be started, as in shells.</summary>
    private const int NotFound = 127;

    private const long NanosecondsPerMillisecond = 1_000_000;

    /// <summary>How long the program may take to end after the holder of the lease has.</summary>
    private const long GraceWithoutHolder = 10_000 * NanosecondsPerMillisecond;

    public static Command Command()
    {
        var pipe = new Argument<string>("PIPE");
        var killPipe = new Argument<int>("KILL_PIPE");
        var program = new Argument<string[]>("COMMAND") { Arity = ArgumentArity.OneOrMore };
        var command = new Command(Name, "Runs a program for quorate lock, elect and register.") { pipe, killPipe, program };
        command.Hidden = true;
        command.SetAction(parsed => Run(parsed.GetRequiredValue(pipe), parsed.GetValue(killPipe), parsed.GetRequiredValue(program)));
        return command;
    }

    private static int Run(string pipe, int killPipe, string[] arguments)
    {
        UnixProcess.EnterNewGroup();
        using var writingEnd = GroupKillPipe.Arm(killPipe);
        // The signals that end the program reach the guard as well, since both belong to the group.
        using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, static context => context.Cancel = true);
        using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, static context => context.Cancel = true);
        using var reader = new StreamReader(new AnonymousPipeClientStream(PipeDirection.In, pipe));
        var deadlines = new Latest(JobDeadlines.Parse(reader.ReadLine() ?? throw new EndOfStreamException()));
        new Thread(() => Read(reader, deadlines)) { IsBackground = true }.Start();
        using var program = Start(arguments);
        if (program is null)
            return NotFound;
        var isTerminated = false;
        while (!program.WaitForExit(deadlines.MillisecondsLeft(isTerminated)))
        {
            var now = BootClock.Read();
            if (now >= deadlines.Value.KillAt)
                UnixProcess.SignalGroup(Environment.ProcessId, UnixProcess.Kill);   // ends the guard as well
            else if (now >= deadlines.Value.TerminateAt && !isTerminated)
                isTerminated = UnixProcess.SignalGroup(Environment.ProcessId, UnixProcess.Terminate);
        }
        return program.ExitCode;
    }

    private static Process? Start(string[] arguments)
    {
        try
        {
            return OwnProgram.Start(new(arguments[0], arguments[1..]));
        }
        catch (Win32Exception e)
        {
            Console.Error.WriteLine($"quorate: cannot run {arguments[0]}: {e.Message}");
            return null;
        }
    }

    private static void Read(StreamReader reader, Latest deadlines)
    {
        while (reader.ReadLine() is { } line)
            deadlines.Value = JobDeadlines.Parse(line);
        var now = BootClock.Read();
        deadlines.Value = deadlines.Value.And(new(now, now + GraceWithoutHolder));
    }

    /// <summary>The newest deadlines, shared by the thread that receives them and the one that keeps them.</summary>
    private sealed class Latest(JobDeadlines first)
    {
        /// <summary>The longest wait. The deadlines may come closer in the meantime.</summary>
        private const int MillisecondsMax = 50;

        private readonly Lock _gate = new();
        private JobDeadlines _value = first;

        public JobDeadlines Value
        {
            get
            {
                lock (_gate)
                    return _value;
            }
            set
            {
                lock (_gate)
                    _value = value;
            }
        }

        public int MillisecondsLeft(bool isTerminated)
        {
            var next = isTerminated ? Value.KillAt : Value.TerminateAt;
            return (int)Math.Clamp((next - BootClock.Read()) / NanosecondsPerMillisecond + 1, 0, MillisecondsMax);
        }
    }
}
