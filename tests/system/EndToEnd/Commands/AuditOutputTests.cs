using System.Diagnostics;
using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.RegularExpressions;
using Quorate.Hosts.Tcp;
using Quorate.Tests.EndToEnd.Processes;
using static Quorate.Tests.EndToEnd.Commands.HostileInputTests;

namespace Quorate.Tests.EndToEnd.Commands;

/// <summary>Tests the audit log when the server is killed, or when its log destination is slow, full or closed.</summary>
[Slow]
public sealed class AuditOutputTests : IDisposable
{
    private const int Operations = 10_000;

    /// <summary>
    /// The raw test client sends no pings while a test waits for log output, so the session timeout must be as long as the test timeout.
    /// </summary>
    private const int SessionTimeout = 300_000;

    private readonly TempFolder _folder = new();

    public AuditOutputTests() => Assert.SkipUnless(OperatingSystem.IsLinux(), "needs pipes and signals");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    /// <summary>
    /// A JSON log line repeats the message's arguments as separate fields, so escaping only the message text would not be enough.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task Client_supplied_text_is_escaped_in_all_JSON_log_fields()
    {
        var cancel = TestContext.Current.CancellationToken;
        await Audit("QUORATE_LOG_FORMAT=json exec", async (client, log) =>
        {
            await client.Create("/hostile\u202e", [], 0, cancel);
            var line = "";
            while (!line.Contains("/hostile", StringComparison.Ordinal))
                line = (await log.ReadLineAsync(cancel))!;
            Assert.DoesNotContain('\u202e', line);
        });
    }

    /// <summary>
    /// The server is first killed while a full pipe blocks it halfway through logging a multi, and later again after it has logged the
    /// rest. Each create must appear in the audit log exactly once.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task After_a_kill_the_audit_log_resumes_without_losing_or_repeating_lines()
    {
        var cancel = TestContext.Current.CancellationToken;
        var lines = new List<string>();
        StreamReader blocked = null!;
        await Audit("exec", async (client, log) =>
        {
            var multi = new JuteBytes();
            for (var i = 0; i < 3000; i++)
                multi.Int(1).Bool(false).Int(-1).Text($"/n/{i}").Text("").Acl().Int(0);
            Assert.Equal(0, (await client.Call(14, multi.Int(-1).Bool(true).Int(-1), cancel)).Error);
            while (lines.Count < 100)
                lines.Add((await log.ReadLineAsync(cancel))!);
            blocked = log;
            // Wait until the server's log thread sleeps. It still has queued lines, so that means it is blocked on the full pipe.
            var threads = $"/proc/{await File.ReadAllTextAsync(_folder["data/quorate.pid"], cancel)}/task";
            await Script.Run(new("sh", ["-c", $"until grep -qsF '(log) S' {threads}/*/stat; do sleep 0.01; done"]), cancel);
        }, async () => lines.AddRange((await blocked.ReadToEndAsync(cancel)).Split('\n')));
        var file = _folder.Write("log", "");
        foreach (var last in (string[])["/second", "/third"])
            await Audit($"exec 2>> {file}", async (client, _) =>
            {
                await client.Create(last, [], 0, cancel);
                while (!(await File.ReadAllTextAsync(file, cancel)).Contains($"znode={last} ", StringComparison.Ordinal))
                    await Task.Delay(10, cancel);
            });
        lines.AddRange(await File.ReadAllLinesAsync(file, cancel));

        var created = lines.Select(static line => Regex.Match(line, @"znode=/n/(\d+) result=success")).Where(static it => it.Success)
            .Select(static it => it.Groups[1].Value).ToList();
        Assert.Distinct(created);
        Assert.Equal(3000, created.Count);
        Assert.Contains(lines, static line => Regex.IsMatch(line, @"The audit log is missing up to 2\d\d\d lines"));
    }

    /// <summary>
    /// The test reads the log only after all writes are done, so the larger case overflows the log queue. The server runs with --log-level
    /// error, which must not suppress audit lines.
    /// </summary>
    [Theory(Timeout = 300_000)]
    [InlineData(2, false), InlineData(5, true)]
    public async Task Every_write_is_either_in_the_audit_log_or_counted_as_dropped(int multis, bool overflows)
    {
        var cancel = TestContext.Current.CancellationToken;
        await Audit("DOTNET_GCHeapHardLimit=8000000 exec", async (client, log) =>
        {
            for (var i = 0; i < multis; i++)
                await WriteOften(client);

            // Read some lines to make room in the log queue, then create /last as an end marker. Reading up to that marker, rather than
            // until the counts add up, also catches a drop count that is too high.
            var lines = new List<string>();
            while (lines.Count < 1000)
                lines.Add((await log.ReadLineAsync(cancel))!);
            await client.Create("/last", [], 0, cancel);
            while (!lines[^1].Contains("znode=/last ", StringComparison.Ordinal))
                lines.Add((await log.ReadLineAsync(cancel))!);

            var (written, dropped) = Count(lines);
            Assert.Equal((2 + multis * Operations, overflows), (written + dropped, dropped > 0));
            var (_, status, _) = await QuorateProcess.Run(cancel, "status", _folder["data"]);
            Assert.Equal(overflows, Regex.IsMatch(status, $@"audit-lines-dropped: .*\b{dropped}\b"));
        });
    }

    [Theory(Timeout = 300_000)]
    [InlineData("exec"), InlineData("exec 2> /dev/full")]
    public async Task The_status_reports_an_audit_log_that_cannot_be_written(string prefix)
    {
        var cancel = TestContext.Current.CancellationToken;
        await Audit(prefix, async (client, log) =>
        {
            await WriteOften(client);
            while (!await IsReported())
                await Task.Delay(200, cancel);
            if (prefix != "exec")
                return;
            _ = log.BaseStream.CopyToAsync(Stream.Null, cancel);
            while (await IsReported())
                await Task.Delay(200, cancel);
        });

        async Task<bool> IsReported() => await QuorateProcess.Run(cancel, "status", _folder["data"]) is (1, var output, _)
            && output.Contains("audit-log-stalled", StringComparison.Ordinal);
    }

    /// <summary>
    /// Simulates a full disk by starting the log file just below the process's file size limit. Once writes fail, the test truncates the
    /// file so that logging can resume.
    /// </summary>
    [Theory(Timeout = 300_000)]
    [InlineData(1), InlineData(200_000), InlineData(201_500)]
    public async Task The_audit_log_reports_how_many_lines_were_dropped_while_its_file_was_full(int room)
    {
        const long Limit = 4L << 30;
        var (cancel, log) = (TestContext.Current.CancellationToken, _folder["log"]);
        await Audit($"truncate -s {Limit - room} {log}; ulimit -f {Limit / 512}; trap '' XFSZ; exec 2>> {log}", async (client, _) =>
        {
            await WriteOften(client);
            while (!(await QuorateProcess.Run(cancel, "status", _folder["data"])).Output.Contains(" audit-", StringComparison.Ordinal))
                await Task.Delay(200, cancel);
            var tail = new byte[room];
            using (var full = File.OpenHandle(log))
                await RandomAccess.ReadAsync(full, tail, Limit - room, cancel);
            var whole = Encoding.UTF8.GetString(tail).Split('\n')[..^1];
            await File.WriteAllTextAsync(log, "", cancel);

            // The "Dropped N lines" notice is written after the first successful write. So log two more creates, to be sure that the notice
            // has appeared.
            foreach (var path in (string[])["/next", "/last"])
            {
                await client.Create(path, [], 0, cancel);
                while (!(await File.ReadAllTextAsync(log, cancel)).Contains($"znode={path} ", StringComparison.Ordinal))
                    await Task.Delay(10, cancel);
            }
            var (written, dropped) = Count([.. whole, .. await File.ReadAllLinesAsync(log, cancel)]);
            Assert.Equal(3 + Operations, written + dropped);
        });
    }

    [Fact(Timeout = 300_000)]
    public async Task The_count_of_missing_audit_lines_survives_restarts_until_it_is_logged()
    {
        var (cancel, log) = (TestContext.Current.CancellationToken, _folder.Write("log", "a line that ends too ear"));
        await Audit("exec 2> /dev/full", async (client, _) =>
        {
            await WriteOften(client);
            await Stop();
        });
        await Audit("exec 2> /dev/full", (_, _) => Stop());
        await Audit($"exec 2>> {log}", (_, _) => Stop());
        await Audit($"exec 2>> {log}", (_, _) => Stop());

        var lines = await File.ReadAllLinesAsync(log, cancel);
        Assert.Equal("a line that ends too ear", lines[0]);
        Assert.Contains(
            $"is missing up to {Operations + 2} lines", Assert.Single(lines, static line => line.Contains("log is missing")));

        // Stops the server gracefully. Each of the two runs on /dev/full also loses the audit line for creating /n, hence the "+ 2" above.
        Task Stop() => Script.Run(new("sh", ["-c", $"kill $(cat {_folder["data/quorate.pid"]}); flock {_folder["data"]} true"]), cancel);
    }

    /// <summary>The server logs to a named pipe that initially has no reader, so its log writes fail until the test attaches one.</summary>
    [Fact(Timeout = 300_000)]
    public async Task A_new_reader_of_the_log_pipe_is_told_how_many_lines_were_dropped()
    {
        var (cancel, pipe) = (TestContext.Current.CancellationToken, _folder["pipe"]);
        await Audit($"mkfifo {pipe}; exec 3<> {pipe} 2> {pipe} 3>&-; exec", async (client, _) =>
        {
            await WriteOften(client);
            using var reader = Shell($"exec 3< {pipe}; echo open; exec cat <&3");

            // Wait for the reader to print "open", which confirms that it has opened the pipe.
            List<string> lines = [(await reader.StandardOutput.ReadLineAsync(cancel))!];
            foreach (var path in (string[])["/next", "/last"])
            {
                await client.Create(path, [], 0, cancel);
                while (!lines[^1].Contains($"znode={path} ", StringComparison.Ordinal))
                    lines.Add((await reader.StandardOutput.ReadLineAsync(cancel))!);
            }
            reader.Kill();
            var (written, dropped) = Count(lines);
            Assert.Equal(3 + Operations, written + dropped);
        });
    }

    [Fact(Timeout = 300_000)]
    public async Task A_blocked_stdout_prevents_neither_audit_logging_nor_shutdown()
    {
        var (cancel, port) = (TestContext.Current.CancellationToken, ServerProcess.FreePort());
        using var server = Shell($"cd {_folder.Path}; mkfifo full; exec 3<> full; dd if=/dev/zero of=full oflag=nonblock 2> /dev/null; "
            + $"\"$@\" serve --clientPort {port} --audit.enable true >&3 2> log & \"$@\" create /n -s 127.0.0.1:{port} --wait 120; "
            + "timeout 120 sh -c 'until grep -q znode=/n log; do sleep 0.1; done' && kill $! && timeout 120 flock data true; "
            + "code=$?; kill -9 $!; exit $code");
        await server.WaitForExitAsync(cancel);
        Assert.Equal(0, server.ExitCode);
    }

    /// <summary>
    /// The test generates 60 MB of audit lines and reads them slowly. Without backpressure on client writes, the server's 8 MB log queue
    /// would overflow.
    /// </summary>
    [Fact(Timeout = 300_000)]
    public async Task Client_writes_wait_for_a_slow_audit_log_reader_so_that_no_line_is_dropped()
    {
        var (cancel, multis) = (TestContext.Current.CancellationToken, 40);
        await Audit("DOTNET_GCHeapHardLimit=10000000 exec", async (client, log) =>
        {
            var reading = Task.Factory.StartNew(() =>
            {
                List<string> lines = [log.ReadLine()!];
                for (; !lines[^1].Contains("znode=/last ", StringComparison.Ordinal); lines.Add(log.ReadLine()!))
                    if (lines.Count % 50 == 0)
                        Thread.Sleep(1);
                return lines;
            }, cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            for (var i = 0; i < multis; i++)
                await WriteOften(client);
            await client.Create("/last", [], 0, cancel);
            Assert.Equal((2 + multis * Operations, 0), Count(await reading.WaitAsync(cancel)));
        });
    }

    /// <summary>Starts a server with an audit log, creates /n, and gives the test a client and the standard error of the server.</summary>
    /// <param name="prefix">Shell code that precedes the command.</param>
    /// <param name="test">The test.</param>
    /// <param name="killed">Runs after the server has been killed.</param>
    private async Task Audit(string prefix, Func<RawClient, StreamReader, Task> test, Func<Task>? killed = null)
    {
        var port = ServerProcess.FreePort();
        using var server = Shell($"{prefix} \"$@\" serve --dataDir {_folder["data"]} --clientPort {port} "
            + $"--maxSessionTimeout {SessionTimeout} --audit.enable true --log-level error");
        try
        {
            await server.StandardOutput.ReadLineAsync(Cancel);
            using var client = await RawClient.Connect(port, SessionTimeout, Cancel);
            await client.Create("/n", [], 0, Cancel);
            await test(client, server.StandardError);
        }
        finally
        {
            server.Kill();
            await server.WaitForExitAsync(CancellationToken.None);
        }
        await (killed?.Invoke() ?? Task.CompletedTask);
    }

    private static async Task WriteOften(RawClient client)
    {
        var multi = new JuteBytes();
        for (var i = 0; i < Operations; i++)
            multi.Int(5).Bool(false).Int(-1).Text("/n").Text("").Int(-1);
        Assert.Equal(0, (await client.Call(14, multi.Int(-1).Bool(true).Int(-1), Cancel)).Error);
    }

    private static (int Written, int Dropped) Count(IReadOnlyList<string> lines) => (
        lines.Count(static line => line.Contains("audit: ", StringComparison.Ordinal)),
        lines.SelectMany(static line => Regex.Matches(line, @"Dropped (\d+) lines"))
            .Sum(static notice => int.Parse(notice.Groups[1].Value, CultureInfo.InvariantCulture)));
}
