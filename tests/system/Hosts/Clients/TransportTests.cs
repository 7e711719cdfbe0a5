using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Memory;

namespace Quorate.Tests.Hosts.Clients;

/// <summary>Tests how the TCP and in-memory transports close connections. The transports are used directly, without a client.</summary>
public class TransportTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Closing_a_connection_with_unsent_data_resets_it_if_the_server_is_not_reading()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var owner = new Owner();
        var link = new TcpTransport().Connect(new("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port), owner);
        using var server = await listener.AcceptSocketAsync(Cancel);
        await owner.Opened.Task.WaitAsync(TestTimeout, Cancel);
        link.Send(new byte[32 << 20]);   // more than the buffers of both sockets hold
        link.Send(new byte[32 << 20]);   // needed on Windows, which buffers the first send whatever its size
        link.Close();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(Cancel);
        timeout.CancelAfter(TestTimeout);
        // Detect the TCP reset with empty sends, which transmit nothing but fail once the connection is reset. Polling the socket for
        // errors would detect the reset only on Unix.
        await Assert.ThrowsAsync<SocketException>(async () =>
        {
            while (server.Send(ReadOnlySpan<byte>.Empty) == 0)
                await Task.Delay(20, timeout.Token);
        });
    }

    [Fact]
    public async Task Data_sent_before_a_connection_is_closed_arrives_at_a_server_that_reads()
    {
        const int Bytes = 32 << 20;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var owner = new Owner();
        var link = new TcpTransport().Connect(new("127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port), owner);
        using var server = await listener.AcceptSocketAsync(Cancel);
        await owner.Opened.Task.WaitAsync(TestTimeout, Cancel);
        link.Send(new byte[Bytes]);
        link.Close();
        var (buffer, received) = (new byte[1 << 20], 0);
        while (received < Bytes && await server.ReceiveAsync(buffer, Cancel) is var count and > 0)
            received += count;
        Assert.Equal(Bytes, received);
    }

    [Fact]
    public async Task A_memory_connection_reports_its_close_when_the_member_is_killed_or_disposed()
    {
        for (var round = 0; round < 20; round++)
        {
            var ensemble = MemoryEnsemble.Start();
            var transport = new MemoryTransport(ensemble);
            transport.CutOff();
            var owner = new Owner();
            transport.Connect(new("member-1", 2181), owner);
            await Task.Delay(round % 4, Cancel);
            if (round % 2 == 0)
                ensemble.Members[0].Kill();
            else
                ensemble.Dispose();
            transport.Heal();
            Assert.NotEmpty(await owner.Closed.Task.WaitAsync(TestTimeout, Cancel));
            ensemble.Dispose();
        }
    }

    private sealed class Owner : ILinkOwner
    {
        public TaskCompletionSource Opened { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<string> Closed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        void ILinkOwner.Opened() => Opened.TrySetResult();

        void ILinkOwner.Received(ReadOnlySpan<byte> bytes) { }

        void ILinkOwner.Closed(string reason) => Closed.TrySetResult(reason);
    }
}
