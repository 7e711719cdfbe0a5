using Quorate.Kernel.Wire;
using Quorate.Tests.EndToEnd.Foreign;
using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests <c>quorate import</c> on data directories written by a real ZooKeeper, and on directories that it must reject.</summary>
[Slow]
public sealed class ImportTests
{

    [Fact(Timeout = 300_000)]
    public async Task ZooKeeper_sessions_and_data_survive_an_import()
    {
        RealServer.IsNeeded();
        using var theirs = new TempFolder();
        List<string> shown;
        SessionId owner;
        byte[] password;
        using (var server = new RealServer(theirs.Path, "-Dzookeeper.snapCount=20"))
        {
            using var session = server.Connect();
            session.Authenticate("bob:pw");
            foreach (var (path, mode) in ((string, int)[])[("/a", 0), ("/a/b", 0), ("/a/s-", 2), ("/a/s-", 2), ("/container", 4),
                ("/eph", 1)])
                session.Ask(OpCode.Create, writer => Create(writer, path, mode));
            for (var i = 0; i < 50; i++)
                session.Ask(OpCode.SetData, writer => { RawSession.Path(writer, "/a"); writer.Buffer("new"u8); writer.Int(-1); });
            shown = session.Tree();
            (owner, password) = (session.Id, session.Password);
        }

        await using var quorate = new QuorateProcess(new Dictionary<string, string>());
        var (code, output, errors) =
            await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", theirs.Path, "--to", quorate.Data);
        Assert.True(code == 0, errors);
        Assert.Contains("sessions   1, with 1 ephemeral", output, StringComparison.Ordinal);
        await quorate.Start(TestContext.Current.CancellationToken);
        using (var again = new RawSession(quorate.Port, 30_000, owner, password))
        {
            Assert.Equal(owner, again.Id);
            again.Authenticate("bob:pw");
            Assert.Equal(shown.Order(StringComparer.Ordinal), again.Tree().Order(StringComparer.Ordinal));
            again.Ask(OpCode.Create, writer => Create(writer, "/a/s-", 2));
            shown = again.Tree();
            Assert.Contains(shown, line => line.StartsWith("/a/s-0000000003 ", StringComparison.Ordinal));
        }

        await quorate.Kill();
        await quorate.Start(TestContext.Current.CancellationToken);
        using var after = new RawSession(quorate.Port, 30_000, owner, password);
        Assert.Equal(shown.Order(StringComparer.Ordinal), after.Tree().Order(StringComparer.Ordinal));
    }

    [Fact(Timeout = 300_000)]
    public async Task Import_without_a_target_converts_the_directory_in_place_and_keeps_the_ZooKeeper_files()
    {
        using var folder = Recorded(Vectors.Names);
        var (code, output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", folder.Path);
        Assert.True(code == 0, errors);
        Assert.Contains($"quorate serve --dataDir {folder.Path}", output, StringComparison.Ordinal);
        Assert.All(Vectors.Names, name => Assert.Equal(Vectors.Bytes(name), File.ReadAllBytes(folder["version-2/" + name])));
        Assert.True(File.Exists(folder["superblock"]));

        (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", folder.Path);
        Assert.Equal(1, code);
        Assert.Contains("already contains Quorate data", errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Import_reads_a_separate_dataLogDir_and_gzipped_snapshots()
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder["data/version-2"]);
        Directory.CreateDirectory(folder["log/version-2"]);
        using (var packed = new System.IO.Compression.GZipStream(
            File.Create(folder["data/version-2/snapshot.0.gz"]), System.IO.Compression.CompressionMode.Compress))
            packed.Write(Vectors.Bytes("snapshot.0"));
        File.WriteAllBytes(folder["log/version-2/log.1"], Vectors.Bytes("log.1"));
        var (code, output, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "import", folder["data"], "--dataLogDir", folder["log"], "--to", folder["new"]);
        Assert.True(code == 0, errors);
        Assert.Contains("snapshot.0.gz", output, StringComparison.Ordinal);
        Assert.Contains("last zxid  0x16", output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_refused_import_leaves_nothing_behind()
    {
        using var folder = Recorded("log.1");
        await Refused("--trust-empty", folder.Path, "--to", folder["new"]);
        Assert.False(File.Exists(folder["new/superblock"]));
        Assert.Equal(0, (await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", folder.Path, "--to", folder["new"],
            "--trust-empty")).Code);

        await Refused("Specify the directory that", folder["version-2"]);
        await Refused("has no version-2 directory", folder["new"], "--to", folder["newer"]);

        using var other = Recorded(Vectors.Names);
        await Refused("contains Apache ZooKeeper data", folder.Path, "--to", other.Path, "--trust-empty");
        other.Write("snapshot-0000000000000001", "");
        await Refused("If a previous import was interrupted", other.Path);
        using var held = new Quorate.Hosts.Tcp.DataFolder(folder["held"], folder["held"]);
        await Refused($"process {Environment.ProcessId}", folder.Path, "--to", folder["held"]);
    }

    [Fact(Timeout = 300_000)]
    public async Task Serve_on_ZooKeeper_data_suggests_an_import_command_that_imports_all_of_it()
    {
        using var folder = new TempFolder();
        Directory.CreateDirectory(folder["data/version-2"]);
        Directory.CreateDirectory(folder["log/version-2"]);
        File.WriteAllBytes(folder["data/version-2/snapshot.0"], Vectors.Bytes("snapshot.0"));
        File.WriteAllBytes(folder["log/version-2/log.1"], Vectors.Bytes("log.1"));
        folder.Write("zoo.cfg", $"dataDir={folder["data"]}\ndataLogDir={folder["log"]}\nclientPort={ServerProcess.FreePort()}\n");
        var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "serve", folder["zoo.cfg"]);
        Assert.Equal(1, code);
        Assert.EndsWith($"quorate import {folder["zoo.cfg"]}", errors.Trim(), StringComparison.Ordinal);

        (code, var output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, "import", folder["zoo.cfg"]);
        Assert.True(code == 0, errors);
        Assert.Contains("last zxid  0x16", output, StringComparison.Ordinal);
        Assert.True(File.Exists(folder["data/superblock"]));
    }

    [Fact(Timeout = 300_000)]
    public async Task Import_picks_the_most_up_to_date_of_several_members()
    {
        using var behind = Recorded("snapshot.0", "log.1");
        using var ahead = Recorded("snapshot.0", "log.1");
        ahead.Write("version-2/currentEpoch", "3");
        await Refused("--to DATADIR", behind.Path, ahead.Path);
        var (code, output, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "import", behind.Path, ahead.Path, "--to", ahead["new"]);
        Assert.True(code == 0, errors);
        Assert.Contains($"newest     {ahead.Path}, epoch 3", output, StringComparison.Ordinal);

        using var stranger = Recorded("snapshot.0");
        File.WriteAllBytes(stranger["version-2/log.1"], new LogFile().SetData(1, "/", "x", 1).Bytes());
        await Refused("not members of the same cluster", stranger.Path, ahead.Path, "--to", ahead["newer"]);
    }

    [Fact(Timeout = 300_000)]
    public async Task Import_rejects_the_data_directory_of_a_running_ZooKeeper()
    {
        RealServer.IsNeeded();
        using var theirs = new TempFolder();
        using var server = new RealServer(theirs.Path);
        using var session = server.Connect();
        var (code, _, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "import", theirs.Path, "--to", theirs["new"]);
        Assert.Equal(1, code);
        Assert.Contains("still running on", errors, StringComparison.Ordinal);

        // Rename the config file and pass the data directory through a symlink. Import must still detect the running ZooKeeper, which it
        // can now do only from the files that the process has open.
        session.Ask(OpCode.Create, static writer => Create(writer, "/a", 0));
        File.Move(theirs["zoo.cfg"], theirs["old.cfg"]);
        var link = theirs["link"];
        Directory.CreateSymbolicLink(link, theirs.Path);
        await Refused("still running on", link, "--to", theirs["new"]);
    }

    private static async Task Refused(string words, params string[] arguments)
    {
        var (code, _, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, ["import", .. arguments]);
        Assert.Equal(1, code);
        Assert.Contains(words, errors, StringComparison.Ordinal);
    }

    private static TempFolder Recorded(params string[] names)
    {
        var folder = new TempFolder();
        Directory.CreateDirectory(folder["version-2"]);
        foreach (var name in names)
            File.WriteAllBytes(folder["version-2/" + name], Vectors.Bytes(name));
        return folder;
    }

    private static void Create(JuteWriter writer, string path, int mode)
    {
        RawSession.Path(writer, path);
        writer.Buffer("x"u8);
        ForeignFiles.Acl(writer, "world");
        writer.Int(mode);
    }
}
