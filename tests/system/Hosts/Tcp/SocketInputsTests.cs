using System.Net.Sockets;
using Microsoft.Extensions.Logging.Abstractions;
using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts.Tcp;

/// <summary>Tests that a single connection cannot monopolize the thread that polls all sockets.</summary>
public sealed class SocketInputsTests
{
    [Theory(Timeout = 60_000)]
    [InlineData(100, 1, false, true)]
    [InlineData(5000, 1, false, false)]
    [InlineData(100, SocketInputs.ImmediateReceivesMax, false, false)]
    [InlineData(100, SocketInputs.ImmediateReceivesMax, true, true)]
    public async Task Only_small_inputs_from_a_socket_that_is_not_flooding_run_inline(int bytes, int receives, bool waits, bool isInline)
    {
        var cancel = TestContext.Current.CancellationToken;
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var taking = Task.Run(() => mailbox.Take(new QueuedInput[1], TimeSpan.MaxValue, new IgnoringConsumer()), cancel);
        while (!mailbox.TryProcessInline([]))
            await Task.Delay(1, cancel);

        using var transport = new FakeTransport();
        var inputs = new SocketInputs(transport, mailbox);
        for (var i = 0; i < receives; i++)
            await inputs.Receive(default);
        if (waits)
        {
            transport.Received = new TaskCompletionSource<int>().Task;
            _ = inputs.Receive(default).AsTask();
        }
        Assert.True(await inputs.Deliver(QueuedInput.WakeUp with { Length = bytes }));

        mailbox.Close();
        Assert.Equal(isInline ? 0 : 1, await taking);
    }

    [Fact(Timeout = 60_000)]
    public async Task A_connection_from_the_listen_backlog_is_not_processed_under_the_accepting_threads_lock()
    {
        var cancel = TestContext.Current.CancellationToken;
        var mailbox = new Mailbox<QueuedInput>(16, 1 << 20);
        var consumer = new LockObserver();
        var taking = Task.Run(() => mailbox.Take(new QueuedInput[1], TimeSpan.MaxValue, consumer), cancel);
        while (!mailbox.TryProcessInline([]))
            await Task.Delay(1, cancel);

        var services = new ClientServices(mailbox, new(1000, 1000, 1000), 1000, NullLogger.Instance);
        using var listener = new ClientListener(new("127.0.0.1", 0, "clientPort"), -1, new(1, 1), services, tls: null);
        using var client = new TcpClient();
        await client.ConnectAsync(listener.Local, cancel);
        await client.Client.SendAsync("ruok"u8.ToArray(), cancel);
        lock (consumer.Gate)
            _ = listener.Run();
        Assert.False(await consumer.WasHeld.Task);
        mailbox.Close();
        await taking;
    }

    private sealed class LockObserver : IInlineConsumer<QueuedInput>
    {
        public Lock Gate { get; } = new();

        public TaskCompletionSource<bool> WasHeld { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public bool Process(ReadOnlySpan<QueuedInput> items)
        {
            if (!items.IsEmpty)
                WasHeld.TrySetResult(Gate.IsHeldByCurrentThread);
            return true;
        }
    }
}
