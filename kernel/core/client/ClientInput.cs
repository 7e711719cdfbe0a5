namespace Quorate.Kernel.Clients;

/// <summary>The kinds of inputs to a client session.</summary>
internal enum ClientInputKind : byte
{
    /// <summary>
    /// Time has passed. The first tick starts the client. Only ticks cause pings, reconnects and timeouts. A tick is due at
    /// <see cref="ClientSession.NextDeadline"/>, after all inputs received before.
    /// </summary>
    Tick,
    /// <summary>A requested connection is open; <see cref="ClientInput.Subject"/> is its number.</summary>
    Opened,
    /// <summary>A whole frame from the server, without its length prefix.</summary>
    Frame,
    /// <summary>A connection failed to open or was closed. No more inputs of that connection follow.</summary>
    Closed,
    /// <summary>
    /// A request: <see cref="ClientInput.Op"/> and its record. <see cref="ClientInput.Subject"/> is a number chosen by the caller, which
    /// the completion repeats.
    /// </summary>
    Request,
    /// <summary>
    /// Cancels request <see cref="ClientInput.Subject"/>. It is completed immediately. If it was not sent, its outcome is "not executed"
    /// and it is never sent; otherwise the outcome is unknown.
    /// </summary>
    Cancel,
    /// <summary>
    /// Withdraws the requests in <see cref="ClientInput.Tickets"/> that are waiting for a connection. They fail with ConnectionLoss and are
    /// never sent.
    /// </summary>
    WithdrawUnsent,
    /// <summary>
    /// The caller relies on the fence from now on. ZooKeeper servers do not confirm pongs, so only writes advance the fence. The client
    /// then sends a no-op write whenever a quarter of the timeout has passed without a write.
    /// </summary>
    UseFence,
}

/// <summary>An input to a client session, with its time. Valid only during the step that receives it.</summary>
internal readonly ref struct ClientInput
{
    /// <summary>
    /// The local instant, read after the input was received. The clock keeps running while the machine is suspended
    /// (docs/design/client.md#suspended-computers).
    /// </summary>
    public required Instant Now { get; init; }
    public required ClientInputKind Kind { get; init; }
    /// <summary>The number of the connection or request.</summary>
    public ulong Subject { get; init; }
    /// <summary>The operation, for <see cref="ClientInputKind.Request"/>.</summary>
    public OpCode Op { get; init; }
    /// <summary>The frame, or the record of the request as written by <see cref="RequestRecord"/>.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }
    /// <summary>When the caller made the request. Without it, or with <see cref="Instant.Never"/>, it never times out.</summary>
    public Instant? CalledAt { get; init; }
    /// <summary>The numbers of requests in ascending order, for <see cref="ClientInputKind.WithdrawUnsent"/>.</summary>
    public ReadOnlySpan<ulong> Tickets { get; init; }
}
