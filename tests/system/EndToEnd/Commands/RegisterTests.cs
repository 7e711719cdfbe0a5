using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// Tests that <c>quorate register</c> keeps a program in the service registry while the program is serving. The programs are only shell
/// scripts, so the test itself listens on the service port.
/// </summary>
[Slow]
public sealed class RegisterTests(JobShell shell) : IClassFixture<JobShell>, IAsyncLifetime
{
    private readonly string _service = $"s{Guid.NewGuid():N}";
    private readonly int _port = ServerProcess.FreePort();
    private readonly TempFolder _folder = new();
    private QuorateSession _client = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "requires signals and /proc");
        _client = await QuorateSession.ConnectAsync(
            new QuorateOptions { ConnectionString = shell.Endpoint, SessionTimeout = TimeSpan.FromSeconds(60) }, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        _folder.Dispose();
        await _client.DisposeAsync();
    }

    [Fact(Timeout = 300_000)]
    public async Task An_instance_is_ready_while_its_port_is_open_and_is_deregistered_before_its_program_gets_SIGTERM()
    {
        using var command = Start(
            "trap 'echo stopping' TERM; echo started; until [ -e \"$0\" ]; do sleep 0.05; done; exit 4",
            "--drain", "0.1", "--weight", "3", "--zone", "west");
        await Until(() => command.Output.Contains("started", StringComparison.Ordinal));
        Assert.Null(await Entry());
        using var listener = Listen();
        await Listed($$"""{"endpoint":"http://127.0.0.1:{{_port}}","weight":3,"zone":"west"}""");
        listener.Stop();
        await Listed("notReady");
        command.Signal(Signals.Terminate);
        await Until(() => command.Output.Contains("stopping", StringComparison.Ordinal));
        Assert.Null(await Entry());
        _folder.Write("end", "");
        Assert.Equal(4, await command.Exit(TestContext.Current.CancellationToken));
    }

    [Fact(Timeout = 300_000)]
    public async Task An_HTTP_health_check_sets_an_instances_readiness_and_a_program_crash_deregisters_it()
    {
        using var page = new HttpListener { Prefixes = { $"http://127.0.0.1:{_port}/" } };
        page.Start();
        using var command = Start("until [ -e \"$0\" ]; do sleep 0.05; done; kill -9 $$", "--check", $"http://127.0.0.1:{_port}/health");
        await Answer(503);
        await Answer(503);
        Assert.Null(await Entry());
        foreach (var (status, isReady) in ((int, bool)[])[(200, true), (500, false), (204, true)])
            while (await Entry() is not { } entry || entry.Contains("notReady", StringComparison.Ordinal) == isReady)
                await Answer(status);
        _folder.Write("end", "");
        Assert.Equal(128 + Signals.Kill, await command.Exit(TestContext.Current.CancellationToken));
        Assert.Null(await Entry());

        async Task Answer(int status)
        {
            var context = await page.GetContextAsync().WaitAsync(Cancel);
            Assert.Equal("/health", context.Request.RawUrl);
            context.Response.StatusCode = status;
            context.Response.Close();
        }
    }

    [Fact(Timeout = 300_000)]
    public async Task Register_authenticates_with_the_auth_option_and_on_SIGKILL_stops_and_deregisters_its_program()
    {
        await _client.AddAuthAsync("digest", "app:secret"u8.ToArray(), Cancel);
        while (await _client.ExistsAsync($"/services/{_service}", Cancel) is null)
            try
            {
                await _client.CreateAsync($"/services/{_service}", default, acl: AclRule.Creator, cancellationToken: Cancel);
            }
            // Create /services and retry. It can vanish at any time, because another test may have created it as a container znode.
            catch (NoNodeException)
            {
                await _client.CreateAsync("/services", default, cancellationToken: Cancel);
            }
        using var listener = Listen();
        using var stranger = Start("exec sleep 600");
        Assert.Equal(125, await stranger.Exit(TestContext.Current.CancellationToken));
        using var command = Start("trap 'echo stopping; exit' TERM; echo started; sleep 600 & wait", "--auth", "digest:app:secret");
        await Listed("endpoint");
        await Until(() => command.Output.Contains("started", StringComparison.Ordinal));
        command.Signal(Signals.Kill);
        // This also waits until the guard process and the program have closed the output pipe, so the output is complete.
        await command.Exit(TestContext.Current.CancellationToken);
        Assert.Contains("stopping", command.Output, StringComparison.Ordinal);
        await _client.SyncAsync(Cancel);
        Assert.Null(await Entry());
    }

    [Fact(Timeout = 300_000)]
    public async Task Register_keeps_its_program_running_while_a_later_registration_is_rejected()
    {
        var parent = $"/services/{_service}";
        using var listener = Listen();
        using var command = Start("until [ -e \"$0\" ]; do sleep 0.05; done; exit 4");
        await Listed("endpoint");
        // Data keeps the container from being deleted while it is empty.
        await _client.SetDataAsync(parent, "kept"u8.ToArray(), cancellationToken: Cancel);
        await _client.SetAclAsync(parent, [new(Permissions.All & ~Permissions.Create, "world", "anyone")], cancellationToken: Cancel);
        await _client.DeleteAsync($"{parent}/{(await _client.GetChildrenAsync(parent, Cancel)).Names[0]}", cancellationToken: Cancel);
        await Until(() => command.Output.Contains("Retrying every 10 s", StringComparison.Ordinal));
        listener.Stop();   // so that a status update is rejected too
        await _client.SetAclAsync(parent, AclRule.Open, cancellationToken: Cancel);
        await Listed("notReady");
        _folder.Write("end", "");
        Assert.Equal(4, await command.Exit(TestContext.Current.CancellationToken));
    }

    [Theory(Timeout = 300_000)]
    // In the first case quorate is suspended, so if the group's SIGTERM reached the program directly, it would arrive before
    // deregistration.
    [InlineData("kill -STOP $!; kill -TERM -- -$!; listed; listed; kill -CONT $!")]
    [InlineData("kill -KILL -- -$!")]
    [InlineData("kill -KILL $!")]
    public async Task An_instance_is_deregistered_before_SIGTERM_even_if_quorate_is_killed_or_its_group_is_signalled(string stop)
    {
        using var listener = Listen();
        var output = await shell.Run($$"""
            listed() { $QUORATE ls /services/{{_service}} 2>/dev/null | grep -c .; }; export -f listed
            set -m; $QUORATE register {{_service}} http://127.0.0.1:{{_port}} --session-timeout 60 --drain 0.1 -- \
                bash -c 'trap "listed >go; exit" TERM; echo >up; sleep 600 & wait' & read <up
            until [ $(listed) = 1 ]; do sleep 0.1; done; {{stop}}; echo "listed $(cat go)"
            """).WaitAsync(TestContext.Current.CancellationToken);
        Assert.Contains("listed 0", output, StringComparison.Ordinal);
    }

    /// <summary>
    /// A shell script starts background commands with SIGINT ignored. Some programs, such as Node.js, install a handler anyway, so quorate
    /// must still forward the signal.
    /// </summary>
    [Fact]
    public async Task A_group_signal_reaches_the_program_even_if_the_caller_ignores_it() => Assert.Equal("7", await shell.Run($$"""
        set -m; env --ignore-signal=INT $QUORATE register {{_service}} http://127.0.0.1:{{_port}} -- \
            env --default-signal=INT sh -c 'trap "exit 7" INT; echo >up; while :; do sleep 0.05; done' 2>/dev/null & set +m; read <up
        kill -INT -- -$!; wait $!; echo $?
        """));

    /// <summary><c>quorate register</c> runs a shell that waits for the job, so Ctrl-C must reach both processes.</summary>
    [Fact(Timeout = 300_000)]
    public async Task Register_in_a_terminal_forwards_input_and_Ctrl_Z_and_delays_Ctrl_C_until_after_deregistration()
    {
        using var listener = Listen();
        Assert.Equal("yes\nState:\tT\nlisted 0, drained 1", await shell.Run($$"""
            listed() { $QUORATE ls /services/{{_service}} 2>/dev/null | grep -c .; }; export -f listed
            program note 'drained=$(($(date +%s%N) - $(cat sent) >= 1000000000)); echo listed $(listed), drained $drained >>got'
            program job 'trap "bash note; exit" INT; head -1 >got; echo $$ >up; while :; do sleep 0.05; done'
            program user 'set -m; $QUORATE register {{_service}} http://127.0.0.1:{{_port}} --session-timeout 60 --drain 1 -- \
                bash -c "bash job; exit"; read <go; fg'
            mkfifo end
            {
                echo yes; read job <up; until [ $(listed) = 1 ]; do sleep 0.1; done
                printf '\32'; until_halted $job >>got; echo >go; while grep -q '^State:.T' /proc/$job/status; do sleep 0.05; done
                date +%s%N >sent; printf '\3'; read <end
            } | { terminal 'bash user'; echo >end; }; cat got
            """).WaitAsync(TestContext.Current.CancellationToken));
    }

    private static async Task Until(Func<bool> holds)
    {
        while (!holds())
            await Task.Delay(20, Cancel);
    }

    private CommandProcess Start(string program, params string[] options) => new(
    [
        "register", _service, $"http://127.0.0.1:{_port}", "--server", shell.Endpoint, "--session-timeout", "60", .. options,
        "--", "sh", "-c", program, _folder["end"],
    ]);

    private TcpListener Listen()
    {
        var listener = new TcpListener(IPAddress.Loopback, _port);
        listener.Start();
        return listener;
    }

    private async Task Listed(string part)
    {
        while (await Entry() is not { } entry || !entry.Contains(part, StringComparison.Ordinal))
            await Task.Delay(20, Cancel);
    }

    /// <summary>Returns the JSON in the instance's registry znode, or null if the instance is not registered.</summary>
    private async Task<string?> Entry()
    {
        try
        {
            return (await _client.GetChildrenAsync($"/services/{_service}", Cancel)).Names is [var id]
                ? System.Text.Encoding.UTF8.GetString((await _client.GetDataAsync($"/services/{_service}/{id}", Cancel)).Data!)
                : null;
        }
        catch (NoNodeException)
        {
            return null;
        }
    }
}
