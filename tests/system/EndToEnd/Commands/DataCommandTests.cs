using System.Diagnostics;
using System.Text.Json;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>End-to-end tests of the quorate commands that read and write znodes, and of <c>quorate shell</c>.</summary>
[Slow]
public sealed class DataCommandTests : IAsyncLifetime
{
    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);

    public async ValueTask InitializeAsync() => await _server.Start(TestContext.Current.CancellationToken);

    public async ValueTask DisposeAsync() => await _server.DisposeAsync();

    [Fact(Timeout = 300_000)]
    public async Task Znodes_of_all_kinds_are_created_read_changed_and_deleted()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.Equal((0, "/app/config\n"), await Run(cancel, "create", "/app/config", "v1", "--parents"));
        Assert.Equal((0, "/app/config is now at version 1.\n"), await Run(cancel, "set", "/app/config", "v2", "--version", "0"));
        Assert.Equal((0, "v2"), await Run(cancel, "get", "/app/config"));
        Assert.Equal((0, "/app/jobs/n-0000000000\n"), await Run(cancel, "create", "/app/jobs/n-", "--parents", "--sequential"));
        Assert.Equal((0, "/app/old\n"), await Run(cancel, "create", "/app/old", "--ttl", "01:00:00"));
        Assert.Equal((0, "/app/box\n"), await Run(cancel, "create", "/app/box", "--container"));
        Assert.Equal((0, "box\nconfig\njobs\n  n-0000000000\nold\n"), await Run(cancel, "ls", "/app", "--tree"));
        Assert.Equal((0, "Deleted 6 znodes.\n"), await Run(cancel, "delete", "/app", "--recursive"));
        Assert.DoesNotContain("app", (await Run(cancel, "ls")).Output, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Commands_can_print_JSON()
    {
        var cancel = TestContext.Current.CancellationToken;
        await Run(cancel, "create", "/a", "text");
        using var znode = JsonDocument.Parse((await Run(cancel, "get", "/a", "--json")).Output);
        Assert.Equal("text", znode.RootElement.GetProperty("data").GetString());
        Assert.Equal(0, znode.RootElement.GetProperty("stat").GetProperty("version").GetInt32());
        var names = (await Run(cancel, "ls", "/", "--json")).Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => JsonDocument.Parse(line).RootElement.GetProperty("path").GetString());
        Assert.Equal(["/a", "/zookeeper"], names);
    }

    [Fact(Timeout = 300_000)]
    public async Task An_access_control_list_and_a_quota_are_set_and_shown()
    {
        var cancel = TestContext.Current.CancellationToken;
        await Run(cancel, "create", "/a");
        Assert.Equal((0, "world:anyone:cdrwa\n"), await Run(cancel, "acl", "/a"));
        Assert.Equal((0, "count       1 of 10\n"), await Run(cancel, "quota", "/a", "--count", "10"));
        Assert.Equal((0, "count       1 of 10\nhard-bytes  0 of 500\n"), await Run(cancel, "quota", "/a", "--hard-bytes", "500"));
        Assert.Equal((0, ""), await Run(cancel, "quota", "/a", "--remove"));
        Assert.Equal((0, "world:anyone:r\n"), await Run(cancel, "acl", "/a", "world:anyone:r"));
        Assert.Equal(1, (await Run(cancel, "set", "/a", "x")).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_shell_runs_all_lines_in_one_session_and_accepts_zkCli_syntax()
    {
        var cancel = TestContext.Current.CancellationToken;
        var start = new ProcessStartInfo(Tools.Dotnet, [QuorateProcess.CommandFile(), "shell", "--server", _server.Endpoint])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using var shell = Process.Start(start)!;
        await shell.StandardInput.WriteAsync("\ufeffcreate /first\ndelete /first\n");
        await shell.StandardInput.WriteAsync("create -e /mine data\nget -s /missing\nget /mine\ndeleteall /mine\nls /\nquit\n");
        shell.StandardInput.Close();
        var output = await shell.StandardOutput.ReadToEndAsync(cancel);
        Assert.Equal("/first\nDeleted 1 znode.\n/mine\ndata\nDeleted 1 znode.\nzookeeper\n", output);
        await shell.WaitForExitAsync(cancel);
        Assert.Equal(1, shell.ExitCode);
    }

    [Fact(Timeout = 300_000)]
    public async Task Shell_help_fits_an_80_by_24_terminal_and_covers_zkCli_commands()
    {
        var cancel = TestContext.Current.CancellationToken;
        var overview = (await Shell("help")).Split('\n');
        Assert.InRange(overview.Length, 10, 24);
        Assert.All(overview, static line => Assert.True(line.Length <= 80, line));
        Assert.Matches(@"(?s)Arguments:\s+<PATH> .*--recursive", await Shell("help deleteall"));

        async Task<string> Shell(string line)
        {
            var start = Tools.StartOf(QuorateProcess.CommandFile(), ["shell", "--server", _server.Endpoint]);
            start.RedirectStandardInput = true;
            using var shell = Process.Start(start)!;
            await shell.StandardInput.WriteAsync($"{line}\nquit\n");
            shell.StandardInput.Close();
            return await shell.StandardOutput.ReadToEndAsync(cancel);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task The_shell_keeps_the_quotes_in_data_and_skips_comments()
    {
        var cancel = TestContext.Current.CancellationToken;
        var start = new ProcessStartInfo(Tools.Dotnet, [QuorateProcess.CommandFile(), "shell", "--server", _server.Endpoint])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        };
        using var shell = Process.Start(start)!;
        await shell.StandardInput.WriteAsync("""
            #create /comment
            create /a {"k":"v"}
            get /a   # the data
            set /a '{"k": "# v"}'
            get /a
            set /a "it's # so"
            get /a
            set /a #fff
            get /a
            set /a -
            set /a --file /dev/stdin
            inspect -
            get /a
            """);
        shell.StandardInput.Close();
        var lines = (await shell.StandardOutput.ReadToEndAsync(cancel)).Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(["""{"k":"v"}""", """{"k": "# v"}""", "it's # so", "#fff", "-"], lines.Where(static line => line[0] != '/'));
    }

    [Theory(Timeout = 300_000)]
    [InlineData("--dir", "status", "Standalone server."), InlineData("--server", "status", "does not use the shell's --server")]
    [InlineData("--server", "ls / --server 127.0.0.1:1", "--server cannot be used")]
    [InlineData("--dir", "ls / --tls", "--tls cannot be used")]
    [InlineData("--server", "lock /l -- echo held", "held"), InlineData("--dir", "elect /e --wait 60 -- echo held", "held")]
    public async Task Commands_in_the_shell_never_connect_to_a_different_server(string option, string line, string expected)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() || expected is not "held", "jobs need Linux");
        var cancel = TestContext.Current.CancellationToken;
        var start = Tools.StartOf(QuorateProcess.CommandFile(), ["shell", option, option is "--dir" ? _server.Data : _server.Endpoint]);
        start.RedirectStandardInput = true;
        using var shell = Process.Start(start)!;
        await shell.StandardInput.WriteAsync($"{line}\n");
        shell.StandardInput.Close();
        var printed = await Task.WhenAll(shell.StandardOutput.ReadToEndAsync(cancel), shell.StandardError.ReadToEndAsync(cancel));
        Assert.Contains(expected, string.Concat(printed), StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("\r")]
    [InlineData("\n")]
    [InlineData("\r", "\e[200~", "\e[201~")]
    public async Task The_shell_runs_each_line_that_is_pasted_into_its_terminal(string lineEnd, string begin = "", string end = "")
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedShell("sh");
        var command = $"stty rows 40 cols 120; '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' shell --server {_server.Endpoint}";
        using var terminal = Process.Start(new ProcessStartInfo("script", ["-qc", command, "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment = { ["TERM"] = "xterm" },
        })!;
        using var kill = cancel.Register(() => terminal.Kill(entireProcessTree: true));
        var (shown, next, isPasted) = ("", new char[1], false);
        while (await terminal.StandardOutput.ReadAsync(next, cancel) > 0)
        {
            shown += next[0];
            Assert.False(shown.EndsWith("\e[6n", StringComparison.Ordinal), "Not every terminal says where its cursor is.");
            if (!isPasted && (isPasted = shown.EndsWith("quorate>", StringComparison.Ordinal)))
                await terminal.StandardInput.WriteAsync(
                    $"{begin}create /a one;create /a/b two;;set /a/b three{end};quit;".Replace(";", lineEnd));
        }
        Assert.Equal((0, "three"), await Run(cancel, "get", "/a/b"));
    }

    /// <summary>
    /// A terminal in canonical mode truncates long lines. The shell must leave that mode early, or lines pasted while it is still
    /// connecting would be cut off.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task The_shell_leaves_canonical_terminal_mode_before_it_connects()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedShell("sh");
        using var silent = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        silent.Start();
        var command = $"tty; '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' shell --server {silent.LocalEndpoint} --wait 300";
        using var terminal = Process.Start(
            new ProcessStartInfo("script", ["-qc", command, "/dev/null"]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        try
        {
            var device = (await terminal.StandardOutput.ReadLineAsync(cancel))!;
            using var connection = await silent.AcceptSocketAsync(cancel);
            Assert.Contains("-icanon", (await Script.Run(new("stty", ["-F", device]), cancel)).Output, StringComparison.Ordinal);
        }
        finally
        {
            terminal.Kill(entireProcessTree: true);
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task The_shell_does_not_run_a_typed_ahead_line_that_the_terminal_truncated()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedShell("sh");
        var command = $"stty rows 0 cols 0; '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' shell --server {_server.Endpoint}";
        using var terminal = Process.Start(
            new ProcessStartInfo("script", ["-qc", command, "/dev/null"]) { RedirectStandardInput = true, RedirectStandardOutput = true })!;
        using var kill = cancel.Register(() => terminal.Kill(entireProcessTree: true));
        await terminal.StandardInput.WriteAsync($"create /cut {new string('x', 5000)}\nquit\n");
        var shown = await terminal.StandardOutput.ReadToEndAsync(cancel);
        // On a very busy machine the line can arrive after the shell has started, and is then not truncated.
        if (await Run(cancel, "get", "/cut") is (0, var data))
            Assert.Equal(5000, data.Length);
        else
            Assert.Contains("may have truncated the line", shown, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_shell_works_on_a_terminal_without_a_size()
    {
        var cancel = TestContext.Current.CancellationToken;
        Tools.NeedShell("sh");
        var command = $"stty rows 0 cols 0; '{Tools.Dotnet}' '{QuorateProcess.CommandFile()}' shell --server {_server.Endpoint}";
        using var terminal = Process.Start(new ProcessStartInfo("script", ["-qc", command, "/dev/null"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment = { ["TERM"] = "xterm" },
        })!;
        using var end = cancel.Register(() => terminal.Kill(entireProcessTree: true));
        // An unknown auth scheme ends the session. On a terminal, the shell must carry on with a new one.
        await terminal.StandardInput.WriteAsync("addauth unknown credential\ncreate /a one\nquit\n");
        await terminal.StandardOutput.ReadToEndAsync(cancel);
        Assert.Equal((0, "one"), await Run(cancel, "get", "/a"));
    }

    [Fact(Timeout = 300_000)]
    public async Task Tab_completion_suggests_subcommand_names()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.Equal("members", (await QuorateProcess.Run(cancel, "[suggest:11]", "quorate mem")).Output.Trim());
        Assert.Equal("leader\nlock\nlog-level\nls", string.Join('\n', (await QuorateProcess.Run(cancel, "[suggest:9]", "quorate l")).Output
            .Split('\n', StringSplitOptions.TrimEntries).Where(static word => word.StartsWith('l'))));
    }

    [Fact(Timeout = 300_000)]
    public async Task The_exit_code_is_1_for_a_rejected_request_and_2_for_an_unreachable_server()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (code, _, errors) = await QuorateProcess.Run(cancel, "get", "/missing", "--server", _server.Endpoint);
        Assert.Equal(1, code);
        Assert.Contains("/missing", errors, StringComparison.Ordinal);
        await _server.Kill();
        Assert.Equal(2, (await QuorateProcess.Run(cancel, "get", "/a", "--server", _server.Endpoint, "--wait", "1")).Code);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_watch_command_prints_changes_until_it_receives_SIGTERM()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires signals");
        await Run(cancel, "create", "/a");
        using var watch = new CommandProcess("watch", "/", "--recursive", "--data", "--server", _server.Endpoint);
        // Repeat the write, because the command may not have set its watch yet.
        for (var i = 0; !watch.Output.Contains("changed   /a", StringComparison.Ordinal); i++)
            await Run(cancel, "set", "/a", $"first\nnew {i}");
        while (!watch.Output.Contains("new ", StringComparison.Ordinal))
            await Task.Delay(20, cancel);
        // Data lines are indented, so that znode data cannot be mistaken for an event line.
        Assert.Matches("\n  first\r?\n  new ", watch.Output);
        watch.Signal(Signals.Terminate);
        Assert.Equal(128 + Signals.Terminate, await watch.Exit(cancel));
    }

    private async Task<(int Code, string Output)> Run(CancellationToken cancel, params string[] arguments)
    {
        var (code, output, errors) = await QuorateProcess.Run(cancel, [.. arguments, "--server", _server.Endpoint]);
        TestContext.Current.TestOutputHelper?.WriteLine(errors);
        return (code, output);
    }
}
