namespace Quorate.Hosts.Tcp;

/// <summary>Passes inputs from one socket's receive loop to the kernel: inline if possible, otherwise through the queue.</summary>
/// <remarks>
/// The loop runs on a thread that polls other sockets too, so it must not keep that thread for long. Large inputs are therefore queued. So
/// are inputs after many synchronous receives in a row, because the loop of a very fast peer would otherwise never yield.
/// </remarks>
internal sealed class SocketInputs(Transport transport, Mailbox<QueuedInput> mailbox)
{
    /// <summary>The number of consecutive synchronous receives after which inputs are queued.</summary>
    public const int ImmediateReceivesMax = 32;

    private const int InlineBytesMax = 4 << 10;

    private int _immediateReceives;

    /// <summary>Receives into a buffer. Returns 0 when either side has closed the connection.</summary>
    public ValueTask<int> Receive(Memory<byte> buffer)
    {
        var receiving = transport.Receive(buffer);
        _immediateReceives = receiving.IsCompleted ? Math.Min(_immediateReceives + 1, ImmediateReceivesMax) : 0;
        return receiving;
    }

    /// <summary>Passes an input to the kernel; waits while the queue is full. Returns false if the server has ended.</summary>
    public ValueTask<bool> Deliver(in QueuedInput input) =>
        input.Length <= InlineBytesMax && _immediateReceives < ImmediateReceivesMax && mailbox.TryProcessInline(new(in input))
            ? new(true)
            : mailbox.Put(input);
}
