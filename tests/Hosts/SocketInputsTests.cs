using Quorate.Hosts.Tcp;

namespace Quorate.Tests.Hosts;

/// <summary>A connection must not keep the thread that polls all sockets.</summary>
public sealed class SocketInputsTests
{
    [Theory(Timeout = 60_000)]
    [InlineData(100, 1, false, true)]
    [InlineData(5000, 1, false, false)]
    [InlineData(100, SocketInputs.ImmediateReceivesMax, false, false)]
    [InlineData(100, SocketInputs.ImmediateReceivesMax, true, true)]
    public async Task Only_small_inputs_of_a_connection_that_waits_at_times_run_inline(int bytes, int receives, bool waits, bool isInline)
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

    private sealed class IgnoringConsumer : IInlineConsumer<QueuedInput>
    {
        public bool Process(ReadOnlySpan<QueuedInput> items) => true;
    }
}
