namespace Quorate.Hosts.Tcp;

/// <summary>
/// The kinds of queued inputs that only the host handles, and that never reach the kernel. Their values lie above the kernel's, so that one
/// switch dispatches both.
/// </summary>
internal static class HostInputKind
{
    /// <summary>A socket asks whether the frames that it has delivered have authenticated its client.</summary>
    public const InputKind LoginCheck = (InputKind)byte.MaxValue;

    /// <summary>A socket has sent its backlog. The client scheduler decides when to tell the kernel.</summary>
    public const InputKind SocketDrained = (InputKind)(byte.MaxValue - 1);
}

/// <summary>An input queued for the kernel thread. That thread returns the input's buffer to the pool once it has been processed.</summary>
/// <param name="Kind">The kind of input, or a <see cref="HostInputKind"/>.</param>
/// <param name="Client">The client connection, for inputs from clients.</param>
/// <param name="Peer">The link, for the three kinds of input from members. Only the layers above the queue know its type.</param>
/// <param name="Subject">The id of the member, the ticket, or the operator's request.</param>
/// <param name="Outcome">The outcome of a disk request.</param>
/// <param name="Buffer">A rented buffer, or null.</param>
/// <param name="Length">The number of bytes in the buffer. Frames are complete, and each is preceded by its length.</param>
internal readonly record struct QueuedInput(
    InputKind Kind, ScheduledConnection? Client, object? Peer, ulong Subject, DiskOutcome Outcome, byte[]? Buffer, int Length)
    : IQueueItem
{
    /// <summary>An input that only wakes the kernel thread. The server gets a tick.</summary>
    public static QueuedInput WakeUp => new(InputKind.Tick, null, null, 0, DiskOutcome.Done, null, 0);

    public int MemorySize => Buffer is null ? 0 : Buffer.Length;

    public bool HasPriority => Kind.HasPriority();

    public ReadOnlySpan<byte> Bytes => Buffer.AsSpan(0, Length);

    public static QueuedInput Of(InputKind kind, ScheduledConnection client, byte[]? buffer = null, int length = 0) =>
        new(kind, client, null, 0, DiskOutcome.Done, buffer, length);

    public static QueuedInput Of(InputKind kind, ServerId member, object link, byte[]? buffer = null, int length = 0) =>
        new(kind, null, link, member.Value, DiskOutcome.Done, buffer, length);

    public static QueuedInput Of(OperatorRequest request, byte[]? buffer = null, int length = 0) =>
        new(InputKind.Operator, null, null, (ulong)request, DiskOutcome.Done, buffer, length);

    public static QueuedInput Of(OperatorRequest request, ReadOnlySpan<byte> bytes) => Of(request).WithCopyOf(bytes);

    public static QueuedInput Of(DiskTicket ticket, DiskOutcome outcome, byte[]? found = null, int length = 0) =>
        new(InputKind.DiskDone, null, null, ticket.Value, outcome, found, length);

    public QueuedInput WithCopyOf(ReadOnlySpan<byte> bytes)
    {
        var buffer = ReceiveBuffers.Rent(bytes.Length);
        bytes.CopyTo(buffer);
        return this with { Buffer = buffer, Length = bytes.Length };
    }
}
