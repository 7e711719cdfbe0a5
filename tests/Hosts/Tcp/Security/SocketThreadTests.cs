using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Quorate.Tests.Hosts;

/// <summary>As in the command quorate, sockets continue on the thread that polls them. What can block must leave that thread.</summary>
public sealed class SocketThreadTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Handshakes_of_TLS_and_requests_of_operators_continue_on_the_thread_pool()
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "all sockets continue on the thread pool there");
        await OwnProcess.Run(static async () =>
        {
            await ContinueSocketsInline();
            await using var port = new TlsPort();
            var outsidePool = new ConcurrentQueue<string>();
            await port.Start();
            port.Log.Written = line =>
            {
                if (!Thread.CurrentThread.IsThreadPoolThread)
                    outsidePool.Enqueue(line);
            };
            using var control = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
            await control.ConnectAsync(new UnixDomainSocketEndPoint(port.Folder["data/quorate.sock"]), Cancel);

            using var others = new Certificates("CN=others");
            Assert.False(await port.Serves(TlsPort.As(others.Issue("CN=stranger"))));
            var refusal = await port.Log.Has("CN=stranger is not from a trusted authority", Cancel);
            await control.SendAsync("backup\n"u8.ToArray(), Cancel);   // only now, so that the server has had to wait for it
            var backup = await port.Log.Has("Creating a backup for an operator", Cancel);

            Assert.Empty(outsidePool.Intersect([refusal, backup]));
        });
    }

    /// <summary>Sets the variable that .NET reads at the first socket of a process, and checks that it has had its effect.</summary>
    private static async Task ContinueSocketsInline()
    {
        Environment.SetEnvironmentVariable("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var accepting = AcceptsOnPool();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint, Cancel);
        Assert.False(await accepting);
        await Task.Yield();

        async Task<bool> AcceptsOnPool()
        {
            using var accepted = await listener.AcceptSocketAsync(Cancel).ConfigureAwait(false);
            return Thread.CurrentThread.IsThreadPoolThread;
        }
    }
}
