namespace Quorate.Kernel.Clients;

/// <summary>The kinds of inputs to a client session.</summary>
internal enum ClientInputKind : byte
{
    /// <summary>
    /// Time has passed. The first tick starts the client. Only ticks cause pings, reconnects and timeouts. The host must deliver a tick at
    /// <see cref="ClientSession.NextDeadline"/>, but must first deliver all inputs that it has already received.
    /// </summary>
    Tick,
    /// <summary>A requested connection is open; <see cref="ClientInput.Subject"/> is its number.</summary>
    Opened,
    /// <summary>A whole frame from the server, without its length prefix.</summary>
    Frame,
    /// <summary>A connection failed to open or was closed. No more inputs of that connection follow.</summary>
    Closed,
    /// <summary>
    /// The caller makes a request, given as <see cref="ClientInput.Op"/> and the serialized request body. The caller chooses a request
    /// number in <see cref="ClientInput.Subject"/>, and the Completed effect carries the same number.
    /// </summary>
    Request,
    /// <summary>
    /// Cancels request <see cref="ClientInput.Subject"/> and completes it immediately. A write that was already sent has an unknown
    /// outcome. Any other request is reported as "not executed", and an unsent request is never sent.
    /// </summary>
    Cancel,
    /// <summary>
    /// Withdraws the requests in <see cref="ClientInput.Tickets"/> that are waiting for a connection. They fail with ConnectionLoss and are
    /// never sent.
    /// </summary>
    WithdrawUnsent,
    /// <summary>
    /// Tells the client that the caller now relies on the fence, the deadline until which the session is certain to exist. A pong from a
    /// ZooKeeper server does not prove contact with the leader, so only writes advance the fence there. With such a server, the client
    /// starts sending a no-op write whenever a quarter of the session timeout has passed without a write.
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
    /// <summary>The connection number for Opened, Frame and Closed, or the caller's request number for Request and Cancel.</summary>
    public ulong Subject { get; init; }
    /// <summary>The operation, for <see cref="ClientInputKind.Request"/>.</summary>
    public OpCode Op { get; init; }
    /// <summary>The frame, or the record of the request as written by <see cref="RequestRecord"/>.</summary>
    public ReadOnlySpan<byte> Bytes { get; init; }
    /// <summary>
    /// When the caller made the request, which starts the request timeout. If this is null or <see cref="Instant.Never"/>, the request
    /// never times out.
    /// </summary>
    public Instant? CalledAt { get; init; }
    /// <summary>The request numbers to withdraw, in ascending order, for <see cref="ClientInputKind.WithdrawUnsent"/>.</summary>
    public ReadOnlySpan<ulong> Tickets { get; init; }
}
