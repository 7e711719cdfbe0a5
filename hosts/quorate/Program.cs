using System.CommandLine.Help;
using Quorate.Cli;
using Quorate.Cli.Jobs;
using Quorate.Cli.NameServer;
using Quorate.Cli.Shell;

// Socket callbacks then run on the threads that poll the sockets, which halves the cost of a wake-up. A few such threads with many requests
// per wake-up are enough. .NET reads both variables once, at the first socket.
Set("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
Set("DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT", Math.Max(1, Environment.ProcessorCount / 4).ToString(CultureInfo.InvariantCulture));
// .NET verifies no certificate for a user without a home folder. Container runtimes give such a user this one, too.
if (Environment.GetFolderPath(Environment.SpecialFolder.UserProfile, Environment.SpecialFolderOption.DoNotVerify) is "" or "/")
    Set("HOME", "/");
// .NET looks into the home folder at each handshake. That can be a network volume that hangs, and the server needs nothing there.
if (args is ["serve" or "import", ..] && OperatingSystem.IsLinux())
    Environment.SetEnvironmentVariable("HOME", "/");

Terminal.ReserveStreams();
// Each job waits for its guard, which needs none of the other commands.
if (args is [JobGuard.Name, ..])
    return await CommandLines.Run(JobGuard.Command().Parse(args, CommandLines.Literal));
// The first use of the console changes the mode of the terminal, which belongs to the program of a job: see JobOptions.Print.
if (args is not ["lock" or "elect" or "register", ..])
{
    Terminal.EscapeOutput();
    if (!OperatingSystem.IsWindows())   // a umask must not lock the server out of its own files
        _ = FileStatus.SetMask(FileStatus.SetMask(0) & 0b111_111);
}
else
    Job.ReserveThreads();
RootCommand root = null!;
root = new("Quorate: coordination for distributed applications. Speaks ZooKeeper's protocol.")
{
    Serve.Command(),
    Ensemble.Command(),
    Status.Command(),
    Members.Command(),
    Leader.Command(),
    Upgrade.Command(),
    Top.Command(),
    WitnessCommand.Command(),
    Import.Command(),
    Export.Command(),
    Inspect.Command(),
    History.Command(),
    LogLevelCommand.Command(),
    Snapshot.Command(),
    Restore.Command(),
    Simulate.Command(),
    Redact.Command(),
    Play.Command(),
    List.Command(),
    Get.Command(),
    Quorate.Cli.Data.Set.Command(),
    Create.Command(),
    Delete.Command(),
    Watch.Command(),
    Acl.Command(),
    Quota.Command(),
    ShellCommand.Command(() => root),
    Completion.Command(),
    JobCommands.Lock(),
    JobCommands.Elect(),
    Register.Command(),
    DnsCommand.Command(),
};
// These are paths of znodes here.
foreach (var alias in (string[])["/h", "/?"])
    root.Options.OfType<HelpOption>().Single().Aliases.Remove(alias);
var parsed = root.Parse(args, CommandLines.Literal);
// In the list of all commands, each has one line. The full description is in the command's own help.
if (parsed.CommandResult.Command == root)
    foreach (var verb in root.Subcommands)
        verb.Description = verb.Description!.ReplaceLineEndings("\n").Split("\n")[0].Split(". ")[0].TrimEnd('.') + ".";
// The library prints all completions as one text with line breaks. They are printable: see ZnodeCompletion.
using var lines = parsed.GetResult(root.Directives.Single()) is null ? null : Terminal.Unescaped();
return await CommandLines.Run(parsed);

static void Set(string name, string value)
{
    if (Environment.GetEnvironmentVariable(name) is null or "")
        Environment.SetEnvironmentVariable(name, value);
}
