using Quorate.Kernel.Admission;

namespace Quorate.Kernel;

/// <summary>
/// Defines the services that a host provides to its <see cref="ClientScheduler{TPorts}"/>. Spans are valid only during the call.
/// </summary>
public interface IClientPorts
{
    /// <summary>Passes an input to <see cref="Driver{TPorts}.Deliver"/>.</summary>
    /// <param name="connection">
    /// The connection that the input belongs to, or <see langword="null"/> for <see cref="InputKind.QueuedInputs"/>.
    /// </param>
    /// <param name="input">The input.</param>
    void Deliver(ScheduledConnection? connection, in Input input);

    /// <summary>
    /// If the frame is a SASL packet, starts evaluating it asynchronously. The host must later pass the result to
    /// <see cref="ClientScheduler{TPorts}.SaslEvaluated"/>.
    /// </summary>
    /// <returns>
    /// False if the frame is not a valid SASL packet or the host does not support SASL. The server then handles the frame.
    /// </returns>
    internal bool TryBeginSasl(ScheduledConnection connection, ReadOnlySpan<byte> frame) => false;

    /// <summary>
    /// Tells the host that the server has handled the connection's queued frames, as requested with
    /// <see cref="ClientScheduler{TPorts}.ReportWhenHandled"/>.
    /// </summary>
    internal void Handled(ScheduledConnection connection) { }
}

/// <summary>
/// Delivers client frames to the server in round-robin order, a limited number per connection in each turn
/// (docs/design/admission.md#the-scheduler-of-clients). Used by both hosts and the simulator.
/// </summary>
/// <remarks>
/// For each batch, call <see cref="BeginBatch"/>, report any events, call <see cref="Serve"/>, and then end the driver's batch. The
/// scheduler is separate from <see cref="Server"/> because its queues contain plaintext passwords, which must not end up in a host's
/// recording of the server's state.
/// </remarks>
/// <typeparam name="TPorts">The host's ports. This is a struct so that calls are dispatched statically.</typeparam>
public sealed partial class ClientScheduler<TPorts>(Settings settings, Limits limits, TPorts ports) where TPorts : struct, IClientPorts
{
    private const int FramesPerTurn = 32;

    /// <summary>
    /// How many bytes a host reads ahead on a connection whose frames are not being delivered. Once more than this is queued, the host may
    /// have stopped reading, so the scheduler cannot wait for it to reach EOF.
    /// </summary>
    private const int ReadAheadBytes = 32 << 10;

    private readonly Queue<ScheduledConnection> _scheduled = new();
    private readonly Queue<ScheduledConnection> _stalled = new();
    private readonly Arena _authPacket = new(initial: 256, kept: 4096);

    /// <summary>
    /// The limit on request bytes that one connection delivers in a round-robin turn. The server cannot throttle a connection in mid-turn,
    /// so it has to buffer the whole turn. The limit keeps those buffers within the client memory budget; exceeding that budget would make
    /// the server close connections.
    /// </summary>
    private readonly long _bytesPerTurn = Math.Max(limits.ClientBytes / 1024, 8 << 10);

    private TPorts _ports = ports;
    private ClockReading _now;
    private InputPasses _passes;
    private long _queuedBytes;

    /// <summary>
    /// Gets or initializes a predicate that checks whether a digest ID (user:base64) is on the operator's list of known digests, or
    /// <see langword="null"/> if there is no such list. The server never sees the list, only the result for each auth packet, so the list
    /// can change at run time.
    /// </summary>
    public Func<string, bool>? IsListedDigest { get; init; }

    /// <summary>
    /// Gets a value indicating whether any connections have queued inputs ready for delivery. If so, run the next batch immediately.
    /// </summary>
    public bool HasWork => _scheduled.Count > 0;

    /// <summary>The total size in bytes of the received buffers that have not yet been delivered to the server.</summary>
    internal long QueuedBytes => _queuedBytes;

    /// <summary>Sets the batch time and notifies the server of clients that have stopped reading their replies.</summary>
    public void BeginBatch(ClockReading now)
    {
        _now = now;
        while (_stalled.TryDequeue(out var connection))
            if (connection.IsStalled)
                Deliver(connection, InputKind.ClientStalled, []);
    }

    /// <summary>Queues a client's input for delivery to the server by <c>Serve</c>.</summary>
    /// <param name="connection">
    /// The connection. The host must deliver its <see cref="InputKind.ClientOpened"/> input to the server before the scheduler delivers
    /// this input.
    /// </param>
    /// <param name="kind">
    /// <see cref="InputKind.ClientFrame"/>, <see cref="InputKind.ClientFourLetterWord"/>, or <see cref="InputKind.ClientClosed"/> as the
    /// last input.
    /// </param>
    /// <param name="buffer">
    /// Complete length-prefixed frames, a four-letter word, or <see langword="null"/> if the connection has closed. The scheduler holds the
    /// buffer until it calls <see cref="ScheduledConnection.Release"/>, and counts its full size against
    /// <see cref="Limits.QueuedRequestBytes"/>.
    /// </param>
    /// <param name="length">The number of bytes in the buffer.</param>
    public void Received(ScheduledConnection connection, InputKind kind, byte[]? buffer, int length)
    {
        Invariant.Holds(!connection.HasEnd);
        connection.Waiting.Enqueue((kind, buffer, length));
        connection.HasEnd = kind == InputKind.ClientClosed;
        _queuedBytes += buffer?.Length ?? 0;
        Schedule(connection);
        if (connection.IsPausedForTotal || _queuedBytes <= limits.QueuedRequestBytes)
            return;
        connection.IsPausedForTotal = true;
        UpdatePause(connection);
    }

    /// <summary>Delivers the <see cref="SaslStep"/> for a SASL packet, and resumes delivering the frames queued after it.</summary>
    internal void SaslEvaluated(ScheduledConnection connection, ReadOnlySpan<byte> step)
    {
        connection.AwaitsSasl = false;
        Deliver(connection, InputKind.ClientSasl, step);
        Continue(connection);
    }

    /// <summary>
    /// Requests a call to <see cref="IClientPorts.Handled"/> once the server has handled the connection's currently queued frames.
    /// </summary>
    /// <remarks>
    /// The host waits for that call before it asks the server whether the client has authenticated, and queues no further frames from the
    /// connection in the meantime.
    /// </remarks>
    internal void ReportWhenHandled(ScheduledConnection connection)
    {
        connection.AwaitsHandled = true;
        Continue(connection);
    }

    /// <summary>
    /// Reports that <see cref="ScheduledConnection.IsCongested"/> has become false, because the pending replies were either sent or
    /// discarded.
    /// </summary>
    public void Drained(ScheduledConnection connection)
    {
        // If the replies were discarded because the connection is closing or broken, leave it marked as stalled, so that the server does
        // not build more replies for it.
        if (connection.IsClosing || connection.IsOutputOver)
            connection.Pause(false);
        else if (connection.IsStalled)
        {
            connection.IsStalled = false;
            Deliver(connection, InputKind.ClientDrained, []);
        }
        Schedule(connection);
    }

    /// <summary>
    /// Reports that a client has read some of its replies, although its connection is still congested. Call it a few times per second while
    /// the client makes progress. Otherwise the server mistakes a slow reader for a hung one and lets its session expire
    /// (docs/design/flow.md#throttled-connections).
    /// </summary>
    public void Progressed(ScheduledConnection connection)
    {
        if (connection.IsStalled)
            Deliver(connection, InputKind.ClientProgressed, []);
    }

    /// <summary>
    /// Tells the scheduler that the server has called <see cref="IPorts.Reply"/> for the connection. Call it after trying to send the
    /// replies and before the next batch, so that the scheduler can detect congestion.
    /// </summary>
    public void Replied(ScheduledConnection connection)
    {
        connection.HasReply = true;
        Schedule(connection);
        if (connection.IsStalled || !connection.IsCongested)
            return;
        connection.IsStalled = true;
        _stalled.Enqueue(connection);
    }

    /// <summary>
    /// Tells the scheduler that the server has called <see cref="IPorts.Close"/> for the connection, so that a queued <c>ClientClosed</c>
    /// input is delivered even if the connection is throttled.
    /// </summary>
    public void ClosedByServer(ScheduledConnection connection) => Schedule(connection);

    /// <summary>
    /// Pauses or resumes reading and delivering the connection's frames. Call it when the server calls <see cref="IPorts.Throttle"/>.
    /// </summary>
    public void Throttle(ScheduledConnection connection, bool isThrottled)
    {
        connection.IsThrottled = isThrottled;
        UpdatePause(connection);
        if (!isThrottled)
            Schedule(connection);
    }

    /// <summary>
    /// Delivers queued client inputs round-robin until the batch's frame limit is reached, and tells the server whether any inputs remain.
    /// Call this method after delivering all other inputs in the batch.
    /// </summary>
    /// <param name="taken">
    /// The number of inputs of any kind that this batch took from the host's own queue, excluding those that overtook older inputs.
    /// </param>
    /// <param name="queued">The number of inputs remaining in that queue.</param>
    /// <returns>The number of inputs that were delivered or dropped.</returns>
    public int Serve(int taken, int queued)
    {
        var turns = 0;
        var frames = 0;
        for (var scheduled = _scheduled.Count; turns < scheduled && frames < limits.FramesPerBatch; turns++)
        {
            var connection = _scheduled.Dequeue();
            Invariant.Holds(connection.IsScheduled);
            connection.IsScheduled = false;
            var seemsAbandoned = SeemsAbandoned(connection, out var isFinal);
            connection.IsAbandoned |= seemsAbandoned && isFinal;
            var isLost = IsLost(connection) || connection.IsAbandoned;
            if (!isLost && (seemsAbandoned || MustWait(connection)))
                continue;
            frames += isLost ? DropFrames(connection) : TakeTurn(connection);
            Continue(connection);
        }
        var remaining = _passes.Count(taken, queued, turns, _scheduled.Count);
        if (remaining is not QueuedInputs.Empty)
            _ports.Deliver(null, new() { Now = _now, Kind = InputKind.QueuedInputs, Subject = (ulong)remaining });
        return frames;
    }

    /// <summary>
    /// Whether the client sent only its handshake and disconnected before the ConnectRequest was delivered. That request must be dropped,
    /// or it could take the session away from the client's next connection. <paramref name="isFinal"/> is false while the host may still
    /// read application requests from the socket, which would have to be served.
    /// </summary>
    private static bool SeemsAbandoned(ScheduledConnection connection, out bool isFinal)
    {
        isFinal = connection.HasEnd || connection.IsPausedForTotal || connection.AwaitsHandled;
        if (connection.HasDeliveredFirst || !(connection.HasEnd || connection.IsEndOnItsWay()))
            return false;
        var queuedBytes = 0;
        foreach (var (_, buffer, length) in connection.Waiting)
        {
            var bytes = buffer.AsSpan(0, length);
            var hasNoRequest = queuedBytes == 0 ? FirstBytes.AskOnlyForSession(bytes) : FirstBytes.AreAutomatic(bytes);
            if (!hasNoRequest)
                return false;
            queuedBytes += buffer?.Length ?? 0;
        }
        isFinal |= queuedBytes > ReadAheadBytes;
        return true;
    }

    /// <summary>
    /// Whether the connection's queued frames can be dropped: either it is being closed, or the client disconnected with a backlog of
    /// unread replies. The last requests of a client that disconnected without such a backlog are still processed.
    /// </summary>
    private static bool IsLost(ScheduledConnection connection) =>
        connection.IsClosing || (connection.IsStalled && connection.IsOutputOver)
        || (connection.HasEnd && (connection.IsStalled || connection.IsCongested));

    /// <summary>Whether the connection's frames must be held back for now. It is rescheduled when the condition clears.</summary>
    /// <remarks>
    /// A backlog of unread replies is deliberately not such a condition, because the server must still receive a slow reader's pings
    /// (docs/design/flow.md#slow-readers).
    /// </remarks>
    private static bool MustWait(ScheduledConnection connection) =>
        (connection.IsThrottled && !HasGivenUp(connection)) || connection.AwaitsSasl || AwaitsFirstReply(connection);

    private static bool AwaitsFirstReply(ScheduledConnection connection) =>
        connection.HasDeliveredFirst && !connection.HasReply && !connection.HasEnd;

    /// <summary>
    /// Whether the client disconnected while its ConnectRequest was unanswered, and only the close event is still queued. That event is
    /// delivered even if the connection is throttled. Otherwise a ConnectRequest that is waiting for log space would later create a session
    /// for a client that is gone.
    /// </summary>
    private static bool HasGivenUp(ScheduledConnection connection) => connection is { HasReply: false, HasEnd: true, Waiting.Count: 1 };

    private static void UpdatePause(ScheduledConnection connection) =>
        connection.Pause(connection.IsThrottled || connection.IsPausedForTotal);

    private void Continue(ScheduledConnection connection)
    {
        Schedule(connection);
        if (!connection.AwaitsHandled || connection.Waiting.Count > 0 || connection.AwaitsSasl)
            return;
        connection.AwaitsHandled = false;
        _ports.Handled(connection);
    }

    private void Schedule(ScheduledConnection connection)
    {
        if (connection.IsScheduled || connection.Waiting.Count == 0)
            return;
        connection.IsScheduled = true;
        _scheduled.Enqueue(connection);
    }

    private int TakeTurn(ScheduledConnection connection)
    {
        Invariant.Holds(!connection.AwaitsSasl);
        var frames = 0;
        var isFirst = !connection.HasDeliveredFirst;
        var framesMax = isFirst ? 1 : FramesPerTurn;
        connection.HasDeliveredFirst = true;
        for (var bytes = 0L; frames < framesMax && bytes < _bytesPerTurn; frames++)
        {
            if (connection.AwaitsSasl || !connection.Waiting.TryPeek(out var input))
                break;
            var rest = input.Buffer.AsSpan(connection.Position, input.Length - connection.Position);
            if (input.Kind == InputKind.ClientFrame)
            {
                var length = BinaryPrimitives.ReadInt32BigEndian(rest);
                DeliverFrame(connection, rest.Slice(sizeof(int), length), isFirst);
                bytes += length;
                connection.Position += sizeof(int) + length;
                if (connection.Position < input.Length)
                    continue;
            }
            else
                Deliver(connection, input.Kind, rest);
            Dequeue(connection);
        }
        return frames;
    }

    private int DropFrames(ScheduledConnection connection)
    {
        var inputs = 0;
        for (; connection.Waiting.TryPeek(out var input); inputs++)
        {
            if (input.Kind != InputKind.ClientFrame)
                Deliver(connection, input.Kind, input.Buffer.AsSpan(0, input.Length));
            Dequeue(connection);
        }
        return inputs;
    }

    private void DeliverFrame(ScheduledConnection connection, ReadOnlySpan<byte> frame, bool isFirst)
    {
        // The first frame of a client is a ConnectRequest, even if its bytes look like an auth or sasl packet.
        if (isFirst || !AuthPackets.TryRemovePassword(frame, settings, _authPacket, IsListedDigest))
        {
            var mayHavePassword = isFirst && AuthPackets.IsPremature(frame);
            var delivered = mayHavePassword ? frame[..sizeof(int)] : frame;
            Deliver(connection, InputKind.ClientFrame, delivered);
            return;
        }
        connection.AwaitsSasl = connection.HasReply && _ports.TryBeginSasl(connection, frame);
        if (!connection.AwaitsSasl)
            Deliver(connection, InputKind.ClientAuth, _authPacket.Written);
        _authPacket.Clear();
    }

    private void Dequeue(ScheduledConnection connection)
    {
        connection.Position = 0;
        if (connection.Waiting.Dequeue().Buffer is { } buffer)
        {
            _queuedBytes -= buffer.Length;
            Invariant.Holds(_queuedBytes >= 0);
            connection.Release(buffer);
        }
        if (!connection.IsPausedForTotal || connection.Waiting.Count > 0)
            return;
        connection.IsPausedForTotal = false;
        UpdatePause(connection);
    }

    private void Deliver(ScheduledConnection connection, InputKind kind, ReadOnlySpan<byte> bytes)
    {
        if (connection.HasDeliveredEnd)
            return;
        connection.HasDeliveredEnd = kind == InputKind.ClientClosed;
        _ports.Deliver(connection, new() { Now = _now, Kind = kind, Subject = connection.Id.Value, Bytes = bytes });
    }
}
