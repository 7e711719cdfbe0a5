using Quorate.Kernel.StateMachine;

namespace Quorate.Kernel.Frontend;

/// <summary>
/// Processes each connection's requests in order. Requests enter the connection's queue, and replies are sent in the same order.
/// </summary>
/// <remarks>
/// A write is proposed immediately and answered when it is applied. A read is ready when it is admitted (<see cref="ReadWindow"/>) and
/// every earlier request is answered or is itself a ready read. Requests behind a read that is not admitted are not proposed.
/// <para>
/// Two rules prevent a read from seeing later writes, and a reply from showing an older zxid than the last one. An entry of a session is
/// not applied while an earlier read is ready and unanswered (docs/design.md#reads-before-later-writes). A write behind an unanswered sync
/// is not proposed until the sync is answered (docs/design/requests.md#writes-behind-a-sync). Together they ensure that a write is the
/// oldest unanswered request when it is applied.
/// </para>
/// <para>
/// Some ZooKeeper clients match replies by their order. So requests wait for the pongs of earlier pings, unless the client has asked for
/// Quorate's extensions (docs/design/requests.md#requests-after-a-ping).
/// </para>
/// <para>
/// Requests that cannot be decoded are refused where ZooKeeper refuses them. A malformed multi is refused when it is applied, since it
/// takes a zxid. All other requests are refused here, like reads.
/// </para>
/// </remarks>
internal sealed partial class Pipeline(
    FrontContext context, Connections connections, Touches touches, Throttle throttle, ConnectionsWaitingToPropose waiting, Reads reads,
    WatchRequests watchRequests, WriteWindow writeWindow, ClientBudget budget)
{
    /// <summary>
    /// The size limit of <see cref="_records"/>, the shared buffer of read request bodies. When it is full, a body goes into its
    /// connection's own buffer, which is also limited.
    /// </summary>
    private const int RecordBytesMax = 1 << 20;

    private const int PingXid = -2;

    private readonly ReadWindow _readWindow = new(context.Limits);
    private readonly ReadsWaitingForMemory _waitingReads = new(context.Limits, budget, connections);
    private readonly Ring<Connection> _ready = new(int.MaxValue);   // one entry per read that is ready to be answered
    // The request bodies of the reads that were ready on arrival, shared by all connections and in the order of _ready.
    private readonly ByteQueue _records = new(4 << 20);

    /// <summary>An applied reconfig whose reply waits for the membership change to complete.</summary>
    private (Connection Connection, ulong Sequence, byte[] Reply)? _reconfigured;

    /// <summary>The number of reads that are ready to be answered.</summary>
    public int ReadyReads => _ready.Count;

    /// <summary>Whether reads wait for the next batch.</summary>
    public bool AnyReadWaits => _readWindow.AnyWaits || _waitingReads.NeedsBatch;

    /// <summary>Whether any reads are waiting for memory, which is freed as clients consume their buffered replies.</summary>
    public bool ReadsAwaitMemory => !_waitingReads.IsEmpty;

    /// <summary>The work of the answered reads, in bytes touched.</summary>
    public long ReadWork => reads.Work;

    /// <summary>Discards the ready and waiting reads, after all connections have been closed.</summary>
    public void ClearReads()
    {
        _ready.Clear();
        _readWindow.Clear();
    }

    /// <summary>Handles a request of a connection whose session is established, or of a read-only client.</summary>
    public void HandleRequest(Connection connection, RequestHeader header, ReadOnlySpan<byte> record, Effects effects)
    {
        var earlier = connection.Requests.Count;
        ref var request = ref connection.Requests.Enqueue(new()
        {
            Kind = connection.IsReadOnly ? RequestKind.Read : KindOf(connection, header.Op, record),
            Xid = header.Xid,
            Op = header.Op,
            Length = record.Length,
            PingsBefore = connection.Requests.Pings,
            Position = Request.Nowhere,
            Received = connections.Now.Instant,
        });
        throttle.RequestReceived(connection, RequestHeader.Length + record.Length, effects);
        switch (request.Kind)
        {
            case RequestKind.Read:
                TakeRead(connection, ref request, earlier, record);
                break;
            case RequestKind.Write:
                TakeWrite(connection, ref request, earlier, record, effects);
                break;
            default:
                request.Position = connection.Requests.Records.Append(record);
                request.Number = touches.RegisterSync(connection);
                break;
        }
        if (connection.ProposalWait.IsWaiting)
            waiting.ThrottleIfNecessary(connection, effects);
    }

    /// <summary>Handles a ping on an established session. Its reply does not queue behind the replies to earlier requests.</summary>
    public void HandlePing(Connection connection, int bytes, Effects effects)
    {
        throttle.RequestReceived(connection, bytes, effects);
        if (!connection.AsksForConfirmedPongs)
            connection.Requests.CountPing();
        touches.RegisterPong(connection, bytes, connections.Now.Instant);
    }

    /// <summary>
    /// Returns whether the given command may be applied now. It must wait while its session has earlier reads ready but unanswered, which
    /// would otherwise see the later write.
    /// </summary>
    public bool MayApply(in Command command) => connections.FindBySession(command.Session) is not { Requests.Ready: > 0 };

    /// <summary>Replies to a write or close that was applied, and continues with the requests behind it.</summary>
    public void Applied(Connection connection, in Command command, in Outcome outcome, ReadOnlySpan<byte> body, Effects effects)
    {
        connection.Requests.MarkApplied(command.Sequence);
        connections.LogLimit(connection, context.Machine.Exceeded);
        Invariant.Holds(connection.Requests.Ready == 0);
        ref readonly var request = ref connection.Requests[0];
        Invariant.Holds(request.Kind == RequestKind.Write && request.Number == command.Sequence);
        if (outcome.Error is ErrorCode.SessionMoved or ErrorCode.SessionExpired)
        {
            // Close without a reply. The client learns the state of its session when it reconnects.
            connections.Close(connection, effects);
            return;
        }
        if (command.Op == OpCode.Reconfig && outcome.Error == ErrorCode.Ok)
        {
            _reconfigured = (connection, command.Sequence, body.ToArray());
            return;
        }
        Reply(connection, request.Xid, outcome.Zxid, outcome.Error, body, effects);
        if (command.Kind == CommandKind.CloseSession)
            connections.Close(connection, effects);
        else
            Advance(connection, effects);
    }

    /// <summary>
    /// Sends the reply to a reconfig once the membership change is complete (docs/design/membership.md#reconfigurations). The header
    /// carries the current zxid instead of the reconfig's, because watch events and pongs may already have shown the client a higher one.
    /// The version and Stat in the body are still the reconfig's.
    /// </summary>
    public void MembershipChanged(Effects effects)
    {
        if (_reconfigured is not var (connection, sequence, body))
            return;
        _reconfigured = null;
        if (connection.IsGone || connection.Requests.Count == 0)
            return;
        var request = connection.Requests[0];
        if (request.Kind != RequestKind.Write || request.Number != sequence)
            return;
        Reply(connection, request.Xid, context.Machine.Zxid, ErrorCode.Ok, body, effects);
        Advance(connection, effects);
    }

    /// <summary>Answers the pings and syncs whose ReadIndex rounds have been confirmed.</summary>
    public void AnswerConfirmed(Effects effects)
    {
        while (touches.TryTake(out var waiter))
            if (waiter.Connection.IsGone || waiter.Connection.Touch.IsRefused)
                continue;
            else if (waiter.IsPong)
                Pong(waiter, effects);
            else
                Advance(waiter.Connection, effects);
    }

    /// <summary>
    /// Answers the ready reads in order, until the replies reach <paramref name="bytesMax"/> or the work reaches
    /// <paramref name="workMax"/>.
    /// </summary>
    /// <returns>The total size of the replies, and the work done in bytes touched.</returns>
    public (int Bytes, long Work) AnswerReads(int bytesMax, long workMax, Effects effects)
    {
        var bytes = 0;
        var work = 0L;
        for (var left = _ready.Count; left > 0 && bytes < bytesMax && work < workMax; left--)
        {
            var connection = _ready.Dequeue();
            if (connection.IsGone || connection.Requests.TrySkipWithdrawnRead())
                continue;
            if (_waitingReads.IsWaitingUseful && TryPostpone(connection, ref work, effects))
                continue;
            connection.MemoryWait.EndTurn();
            var request = connection.Requests[0];
            var cost = Answer(connection, request, effects);
            bytes += cost.Bytes;
            work += cost.Work;
            budget.Answered(cost.Bytes);
            _readWindow.Answered(connection, cost.Bytes, cost.Work);
            if (!connection.IsGone)
                Finish(connection, request, effects);
        }
        if (_ready.Count == 0)
            _records.DropTo(_records.Append([]));   // empty the buffer: any bodies left belong to closed connections
        return (bytes, work);
    }

    /// <summary>Begins a batch, and resumes the reads that waited for memory or for a new read quota.</summary>
    public void BeginReadBatch(Effects effects)
    {
        _readWindow.BeginBatch();
        _waitingReads.BeginBatch();
        while (_waitingReads.TryTake(out var resumed))
            Advance(resumed, effects);
        while (_readWindow.TryTake(out var connection))
            if (!connection.IsGone)
                Advance(connection, effects);
    }

    /// <summary>Resumes processing a connection's requests after its client has caught up on reading replies.</summary>
    public void Resume(Connection connection, Effects effects) => Advance(connection, effects);

    /// <summary>Proposes the writes and admits the reads of a connection, as far as the limits allow.</summary>
    /// <param name="connection">The connection.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="hasTurn">Whether the connection is the next in the fair queue, and may make one proposal although others wait.</param>
    public void Propose(Connection connection, Effects effects, bool hasTurn = false)
    {
        ref var requests = ref connection.Requests;
        while (requests.Proposed < requests.Count && !connection.ProposalWait.IsWaiting && !requests.IsChangingMembers)
        {
            ref var request = ref requests[requests.Proposed];
            if (request.Kind == RequestKind.Sync || !IsConfirmed(request) || requests.AwaitsPong(request))
                return;
            if (request.Kind == RequestKind.Read)
            {
                if (!_readWindow.MayAdmit(connection))
                    return;
                requests.AdmitRead();
                continue;
            }
            if (!hasTurn && !waiting.MayWriteAtOnce(connection))
            {
                waiting.Enqueue(connection, effects);
                return;
            }
            hasTurn = false;
            Propose(connection, ref request, requests.Records.Read(request.Position, request.Length));
            requests.MarkProposed();
        }
    }

    /// <summary>
    /// Proposes the remaining writes of a closed connection. They no longer wait for earlier reads, which will never be answered.
    /// </summary>
    public void ProposeRest(Connection connection)
    {
        ref var requests = ref connection.Requests;
        while (requests.Proposed < requests.Count && context.Proposer.MayPropose && !requests.IsChangingMembers)
        {
            ref var request = ref requests[requests.Proposed];
            if (request.Kind == RequestKind.Write)
                Propose(connection, ref request, requests.Records.Read(request.Position, request.Length));
            requests.MarkProposed();
        }
    }

    private void Reply(Connection connection, int xid, Zxid zxid, ErrorCode error, ReadOnlySpan<byte> body, Effects effects)
    {
        var start = effects.Writer.BeginFrame();
        ReplyHeader.Write(effects.Writer, xid, zxid, error);
        effects.Writer.Raw(body);
        effects.Writer.EndFrame(start);
        context.Statistics.ResponseSize.Add(body.Length);
        connections.Reply(connection, start, effects);
        Answered(connection, zxid, effects);
    }

    private void TakeRead(Connection connection, ref Request request, int earlier, ReadOnlySpan<byte> record)
    {
        if (connection.IsReadOnly)
            request.Number = 0;   // skip ReadIndex confirmation, since there is no leader in read-only mode
        else if (Operations.IsUnknown(request.Op))
            connection.BeginClosing();
        else if (context.Settings.LinearizableReads)
            request.Number = touches.RegisterSync(connection);
        var isAdmitted = IsNext(connection, request, earlier) && IsConfirmed(request) && _readWindow.MayAdmit(connection);
        if (isAdmitted)
            connection.Requests.AdmitRead();
        if (!isAdmitted || connection.Requests.Ready < earlier)
        {
            request.Position = connection.Requests.Records.Append(record);
            return;
        }
        request.InBatch = _records.Length + record.Length <= RecordBytesMax;
        request.Position = RecordsOf(connection, request).Append(record);
        connection.Requests.MarkReady();
        _ready.Enqueue(connection);
    }

    /// <summary>
    /// Postpones the given connection's admitted reads if there is not enough memory for the first reply, and returns whether it did. Reads
    /// are never postponed if a later write is already proposed or queued for proposal, because they would block that write.
    /// </summary>
    private bool TryPostpone(Connection connection, ref long work, Effects effects)
    {
        if (connection.Requests.Proposed > connection.Requests.Ready || connection.ProposalWait.IsWaiting)
            return false;
        var first = connection.Requests[0];
        var workBefore = reads.Work;
        var bytes = reads.MemoryFor(connection, first.Op, RecordsOf(connection, first).Read(first.Position, first.Length));
        work += reads.Work - workBefore;
        if (!_waitingReads.TryPostpone(connection, bytes))
            return false;
        TakeRecordsOutOfBatch(connection);
        connection.Requests.WithdrawReads();
        connections.CountBuffers(connection, effects);
        return true;
    }

    /// <summary>
    /// Moves the given connection's request bodies from the shared buffer to its own, in order. The shared buffer is a FIFO, and would
    /// discard them as other connections' later reads are answered.
    /// </summary>
    private void TakeRecordsOutOfBatch(Connection connection)
    {
        var isAnyInBatch = false;
        for (var i = 0; i < connection.Requests.Ready; i++)
            isAnyInBatch |= connection.Requests[i].InBatch;
        if (!isAnyInBatch)
            return;
        var records = new ByteQueue();
        for (var i = 0; i < connection.Requests.Count; i++)
        {
            ref var request = ref connection.Requests[i];
            request.Position = records.Append(RecordsOf(connection, request).Read(request.Position, request.Length));
            request.InBatch = false;
            connections.Work.Visit(request.Length);
        }
        connection.Requests.ReplaceRecords(records);
    }

    /// <summary>Returns whether a new request can proceed without being blocked by an earlier request or ping.</summary>
    private static bool IsNext(Connection connection, in Request request, int earlier) =>
        connection.Requests.Proposed == earlier && !connection.Requests.IsChangingMembers && !connection.Requests.AwaitsPong(request);

    private ByteQueue RecordsOf(Connection connection, in Request request) =>
        request.InBatch ? _records : connection.Requests.Records;

    private void TakeWrite(Connection connection, ref Request request, int earlier, ReadOnlySpan<byte> record, Effects effects)
    {
        if (request.Op == OpCode.CloseSession)
            connection.BeginClosing();
        var isNext = IsNext(connection, request, earlier);
        if (isNext && waiting.MayWriteAtOnce(connection))
        {
            connection.Requests.MarkProposed();
            Propose(connection, ref request, record);
            return;
        }
        request.Position = connection.Requests.Records.Append(record);
        if (isNext)
            waiting.Enqueue(connection, effects);
    }

    private void Propose(Connection connection, ref Request request, ReadOnlySpan<byte> record)
    {
        Invariant.Holds(request.Kind == RequestKind.Write && !connection.IsReadOnly);
        request.Number = connection.Requests.TakeSequence();
        // The write window expects proposals to be applied in order, so exclude a reconfig: the leader may delay it while other writes
        // overtake it.
        if (request.Op != OpCode.Reconfig)
            writeWindow.Proposed(connection, record.Length, connections.Now.Instant);
        context.Audit.Proposed(connection);
        context.Proposer.Propose(new()
        {
            Kind = request.Op == OpCode.CloseSession ? CommandKind.CloseSession : CommandKind.Write,
            Op = request.Op,
            Origin = context.Settings.Id,
            Incarnation = context.Incarnation,
            Session = connection.Session,
            Attachment = connection.Attachment,
            Sequence = request.Number,
            Identities = connection.Identities,
            Body = record,
        });
    }

    /// <summary>
    /// Returns false if the given request is a linearizable read whose ReadIndex round is not confirmed yet. Later writes on the connection
    /// wait for such a read, as they do for a sync.
    /// </summary>
    private bool IsConfirmed(in Request request) => request.Kind != RequestKind.Read || touches.IsConfirmed(request.Number);

    /// <summary>Processes every request that can proceed.</summary>
    private void Advance(Connection connection, Effects effects)
    {
        ref var requests = ref connection.Requests;
        while (true)
        {
            Propose(connection, effects);
            while (requests.Ready < requests.Proposed && requests[requests.Ready].Kind == RequestKind.Read)
            {
                requests.MarkReady();
                _ready.Enqueue(connection);
            }
            Invariant.Holds(requests.Ready <= requests.Proposed && requests.Proposed <= requests.Count);
            if (requests.Ready > 0 || requests.Count == 0)
                return;
            ref var first = ref requests[0];
            if (first.Kind != RequestKind.Sync || !touches.IsConfirmed(first.Number) || requests.AwaitsPong(first))
                return;
            if (_readWindow.TryChargeSync(first.Length))
                AnswerSync(connection, first, effects);
            else
                // The batch's quota for sync replies is used up, so answer this confirmed sync as an ordinary read, under read flow
                // control.
                first.Kind = RequestKind.Read;
        }
    }

    private void AnswerSync(Connection connection, in Request request, Effects effects)
    {
        Invariant.Holds(connection.Requests.Ready == 0 && touches.IsConfirmed(request.Number));
        var reader = new JuteReader(connection.Requests.Records.Read(request.Position, request.Length));
        var start = effects.Writer.BeginFrame();
        ReplyHeader.Write(effects.Writer, request.Xid, context.Machine.Zxid, ErrorCode.Ok);
        Reads.Sync(ref reader, effects.Writer);
        effects.Writer.EndFrame(start);
        connections.Reply(connection, start, effects);
        Answered(connection, context.Machine.Zxid, effects);
    }

    private void Pong(in Waiter waiter, Effects effects)
    {
        var start = effects.Arena.Length;
        ReplyHeader.WriteFrame(effects.Writer, PingXid, context.Machine.Zxid, ErrorCode.Ok);
        connections.Reply(waiter.Connection, start, effects);
        connections.CountServed(waiter.Connection, OpCode.Ping, PingXid, context.Machine.Zxid, waiter.Received);
        throttle.Answered(waiter.Connection, waiter.Bytes, effects);
        if (waiter.Connection.AsksForConfirmedPongs)
            return;
        waiter.Connection.Requests.CountPong();
        Advance(waiter.Connection, effects);
    }

    /// <summary>Sends the reply to a read, and sets its watch.</summary>
    private (int Bytes, long Work) Answer(Connection connection, in Request request, Effects effects)
    {
        var record = RecordsOf(connection, request).Read(request.Position, request.Length);
        if (WatchRequests.Covers(request.Op))
        {
            watchRequests.Execute(connection, request.Xid, request.Op, record, effects);
            // Charge the worst case: the most watch event bytes that a request of this length can trigger.
            return (0, (long)record.Length * WatchReplay.EventBytesPerByte * ReadWindow.WorkPerByte);
        }
        var start = effects.Arena.Length;
        var work = reads.Work;
        var (watch, body) = reads.Answer(connection, request.Xid, request.Op, record, effects.Writer);
        var frame = new Slice(start, effects.Arena.Length - start);
        var reader = new JuteReader(record);
        var watched = watch == WatchKinds.None ? default : ReadRequest.Read(ref reader).Path;
        if (watch != WatchKinds.None && !budget.TryAdmitWatch(connection, watched, effects))
        {
            RefuseWatch(connection, request.Xid, effects);
            return (frame.Length + body.Length, reads.Work - work);
        }
        context.Statistics.ResponseSize.Add(frame.Length + body.Length - CachedBody.HeadBytes);
        context.Audit.Read(connection, request.Op, record, effects.Arena[frame]);
        connections.Reply(connection, frame, effects, body);
        if (watch != WatchKinds.None)
            watchRequests.Watches.Set(connection, watched, watch, effects);
        return (frame.Length + body.Length, reads.Work - work);
    }

    /// <summary>
    /// Fails a read because there is no memory for its watch. A client does not register the watch when the read returns SystemError, so it
    /// will not wait for an event that never comes.
    /// </summary>
    private void RefuseWatch(Connection connection, int xid, Effects effects)
    {
        var start = effects.Arena.Length;
        ReplyHeader.WriteFrame(effects.Writer, xid, context.Machine.Zxid, ErrorCode.SystemError);
        connections.Reply(connection, start, effects);
    }

    /// <summary>Dequeues a read whose reply has been sent, and then closes the connection or moves on to its next requests.</summary>
    private void Finish(Connection connection, in Request request, Effects effects)
    {
        var isUnknown = Operations.IsUnknown(request.Op);
        connection.Requests.ReadAnswered();
        Answered(connection, context.Machine.Zxid, effects);
        if (connection.IsReadOnly)
            // Restart the idle timeout, because the server may not have been reading from this client while the request was pending.
            connections.Renew(connection);
        if (isUnknown)
            connections.Refuse(connection, $"unknown request type {(int)request.Op}", effects);
        else if (connection.IsReadOnly && request.Op == OpCode.CloseSession)
            connections.Close(connection, effects);
        else if (connection.Requests.Ready == 0)
        {
            _readWindow.Grow(connection);
            Advance(connection, effects);
        }
    }

    /// <summary>Removes the connection's oldest request after its reply has been sent, and updates statistics and throttling.</summary>
    private void Answered(Connection connection, Zxid zxid, Effects effects)
    {
        var request = connection.Requests.Dequeue();
        if (request.Position != Request.Nowhere)
            RecordsOf(connection, request).DropTo(request.Position + request.Length);
        connections.CountServed(connection, request.Op, request.Xid, zxid, request.Received);
        var latencies = request.Kind == RequestKind.Write ? context.Statistics.Updates : context.Statistics.Reads;
        latencies.Add(connections.Now.Instant - request.Received);
        throttle.Answered(connection, RequestHeader.Length + request.Length, effects);
    }

    /// <summary>
    /// Classifies a request as a read, write or sync. A malformed or disabled request counts as a read, so that its error reply is sent in
    /// order without a log entry.
    /// </summary>
    private RequestKind KindOf(Connection connection, OpCode op, ReadOnlySpan<byte> record) => Operations.Of(op).Kind switch
    {
        OperationKind.Write when WriteRecords.TakesZxid(op, record) => RequestKind.Write,
        OperationKind.Membership when MayReconfigure(connection) && IsReconfig(record) => RequestKind.Write,
        OperationKind.Sync when IsPath(record) => RequestKind.Sync,
        _ => RequestKind.Read,
    };

    private bool MayReconfigure(Connection connection) =>
        context.Settings.ReconfigEnabled || new Identities(connection.Identities).IsLocalOperator;

    private static bool IsReconfig(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        ReconfigRequest.Read(ref reader);
        return !reader.Failed;
    }

    private static bool IsPath(ReadOnlySpan<byte> record)
    {
        var reader = new JuteReader(record);
        PathRequest.Read(ref reader);
        return !reader.Failed;
    }
}
