using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Logging;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that log messages triggered by clients are rate-limited, so that clients cannot flood the server's log.</summary>
[Slow]
public sealed class RateLimitedLoggerTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void A_flood_of_connect_log_lines_suppresses_neither_warnings_nor_the_disconnect_of_a_session_that_wrote()
    {
        var lines = new LogLines();
        var trace = new LoggerTrace(lines, new RateLimitedLogger(lines, linesMax: 1, TimeSpan.FromMinutes(1)), new(), audit: null);
        for (var id = 1; id <= 5000; id++)
            trace.SessionConnected(new(id), "10.0.0.1:1"u8, 8000);
        trace.Log(Kernel.LogSeverity.Warning, subject: 1, "refused");
        Assert.InRange(lines.All.Length, 601, 1202);   // The loop may span two rate limit intervals, so allow up to twice the lines of one.
        Assert.Contains("Warning: refused", lines.All);
        trace.SessionDisconnected(new(0xabc), "10.0.0.2:2"u8, hasWritten: true);
        Assert.Contains("Information: Session 0xabc is no longer connected from 10.0.0.2:2.", lines.All);
    }

    [Fact]
    public async Task Lines_over_the_rate_limit_are_suppressed_and_summarized_with_a_count()
    {
        var lines = new LogLines();
        // Long enough that each burst of lines below falls within one rate limit interval, even on a busy machine.
        var interval = TimeSpan.FromSeconds(2);
        var limited = new RateLimitedLogger(lines, linesMax: 2, interval);
        foreach (var line in Enumerable.Range(0, 10).Select(static i => $"line {i}"))
            HostLog.Message(limited, LogLevel.Information, line);
        Assert.Equal(["Information: line 0", "Information: line 1"], lines.All);
        Assert.StartsWith("Information: Suppressed 8 more connection messages", await lines.Has("more connection messages", Cancel),
            StringComparison.Ordinal);
        await Task.Delay(interval / 10, Cancel);
        HostLog.Message(limited, LogLevel.Information, "later");
        await lines.Has("later", Cancel);
        for (var level = LogLevel.Information; level <= LogLevel.Error; level++)
            HostLog.Message(limited, level, "again");
        await lines.Has("Error: Suppressed 2 more connection messages", Cancel);
    }

    /// <summary>
    /// The three cases are a connection over the per-address limit, an invalid frame length, and a first frame that is not a valid connect
    /// request.
    /// </summary>
    [Theory]
    [InlineData(0, "")]
    [InlineData(60, "GET / HTTP/1.1\r\n\r\n")]
    [InlineData(60, "\0\0\0\u0004abcd")]
    public async Task Refused_connections_of_any_kind_are_logged_at_a_limited_rate(int admitted, string bytes)
    {
        using var folder = new TempFolder();
        var log = new LogLines();
        await using var server = await RunningServer.Start(
            folder.Path, Cancel, options => options with { Limits = options.Limits with { ConnectionsPerAddress = Math.Max(1, admitted) } },
            log);
        using var first = new TcpClient();
        await first.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
        for (var i = 0; i < 200; i++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync(IPAddress.Loopback, server.Port, Cancel);
            try
            {
                await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(bytes), Cancel);
                await client.GetStream().ReadAtLeastAsync(new byte[1], 1, throwOnEndOfStream: false, Cancel);
            }
            catch (IOException)
            {
                // Expected: the server may reset a connection that it rejects.
            }
        }
        await log.Has("more connection messages", Cancel);
        Assert.InRange(log.All.Length, 10, 100);
    }
}
