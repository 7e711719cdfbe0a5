using Quorate.Cli;
using Quorate.Cli.Chaos;
using Quorate.Cli.Jobs;

// Run socket callbacks on the polling threads, which halves the cost of a wake-up. A few such threads are enough, because each wake-up
// handles many requests. .NET reads both variables once, when the first socket is created.
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", Math.Max(1, Environment.ProcessorCount / 4).ToString(CultureInfo.InvariantCulture));
// .NET cannot verify certificates for a user without a home directory. Container runtimes also default HOME to /.
if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or "/")
    SetIfUnset("HOME", "/");
// .NET reads the home directory on each TLS handshake. It may be on a hung network volume, and the server needs nothing from it.
if (args is ["serve" or "import", ..] && OperatingSystem.IsLinux())
    Environment.SetEnvironmentVariable("HOME", "/");
// Idle thread pool threads spin before they sleep. Under a CPU limit, that wastes quota needed to serve clients.
if (args is ["serve" or "import", ..])
    AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

Terminal.ReserveStreams();
// A job waits for its guard process to start, so skip building the other commands.
if (args is [JobGuard.Name, ..])
    return await CommandLines.Run(JobGuard.Command().Parse(args, CommandLines.Literal));
if (args is [InstanceGuard.Name, _, ..])
    return InstanceGuard.Run(args[1..]);
// The first use of Console changes the terminal mode, which a job must leave to its program: see JobOptions.Print.
if (args is not ["lock" or "elect" or "register", ..])
{
    Terminal.EscapeOutput();
    if (!OperatingSystem.IsWindows())   // a umask must not lock the server out of its own files
        _ = FileStatus.SetMask(FileStatus.SetMask(0) & 0b111_111);
}
else
    Job.ReserveThreads();
if (args is [Hook.Name, ..])
    return await CommandLines.Run(Hook.Command().Parse(args, CommandLines.Literal));
var root = Verbs.Root();
var parsed = root.Parse(args, CommandLines.Literal);
// The library prints all completions as one text with line breaks. They are printable: see ZnodeCompletion.
using var lines = parsed.GetResult(root.Directives.Single()) is null ? null : Terminal.Unescaped();
var code = await CommandLines.Run(parsed, args);
// The shell changes the mode of its terminal, and .NET restores that only at an ordinary exit.
if (args is not ["shell", ..] || Console.IsInputRedirected)
    InterruptSignal.DieIfStopped(code);
return code;

static void SetIfUnset(string name, string value)
{
    if (Environment.GetEnvironmentVariable(name) is null or "")
        Environment.SetEnvironmentVariable(name, value);
}
