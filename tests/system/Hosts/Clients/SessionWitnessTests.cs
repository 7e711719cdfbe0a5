using System.Diagnostics;
using System.Globalization;
using System.Runtime.Versioning;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Quorate.Kernel.Clients;
using Quorate.Tests.EndToEnd.Processes;
using Quorate.Tests.Hosts.Recipes;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>
/// Tests that a witness or a restarted application closes the sessions of dead processes, and no others. The tests use real processes and a
/// real server.
/// </summary>
/// <remarks>
/// A test opens each session itself, and writes a session file that names a <c>sleep</c> process as the owner. The session is disconnected
/// immediately, but its timeout outlasts the test, so it cannot expire. To show that the witness has left a session open, a test first
/// waits until the witness has closed a session whose file was written later.
/// </remarks>
[Slow]
[SupportedOSPlatform("linux")]
public sealed class SessionWitnessTests : IAsyncLifetime
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(10);

    private readonly TempFolder _data = new(), _folder = new();
    private readonly LogLines _log = new();
    private readonly List<Process> _processes = [];
    private readonly List<QuorateSession> _clients = [];
    private readonly CancellationTokenSource _stop = new();
    private RunningServer? _server;
    private QuorateSession _observer = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private QuorateOptions Options =>
        new() { ConnectionString = $"127.0.0.1:{_server!.Port}", SessionTimeout = Long, CloseTimeout = Long, ConnectTimeout = Long };

    /// <summary>The server requires authentication, so every test also shows that the witness sends its credential.</summary>
    public async ValueTask InitializeAsync()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "a witness needs Linux");
        _server = await RunningServer.Start(_data.Path, Cancel, static options => options with
        {
            Settings = options.Settings with { MaxSessionTimeout = Long, MinSessionTimeout = Long, RequiredSchemes = ["digest"] },
        });
        _observer = await Connect(Options);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _stop.Dispose();
        foreach (var process in _processes)
            using (process)
                process.Kill(entireProcessTree: true);
        foreach (var client in _clients)
            await client.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
        _data.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task A_stopping_witness_waits_for_the_last_process_to_exit_and_closes_its_session()
    {
        var holder = await Hold(Sleeper());
        await _stop.CancelAsync();
        var witness = Watch(grace: Long);
        await AssertUntouched(holder);
        Signals.Send(holder.Owner.Pid, Signals.Kill);
        await AssertClosed(holder);
        Assert.True(witness.Join(Long / 2));
    }

    [Fact]
    public async Task The_witness_closes_the_session_of_a_killed_process_but_not_of_a_paused_or_disconnected_one()
    {
        Watch();
        var (paused, disconnected) = (await Hold(Sleeper()), await Hold(Sleeper()));
        Signals.Send(paused.Owner.Pid, Signals.Stop);
        await AssertUntouched(paused, disconnected);
        Signals.Send(paused.Owner.Pid, Signals.Kill);
        await AssertClosed(paused);
        Assert.Single(Directory.GetFiles(_folder.Path));
    }

    [Fact(Timeout = 120_000)]
    public async Task A_new_witness_closes_sessions_whose_owner_has_exited_is_a_zombie_or_has_had_its_pid_reused()
    {
        var cancel = TestContext.Current.CancellationToken;
        var parent = Start("sh", "-c", "sleep 600 & echo $!; exec sleep 600");
        var zombie = await Hold(IdentityOf(int.Parse((await parent.StandardOutput.ReadLineAsync(cancel))!, CultureInfo.InvariantCulture)));
        Signals.Send(zombie.Owner.Pid, Signals.Kill);
        var (gone, reused) = (await Hold(Dead()), await Hold(Sleeper() with { StartTime = 1 }));
        Watch();
        foreach (var file in (SessionFile[])[gone, zombie, reused])
            await AssertClosed(file);
    }

    /// <summary>
    /// Under QEMU, a process reads a wrong start time for itself: the time when its emulation began, or 0. Its session file then disagrees
    /// with /proc, but the witness must not conclude that the process is dead.
    /// </summary>
    [Fact]
    public async Task A_false_start_time_from_an_emulator_is_not_mistaken_for_pid_reuse()
    {
        var owner = Sleeper();
        Watch();
        var (late, zero) = (await Hold(owner with { StartTime = owner.StartTime + 1 }), await Hold(owner with { StartTime = 0 }));
        await AssertUntouched(late, zero);
        Signals.Send(owner.Pid, Signals.Kill);
        await AssertClosed(late);
        await AssertClosed(zero);
    }

    [Fact]
    public async Task A_session_file_from_another_machine_or_namespace_does_not_get_its_session_closed()
    {
        var (dead, scope) = (Dead(), Linux.Self().Scope);
        Watch();
        await AssertUntouched(
            await Hold(dead with { Scope = scope with { BootId = Guid.NewGuid().ToString() } }),
            await Hold(dead with { Scope = scope with { PidNamespace = "pid:[1]" } }),
            await Hold(Sleeper() with { StartTime = 1, Scope = scope with { TimeNamespace = "time:[1]" } }));
        Assert.Equal(2, _log.All.Count(static line => line.Contains("from another machine", StringComparison.Ordinal)));
        Assert.Equal(3, Directory.GetFiles(_folder.Path).Length);
    }

    [Fact(Timeout = 120_000)]
    public async Task Insecure_and_malformed_session_files_are_ignored_without_logging_their_content()
    {
        var cancel = TestContext.Current.CancellationToken;
        var file = await Open(Dead());
        var (text, secret) = (file.Format(), Convert.ToHexStringLower(file.Password.Span));
        File.SetUnixFileMode(Write("shared.session", text), UnixFileMode.UserRead | UnixFileMode.GroupWrite);
        File.CreateSymbolicLink(_folder["link.session"], Write("target", text));
        await Start("ln", Write("first-name", text), _folder["second-name.session"]).WaitForExitAsync(cancel);
        await Start("mkfifo", "-m", "600", _folder["pipe.session"]).WaitForExitAsync(cancel);
        Write("long.session", text + new string('\n', SessionFile.BytesMax));
        Write("cut.session", text[..^1]);
        Write("twice.session", text + "pid=1\n");
        Write("group.session", text.Replace("\npid=", "\npid=-", StringComparison.Ordinal));
        Write("servers.session", text.Replace("servers=", $"servers={secret}:x,", StringComparison.Ordinal));
        Write("delay.session", text.Replace("delay_ms=0", "delay_ms=60001", StringComparison.Ordinal));
        Write("forged\nline.session", "");
        Watch();
        await AssertUntouched(file);
        Assert.Equal(11, _log.All.Count(static line => line.Contains("is ignored", StringComparison.Ordinal)));
        Assert.DoesNotContain(
            _log.All, line => line.Contains(secret, StringComparison.Ordinal) || line.Contains('\n', StringComparison.Ordinal));
    }

    [Fact(Timeout = 120_000)]
    public async Task Session_files_of_other_users_must_list_the_witnesss_servers_and_are_limited_per_user()
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless(Linux.User() == 0, "only root can give files away");
        using var elsewhere = new CuttableConnection(_server!.Port);
        var (allowed, astray) = (await Hold(Dead()), await Open(Dead()) with { Servers = [new("127.0.0.1", elsewhere.Port)] });
        astray.WriteTo(_folder.Path);
        await Start("chown", ["65534", .. Directory.GetFiles(_folder.Path)]).WaitForExitAsync(cancel);
        var living = (astray with { Owner = Sleeper(), Servers = allowed.Servers }).Format();
        var many = Enumerable.Range(0, SessionWitness.SessionsPerUserMax + 1).Select(i => Write($"{i}.session", living));
        await Start("chown", ["65533", .. many]).WaitForExitAsync(cancel);
        Watch();
        await AssertClosed(allowed);
        await _log.Has("belongs to user 65534 and lists none of", cancel);
        await _log.Has("user 65533 already has 1000 sessions", cancel);
        await AssertUntouched(astray);
    }

    [Fact]
    public async Task Sessions_in_their_lock_delay_count_toward_the_per_user_limit()
    {
        var delayed = await Open(Dead()) with { LockDelay = SessionFile.LockDelayMax };
        for (var i = 0; i < SessionWitness.SessionsPerUserMax - 1; i++)
            delayed.WriteTo(_folder.Path);
        var last = await Hold(Dead());
        Watch();
        await AssertClosed(last);
        delayed.WriteTo(_folder.Path);
        delayed.WriteTo(_folder.Path);
        await _log.Has("has 1000 sessions", Cancel);
    }

    [Fact]
    public async Task A_session_is_closed_only_after_its_lock_delay_and_not_at_all_if_its_file_was_deleted()
    {
        Watch();
        var resumed = await Open(Sleeper());
        var path = resumed.WriteTo(_folder.Path);
        await AssertUntouched(resumed);
        File.Delete(path);
        Signals.Send(resumed.Owner.Pid, Signals.Kill);

        var delayed = await Open(Dead()) with { LockDelay = TimeSpan.FromMilliseconds(500) };
        var written = Stopwatch.GetTimestamp();
        delayed.WriteTo(_folder.Path);
        await AssertClosed(delayed);
        // allow 10 %, because timers are coarser than Stopwatch
        Assert.True(Stopwatch.GetElapsedTime(written) >= delayed.LockDelay * 0.9);
        await AssertUntouched(resumed);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_disconnected_witness_closes_the_session_when_the_network_recovers()
    {
        using var cable = new CuttableConnection(_server!.Port);
        cable.Cut();
        var file = await Open(Dead()) with { Servers = [new("127.0.0.1", cable.Port)] };
        file.WriteTo(_folder.Path);
        Watch();
        await AssertUntouched(file);
        cable.Heal();
        await AssertClosed(file).WaitAsync(TestContext.Current.CancellationToken);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_witness_that_cannot_reach_the_server_logs_the_failure_and_keeps_the_session_file()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var cable = new CuttableConnection(_server!.Port);
        cable.Cut();
        var file = await Open(Dead()) with { Servers = [new("127.0.0.1", cable.Port)] };
        var path = file.WriteTo(_folder.Path);
        Watch(Options with { ConnectTimeout = TimeSpan.FromMilliseconds(100) });
        Assert.Contains("is left to expire", await _log.Has($"{file.Session} could not be closed", cancel), StringComparison.Ordinal);
        Assert.True(File.Exists(path));
    }

    [Fact(Timeout = 120_000)]
    public async Task A_session_file_has_mode_600_and_is_deleted_only_when_the_server_confirms_the_session_close()
    {
        var cancel = TestContext.Current.CancellationToken;
        var options = Options with { SessionDirectory = _folder["new"], LockDelay = TimeSpan.FromSeconds(2) };
        var client = await Connect(options);
        var path = Assert.Single(Directory.GetFiles(_folder["new"]));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        var expected = new SessionFile(
            [new("127.0.0.1", _server!.Port)], client.Id, client.SessionPassword, Linux.Self(), options.LockDelay);
        Assert.Equal(expected.Format(), await File.ReadAllTextAsync(path, cancel));
        await client.DisposeAsync();
        Assert.Empty(Directory.GetFiles(_folder["new"]));

        client = await Connect(options);
        await _server.Stop(cancel);
        await client.DisposeAsync();
        Assert.Single(Directory.GetFiles(_folder["new"]));
    }

    [Fact]
    public async Task The_error_for_an_unwritable_session_directory_includes_its_path()
    {
        var folder = Write("file", "") + "/below";
        var error = await Assert.ThrowsAsync<ArgumentException>(() => Connect(Options with { SessionDirectory = folder }));
        Assert.Contains($"Cannot write a session file to {folder}", error.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = 120_000)]
    public async Task A_restarted_application_closes_the_session_of_its_dead_predecessor_but_not_of_a_live_process()
    {
        var cancel = TestContext.Current.CancellationToken;
        var (predecessor, sibling) = (await Hold(Dead()), await Hold(Sleeper()));
        var builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration.AddCommandLine([
            $"ConnectionStrings:quorate={Options.ConnectionString}", "QuorateClient:Credential=user:secret",
            $"QuorateClient:SessionDirectory={_folder.Path}"]);
        builder.AddQuorateClient("quorate");
        using var host = builder.Build();
        await host.StartAsync(cancel);
        await using (var watch = await _observer.WatchAsync($"/{predecessor.Session}", cancellationToken: cancel))
        {
            await host.Services.GetRequiredService<QuorateConnection>().GetSessionAsync(cancel);
            // On a busy machine, the application can get its new session before the predecessor's is closed, so wait for that close.
            if (await IsOpen(predecessor))
                await watch.FirstAsync(cancel);
        }
        Assert.Equal((false, true), (await IsOpen(predecessor), await IsOpen(sibling)));
        await host.StopAsync(cancel);
    }

    /// <summary>
    /// Hides a live process from the witness in two ways: by mounting over its /proc entry, and by a new PID namespace, in which the
    /// inherited /proc shows a different process under the same pid.
    /// </summary>
    [Theory(Timeout = 300_000)]
    [InlineData("--mount", "mount -t tmpfs hidden /proc/$!")]
    [InlineData("--pid", "true")]
    public async Task The_witness_command_does_not_treat_a_process_hidden_from_proc_as_dead(string space, string hide)
    {
        var cancel = TestContext.Current.CancellationToken;
        Assert.SkipUnless((await Script.Run(new("unshare", [space, "--fork", "true"]), cancel)).Exit == 0, "only root creates namespaces");
        var witness = Start(
            "unshare", space, "--fork", "sh", "-c", $"sleep 600 & {hide}; echo $! $(readlink /proc/self/ns/pid); exec \"$@\"", "sh",
            Tools.Dotnet, QuorateProcess.CommandFile(), "witness", _folder.Path, "--auth", "digest:user:secret");
        var words = (await witness.StandardOutput.ReadLineAsync(cancel))!.Split(' ');
        var scope = Linux.Self().Scope with { PidNamespace = words[1] };
        var unseen = await Hold(new(scope, int.Parse(words[0], CultureInfo.InvariantCulture), StartTime: 1));
        var dead = await Hold(new(scope, int.MaxValue, StartTime: 1));
        Assert.StartsWith("Watching", await witness.StandardOutput.ReadLineAsync(cancel), StringComparison.Ordinal);
        Assert.EndsWith($"{dead.Session} was closed.", await witness.StandardOutput.ReadLineAsync(cancel), StringComparison.Ordinal);
        Assert.True(await IsOpen(unseen));
    }

    private static ProcessIdentity IdentityOf(int pid) => new(Linux.Self().Scope, pid, Linux.StartTimeOf(pid)!.Value);

    private Thread Watch(QuorateOptions? options = null, TimeSpan grace = default)
    {
        var stop = _stop.Token;
        var witness = new SessionWitness(
            _folder.Path, (options ?? Options) with { Credential = "user:secret" },
            line => _log.Log(LogLevel.Information, default, line, null, static (text, _) => text));
        var thread = new Thread(() => witness.Run(grace, stop)) { IsBackground = true };
        thread.Start();
        return thread;
    }

    private Process Start(string program, params string[] arguments)
    {
        _processes.Add(Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!);
        return _processes[^1];
    }

    private ProcessIdentity Sleeper() => IdentityOf(Start("sleep", "600").Id);

    private ProcessIdentity Dead()
    {
        var identity = Sleeper();
        _processes[^1].Kill();
        _processes[^1].WaitForExit();
        return identity;
    }

    private string Write(string name, string text)
    {
        File.SetUnixFileMode(_folder.Write(name, text), UnixFileMode.UserRead | UnixFileMode.UserWrite);
        return _folder[name];
    }

    private async Task<QuorateSession> Connect(QuorateOptions options)
    {
        _clients.Add(await QuorateSession.ConnectAsync(options, Cancel));
        await _clients[^1].AddAuthAsync("digest", "user:secret"u8.ToArray(), Cancel);
        return _clients[^1];
    }

    /// <summary>
    /// Opens a session, creates an ephemeral znode in it and disconnects it. Returns its session file without writing the file to disk.
    /// </summary>
    private async Task<SessionFile> Open(ProcessIdentity owner)
    {
        var cable = new BreakableTransport(new TcpTransport());
        var client = await Connect(Options with { Transport = cable });
        await client.CreateAsync($"/{client.Id}", kind: ZnodeKind.Ephemeral, cancellationToken: Cancel);
        cable.Cut();
        return new([new("127.0.0.1", _server!.Port)], client.Id, client.SessionPassword, owner, TimeSpan.Zero);
    }

    private async Task<SessionFile> Hold(ProcessIdentity owner)
    {
        var file = await Open(owner);
        file.WriteTo(_folder.Path);
        return file;
    }

    private async Task<bool> IsOpen(SessionFile file) => await _observer.ExistsAsync($"/{file.Session}", Cancel) is not null;

    private async Task AssertClosed(SessionFile file)
    {
        await _log.Has($"{file.Session} was closed", Cancel);
        Assert.False(await IsOpen(file));
    }

    private async Task AssertUntouched(params SessionFile[] files)
    {
        // Make sure that the witness has examined the given files, by waiting until it closes newer sessions. One is not enough, because
        // its file may be found in the same directory scan as the given files.
        await AssertClosed(await Hold(Dead()));
        await AssertClosed(await Hold(Dead()));
        foreach (var file in files)
            Assert.True(await IsOpen(file));
    }
}
