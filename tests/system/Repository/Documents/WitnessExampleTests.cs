using System.Diagnostics;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.Repository.Documents;

/// <summary>
/// Tests the examples in the witness guide. Each example is killed while it holds a lock, and the witness must close its session to release
/// the lock. The witness runs with the arguments from the systemd unit or the Kubernetes sidecar manifest.
/// </summary>
[Slow]
public sealed class WitnessExampleTests(QuorateFixture quorate, ZooKeeperFixture zooKeeper)
    : IClassFixture<QuorateFixture>, IClassFixture<ZooKeeperFixture>
{
    private const string Folder = "/run/quorate-sessions", Queue = "/jobs/invoices";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory(Timeout = 300_000)]
    [InlineData("csharp", false)]
    [InlineData("java", false)]
    [InlineData("python", false)]
    [InlineData("python", true)]
    public async Task The_witness_closes_the_session_of_a_killed_lock_holder(string language, bool isZooKeeper)
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(OperatingSystem.IsLinux(), "a witness needs Linux");
        var server = await ((IServerFixture)(isZooKeeper ? zooKeeper : quorate)).Server();
        await CreateQueue(server.Endpoint);
        using var folder = new TempFolder();
        using var witness = new CommandProcess(
            [.. (language == "csharp" ? SidecarArguments() : UnitArguments()).Select(word => word == Folder ? folder.Path : word)]);
        var program = string.Concat(MarkdownFile.Of("hosts/docs/operating/witness.md").Blocks(language))
            .Replace("127.0.0.1:2181", server.Endpoint, StringComparison.Ordinal).Replace(Folder, folder.Path, StringComparison.Ordinal);
        if (language == "csharp")
            await SnippetProcess.Run(program + """Console.WriteLine("Application started"); await Task.Delay(-1);""", server.Port, cancel);
        else
            await KillHolder(language == "java" ? Java(program, folder) : Python(program), folder);
        while (!witness.Output.Contains("has exited.", StringComparison.Ordinal))
            await Task.Delay(20, cancel);
        Assert.Contains("was closed.", witness.Output, StringComparison.Ordinal);
        await using var next = await QuorateSession.ConnectAsync(server.Endpoint, cancel);
        await using var lease = await next.Lock(Queue).TryAcquireAsync(cancellationToken: cancel);
        Assert.NotNull(lease);
        witness.Signal(Signals.Terminate);
        Assert.Equal(0, await witness.Exit(cancel));
    }

    /// <summary>
    /// Under QEMU, /proc/self/stat in a forked process reports the parent's start time. The witness would take that mismatch for a reused
    /// pid, and conclude that the live client had exited.
    /// </summary>
    [Fact]
    public void No_witness_example_reads_proc_self_stat() => Assert.DoesNotContain(
        File.ReadAllText(Path.Combine(DotnetCommand.Root, "hosts/docs/operating/witness.md")).Split("```"),
        static block => !block.StartsWith('\n') && block.Contains("/proc/self/stat", StringComparison.Ordinal));

    /// <summary>
    /// Creates the lock path as persistent znodes. Otherwise an earlier example leaves container znodes, and kazoo fails if the server
    /// deletes one while kazoo is creating the path.
    /// </summary>
    private static async Task CreateQueue(string endpoint)
    {
        await using var client = await QuorateSession.ConnectAsync(endpoint, Cancel);
        foreach (var path in (string[])["/jobs", Queue])
            if (await client.ExistsAsync(path, Cancel) is null)
                await client.CreateAsync(path, Array.Empty<byte>(), ZnodeKind.Persistent, cancellationToken: Cancel);
    }

    private static async Task KillHolder(ProcessStartInfo command, TempFolder folder)
    {
        (command.RedirectStandardInput, command.RedirectStandardOutput) = (true, true);
        using var holder = Process.Start(command)!;
        try
        {
            Assert.Equal("I hold the lock.", await holder.StandardOutput.ReadLineAsync(Cancel));
            // Wait for the session file, which the Java example writes from a Curator listener on another thread.
            while (Directory.GetFiles(folder.Path, "*.session").Length == 0)
                await Task.Delay(20, Cancel);
            // The session file must contain the holder's real start time. Otherwise the witness would assume that the pid was reused and
            // that the holder had exited.
            var file = SessionFile.Parse(await File.ReadAllTextAsync(Directory.GetFiles(folder.Path, "*.session").Single(), Cancel));
            if (OperatingSystem.IsLinux())
                Assert.Equal(new(Linux.Self().Scope, holder.Id, Linux.StartTimeOf(holder.Id)!.Value), file.Owner);
        }
        finally
        {
            holder.Kill();
        }
    }

    /// <summary>
    /// Returns the command that runs the Python example under a process name that is invalid UTF-8. The examples must tolerate such names
    /// in /proc, because Linux truncates a name to 15 bytes, even in the middle of a character.
    /// </summary>
    private static ProcessStartInfo Python(string program)
    {
        Tools.NeedKazoo();
        return new(Tools.PythonWithKazoo!, ["-u", "-c", @"open('/proc/self/comm', 'wb', 0).write(b'a) b\n\xe5'); " + program]);
    }

    private static ProcessStartInfo Java(string program, TempFolder folder)
    {
        const string rename = """Files.write(Path.of("/proc/self/comm"), new byte[] { 'a', ')', ' ', 'b', 10, -27 }); """;
        var source = folder.Write("Holder.java", program.Replace("client.start();", rename + "client.start();", StringComparison.Ordinal));
        return Tools.StartOfCurator(source);
    }

    private static string[] UnitArguments() =>
        File.ReadLines(Path.Combine(DotnetCommand.Root, "hosts/deploy/debian/quorate-witness.service"))
            .Single(static line => line.StartsWith("ExecStart=", StringComparison.Ordinal)).Split(' ')[1..];

    private static string[] SidecarArguments()
    {
        var deployment = Assert.Single(Manifest.Read("witness-sidecar.yaml"));
        Assert.Equal("true", deployment.Text("spec", "template", "spec", "shareProcessNamespace"));
        var sidecar = Assert.Single(deployment.Nodes("spec", "template", "spec", "initContainers"));
        return [.. sidecar.Nodes("args").Select(static word => word.Text())];
    }
}
