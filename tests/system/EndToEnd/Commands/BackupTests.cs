using System.Globalization;
using System.Text;
using Quorate.Hosts.Embedded;
using Quorate.Tests.EndToEnd.Processes;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// End-to-end tests of <c>quorate snapshot</c> and <c>quorate restore</c>, both under write load and after the permanent loss of a
/// majority.
/// </summary>
[Slow]
public sealed class BackupTests
{
    private const int Timeout = 60_000;
    private const int Ephemeral = 1;

    private static readonly IReadOnlyDictionary<string, string> Settings = ServerSettings.LongSessions;

    [Fact(Timeout = 640_000)]
    public async Task A_backup_of_a_busy_follower_restores_all_acknowledged_writes_to_one_or_three_members()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        WrittenNodes book;
        long owner, younger;
        byte[] password, youngerPassword;
        await using (var trio = Trio.OfQuorate())
        {
            await trio.Start(cancel);
            using (var leaving = await RawClient.Connect(trio.Members[0].Port, Timeout, cancel))
            {
                Assert.Equal(0, (await leaving.Create("/mine", [], Ephemeral, cancel)).Error);
                (owner, password) = (leaving.Session, leaving.Password);
            }
            book = await WrittenNodes.Open(trio.Members[0], cancel);
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            var writing = trio.Members.Select((member, i) => book.WriteUntil(member, i, stop.Token)).ToList();
            var follower = trio.Others(await trio.Leader(cancel))[0];
            await trio.Until(() => book.Acknowledged >= 50, "clients write", cancel);
            await book.Expect(follower, cancel);

            await Command(0, "snapshot", follower.Data, "--to", folder["backup"]);
            var since = book.Acknowledged;
            await trio.Until(() => book.Acknowledged > since, "clients go on writing", cancel);
            await stop.CancelAsync();
            await Task.WhenAll(writing);
            using var late = await RawClient.Connect(follower.Port, Timeout, cancel);
            (younger, youngerPassword) = (late.Session, late.Password);
        }

        await using (var alone = new QuorateProcess(Settings))
        {
            await Command(0, "restore", folder["backup"], "--to", alone.Data, "--keep-sessions", "--no-wait");
            await alone.Start(cancel);
            await book.Verify(alone, cancel);
            await HasSession(alone, owner, password, cancel);
            using var refused = await RawClient.Connect(alone.Port, Timeout, cancel, younger, youngerPassword);
            Assert.Equal(0, refused.Timeout);
            await Read(alone.Endpoint, cancel);
        }

        await using var restored = Trio.OfQuorate();
        await Command(0, "restore", folder["backup"], "--to", restored.Members[1].Data, "--keep-sessions", "--no-wait");
        await restored.Start(cancel);
        foreach (var member in restored.Members)
            await book.Verify(member, cancel);
        await HasSession(restored.Members[2], owner, password, cancel);
        await Read(string.Join(',', restored.Members.Select(static member => member.Endpoint)), cancel);
    }

    [Fact(Timeout = 640_000)]
    public async Task After_losing_a_majority_a_new_cluster_can_be_restored_from_the_surviving_member()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var trio = Trio.OfQuorate();
        await trio.Start(cancel);
        var survivor = trio.Members[2];
        var book = await WrittenNodes.Open(survivor, cancel);
        for (var i = 0; i < 20; i++)
            await book.Write(survivor, i, cancel);
        await book.Expect(survivor, cancel);
        foreach (var lost in trio.Others(survivor))
        {
            await lost.Kill();
            Directory.Delete(lost.Data, recursive: true);
        }

        // The survivor must log which members are missing. Without a leader it must refuse clients, and also an online backup, which might
        // lack acknowledged writes.
        await trio.Until(
            () => survivor.Output.Contains("A majority is missing: member 3 of 1 2 3 is not connected to 1, 2.", StringComparison.Ordinal),
            "the survivor says who is missing", cancel);
        Assert.Null(await survivor.Mode(cancel));
        Assert.Contains("has had no leader", await Command(1, "snapshot", survivor.Data, "--to", folder["backup"], "--wait", "15"),
            StringComparison.Ordinal);
        Assert.Empty(Directory.GetFiles(folder.Path));

        Assert.Equal(0, await survivor.Terminate(cancel));
        var ofSurvivor = await Command(0, "snapshot", survivor.Data, "--to", folder["backup"]);
        Assert.Contains("acknowledged or not", ofSurvivor, StringComparison.Ordinal);
        Assert.Contains("--to NEWDIR --unconfirmed", ofSurvivor, StringComparison.Ordinal);
        await using var next = Trio.OfQuorate();
        var first = next.Members[0];
        Assert.Contains("--unconfirmed", await Command(1, "restore", folder["backup"], "--to", first.Data), StringComparison.Ordinal);
        await Command(0, "restore", folder["backup"], "--to", first.Data, "--unconfirmed", "--no-wait");

        // Give member 3 the survivor's old data directory. The new cluster must not form until that old data is deleted.
        Copy(survivor.Data, next.Members[2].Data);
        foreach (var member in next.Members)
            member.Launch();
        await next.Until(
            () => first.Output.Contains("To replace the cluster and lose its data, do that on member 3.", StringComparison.Ordinal),
            "the member with old data is named", cancel);
        Assert.Null(await first.Mode(cancel));
        await next.Members[2].Kill();
        foreach (var file in Directory.GetFiles(next.Members[2].Data)
            .Where(static file => !file.EndsWith("myid", StringComparison.Ordinal)))
            File.Delete(file);
        next.Members[2].Launch();
        foreach (var member in next.Members)
        {
            await next.Serves(member, cancel);
            await book.Verify(member, cancel);
        }

        // Once the new cluster has formed, a member started with the old data must be rejected as belonging to a different cluster, without
        // affecting the restored data.
        await next.Members[2].Kill();
        Copy(survivor.Data, next.Members[2].Data);
        next.Members[2].Launch();
        await next.Until(
            () => next.Members[2].Output.Contains("belongs to a different cluster", StringComparison.Ordinal), "the old one is told apart",
            cancel);
        Assert.Null(await next.Members[2].Mode(cancel));
        await book.Verify(first, cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task Invalid_backup_and_restore_commands_print_a_one_line_error_and_change_nothing()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(Settings);
        Assert.Contains(
            "contains no Quorate data", await Command(1, "snapshot", server.Data, "--to", folder["backup"]), StringComparison.Ordinal);
        await server.Start(cancel);
        using (var client = await RawClient.Connect(server.Port, Timeout / 2, cancel))
            Assert.Equal(0, (await client.Create("/a", new byte[5000], 0, cancel)).Error);
        await Command(0, "snapshot", server.Data, "--to", folder["backup"]);
        if (!OperatingSystem.IsWindows())
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(folder["backup"]));

        var bytes = await File.ReadAllBytesAsync(folder["backup"], cancel);
        Assert.Contains("exists", await Command(1, "snapshot", server.Data, "--to", folder["backup"]), StringComparison.Ordinal);
        Assert.Equal(bytes, await File.ReadAllBytesAsync(folder["backup"], cancel));
        await Command(0, "snapshot", server.Data, "--to", folder["backup"], "--force");
        Assert.Contains("process", await Command(1, "restore", folder["backup"], "--to", server.Data), StringComparison.Ordinal);
        await server.Kill();
        Assert.Contains(
            "already contains Quorate data", await Command(1, "restore", folder["backup"], "--to", server.Data),
            StringComparison.Ordinal);

        await Command(0, "inspect", "--dir", server.Config);
        await Command(0, "export", "--dir", server.Data, "--to", folder["exported"], "--no-wait");
        var (bare, conf) = (folder.Write("member", $"dataDir={server.Data.Replace('\\', '/')}"), folder["zoo.conf"]);
        File.Copy(bare, conf);
        await Command(0, "inspect", "--dir", bare);
        await Command(0, "inspect", conf);
        await Command(0, "export", "--dir", bare, "--to", folder["exported-again"], "--no-wait");

        bytes[5000] ^= 1;
        await File.WriteAllBytesAsync(folder["corrupt"], bytes, cancel);
        Assert.Contains($"{folder["corrupt"]}, offset ", await Command(1, "restore", folder["corrupt"], "--to", folder["new"]),
            StringComparison.Ordinal);
        Assert.Contains("offset ", await Command(3, "inspect", folder["corrupt"]), StringComparison.Ordinal);
        Assert.Contains("No corruption found.", await Command(0, "inspect", folder["backup"]), StringComparison.Ordinal);
        foreach (var option in (string[])["--json", "--tree", "--records"])
            Assert.Contains("require a data directory", await Command(1, "inspect", folder["backup"], option), StringComparison.Ordinal);
        await File.WriteAllBytesAsync(folder["cut"], bytes[..^1], cancel);
        Assert.Contains("offset ", await Command(1, "restore", folder["cut"], "--to", folder["new"]), StringComparison.Ordinal);
        Assert.Contains("cannot be read", await Command(1, "restore", folder["missing"], "--to", folder["new"]), StringComparison.Ordinal);
        Assert.False(Directory.Exists(folder["new"]));

        // A stopped standalone server has all committed data, so the restore does not need --unconfirmed.
        await Command(0, "snapshot", server.Data, "--to", folder["stopped"]);
        await Command(0, "restore", folder["stopped"], "--to", folder["new"], "--no-wait");
    }

    [Fact(Timeout = 300_000)]
    public async Task Backups_of_a_running_and_of_a_stopped_server_record_its_maximum_session_timeout()
    {
        using var folder = new TempFolder();
        await using var server = new QuorateProcess(new Dictionary<string, string>(Settings) { ["maxSessionTimeout"] = "150000" });
        await server.Start(TestContext.Current.CancellationToken);
        await Command(0, "snapshot", server.Data, "--to", folder["running"]);
        await server.Kill();
        await Command(0, "snapshot", server.Data, "--to", folder["stopped"]);
        foreach (var backup in (string[])[folder["running"], folder["stopped"]])
            Assert.Contains(
                "150 s after this command began", await Command(0, "restore", backup, "--to", $"{backup}-data", "--no-wait"),
                StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task A_backup_works_when_the_data_directory_path_exceeds_the_Unix_socket_path_limit()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux takes the socket of a long path");
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        var data = folder[new string('d', 120)];
        await using var server = new QuorateProcess(new Dictionary<string, string>(Settings) { ["dataDir"] = data });
        await server.Start(cancel);
        await Command(0, "snapshot", data, "--to", folder["backup"]);
    }

    private static async Task HasSession(ServerProcess member, long session, byte[] password, CancellationToken cancel)
    {
        using var again = await RawClient.Connect(member.Port, Timeout, cancel, session, password);
        Assert.Equal(session, again.Session);
        Assert.Equal(session, (await again.Exists("/mine", cancel)).EphemeralOwner);
    }

    private static async Task Read(string endpoints, CancellationToken cancel)
    {
        // Skip only this check if kazoo is not installed, since the rest of the test is still useful. In CI, a missing kazoo is a failure.
        if (Tools.PythonWithKazoo is null && !Tools.IsCi)
            return;
        Tools.NeedKazoo();
        await Script.RunToVerdict(new(Tools.PythonWithKazoo!) { ArgumentList = { "-B", Script.PathOf("restored.py"), endpoints } }, cancel);
    }

    /// <summary>
    /// Runs <c>quorate</c> with the given arguments, asserts that it exits with <paramref name="code"/>, and returns its stdout and stderr.
    /// </summary>
    private static async Task<string> Command(int code, params string[] arguments)
    {
        var (exit, output, errors) = await QuorateProcess.Run(TestContext.Current.CancellationToken, arguments);
        Assert.True(exit == code, $"{string.Join(' ', arguments)} ended with {exit}:\n{output}{errors}");
        Assert.Equal(code == 0 ? 0 : 1, errors.Count(static letter => letter == '\n'));
        return output + errors;
    }

    private static void Copy(string from, string to)
    {
        foreach (var file in Directory.GetFiles(from)
            .Where(static file => Path.GetFileName(file) is not ("quorate.sock" or "quorate.lock")))
            File.Copy(file, Path.Combine(to, Path.GetFileName(file)), overwrite: true);
    }

    /// <summary>Creates znodes below /kept and tracks the acknowledged ones, to verify later that a restore contains them.</summary>
    private sealed class WrittenNodes
    {
        private readonly List<string> _names = [];
        private List<string> _expected = [];

        public int Acknowledged
        {
            get
            {
                lock (_names)
                    return _names.Count;
            }
        }

        public static async Task<WrittenNodes> Open(ServerProcess member, CancellationToken cancel)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, cancel);
            foreach (var path in (string[])["/kept", "/expected"])
                Assert.Equal(0, (await client.Create(path, [], 0, cancel)).Error);
            return new();
        }

        public async Task WriteUntil(ServerProcess member, int writer, CancellationToken stop)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, CancellationToken.None);
            for (var i = 0; !stop.IsCancellationRequested; i++)
                await Write(client, string.Create(CultureInfo.InvariantCulture, $"{writer}-{i:d6}"), CancellationToken.None);
        }

        public async Task Write(ServerProcess member, int number, CancellationToken cancel)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, cancel);
            await Write(client, string.Create(CultureInfo.InvariantCulture, $"{number:d6}"), cancel);
        }

        /// <summary>Records the writes acknowledged so far as those that <c>Verify</c> must find after the restore.</summary>
        public async Task Expect(ServerProcess member, CancellationToken cancel)
        {
            lock (_names)
                _expected = [.. _names];
            using var client = await RawClient.Connect(member.Port, Timeout, cancel);
            Assert.Equal(0, (await client.Set("/expected", Encoding.ASCII.GetBytes($"{_expected.Count}"), cancel)).Error);
            Assert.Equal(0, (await client.Sync("/", cancel)).Error);
        }

        public async Task Verify(ServerProcess member, CancellationToken cancel)
        {
            using var client = await RawClient.Connect(member.Port, Timeout, cancel);
            Assert.Equal(0, (await client.Sync("/", cancel)).Error);
            Assert.Empty(_expected.Except((await client.Children("/kept", cancel)).Names));
        }

        private async Task Write(RawClient client, string name, CancellationToken cancel)
        {
            Assert.Equal(0, (await client.Create("/kept/" + name, Encoding.ASCII.GetBytes(name), 0, cancel)).Error);
            lock (_names)
                _names.Add(name);
        }
    }
}
