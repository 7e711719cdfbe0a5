using Quorate.Kernel.Importing;
using Quorate.Kernel.Trees;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Import;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests that <c>quorate export</c> writes a data directory from which a real ZooKeeper can start.</summary>
[Slow]
public sealed class ExportTests
{
    private const int Ephemeral = 1, Sequential = 2, Container = 4, WithTtl = 5;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact(Timeout = 300_000)]
    public async Task Export_with_stop_writes_reports_an_unknown_outcome_without_a_quorum()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var leader = await trio.Leader(cancel);
        foreach (var follower in trio.Others(leader))
            await follower.Kill();

        var (code, _, errors) = await QuorateProcess.Run(
            cancel, "export", leader.Data, "--to", folder["export"], "--stop-writes", "--wait", "2");
        Assert.Contains("but may still do so", errors, StringComparison.Ordinal);
        Assert.Equal(2, code);
    }

    [Fact(Timeout = 300_000)]
    public async Task ZooKeeper_serves_the_data_exported_from_a_stopped_server_without_its_sessions()
    {
        Tools.NeedZooKeeper();
        await using var quorate = new QuorateProcess(ServerSettings.Undisturbed);
        await using var zooKeeper = new ZooKeeperProcess(ServerSettings.Undisturbed);
        await quorate.Start(TestContext.Current.CancellationToken);
        using var owner = new RawSession(quorate.Port, 60_000);
        owner.Authenticate("bob:pw");
        Populate(owner);
        var shown = Shown(owner);
        await quorate.Kill();

        var output = await Command(0, "export", quorate.Data, "--to", zooKeeper.Data, "--no-wait");
        Vectors.Says("Dropped: 1 session, with 1 ephemeral.", output);
        Vectors.Says("1 znode with a TTL: set extendedTypesEnabled=true", output);
        Vectors.Says("Clients will get new sessions", output);
        Assert.DoesNotContain("one stopped member", output, StringComparison.Ordinal);

        await zooKeeper.Start(Cancel);
        using var session = new RawSession(zooKeeper.Port, 60_000);
        session.Authenticate("bob:pw");
        Assert.Equal(shown.Where(IsKept), Shown(session).Where(IsKept));
        Assert.Equal("/app/s-0000000004", session.Create("/app/s-", Sequential));
        Assert.StartsWith(
            $"/zookeeper/quota/app/zookeeper_stats data={Hex("count=5,bytes=5")} ", session.Tree("/zookeeper/quota/app/zookeeper_stats")[0],
            StringComparison.Ordinal);
        Assert.Equal(0, session.ChildCount("/mine"));

        // Import ZooKeeper's files again to check the state that clients cannot see. The import also verifies the tree digest that
        // ZooKeeper logs with each write.
        await zooKeeper.Kill();
        var tree = Imported(zooKeeper.Data);
        Assert.Equal(EphemeralType.Ttl(3_600_000), tree.Find("/ttl"u8)!.Owner);
        Assert.Equal(EphemeralType.Container, tree.Find("/container"u8)!.Owner);

        static bool IsKept(string line) => !line.StartsWith("/mine", StringComparison.Ordinal);
    }

    [Fact(Timeout = 640_000)]
    public async Task Clients_continue_on_ZooKeeper_after_a_running_cluster_is_exported()
    {
        Tools.NeedZooKeeper();
        Tools.NeedKazoo();
        await using var quorate = Trio.OfQuorate();
        await using var zooKeeper = Trio.OfZooKeeper();
        await quorate.Start(TestContext.Current.CancellationToken);
        var endpoints = string.Join(',', quorate.Members.Concat(zooKeeper.Members).Select(static member => member.Endpoint));
        var client = Script.RunToVerdict(new(Tools.PythonWithKazoo!, ["-B", Script.PathOf("moved.py"), endpoints]), Cancel);
        await using var connection = new QuorateConnection(endpoints);
        var before = await connection.GetSessionAsync(Cancel);
        var old = await before.CreateAsync("/net-", kind: ZnodeKind.PersistentSequential, cancellationToken: Cancel);
        using (var observer = await RawClient.Connect(quorate.Members[0].Port, 60_000, Cancel))
            await quorate.Until(
                async () => client.IsCompleted || (await observer.Exists("/kazoo-moved/ready", Cancel)).Error == 0,
                "the client is ready", Cancel);

        var follower = quorate.Others(await quorate.Leader(Cancel))[0];
        var first = zooKeeper.Members[0];
        Vectors.Says(
            "Writes made after the start of this command will be missing", await Command(0, "export", follower.Data, "--to", first.Data));
        foreach (var other in zooKeeper.Others(first))
            Copy(Path.Combine(first.Data, "version-2"), Path.Combine(other.Data, "version-2"));
        foreach (var member in quorate.Members)
            await member.Kill();
        await zooKeeper.Start(Cancel);
        await client;
        await zooKeeper.Until(() => connection.Current is { } now && now != before, "the .NET client has a new session", Cancel);
        var made = await connection.Current!.CreateAsync("/net-", kind: ZnodeKind.PersistentSequential, cancellationToken: Cancel);
        Assert.Equal(old.Stat, await connection.Current.ExistsAsync(old.Path, Cancel));
        Assert.True(string.CompareOrdinal(made.Path, old.Path) > 0 && made.Stat.Czxid > old.Stat.Czxid);
    }

    [Fact(Timeout = 300_000)]
    public async Task ZooKeeper_sessions_survive_an_import_followed_by_an_export()
    {
        Tools.NeedZooKeeper();
        await using var before = new ZooKeeperProcess(ServerSettings.Undisturbed);
        await using var quorate = new QuorateProcess(ServerSettings.Undisturbed);
        await using var after = new ZooKeeperProcess(ServerSettings.Undisturbed);
        await before.Start(TestContext.Current.CancellationToken);
        SessionId id;
        byte[] password;
        using (var session = new RawSession(before.Port, 60_000))
        {
            session.Authenticate("bob:pw");
            Populate(session);
            (id, password) = (session.Id, session.Password);
        }
        await before.Kill();

        await Command(0, "import", before.Data, "--to", quorate.Data, "--no-wait");
        await quorate.Start(Cancel);
        List<string> shown;
        using (var session = new RawSession(quorate.Port, 60_000, id, password))
        {
            session.Authenticate("bob:pw");
            session.Create("/at-quorate");
            shown = Shown(session);
        }
        await quorate.Kill();

        Vectors.Says(
            "1 session can be resumed on ZooKeeper",
            await Command(0, "export", quorate.Data, "--to", after.Data, "--no-wait"));
        await after.Start(Cancel);
        using var again = new RawSession(after.Port, 60_000, id, password);
        Assert.Equal(id, again.Id);
        again.Authenticate("bob:pw");
        Assert.Equal(shown, Shown(again));
    }

    [Fact(Timeout = 300_000)]
    public async Task Export_with_an_invalid_source_or_destination_prints_a_one_line_error_and_writes_nothing()
    {
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await Refused("contains no Quorate data", server.Data, folder["new"]);
        await Refused("does not exist", folder["missing"], folder["new"]);
        await server.Start(TestContext.Current.CancellationToken);
        Directory.CreateDirectory(folder["full"]);
        folder.Write("full/notes.txt", "");
        await Refused("is not empty: it contains notes.txt", server.Data, folder["full"]);
        await Refused("is not empty", server.Data, server.Data);
        await Refused("is a file", server.Data, folder["full/notes.txt"]);

        await Command(0, "snapshot", server.Data, "--to", folder["backup"]);
        var bytes = await File.ReadAllBytesAsync(folder["backup"], Cancel);
        bytes[^100] ^= 1;
        await File.WriteAllBytesAsync(folder["corrupt"], bytes, Cancel);
        await Refused("offset ", folder["corrupt"], folder["new"]);
        Assert.False(Directory.Exists(folder["new"]));
    }

    [Fact(Timeout = 300_000)]
    public async Task Export_of_a_stopped_server_fails_unless_its_separate_dataLogDir_is_given()
    {
        using var folder = new TempFolder();
        var settings = new Dictionary<string, string>(ServerSettings.LongSessions) { ["dataLogDir"] = folder["log"] };
        await using var server = new QuorateProcess(settings);
        await server.Start(TestContext.Current.CancellationToken);
        // A clean shutdown leaves a snapshot in dataDir. Exporting that without the journal would silently lose the write below.
        Assert.Equal(0, await server.Terminate(Cancel));
        await server.Start(Cancel);
        using (var session = new RawSession(server.Port, 30_000))
            session.Create("/late");
        await server.Kill();

        await Refused("Specify its location: --dataLogDir DIR", server.Data, folder["new"]);
        Vectors.Says("--dataLogDir DIR", await Command(1, "snapshot", server.Data, "--to", folder["backup"]));
        Vectors.Says("--dataLogDir DIR", await Command(0, "inspect", server.Data));
        var wrong = Directory.CreateDirectory(folder["wrong"]).FullName;
        var refusal = await Command(1, "export", server.Data, "--dataLogDir", wrong, "--to", folder["new"]);
        Vectors.Says($"is in {folder["log"]}, not in {wrong}", refusal);
        Vectors.Says(
            "znodes     5", await Command(0, "export", server.Data, "--dataLogDir", folder["log"], "--to", folder["new"], "--no-wait"));
    }

    [Fact(Timeout = 300_000)]
    public async Task Export_waits_for_dropped_sessions_to_time_out_before_writing()
    {
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(TestContext.Current.CancellationToken);
        using var session = new RawSession(server.Port, 6_000);
        await server.Kill();
        var due = DateTime.UtcNow.AddMilliseconds(session.TimeoutMilliseconds);
        Vectors.Says("have released their locks", await Command(0, "export", server.Data, "--to", folder["new"]));
        Assert.True(Directory.GetLastWriteTimeUtc(folder["new/version-2"]) >= due);
    }

    [Fact(Timeout = 300_000)]
    public async Task Export_fails_if_the_server_was_restarted_while_it_waited_for_sessions_to_expire()
    {
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(ServerSettings.LongSessions);
        await server.Start(TestContext.Current.CancellationToken);
        using var session = new RawSession(server.Port, 10_000);
        await server.Kill();
        using var export = new CommandProcess("export", server.Data, "--to", folder["new"]);
        while (!export.Output.Contains("Waiting until", StringComparison.Ordinal))
            await Task.Delay(10, Cancel);

        export.Signal(Signals.Stop);
        await server.Start(Cancel);
        using (var late = new RawSession(server.Port, 10_000))
            late.Create("/late");
        await server.Kill();
        export.Signal(Signals.Continue);

        Assert.Equal(1, await export.Exit(Cancel));
        Vectors.Says("during the export, so its writes would be missing", export.Output);
        Assert.False(Directory.Exists(folder["new"]));
    }

    private static void Populate(RawSession session)
    {
        foreach (var (path, mode) in ((string, int)[])[
            ("/app", 0), ("/app/s-", Sequential), ("/app/s-", Sequential), ("/app/plain", 0), ("/app/s-", Sequential),
            ("/container", Container), ("/container/child", 0), ("/mine", 0), ("/mine/eph", Ephemeral), ("/zookeeper/quota/app", 0)])
            session.Create(path, mode);
        session.Create("/zookeeper/quota/app/zookeeper_limits", data: "count=100,bytes=-1");
        session.Create("/zookeeper/quota/app/zookeeper_stats", data: "count=0,bytes=0");
        session.Ask(OpCode.Delete, writer => { RawSession.Path(writer, "/app/s-0000000001"); writer.Int(-1); });
        session.Ask(OpCode.SetData, writer => { RawSession.Path(writer, "/app"); writer.Null(); writer.Int(-1); });
        session.Ask(OpCode.SetData, writer => { RawSession.Path(writer, "/app"); writer.Buffer("y"u8); writer.Int(-1); });
        session.Ask(OpCode.CreateTtl, writer =>
        {
            RawSession.Path(writer, "/ttl");
            writer.Buffer("x"u8);
            ForeignFiles.Acl(writer, "world");
            writer.Int(WithTtl);
            writer.Long(3_600_000);
        });
        session.Create("/secret");
        session.Ask(OpCode.SetAcl, writer =>
        {
            RawSession.Path(writer, "/secret");
            writer.Int(1);
            writer.Int((int)Permissions.All);
            writer.Buffer("auth"u8);
            writer.Buffer([]);
            writer.Int(-1);
        });
    }

    private static List<string> Shown(RawSession session) => [.. session.Tree().Order(StringComparer.Ordinal)];

    private static string Hex(string text) => Convert.ToHexStringLower(System.Text.Encoding.ASCII.GetBytes(text));

    private static ImportedTree Imported(string folder)
    {
        var files = Directory.GetFiles(Path.Combine(folder, "version-2"))
            .ToDictionary(static path => Path.GetFileName(path), File.ReadAllBytes);
        var import = Vectors.Import(files);
        Assert.Null(import.Error?.ToString());
        Assert.True(import.Transactions > 0);
        return import.Tree!;
    }

    private static void Copy(string from, string to)
    {
        Directory.CreateDirectory(to);
        foreach (var file in Directory.GetFiles(from))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)));
    }

    private static async Task Refused(string words, string source, string to) =>
        Assert.Contains(words, await Command(1, "export", source, "--to", to), StringComparison.Ordinal);

    /// <summary>
    /// Runs <c>quorate</c> with the given arguments, asserts that it exits with <paramref name="code"/>, and returns its stdout and stderr.
    /// </summary>
    private static async Task<string> Command(int code, params string[] arguments)
    {
        var (exit, output, errors) = await QuorateProcess.Run(Cancel, arguments);
        Assert.True(exit == code, $"{string.Join(' ', arguments)} ended with {exit}:\n{output}{errors}");
        Assert.Equal(code == 0 ? 0 : 1, errors.Count(static letter => letter == '\n'));
        return output + errors;
    }
}
