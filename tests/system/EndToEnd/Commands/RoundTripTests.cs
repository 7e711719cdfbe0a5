using System.Security.Cryptography;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests migrating a running ZooKeeper cluster to Quorate (a takeover), and then rolling back to ZooKeeper.</summary>
[Slow]
public class RoundTripTests
{
    private const int Ephemeral = 1;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Sessions_and_writes_survive_a_takeover_and_a_rollback()
    {
        Tools.NeedZooKeeper();
        await using var trio = Trio.OfZooKeeper();
        foreach (var member in trio.Members)
        {
            member.Configure("admin.enableServer", "false");
            member.Configure("preAllocSize", "1024");
            member.Configure("quorate.rollbackWindowEnd", "2200-01-01");
            member.Configure("jute.maxbuffer", "1500000");
            member.Variables["JAVA_TOOL_OPTIONS"] = "-Djute.maxbuffer=2000000";
            member.Variables["JDK_JAVA_OPTIONS"] = "@options";
            File.WriteAllText(Path.Combine(member.Folder, "options"), "# of the JVM\n-Dznode.container.checkIntervalMs=70000\n");
        }
        Renumber(trio, from: 1, to: 0);
        await trio.Start(Cancel);
        var rejected = await QuorateProcess.Run(Cancel, "import", "--dry-run", trio.Members[0].Config);
        Assert.Contains("renumber that member", rejected.Output, StringComparison.Ordinal);
        Renumber(trio, from: 0, to: 4);

        // Roles in the takeover: "first" is killed early, so its log falls behind; "second" has the most up-to-date log; and "third" keeps
        // running ZooKeeper.
        var first = await trio.Leader(Cancel);
        var (second, third) = (trio.Others(first)[0], trio.Others(first)[1]);
        using var old = new RawSession(second.Port, 120_000);
        List<string> written = [old.Create("/of-zookeeper", Ephemeral), old.Create("/a")];

        var (code, output, _) = await QuorateProcess.Run(Cancel, "import", "--dry-run", second.Config);
        Assert.Equal(1, code);
        Assert.Contains("jute.maxbuffer=2000000", output, StringComparison.Ordinal);
        Assert.Contains("checkIntervalMs=70000", output, StringComparison.Ordinal);
        using (var killed = new CommandProcess("import", "--follow", second.Config))
            await Prints(trio, killed, "Following");
        using var behind = new CommandProcess("import", "--follow", first.Config);
        using var newest = new CommandProcess("import", "--follow", second.Config);
        await Prints(trio, behind, "Following");
        await Prints(trio, newest, "Following");

        // Killing ZooKeeper must not make Quorate take over by itself. Even after --take-over, Quorate must not serve clients until it has
        // replaced ZooKeeper on a majority of the members.
        await first.Kill();
        await trio.Leader(Cancel, second, third);
        await trio.Serves(second, Cancel);
        written.Add(Resume(second, old, "/b"));
        Assert.Null(await first.Word("srvr", Cancel));
        await Run("import", "--take-over", first.Config);
        await Prints(trio, behind, "Took over");
        await Run("import", "--take-over", second.Config);
        written.Add(Resume(second, old, "/c"));
        Assert.Null(await first.Mode(Cancel));

        var files = Files(first, "version-2");
        await second.Kill();
        await trio.Serves(first, Cancel);
        await trio.Serves(second, Cancel);
        written.Add(Resume(first, old, "/d"));
        using var young = new RawSession(second.Port, 120_000);
        written.Add(young.Create("/of-quorate", Ephemeral));
        (_, output, _) = await QuorateProcess.Run(Cancel, "status", second.Config);
        Assert.Contains("passwords 2 sessions", output, StringComparison.Ordinal);
        await trio.Until(() => File.Exists(Path.Combine(first.Data, "version-2")), "ZooKeeper's files are retired", Cancel);
        Assert.Equal(files, Files(first, "version-2.imported"));
        await trio.Until(async () => await third.Mode(Cancel) is null, "the last ZooKeeper has no majority", Cancel);
        first.Launch();
        Assert.NotEqual(0, await first.Ended(Cancel));
        await third.Kill();

        var export = Path.Combine(first.Folder, "export");
        Assert.DoesNotContain("Warning", await Run("export", first.Data, "--to", export, "--stop-writes"), StringComparison.Ordinal);
        Assert.Contains("writes-stopped", (await QuorateProcess.Run(Cancel, "status", first.Config)).Output, StringComparison.Ordinal);
        foreach (var (member, server) in new[] { (first, behind), (second, newest) })
        {
            server.Signal(Signals.Terminate);
            Assert.Equal(0, await server.Exit(Cancel));
            var folder = Path.Combine(member.Data, "version-2");
            File.Delete(folder);
            var snapshot = Assert.Single(Directory.GetFiles(Path.Combine(export, "version-2")));
            File.Copy(snapshot, Path.Combine(Directory.CreateDirectory(folder).FullName, Path.GetFileName(snapshot)));
            member.Launch();
        }
        await trio.Serves(first, Cancel);
        await trio.Serves(second, Cancel);
        written.AddRange(Resume(first, old, "/e"), Resume(second, young, "/f"));
        using (var reader = new RawSession(second.Port, 120_000))
            Assert.All(written, path => Assert.Single(reader.Tree(path)));

        // Quorate's data lacks the writes that ZooKeeper accepted after the rollback, so Quorate must refuse to start on it.
        await first.Kill();
        Assert.Contains("ZooKeeper ran on", (await QuorateProcess.Run(Cancel, "serve", first.Config)).Errors, StringComparison.Ordinal);
    }

    /// <summary>
    /// Changes the first member's server id in its myid file and in every zoo.cfg. The migration guide prescribes this for a cluster with a
    /// <c>server.0</c>, which the import rejects.
    /// </summary>
    private static void Renumber(Trio trio, int from, int to)
    {
        foreach (var config in trio.Members.SelectMany(static member => Directory.GetFiles(member.Folder, "zoo.cfg*")))
            File.WriteAllText(config, File.ReadAllText(config).Replace($"server.{from}=", $"server.{to}=", StringComparison.Ordinal));
        File.WriteAllText(Path.Combine(trio.Members[0].Data, "myid"), $"{to}");
    }

    /// <summary>
    /// Reconnects the given session to the given member, asserts that the session is still valid, and creates a znode with it.
    /// </summary>
    private static string Resume(ServerProcess member, RawSession session, string path)
    {
        using var resumed = new RawSession(member.Port, 120_000, session.Id, session.Password);
        Assert.Equal(session.Id, resumed.Id);
        return resumed.Create(path);
    }

    private static async Task<string> Run(params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(Cancel, arguments);
        Assert.True(code == 0, output + errors);
        return output;
    }

    private static Task Prints(Trio trio, CommandProcess command, string text) =>
        trio.Until(() => command.Output.Contains(text, StringComparison.Ordinal), $"a follower prints \"{text}\"", Cancel);

    private static string[] Files(ServerProcess member, string folder) =>
    [
        .. Directory.GetFiles(Path.Combine(member.Data, folder)).Order(StringComparer.Ordinal)
            .Select(static file => $"{Path.GetFileName(file)} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file)))}"),
    ];
}
