using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>A server, and scripts of bash in which <c>$LOCK</c> runs a program under a lock.</summary>
public sealed class JobShell : IAsyncLifetime
{
    /// <summary>Shell helpers. A program and its test script synchronize through the FIFOs <c>up</c> and <c>go</c>.</summary>
    private const string Prelude = """
        exec 2>&1
        mkfifo -m 666 up go
        program() { printf '%s\n' "$2" >"$1"; chmod +x "$1"; }
        terminal() { SHELL=/bin/bash script -qec "$1" /dev/null >screen; }
        state() { grep -qs '^State:.[^Z]' /proc/$1/status && echo runs || echo ended; }
        until_halted() { while grep -qs '^State:.[^TZ]' /proc/$1/status; do sleep 0.05; done; grep -so '^State:.T' /proc/$1/status; }
        until_ended() { while [ $(state $1) = runs ]; do sleep 0.05; done; }
        guard_of() { grep -lx job-guard $(printf '/proc/%s/comm ' $(pgrep -P $1)) | cut -d/ -f3; }

        """;

    private readonly QuorateProcess _server = new(ServerSettings.LongSessions);

    /// <summary>A script line that hides cgroups from <c>$LOCK</c>. Empty for non-root users, who usually cannot create cgroups.</summary>
    public static string WithoutCgroup => Environment.IsPrivilegedProcess
        ? "program bare 'mount -t tmpfs none /sys/fs/cgroup && exec \"$@\"'; LOCK=\"unshare --mount sh bare $LOCK\"\n"
        : "";

    public string Endpoint => _server.Endpoint;

    public async ValueTask InitializeAsync() => await _server.Start(TestContext.Current.CancellationToken);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <summary>Skips the test if it may not create namespaces.</summary>
    public static async Task NeedNamespaces() => Assert.SkipUnless(
        OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
        && (await Script.Run(new("unshare", "--pid --fork --mount-proc true"), TestContext.Current.CancellationToken)).Exit == 0,
        "requires root and namespaces");

    /// <summary>Runs a script in a new folder, and returns what it prints. <c>$QUORATE</c> is the command, <c>$JOB</c> the lock.</summary>
    /// <param name="script">The script.</param>
    /// <param name="underFlock">Whether <c>$LOCK</c> is flock(1).</param>
    /// <param name="options">Options of quorate lock.</param>
    public async Task<string> Run(string script, bool underFlock = false, string options = "")
    {
        Tools.NeedShell("bash");
        Tools.NeedFlock();
        using var folder = new TempFolder();
        var (quorate, job) = (string.Join(' ', QuorateProcess.Words), $"/{Guid.NewGuid():N}");
        // .NET ignores SIGPIPE, and a script cannot undo that.
        var start = new ProcessStartInfo("env", ["--default-signal", "bash", "-c", Prelude + script])
        {
            WorkingDirectory = folder.Path,
            Environment =
            {
                ["QUORATE"] = quorate,
                ["QUORATE_SERVER"] = Endpoint,
                ["JOB"] = job,
                ["LOCK"] = underFlock
                    ? $"{Tools.Flock} --close {folder["lock"]}"
                    : $"{quorate} lock {job} --session-timeout 60 {options} --",
            },
        };
        var (_, output) = await Script.Run(start, TestContext.Current.CancellationToken, TimeSpan.FromSeconds(180));
        return output.Replace(folder.Path, "FOLDER", StringComparison.Ordinal).Trim();
    }
}
