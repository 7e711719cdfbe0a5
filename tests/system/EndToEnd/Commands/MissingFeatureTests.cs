using System.Diagnostics;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests the commands on a system where a system call is unavailable, as in a sandbox or on a network file system.</summary>
[Slow]
public sealed class MissingFeatureTests : IDisposable
{
    /// <summary>
    /// Returns C code that installs a seccomp filter, which makes the given system call fail with the given errno. Overriding the libc
    /// function through LD_PRELOAD would not work, because .NET binds directly to libc.
    /// </summary>
    private static string Failing(string call, string error) => $$"""
        #include <errno.h>
        #include <linux/filter.h>
        #include <linux/seccomp.h>
        #include <sys/prctl.h>
        #include <sys/syscall.h>
        __attribute__((constructor)) static void install(void) {
            struct sock_filter steps[] = {
                BPF_STMT(BPF_LD | BPF_W | BPF_ABS, 0),
                BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_{{call}}, 0, 1),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | {{error}}),
                BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
            };
            prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
            prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog) { 4, steps });
        }
        """;

    private const string NoUnixSockets = """
        #include <errno.h>
        #include <sys/socket.h>
        #include <sys/syscall.h>
        #include <unistd.h>
        int bind(int socket, const struct sockaddr *address, socklen_t length) {
            if (address->sa_family != AF_UNIX)
                return syscall(SYS_bind, socket, address, length);
            errno = EOPNOTSUPP;
            return -1;
        }
        """;

    private readonly TempFolder _folder = new();

    public MissingFeatureTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "needs LD_PRELOAD");

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 300_000)]
    public async Task Without_fadvise_backups_work_but_a_restart_fails_and_names_the_missing_system_call()
    {
        var cancel = TestContext.Current.CancellationToken;
        var library = await Compile(Failing("fadvise64", "ENOSYS"), cancel);
        await using var server = new QuorateProcess(ServerSettings.LongSessions) { Variables = { ["LD_PRELOAD"] = library } };
        await server.Start(cancel);
        Assert.True(await server.Prints("will not be able to restart", TimeSpan.FromMinutes(1), cancel), server.Output);

        var backup = await Script.Run(With(library, "snapshot", server.Data, "--to", _folder["backup"]), cancel);
        Assert.True(backup.Exit == 0, backup.Output);
        var restore = await Script.Run(With(library, "restore", _folder["backup"], "--to", _folder["restored"], "--no-wait"), cancel);
        Assert.True(restore.Exit == 0, restore.Output);

        await server.Kill();
        var restart = await Script.Run(With(library, "serve", server.Config), cancel);
        Assert.Equal(1, restart.Exit);
        Assert.Contains("Allow the fadvise64 system call", restart.Output, StringComparison.Ordinal);

        server.Variables.Clear();
        await server.Start(cancel);
    }

    [Fact(Timeout = 300_000)]
    public async Task Without_Unix_sockets_quorate_ensemble_still_starts_and_prints_its_client_ports()
    {
        var cancel = TestContext.Current.CancellationToken;
        var library = await Compile(NoUnixSockets, cancel);
        var port = ServerProcess.FreePort();
        Directory.CreateDirectory(_folder["member-1"]);
        _folder.Write("member-1/zoo.cfg", $"""
            dataDir={PropertiesFile.Quote(_folder["member-1/data"])}
            quorate.myId=1
            clientPort={port}
            clientPortAddress=127.0.0.1
            server.1=127.0.0.1:{ServerProcess.FreePort()}:{ServerProcess.FreePort()}
            """);
        using var ensemble = new CommandProcess(With(library, "ensemble", "--dir", _folder.Path));
        while (!ensemble.Output.Contains("Ctrl-C", StringComparison.Ordinal))
            await Task.Delay(20, cancel);

        Assert.Contains($"--server 127.0.0.1:{port}", ensemble.Output, StringComparison.Ordinal);
        Assert.Contains("quorate status needs a control socket", ensemble.Output, StringComparison.Ordinal);
        ensemble.Signal(Signals.Terminate);
        Assert.Equal(0, await ensemble.Exit(cancel));
    }

    [Fact(Timeout = 300_000)]
    public async Task Without_flock_the_server_warns_that_it_cannot_lock_its_data_directory()
    {
        var cancel = TestContext.Current.CancellationToken;
        var library = await Compile(Failing("flock", "ENOLCK"), cancel);
        await using var server = new QuorateProcess(ServerSettings.LongSessions) { Variables = { ["LD_PRELOAD"] = library } };
        await server.Start(cancel);
        Assert.True(await server.Prints("cannot lock the directory", TimeSpan.FromMinutes(1), cancel), server.Output);
    }

    private static ProcessStartInfo With(string library, params string[] arguments)
    {
        var start = Tools.StartOf(QuorateProcess.DefaultProgram, arguments);
        start.Environment["LD_PRELOAD"] = library;
        return start;
    }

    private async Task<string> Compile(string source, CancellationToken cancel)
    {
        Tools.NeedCCompiler();
        var library = _folder["missing.so"];
        string[] arguments = ["-shared", "-fPIC", "-o", library, _folder.Write("missing.c", source)];
        var (exit, output) = await Script.Run(new(Tools.CCompiler!, arguments), cancel);
        Assert.True(exit == 0, output);
        return library;
    }
}
