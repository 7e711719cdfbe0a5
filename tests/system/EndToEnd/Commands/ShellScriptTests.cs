using System.Diagnostics;
using System.Text;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>End-to-end tests of scripts that are piped into <c>quorate shell</c>.</summary>
[Slow]
public sealed class ShellScriptTests : IAsyncLifetime
{
    private const string LogIn = "addauth digest owner:sesame\n";

    private readonly TempFolder _folder = new();
    private RunningServer _server = null!;
    private QuorateSession _anonymous = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string Endpoint => $"127.0.0.1:{_server.Port}";

    public async ValueTask InitializeAsync()
    {
        _server = await RunningServer.Start(
            _folder.Path, Cancel, static options => options with { Limits = options.Limits with { Sessions = 2, ListBytes = 1024 } });
        _anonymous = await Connect();
    }

    public async ValueTask DisposeAsync()
    {
        await _anonymous.DisposeAsync();
        await _server.DisposeAsync();
        _folder.Dispose();
    }

    [Theory(Timeout = 300_000)]
    [InlineData("create /a", 0), InlineData("create -t 60000 /b", 0)]
    [InlineData("set /missing x", 1), InlineData("create /missing/b", 1), InlineData("getAcl /missing", 1)]
    public async Task A_script_continues_after_an_ordinary_failure_and_reports_it(string line, int code)
    {
        Assert.Equal(code, (await Run($"create /a\n{line}\ncreate /later\nquit\n")).Code);
        Assert.NotNull(await _anonymous.ExistsAsync("/later", TestContext.Current.CancellationToken));
    }

    [Theory(Timeout = 300_000)]
    [InlineData("setacl /a auth::cdrwa", "Unknown command: setacl"), InlineData("set /a '{", "unclosed quote")]
    [InlineData("setAcl /a", "setAcl takes a path and an ACL"), InlineData("getAcl /a world:anyone:r", "getAcl takes only a path")]
    [InlineData("addauth user:secret", "addauth takes a scheme"), InlineData("addauth unknown x", ""), InlineData("exit 0", "no arguments")]
    [InlineData("setAcl /a auth::cdrwa", ""), InlineData("acl /missing world:anyone:r", ""), InlineData("setAcl /a r", "not a valid ACL")]
    [InlineData("create /a x world:anyone:r", "exists"), InlineData("create -p /a --acl world:anyone:r", "with a different ACL")]
    [InlineData("create /b --ttl 1", "hours:minutes:seconds"), InlineData("set /a é", "not valid UTF-8")]
    [InlineData("create /b --acls=auth::cdrwa", "Unknown option: --acls"), InlineData("set /a --fiel=x", "Unknown option: --fiel")]
    public async Task A_script_stops_before_it_stores_a_secret_unprotected(string line, string cause)
    {
        var (code, errors) = await Run($"create /a\n{line}\nset /a secret\n", Encoding.Latin1);
        Assert.Equal(1, code);
        Assert.Matches($"(?s){cause}.*The script stopped at line 2", errors);
        Assert.Empty((await _anonymous.GetDataAsync("/a", TestContext.Current.CancellationToken)).Data);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("utf-8"), InlineData("utf-16"), InlineData("utf-16BE")]
    public async Task A_script_with_a_byte_order_mark_runs(string encoding)
    {
        Assert.Equal((0, ""), await Run("create /zürich 東京\r\n", Encoding.GetEncoding(encoding)));
        var znode = await _anonymous.GetDataAsync("/zürich", TestContext.Current.CancellationToken);
        Assert.Equal("東京", Encoding.UTF8.GetString(znode.Data));
    }

    [Fact(Timeout = 300_000)]
    public async Task Data_that_begins_with_a_dash_is_stored_as_typed()
    {
        string[] typed = ["-- -e", "-- --verbose", "-1", "-Xmx1g", "'--port 80'"];
        Assert.Equal((0, ""), await Run(string.Concat(typed.Select(static (data, index) => $"create /{index} {data}\n"))));
        var stored = new List<string>();
        for (var index = 0; index < typed.Length; index++)
            stored.Add(Encoding.UTF8.GetString((await _anonymous.GetDataAsync($"/{index}", TestContext.Current.CancellationToken)).Data));
        Assert.Equal(["-e", "--verbose", "-1", "-Xmx1g", "--port 80"], stored);
    }

    [Fact(Timeout = 300_000)]
    public async Task The_ACL_forms_of_zkCli_protect_znodes()
    {
        var result = await Run(LogIn + """
            create /private secret auth::cdrwa,ip:10.0.0.1:r
            create -p /tree/a/b
            create /tree/c
            setAcl -R /tree auth::cdrwa
            create -p /tree --acl auth::cdrwa
            create -p /given/a
            setAcl -R /given ip:10.0.0.1:cdrwa
            """);
        Assert.Equal((0, ""), result);
        foreach (var path in (string[])["/private", "/tree", "/tree/a", "/tree/a/b", "/tree/c", "/given/a"])
            await Assert.ThrowsAsync<NoAuthException>(() => _anonymous.GetDataAsync(path, TestContext.Current.CancellationToken).AsTask());
    }

    [Fact(Timeout = 300_000)]
    public async Task A_script_that_logs_in_to_a_private_chroot_creates_private_znodes()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.Equal((0, ""), await Run(LogIn + "create /app --acl auth::cdrwa"));
        Assert.Equal((0, ""), await Run(LogIn + "create /secret", chroot: "/app"));
        await Assert.ThrowsAsync<NoAuthException>(() => _anonymous.GetDataAsync("/app/secret", cancel).AsTask());
    }

    [Fact(Timeout = 300_000)]
    public async Task Create_with_parents_rejects_an_ACL_that_admits_another_user()
    {
        var cancel = TestContext.Current.CancellationToken;
        await _anonymous.AddAuthAsync("digest", "owner:sesame"u8.ToArray(), cancel);
        await _anonymous.AddAuthAsync("digest", "owner:guessed"u8.ToArray(), cancel);
        await _anonymous.CreateAsync("/a", acl: AclRule.Creator, cancellationToken: cancel);
        Assert.Contains("with a different ACL", (await Run(LogIn + "create -p /a --acl auth::cdrwa")).Errors, StringComparison.Ordinal);
    }

    [Fact(Timeout = 300_000)]
    public async Task Errors_name_the_limit_that_was_reached()
    {
        var cancel = TestContext.Current.CancellationToken;
        await _anonymous.CreateAsync("/" + new string('x', 2000), cancellationToken: cancel);
        Assert.Contains("quorate.maxListBytes", (await Run("ls /")).Errors, StringComparison.Ordinal);

        await using var second = await Connect();
        var errors = "";
        while (!errors.Contains("did not open a session", StringComparison.Ordinal))   // A slow machine may not get that far in a second.
            errors = (await QuorateProcess.Run(cancel, "ls", "--wait", "1", "--server", Endpoint)).Errors;
        Assert.Contains("quorate.maxSessions", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("TLS", errors, StringComparison.Ordinal);
    }

    [Theory(Timeout = 300_000)]
    [InlineData("QUORATE_AUHT", "digest:a:b", "Did you mean QUORATE_AUTH?"), InlineData("QUORATE_AUTH", "digest:a:b\r", "line break")]
    public async Task A_mistyped_variable_stops_the_command(string name, string value, string cause)
    {
        var start = Tools.StartOf(QuorateProcess.DefaultProgram, "create", "/a", "--server", Endpoint);
        start.Environment[name] = value;
        var (code, output) = await Script.Run(start, TestContext.Current.CancellationToken);
        Assert.Equal(1, code);
        Assert.Contains(cause, output, StringComparison.Ordinal);
    }

    private ValueTask<QuorateSession> Connect() =>
        QuorateSession.ConnectAsync(new QuorateOptions { ConnectionString = Endpoint, SessionTimeout = TimeSpan.FromMinutes(1) }, Cancel);

    private async Task<(int Code, string Errors)> Run(string script, Encoding? encoding = null, string chroot = "")
    {
        var start = Tools.StartOf(QuorateProcess.DefaultProgram, "shell", "--server", Endpoint + chroot, "--wait", "120");
        start.RedirectStandardInput = true;
        start.StandardInputEncoding = encoding ?? new UTF8Encoding();
        using var shell = Process.Start(start)!;
        await shell.StandardInput.WriteAsync(script);
        shell.StandardInput.Close();
        var printed = await Task.WhenAll(shell.StandardError.ReadToEndAsync(Cancel), shell.StandardOutput.ReadToEndAsync(Cancel));
        await shell.WaitForExitAsync(Cancel);
        return (shell.ExitCode, printed[0]);
    }
}
