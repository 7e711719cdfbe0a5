using Quorate.Cli;
using Quorate.Cli.Chaos;
using Quorate.Cli.Jobs;

// Run socket callbacks on the polling threads, which halves the cost of a wake-up. A few such threads are enough, because each wake-up
// handles many requests. .NET reads both variables once, when the first socket is created.
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", Math.Max(1, Environment.ProcessorCount / 4).ToString(CultureInfo.InvariantCulture));
// .NET cannot verify certificates for a user without a home directory, so default HOME to /, as container runtimes do.
if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or "/")
    SetIfUnset("HOME", "/");
// Point a server's HOME at /. .NET reads the home directory on each TLS handshake, so a home on a hung network volume would stall
// handshakes. The server needs nothing from that directory.
if (args is ["serve" or "import", ..] && OperatingSystem.IsLinux())
    Environment.SetEnvironmentVariable("HOME", "/");
// Disable the spinning of idle thread pool threads. Under a container CPU limit, it wastes quota that is needed to serve clients.
if (args is ["serve" or "import", ..])
    AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

Terminal.ReserveStreams();
// Fast path for the internal guard processes: a job blocks until its guard has started, so do not spend time building the full command
// tree.
if (args is [JobGuard.Name, ..])
    return await CommandLines.Run(JobGuard.Command().Parse(args, CommandLines.Literal));
if (args is [InstanceGuard.Name, _, ..])
    return InstanceGuard.Run(args[1..]);
// The first use of Console changes the terminal mode. Avoid it for lock, elect and register, whose child program owns the terminal. See
// JobOptions.Print.
if (args is not ["lock" or "elect" or "register", ..])
{
    Terminal.EscapeOutput();
    if (!OperatingSystem.IsWindows())   // Clear the umask's owner bits, so that the server can always access the files that it creates.
        _ = FileStatus.SetMask(FileStatus.SetMask(0) & 0b111_111);
}
else
    Job.ReserveThreads();
if (args is [Hook.Name, ..])
    return await CommandLines.Run(Hook.Command().Parse(args, CommandLines.Literal));
var root = Verbs.Root();
var parsed = root.Parse(args, CommandLines.Literal);
// Turn off escaping for shell completion requests, because System.CommandLine prints all candidates as one multi-line string. This is safe
// because ZnodeCompletion offers only printable names.
using var lines = parsed.GetResult(root.Directives.Single()) is null ? null : Terminal.Unescaped();
var code = await CommandLines.Run(parsed, args);
// Do not re-raise the signal in an interactive quorate shell. The shell changes the terminal mode, which .NET restores only on a normal
// exit.
if (args is not ["shell", ..] || Console.IsInputRedirected)
    InterruptSignal.DieIfStopped(code);
return code;

static void SetIfUnset(string name, string value)
{
    if (Environment.GetEnvironmentVariable(name) is null or "")
        Environment.SetEnvironmentVariable(name, value);
}
