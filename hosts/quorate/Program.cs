using Quorate.Cli;
using Quorate.Cli.Chaos;
using Quorate.Cli.Jobs;

// Socket callbacks then run on the threads that poll the sockets, which halves the cost of a wake-up. A few such threads with many requests
// per wake-up are enough. .NET reads both variables once, at the first socket.
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
SetIfUnset("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", Math.Max(1, Environment.ProcessorCount / 4).ToString(CultureInfo.InvariantCulture));
// .NET verifies no certificate for a user without a home folder. Container runtimes give such a user this one, too.
if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or "/")
    SetIfUnset("HOME", "/");
// .NET looks into the home folder at each handshake. That can be a network volume that hangs, and the server needs nothing there.
if (args is ["serve" or "import", ..] && OperatingSystem.IsLinux())
    Environment.SetEnvironmentVariable("HOME", "/");
// An idle thread of the pool spins before it sleeps. Under a CPU limit, the clients lack that time.
if (args is ["serve" or "import", ..])
    AppContext.SetData("System.Threading.ThreadPool.UnfairSemaphoreSpinLimit", "0");

Terminal.ReserveStreams();
// Each job waits for its guard, which needs none of the other commands.
if (args is [JobGuard.Name, ..])
    return await CommandLines.Run(JobGuard.Command().Parse(args, CommandLines.Literal));
if (args is [InstanceGuard.Name, _, ..])
    return InstanceGuard.Run(args[1..]);
// The first use of the console changes the mode of the terminal, which belongs to the program of a job: see JobOptions.Print.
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
