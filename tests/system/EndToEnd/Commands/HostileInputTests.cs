using System.Diagnostics;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests that the commands and the server log safely handle attacker-controlled text, symlinks and files.</summary>
[Slow]
public sealed class HostileInputTests : IDisposable
{
    private const string Hostile = "\e]0;title\a\u009b2J\u202e\ufeff\U000E0041\r";
    private const string Escaped = @"\u001b]0;title\u0007\u009b2J\u202e\ufeff\udb40\udc41\u000d";

    private readonly TempFolder _folder = new();

    public HostileInputTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "needs links, pipes and script");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Untrusted_text_is_escaped_but_piped_znode_data_is_unchanged()
    {
        var log = new LogLines();
        await using var server =
            await RunningServer.Start(_folder["data"], Cancel, static options => options with { AuditsRequests = true }, log);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        await client.Call(1, new JuteBytes().Text("/a\u202e").Text(Hostile + "x").Int(2)
            .Int(31).Text("world").Text("anyone").Int(1).Text("digest").Text($"{Hostile}\nworld:x").Int(0), Cancel);
        await log.Has(@"znode=/a\u202e ", Cancel);

        string[] at = ["/a\u202e", "-s", $"127.0.0.1:{server.Port}"];
        Assert.Equal($"world:anyone:cdrwa\ndigest:{Escaped}\\u000aworld:x:r\n", (await QuorateProcess.Run(Cancel, ["acl", .. at])).Output);
        Assert.Equal(Hostile + "x", (await QuorateProcess.Run(Cancel, ["get", .. at])).Output);
        using var terminal = Process.Start(new ProcessStartInfo(
            "script", ["-qc", $"'{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' get {string.Join(' ', at)}", "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        Assert.Contains(Escaped, await terminal.StandardOutput.ReadToEndAsync(Cancel), StringComparison.Ordinal);
        // The config parser decodes these escape sequences into control characters, so the error message must escape them again.
        var config = _folder.Write("zoo.cfg", $"clientPort=x{Escaped}\\nx");
        Assert.Contains(Escaped + @"\u000ax", (await QuorateProcess.Run(Cancel, "serve", config)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Data_that_begins_with_an_at_sign_is_not_expanded_as_a_response_file()
    {
        await using var server = await RunningServer.Start(_folder["data"], Cancel);
        using var client = await RawClient.Connect(server.Port, 40_000, Cancel);
        var (data, at) = ("@" + _folder.Write("private", "secret"), $"127.0.0.1:{server.Port}");
        await QuorateProcess.Run(Cancel, "create", "/a", data, "-s", at);
        using var shell = Shell($"echo create /b {data} | \"$@\" shell -s {at}");
        await shell.WaitForExitAsync(Cancel);
        foreach (var path in (string[])["/a", "/b"])
            Assert.Equal(data, Encoding.UTF8.GetString((await client.Get(path, Cancel)).Data));
    }

    [Fact]
    public async Task Output_files_replace_symlinks_without_following_them_and_are_private_to_their_owner()
    {
        var victim = _folder.Write("victim", "intact");
        Directory.CreateDirectory(_folder["data"]);
        foreach (var name in (string[])["data/quorate.pid", "backup", "run.html", "run.scenario"])
            File.CreateSymbolicLink(_folder[name], victim);
        await using (var server = await RunningServer.Start(_folder["data"], Cancel))
            Assert.Equal(0, (await QuorateProcess.Run(Cancel, "snapshot", _folder["data"], "--to", _folder["backup"], "--force")).Code);
        var scenario = _folder.Write("short.scenario", "seed 1\nmembers 1\nwarm-up 1s\nstorm 1s\ncalm 1s\n");
        var run = await QuorateProcess.Run(
            Cancel, "simulate", "--replay", scenario, "--draw", _folder["run.html"], "--save", _folder["run.scenario"]);
        Assert.True(run.Code == 0, run.Errors);
        Assert.Equal("intact", File.ReadAllText(victim));
        Assert.Empty(PrivateFilesTests.OpenToOthers(_folder.Path).Except([victim, scenario]));
    }

    [Theory]
    [InlineData("quorate.lock"), InlineData("superblock"), InlineData("tailmark"), InlineData("set-aside")]
    [InlineData("journal-0000000000000001"), InlineData("quorate.journal-id"), InlineData("quorate.following")]
    [InlineData("quorate.taken-over")]
    public void A_symlink_in_place_of_a_data_file_is_rejected(string name)
    {
        File.CreateSymbolicLink(_folder[name], _folder["victim"]);
        using var files = new ReadOnlyFiles(_folder.Path, _folder.Path);
        foreach (var open in (Func<object>[])[() => new DataFolder(_folder.Path, _folder.Path), () => files.Found])
            Assert.Contains($"{name} is a link", Assert.Throws<StartRefusedException>(open).Message, StringComparison.Ordinal);
        Assert.False(File.Exists(_folder["victim"]));
    }

    [Fact]
    public async Task A_FIFO_in_place_of_a_data_file_is_rejected()
    {
        using var shell = Shell($"cd {_folder.Path} && mkfifo quorate.lock superblock");
        await shell.WaitForExitAsync(Cancel);
        using var files = new ReadOnlyFiles(_folder.Path, _folder.Path);
        Assert.Contains("is a pipe", Assert.Throws<StartRefusedException>(() => files.Found).Message, StringComparison.Ordinal);
        Assert.Null(FolderHolder.Of(_folder.Path));
    }

    [Fact(Timeout = 300_000)]
    public async Task A_FIFO_in_place_of_a_config_file_is_rejected()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var shell = Shell($"mkfifo {_folder["zoo.cfg"]} {_folder["appsettings.json"]}");
        await shell.WaitForExitAsync(cancel);
        var config = _folder.Write("static.cfg", $"dynamicConfigFile={_folder["zoo.cfg"]}");
        foreach (var command in (string[][])[["status", _folder.Path], ["serve", _folder["zoo.cfg"]], ["serve", config]])
            Assert.Contains("is a pipe", (await QuorateProcess.Run(cancel, command)).Errors, StringComparison.Ordinal);
        using var server = Shell($"cd {_folder.Path} && exec \"$@\" serve");
        Assert.Contains("appsettings.json is a pipe", await server.StandardError.ReadToEndAsync(cancel), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_users_symlink_in_place_of_a_config_file_is_rejected()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        File.CreateSymbolicLink(_folder["zoo.cfg"], _folder.Write("victim", "dataDir=/elsewhere"));
        using var shell = Shell($"chown -h 65534 {_folder["zoo.cfg"]}");
        await shell.WaitForExitAsync(Cancel);
        Assert.Contains("zoo.cfg is a link", (await QuorateProcess.Run(Cancel, "status", _folder.Path)).Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_user_without_a_home_folder_can_serve_with_TLS()
    {
        await JobShell.NeedNamespaces();
        using var authority = new Certificates("CN=authority");
        var key = _folder.Write("key.pem", Certificates.Pem(authority.Issue("CN=server")));
        using var server = Shell($"exec unshare --map-user=54321 env -u HOME \"$@\" serve --dataDir {_folder["data"]} --log-level error "
            + $"--secureClientPort {ServerProcess.FreePort()} --ssl.keyStore.location {key} --ssl.clientAuth none");
        var first = await server.StandardOutput.ReadLineAsync(Cancel);
        server.Kill();
        Assert.True(first is not null, await server.StandardError.ReadToEndAsync(Cancel));
    }

    [Fact]
    public void Import_rejects_a_symlink_in_place_of_a_ZooKeeper_snapshot()
    {
        Directory.CreateDirectory(_folder["version-2"]);
        File.CreateSymbolicLink(_folder["version-2/snapshot.0"], _folder.Write("victim", "private"));
        var refusal = Assert.Throws<StartRefusedException>(() => ZooKeeperFiles.Of(_folder.Path).Read(new()));
        Assert.Contains("snapshot.0 is a link", refusal.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task SIGTERM_during_a_blocking_command_exits_the_whole_quorate_shell()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder["data"], cancel);
        using var client = await RawClient.Connect(server.Port, 40_000, cancel);
        using var shell = Shell($"exec \"$@\" shell -s 127.0.0.1:{server.Port} < {_folder.Write("lines", "watch /\ncreate /after\n")}");
        var watching = shell.StandardOutput.ReadLineAsync(cancel).AsTask();
        for (var i = 0; !watching.IsCompleted; i++)
        {
            await client.Create($"/n{i}", [], 0, cancel);
            await Task.Delay(20, cancel);
        }
        Signals.Send(shell.Id, Signals.Terminate);
        Assert.DoesNotContain("/after", await shell.StandardOutput.ReadToEndAsync(cancel), StringComparison.Ordinal);
        await shell.WaitForExitAsync(cancel);
        Assert.Equal(128 + Signals.Terminate, shell.ExitCode);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("mkfifo", "is a pipe"), InlineData("ln -s /dev/zero", "is a link")]
    public async Task Import_follow_rejects_a_FIFO_or_symlink_in_place_of_a_transaction_log(string plant, string words)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var shell = Shell($"cd {_folder.Path} && mkdir version-2 && {plant} version-2/log.1");
        await shell.WaitForExitAsync(cancel);
        var reading = Task.Run(() => ZooKeeperFiles.Of(_folder.Path).ReadLog("log.1", 0, 16).Length, cancel);
        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() => reading.WaitAsync(cancel));
        Assert.Contains(words, refusal.Message, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("ls / --tls-ca /dev/zero"), InlineData("ls / --tls-cert /dev/zero"), InlineData("simulate --replay /dev/zero")]
    [InlineData("ls / --tls-cert /dev/null --tls-key /dev/zero"), InlineData("set / --file /dev/zero"), InlineData("set / - </dev/zero")]
    public async Task Endless_input_is_rejected(string arguments)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder["data"], cancel);
        using var shell = Shell($"QUORATE_SERVER=127.0.0.1:{server.Port} \"$@\" {arguments}");
        Assert.Contains("It is larger than 64 MiB.", await shell.StandardError.ReadToEndAsync(cancel), StringComparison.Ordinal);
        await shell.WaitForExitAsync(cancel);
        Assert.Equal(arguments.StartsWith("simulate", StringComparison.Ordinal) ? 2 : 1, shell.ExitCode);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("2181 pipe"), InlineData("null.cfg"), InlineData("missing.cfg @pipe @/dev/zero")]
    public async Task A_fake_ZooKeeper_process_with_hostile_arguments_cannot_hang_or_crash_an_import(string arguments)
    {
        var cancel = TestContext.Current.CancellationToken;
        _folder.Write("null.cfg", @"dataDir=a\u0000b");
        using var poser = Shell($"cd {_folder.Path} && mkdir version-2 && mkfifo pipe && ln -s /bin/sh java "
            + $"&& exec ./java -c 'echo; sleep 300; exit' org.apache.zookeeper.server.Main {arguments}");
        try
        {
            Assert.Equal("", await poser.StandardOutput.ReadLineAsync(cancel));
            Assert.Empty(await Task.Run(() => ZooKeeperFiles.Of(_folder.Path).Processes(), cancel).WaitAsync(cancel));
            var properties = Task.Run(() => RunningZooKeeper.Properties($"{poser.Id}").ToList(), cancel);
            Assert.DoesNotContain(await properties.WaitAsync(cancel), static it => it.Key.StartsWith("zoo", StringComparison.Ordinal));
        }
        finally
        {
            poser.Kill(entireProcessTree: true);
        }
    }

    [Fact]
    public async Task A_symlinked_myid_file_is_rejected_if_another_user_owns_the_symlink()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "needs root");
        File.CreateSymbolicLink(_folder["myid"], _folder.Write("id", "1"));
        var file = _folder.Write("zoo.cfg", $"dataDir={_folder.Path}\nserver.1=127.0.0.1:11:12;13\n");
        Assert.NotNull(new ZooConfig().AddFile(file).Build());
        using var shell = Shell($"chown -h 65534 {_folder["myid"]}");
        await shell.WaitForExitAsync(Cancel);
        var refusal = Assert.Throws<StartRefusedException>(() => new ZooConfig().AddFile(file).Build());
        Assert.Contains("myid is a link", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_local_ensemble_rejects_a_symlinked_config_file()
    {
        Directory.CreateDirectory(_folder["member-1"]);
        File.CreateSymbolicLink(_folder["member-1/zoo.cfg"], _folder.Write("victim", "private"));
        var (_, _, errors) = await QuorateProcess.Run(Cancel, "ensemble", "--dir", _folder.Path);
        Assert.Contains("zoo.cfg is a link", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_local_ensemble_rejects_a_symlinked_member_directory()
    {
        var log = _folder.Write("log", "intact");
        _folder.Write("zoo.cfg", "clientPort=x");
        Directory.CreateSymbolicLink(_folder["member-1"], _folder.Path);
        var (_, _, errors) = await QuorateProcess.Run(Cancel, "ensemble", "--dir", _folder.Path);
        Assert.Equal("intact", File.ReadAllText(log));
        Assert.Contains("member-1 is a link", errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Simulate_reads_from_and_writes_to_pipes_without_replacing_them_with_files()
    {
        var cancel = TestContext.Current.CancellationToken;
        _folder.Write("short.scenario", "seed 1\nmembers 1\nwarm-up 1s\nstorm 1s\ncalm 1s\n");
        using var shell = Shell($"cd {_folder.Path} && mkfifo pipe && exec 3<> pipe && ln -s /dev/fd/4 link && cat short.scenario "
            + "| \"$@\" simulate --replay /dev/stdin --save pipe --draw link 4> page >/dev/null "
            + "&& test -p pipe && test -L link && test -s page && grep -qm1 seed <&3");
        var errors = await shell.StandardError.ReadToEndAsync(cancel);
        await shell.WaitForExitAsync(cancel);
        Assert.True(shell.ExitCode == 0, errors);
    }

    [Fact]
    public void A_journal_segment_with_the_maximum_file_number_is_rejected()
    {
        _folder.Write("journal-ffffffffffffffff", "x");
        var refusal = Assert.Throws<StartRefusedException>(() => new DataFolder(_folder.Path, _folder.Path));
        Assert.Contains("an out-of-range file number", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void An_endless_proc_file_is_read_as_empty()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "needs /proc");
        Assert.Empty(ConfigFiles.ReadBytes($"/proc/{Environment.ProcessId}/pagemap"));
    }

    [Theory(Timeout = 300_000)]
    [InlineData("superblock"), InlineData("tailmark"), InlineData("journal-*")]
    public async Task Inspect_reports_a_huge_sparse_file_as_too_large_without_running_out_of_memory(string name)
    {
        var cancel = TestContext.Current.CancellationToken;
        await (await RunningServer.Start(_folder["data"], cancel)).DisposeAsync();
        using var shell = Shell($"cd {_folder["data"]}; truncate -s 1G {name}; DOTNET_GCHeapHardLimit=10000000 \"$@\" inspect . 2>&1");
        Assert.Contains("is too large to list", await shell.StandardOutput.ReadToEndAsync(cancel), StringComparison.Ordinal);
    }

    [Fact]
    public void The_config_size_limit_also_applies_through_a_symlink()
    {
        using (var file = File.Create(_folder["huge"]))
            file.SetLength(65 << 20);
        File.CreateSymbolicLink(_folder["link"], _folder["huge"]);
        var refusal = Assert.Throws<IOException>(() => ConfigFiles.ReadBytes(_folder["link"]));
        Assert.Contains("larger than 64 MiB", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_gzip_bomb_snapshot_is_rejected_with_bounded_memory()
    {
        // A snapshot header and two empty tables, followed by a length prefix which claims that the first znode path is 2 GiB long.
        byte[] start = [.. "ZKSN"u8, 0, 0, 0, 2, .. new byte[16], 0x7f, 0xff, 0xff, 0xff];
        using var part = new MemoryStream();
        using (var packing = new GZipStream(part, CompressionLevel.Optimal))
            packing.Write([.. start, .. new byte[16 << 20]]);
        Directory.CreateDirectory(_folder["version-2"]);
        File.WriteAllBytes(_folder["version-2/snapshot.1.gz"], [.. Enumerable.Repeat(part.ToArray(), 70).SelectMany(static it => it)]);
        var before = GC.GetAllocatedBytesForCurrentThread();
        var refusal = ZooKeeperFiles.Of(_folder.Path).Read(new()).Refusal;
        Assert.Contains("The snapshot is incomplete or corrupt", refusal, StringComparison.Ordinal);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 16 << 20);
    }

    [Fact(Timeout = 300_000)]
    public async Task File_arguments_follow_relative_symlinks_and_report_dangling_or_looping_ones()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder["data"], cancel);
        _folder.Write("plain", "the content");
        foreach (var (link, target) in new[] { ("own", "plain"), ("dangling", "none"), ("loop", "loop") })
            File.CreateSymbolicLink(_folder[link], target);
        _folder.Write("lines", "create /a --file own\nget /a\nset /a --file a\0b\n");
        using var shell = Shell($"""
            cd {_folder.Path}; exec 2>&1; export QUORATE_SERVER=127.0.0.1:{server.Port}
            "$@" shell < lines; "$@" set /a --file loop; "$@" restore dangling --to new
            """);
        var output = await shell.StandardOutput.ReadToEndAsync(cancel);
        Assert.Matches("(?s)the content.*null character.*Cannot read loop.*dangling", output);
        Assert.DoesNotContain("bug", output, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("storm 90000000s"), InlineData("settings heartbeat=0.1us\nstorm 9000s")]
    public async Task Simulate_aborts_an_endless_scenario_at_the_time_limit(string lines)
    {
        var (code, _, errors) = await QuorateProcess.Run(
            TestContext.Current.CancellationToken, "simulate", "--replay", _folder.Write("long.scenario", lines), "--minutes", "0.01");
        Assert.Equal(2, code);
        Assert.Contains("did not finish within 0.6 s", errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--help >&-", 2, "Cannot write to standard output"), InlineData("--help >/dev/full", 2, "No space left")]
    [InlineData("--help >&- 2>&-", 2, ""), InlineData("inspect /missing 2>/dev/full", 1, "")]
    public async Task A_closed_or_full_stdout_or_stderr_causes_an_error_exit_and_no_crash(string line, int code, string words)
    {
        using var shell = Shell($"\"$@\" {line}");
        Assert.Contains(words, await shell.StandardError.ReadToEndAsync(Cancel), StringComparison.Ordinal);
        await shell.WaitForExitAsync(Cancel);
        Assert.Equal(code, shell.ExitCode);
    }

    [Theory]
    [InlineData("inspect ''", "An argument is empty"), InlineData("serve", "appsettings.json is malformed")]
    [InlineData("get /a --dir ''", "An argument is empty", 2), InlineData("get /a -s ''", "host:port/chroot.\n")]
    [InlineData("snapshot a --to /dev/fd/5 5>&-", "/dev/fd/5 was not passed"), InlineData("inspect /dev/fd/4 4<&-", "was not passed")]
    [InlineData("snapshot a --dir b --to c", "Use only one"), InlineData("get /a --dir . -s a:1", "mutually exclusive")]
    public async Task An_operator_mistake_is_not_reported_as_a_bug(string line, string words, int code = 1)
    {
        _folder.Write("appsettings.json", "{");
        using var shell = Shell($"cd {_folder.Path} && \"$@\" {line}");
        Assert.Contains(words, await shell.StandardError.ReadToEndAsync(Cancel), StringComparison.Ordinal);
        await shell.WaitForExitAsync(Cancel);
        Assert.Equal(code, shell.ExitCode);
    }

    [Fact]
    public async Task Output_files_cannot_overwrite_reserved_files_in_a_data_directory()
    {
        var data = _folder["data"];
        await using var server = await RunningServer.Start(data, Cancel);
        Directory.CreateSymbolicLink(_folder["link"], data);
        foreach (var name in (string[])["link/tailmark", "data/myid", "data/quorate.sock", "data/snapshot-9"])
            Assert.Throws<StartRefusedException>(() => PrivateFiles.WriteText(_folder[name], ""));
        Assert.Throws<StartRefusedException>(() => DataFolder.Fresh(_folder["data/set-aside"], "restore"));
        Assert.Throws<StartRefusedException>(() => new ZooKeeperDataDir(_folder["data/journal-9"]));
        PrivateFiles.WriteText(_folder["data/backup"], "");

        var (code, _, errors) = await QuorateProcess.Run(Cancel, "snapshot", data, "--to", _folder["data/superblock"], "--force");
        Assert.Equal(1, code);
        Assert.Contains("superblock is reserved for the server", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Commands_tolerate_a_deleted_control_socket_and_explain_paths_of_the_wrong_kind()
    {
        var (data, config) = (_folder["data"], _folder.Write("zoo.cfg", $"dataDir={_folder["data"]}"));
        await using (var server = await RunningServer.Start(data, Cancel))
        {
            File.Delete(_folder["data/quorate.sock"]);
            Assert.Equal(0, (await QuorateProcess.Run(Cancel, "snapshot", data, "--to", _folder["backup"])).Code);
            Assert.DoesNotContain(_folder["data/quorate.sock"], PrivateFilesTests.OpenToOthers(data));
        }
        Assert.Equal(0, (await QuorateProcess.Run(Cancel, "inspect", config)).Code);
        File.CreateSymbolicLink(_folder["link"], _folder["volume"]);
        Assert.Contains("Check that it is mounted", (await QuorateProcess.Run(Cancel, "status", _folder["link"])).Errors);
        Assert.Contains(
            $"is not a backup file. To create one from a member, run: quorate snapshot {data} --to FILE",
            (await QuorateProcess.Run(Cancel, "restore", data, "--to", _folder["new"])).Errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_dir_option_ignores_the_chroot_in_QUORATE_SERVER()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder["data"], cancel);
        using var shell = Shell($"QUORATE_SERVER=elsewhere:2181/zookeeper \"$@\" ls / --dir {_folder["data"]}");
        Assert.Equal("zookeeper\n", await shell.StandardOutput.ReadToEndAsync(cancel));
    }

    [Fact(Timeout = 300_000)]
    public async Task A_restore_that_runs_out_of_space_advises_running_it_again()
    {
        var cancel = TestContext.Current.CancellationToken;
        await using var server = await RunningServer.Start(_folder["data"], cancel);
        Assert.Equal(0, (await QuorateProcess.Run(cancel, "snapshot", _folder["data"], "--to", _folder["backup"])).Code);
        using var shell = Shell($"ulimit -f 1; trap '' XFSZ; DOTNET_EnableWriteXorExecute=0 \"$@\" restore {_folder["backup"]} "
            + $"--to {_folder["new"]} --no-wait");
        var errors = await shell.StandardError.ReadToEndAsync(cancel);
        Assert.Contains("and run the command again.", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("start the server", errors, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("snapshot"), InlineData("export")]
    public async Task A_snapshot_or_export_that_hits_the_file_size_limit_can_be_retried(string verb)
    {
        var cancel = TestContext.Current.CancellationToken;
        await using (var server = await RunningServer.Start(_folder["data"], cancel))
        using (var client = await RawClient.Connect(server.Port, 40_000, cancel))
            await client.Create("/n", new byte[10_000], 0, cancel);
        string[] line = [verb, _folder["data"], "--to", _folder["copy"]];
        using var shell = Shell($"ulimit -f 1; trap '' XFSZ; DOTNET_EnableWriteXorExecute=0 \"$@\" {string.Join(' ', line)}");
        Assert.Contains("could not be written: The file would exceed", await shell.StandardError.ReadToEndAsync(cancel));
        Assert.Equal(0, (await QuorateProcess.Run(cancel, line)).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task Without_a_keyTab_setting_the_server_uses_KRB5_KTNAME()
    {
        var jaas = _folder.Write("jaas.conf", "Server { com.sun.security.auth.module.Krb5LoginModule required principal=\"a/b@C\"; };");
        using var shell = Shell($"KRB5_KTNAME=FILE:{_folder["missing"]} \"$@\" serve --dataDir {_folder["data"]} "
            + $"--clientPort {ServerProcess.FreePort()} --java.security.auth.login.config {jaas}");
        var errors = await shell.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        Assert.Contains(_folder["missing"], errors, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("{}", "--set quorate.closed:true", "no equals sign")]
    [InlineData("{\"quorate.closed\": true}", "", "Move it into that section")]
    public async Task Serve_rejects_a_malformed_or_misplaced_setting_with_advice(string settings, string arguments, string advice)
    {
        _folder.Write("appsettings.json", settings);
        using var shell = Shell($"cd {_folder.Path}; \"$@\" serve --clientPort {ServerProcess.FreePort()} {arguments}");
        Assert.Contains(advice, await shell.StandardError.ReadLineAsync(TestContext.Current.CancellationToken));
    }

    /// <summary>Runs the given command line in <c>sh</c>. Within the line, <c>"$@"</c> expands to the quorate executable.</summary>
    internal static Process Shell(string line) => Process.Start(
        new ProcessStartInfo("sh", ["-c", line, "sh", .. QuorateProcess.Words])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
}
