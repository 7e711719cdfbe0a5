using System.Net;
using System.Net.Sockets;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>
/// Tests <c>SocketPoller</c> with real sockets. Each test drives the poller itself, in place of the server's polling thread.
/// </summary>
public sealed class SocketPollerTests : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly List<IDisposable> _owned = [];
    private readonly SocketPoller _poller;

    public SocketPollerTests()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "epoll needs Linux");
        _poller = new();
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
    }

    public void Dispose()
    {
        _owned.ForEach(static each => each.Dispose());
        _listener.Dispose();
    }

    [Fact(Timeout = 60_000)]
    public async Task One_poll_queues_the_requests_of_all_readable_sockets_without_processing_any_inline()
    {
        const int Clients = 300;
        var mailbox = new Mailbox<QueuedInput>(1024, 1 << 20, _poller);
        var loops = Enumerable.Range(0, Clients).Select(async _ =>
        {
            var inputs = new SocketInputs(ConnectAndSend(1).Transport, mailbox);
            await inputs.Receive(new byte[1]).ConfigureAwait(false);
            await inputs.Deliver(QueuedInput.WakeUp).ConfigureAwait(false);
        });
        var taken = await Task.Run(() =>
        {
            _ = loops.ToArray();
            return mailbox.Take(new QueuedInput[100], TimeSpan.MaxValue, new IgnoringConsumer());
        }, TestContext.Current.CancellationToken);
        Assert.Equal((100, Clients - 100), (taken, mailbox.Count));
    }

    [Fact(Timeout = 60_000)]
    public async Task An_input_from_another_thread_wakes_the_poller_every_time()
    {
        var cancel = TestContext.Current.CancellationToken;
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20, _poller);
        for (var i = 0; i < 3; i++)
        {
            var taking = Task.Run(() => mailbox.Take(new QueuedInput[1], TimeSpan.MaxValue, new IgnoringConsumer()), cancel);
            while (!mailbox.TryProcessInline([]))
                await Task.Delay(1, cancel);
            mailbox.PutUrgent(QueuedInput.WakeUp);
            Assert.Equal(1, await taking);
        }
    }

    [Fact]
    public async Task A_flooding_client_is_read_only_once_per_polling_round()
    {
        var (_, transport) = ConnectAndSend(100);
        for (var round = 0; round < 10; round++)
        {
            var receiving = transport.Receive(new byte[10]);
            Assert.False(receiving.IsCompleted);
            RunRound();
            Assert.True(receiving.IsCompleted);
            Assert.Equal(10, await receiving);
        }
    }

    [Fact(Timeout = 60_000)]
    public async Task A_paused_socket_is_not_polled_and_can_still_be_read_after_the_poller_stops()
    {
        var (_, transport) = ConnectAndSend(30);
        var receiving = transport.Receive(new byte[10]);
        RunRound();
        Assert.Equal(10, await receiving);
        await Task.Run(_poller.Finish, TestContext.Current.CancellationToken);
        Assert.Equal(20, await transport.Receive(new byte[100]));
    }

    [Fact(Timeout = 60_000)]
    public async Task A_receive_that_is_pending_at_shutdown_completes_when_the_client_disconnects()
    {
        var (client, transport) = ConnectAndSend(0);
        var receiving = transport.Receive(new byte[10]).AsTask();
        var finishing = Task.Run(_poller.Finish, TestContext.Current.CancellationToken);
        client.Dispose();
        Assert.Equal(0, await receiving);
        await finishing;
    }

    [Fact(Timeout = 60_000)]
    public async Task An_aborted_connection_is_reset_and_cannot_send_on_a_reused_file_descriptor()
    {
        var (client, transport) = ConnectAndSend(0);
        var receiving = transport.Receive(new byte[10]).AsTask();
        transport.Dispose();
        Assert.Equal(0, await receiving.WaitAsync(TestContext.Current.CancellationToken));
        ConnectAndSend(0);
        Assert.Throws<SocketException>(() => transport.TrySend("late"u8));
        Assert.Equal(SocketError.ConnectionReset, Assert.Throws<SocketException>(() => client.Receive(new byte[1])).SocketErrorCode);
    }

    private void RunRound()
    {
        _poller.Wait(0);
        _poller.Receive();
    }

    /// <summary>
    /// Opens a connection, sends the given number of bytes from the client, and waits until the server's socket can read them.
    /// </summary>
    private (Socket Client, PolledTransport Transport) ConnectAndSend(int bytes)
    {
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        client.Connect(_listener.LocalEndPoint!);
        var accepted = _listener.Accept();
        if (bytes > 0)
        {
            client.Send(new byte[bytes]);
            accepted.Poll(-1, SelectMode.SelectRead);
        }
        var transport = new PolledTransport(accepted, _poller);
        _owned.AddRange(client, transport);
        return (client, transport);
    }
}
