using System.Diagnostics;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>
/// A test fixture that starts a server and runs bash scripts against it. In a script, <c>$LOCK program</c> runs the program while holding a
/// lock.
/// </summary>
public sealed class JobShell : IAsyncLifetime
{
    /// <summary>
    /// Shell helpers that are prepended to every test script. The script synchronizes with the program that it runs under the lock through
    /// the FIFOs <c>up</c> and <c>go</c>.
    /// </summary>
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

    /// <summary>Skips the test unless this process has the privileges to create Linux namespaces.</summary>
    public static async Task NeedNamespaces() => Assert.SkipUnless(
        OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
        && (await Script.Run(new("unshare", "--pid --fork --mount-proc true"), TestContext.Current.CancellationToken)).Exit == 0,
        "requires root and namespaces");

    /// <summary>
    /// Runs the given bash script in a temporary directory, and returns its output. In the script, <c>$QUORATE</c> is the quorate
    /// executable and <c>$JOB</c> is the znode path of the lock.
    /// </summary>
    /// <param name="script">The script.</param>
    /// <param name="underFlock">Whether <c>$LOCK</c> is flock(1).</param>
    /// <param name="options">Options of quorate lock.</param>
    public async Task<string> Run(string script, bool underFlock = false, string options = "")
    {
        Tools.NeedShell("bash");
        Tools.NeedFlock();
        using var folder = new TempFolder();
        var (quorate, job) = (string.Join(' ', QuorateProcess.Words), $"/{Guid.NewGuid():N}");
        // .NET ignores SIGPIPE, child processes inherit that, and bash cannot reset an ignored signal. So let env restore the defaults.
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
