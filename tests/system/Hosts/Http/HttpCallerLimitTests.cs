using System.Net;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Embedded;
using Quorate.Hosts.Http;
using Quorate.Tests.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Http;

/// <summary>
/// Tests the limits on the memory and work that an HTTP client can make the server spend, for example by not reading its responses.
/// </summary>
public sealed class HttpCallerLimitTests
{
    [Fact]
    public async Task The_request_buffer_of_an_HTTP_connection_is_bounded()
    {
        const int Sent = 1 << 20;
        var cancel = TestContext.Current.CancellationToken;
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        socket.Listen();
        await using var acceptor = new HttpAcceptor(socket, reservedDescriptors: null);
        using var caller = new TcpClient();
        await caller.ConnectAsync((IPEndPoint)acceptor.EndPoint, cancel);
        await using var connection = await acceptor.AcceptAsync(cancel);
        var input = connection!.Transport.Input;
        var sending = caller.GetStream().WriteAsync(new byte[Sent].AsMemory(), cancel).AsTask();
        for (var taken = 0; taken < Sent; taken++)
        {
            var waiting = (await input.ReadAsync(cancel)).Buffer;
            if (waiting.Length > 64 << 10)
                Assert.Fail($"{waiting.Length} bytes wait in the memory");
            input.AdvanceTo(waiting.GetPosition(1));
        }
        await sending;
    }

    [Fact]
    public async Task Pipelined_requests_of_a_disconnected_client_are_not_processed()
    {
        var (cancel, pages, asked) = (TestContext.Current.CancellationToken, 0, new TaskCompletionSource());
        using var port = new HttpPort(new("127.0.0.1", 0, "port"), TimeSpan.FromMinutes(1), new(), Find, NullLogger.Instance);
        await port.Run();
        using (var caller = new TcpClient())
        {
            await caller.ConnectAsync(port.Endpoint, cancel);
            var requests = string.Concat(Enumerable.Repeat("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n", 50));
            await caller.GetStream().WriteAsync(Encoding.ASCII.GetBytes(requests), cancel);
            await asked.Task.WaitAsync(cancel);
        }
        // Give the server time to wrongly process the remaining pipelined requests. Closing the port right away would hide that bug.
        await Task.Delay(500, cancel);
        await port.Close(cancel);
        Assert.Equal(1, pages);

        async Task<Page> Find(HttpRequest request)
        {
            pages++;
            asked.TrySetResult();
            await Task.Delay(Timeout.Infinite, request.HttpContext.RequestAborted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return Page.Text("");
        }
    }

    [Fact]
    public async Task Znode_data_counts_toward_the_size_limit_of_the_ephemerals_page()
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        await using var server = await RunningServer.Start(
            folder.Path, cancel, static options => options with { Http = new() { Admin = new("127.0.0.1", 0, "admin.serverPort") } });
        await using var client = await QuorateSession.ConnectAsync($"127.0.0.1:{server.Port}", cancel);
        var data = Enumerable.Repeat((byte)'<', 1024).ToArray();   // each takes 6 bytes in JSON
        for (var round = 0; round < 15; round++)
            await Task.WhenAll(Enumerable.Range(100 * round, 100)
                .Select(i => client.CreateAsync($"/{i}lock", data, ZnodeKind.Ephemeral, cancellationToken: cancel).AsTask()));
        using var http = new HttpClient();
        var page = await http.GetStringAsync(new Uri($"http://{server.Http[0].Endpoint}/api/ephemerals"), cancel);
        Assert.InRange(page.Length, 6_000_000, 7_000_000);
        Assert.EndsWith("\"isComplete\":false}", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/api/ephemerals"), InlineData("/api/sessions"), InlineData("/api/znode/"), InlineData("/commands/stats")]
    [InlineData("/api/services"), InlineData("/api/subtrees"), InlineData("/api/children")]
    public async Task Requests_for_large_pages_queue_up_and_an_aborted_request_leaves_the_queue(string path)
    {
        var cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        using var free = new ManualResetEventSlim();
        using var gone = new CancellationTokenSource();
        await using var server = await RunningServer.Start(folder.Path, cancel);
        var options = new ServerOptions
        {
            DataDir = folder.Path,
            Clients = new("127.0.0.1", 0, "clientPort"),
            Settings = new() { FourLetterWordsAllowed = ["*"] },
            Http = new(),
        };
        var pages = new OperatorPages(options, server.Server);
        var busy = server.Server.Queries!.Ask(_ => free.Wait(TimeSpan.FromMinutes(1), cancel));
        var (first, left, last) = (StatusOf(path, cancel), StatusOf(path, gone.Token), StatusOf(path, cancel));
        await gone.CancelAsync();
        Assert.Equal(StatusCodes.Status503ServiceUnavailable, await left);
        free.Set();
        Assert.True(await busy);
        Assert.Equal(StatusCodes.Status200OK, await first);
        Assert.Equal(StatusCodes.Status200OK, await last);

        async Task<int> StatusOf(string page, CancellationToken aborted)
        {
            var context = new DefaultHttpContext { RequestAborted = aborted };
            context.Connection.LocalIpAddress = IPAddress.Loopback;
            context.Request.Host = new HostString("localhost");
            context.Request.Path = new PathString(page);
            return (await pages.Find(context.Request, hasCommands: true)).Status;
        }
    }
}
