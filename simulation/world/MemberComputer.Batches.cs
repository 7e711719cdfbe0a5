namespace Quorate.Simulation;

// This part of the simulated host queues the server's inputs and delivers them in batches.
internal sealed partial class MemberComputer
{
    private const int IdleCallsMax = 1000;

    private readonly Arena _origin = new();
    private int _idleCalls;   // consecutive batches that had no input, yet after which the server asked to run again immediately

    protected override bool HasWork => base.HasWork || _scheduler!.HasWork;

    protected override Instant NextDeadline => Instant.Earlier(_driver!.Server.NextDeadline, ClientMemory.NextDeadline);

    /// <summary>
    /// Delivers an operator request to the server. The request is dropped while the member is still following ZooKeeper's logs before a
    /// takeover, because operators cannot reach it then.
    /// </summary>
    public void Ask(OperatorRequest request, params ReadOnlySpan<byte> argument)
    {
        if (Follower is null)
            Request(request, argument);
    }

    /// <summary>
    /// Delivers a request that the host itself makes. Unlike <c>Ask</c>, this also works before a takeover from ZooKeeper.
    /// </summary>
    public void Request(OperatorRequest request, ReadOnlySpan<byte> argument)
    {
        Post(new((int)InputKind.Operator, (ulong)request, default, argument.IsEmpty ? default : World.Pool.Copy(argument)));
        Wake();
    }

    public void Opened(ClientLink link)
    {
        _connections.Add(link.Id.Value, link);
        _origin.Clear();
        var (address, verified) = World.Scenario.OriginOf(link.Client.Node);
        ClientOrigin.Write(_origin, Encoding.ASCII.GetBytes($"{address}:{link.Id}"), Encoding.ASCII.GetBytes(address));
        foreach (var identity in verified)
            ClientOrigin.WriteIdentity(_origin, Encoding.UTF8.GetBytes(identity.Scheme), Encoding.UTF8.GetBytes(identity.Id));
        Post(new((int)InputKind.ClientOpened, link.Id.Value, default, World.Pool.Copy(_origin.Written)));
    }

    /// <summary>Adds a frame received from another member to the inbox.</summary>
    public void Receive(ServerId from, PooledBytes frame)
    {
        if (PeerCodec.KindOf(frame.Span) == PeerKind.SnapshotChunk)
            _snapshotUntil = World.Now + Settings.ElectionTimeoutMax;
        World.MemberCheckers.Receives(this, from, frame.Span);
        _membersFirst.FrameArrived();
        Post(new((int)InputKind.PeerFrame, from.Value, default, frame));
    }

    protected override bool HasPriority(in Message message) => ((InputKind)message.Kind).HasPriority();

    protected override TimeSpan Process(in ClockReading now)
    {
        var server = _driver!.Server;
        Processor.BeginBatch(server);
        Switches.Apply(server.Raft);
        BeforeBatch = (server.NextDeadline, server.Machine.Zxid, server.Machine.AppliedIndex);
        // A deadline that passed while the process was busy is handled before the inbox.
        var isDue = server.NextDeadline <= now.Instant;
        if (InboxCount == 0 || isDue)
            Deliver(new() { Now = now, Kind = InputKind.Tick });
        DeliverHostChanges(server, now);
        _scheduler!.BeginBatch(now);
        // After a pause, a timer can wake the server before the host has polled its sockets.
        var hasPolled = !isDue || !IsInboxUnseen;
        var takenBefore = TakenInOrder;
        var inputs = hasPolled ? DeliverInbox(now) : 0;
        var frames = _scheduler.Serve((int)(TakenInOrder - takenBefore), hasPolled ? InboxCount : 0);
        IsInboxUnseen = false;
        Switches.Collect(server.Raft);
        var work = new StepWork(server, inputBytes: 0);
        _driver.EndBatch();
        Switches.Collect(server.Raft);
        ClientMemory.Enforce(server, _connections.Values, now.Instant);
        var time = Processor.EndBatch();
        time += Gate!.ShareProcessor(time);
        AfterStep(work, input: null);
        CheckIdling(server, now, inputs + frames);
        World.MemberCheckers.BatchEnded(this);
        World.Cutovers.Collect(this, server);
        World.AddressBook.BatchEnded(this);
        NoticeReadmission();
        _hasServed |= server.State == ServerState.Serving;
        if (server.State is ServerState.Failed or ServerState.Stopped)
            ServerEnded(server);
        else if (server.State is not ServerState.Recovering && !server.Raft.IsImporting && !_hasRecovered)
            TakePart();
        return time;
    }

    /// <summary>
    /// Tells the server about changes in the host's state: whether new connections are waiting because of overload, and how much memory the
    /// host's client buffers use.
    /// </summary>
    private void DeliverHostChanges(Server server, in ClockReading now)
    {
        var knowsThatClientsWait = ClientsWaitSince != TrueTime.Never;
        if (Gate!.Rules.IsOverloaded != knowsThatClientsWait)
            Deliver(new() { Now = now, Kind = InputKind.ClientsWait, Subject = knowsThatClientsWait ? 0 : 1u });
        var buffers = ClientMemory.Measure(_scheduler!.QueuedBytes);
        if (server.ClientBudget is { } budget && budget.Host != buffers)
            Deliver(new() { Now = now, Kind = InputKind.HostBuffers, Bytes = MemoryMarshal.AsBytes([buffers]) });
    }

    /// <summary>Passes the messages of one batch to the server or the scheduler, and returns their number.</summary>
    private int DeliverInbox(in ClockReading now)
    {
        var inputs = 0;
        for (; inputs < World.Scenario.BatchInputs && TryDequeue(out var message); inputs++)
        {
            var (kind, bytes) = ((InputKind)message.Kind, message.Bytes);
            if (!_membersFirst.MayTake(kind))
                World.Checkers.Report(nameof(MembersFirst), $"A frame of another member waits behind the clients of member {Id}.");
            switch (kind)
            {
                case InputKind.ClientFrame or InputKind.ClientFourLetterWord or InputKind.ClientClosed:
                    _scheduler!.Received(_connections[message.Subject], kind, bytes.Array, bytes.Length);
                    continue;
                case InputKind.ClientDrained when _connections.TryGetValue(message.Subject, out var link):
                    _scheduler!.Drained(link);
                    break;
                case InputKind.ClientProgressed when _connections.TryGetValue(message.Subject, out var link):
                    _scheduler!.Progressed(link);
                    break;
                case InputKind.ClientSasl when _connections.TryGetValue(message.Subject, out var link):
                    _scheduler!.SaslEvaluated(link, bytes.Span);
                    break;
                case not (InputKind.ClientDrained or InputKind.ClientProgressed or InputKind.ClientSasl):
                    Deliver(new() { Now = now, Kind = kind, Subject = message.Subject, Outcome = message.Outcome, Bytes = bytes.Span });
                    break;
            }
            World.Pool.Return(bytes);
            if (kind == InputKind.PeerFrame)
                World.Network.Between(Node, World.NodeOf(new((byte)message.Subject))).Processed(Node, bytes.Length);
        }
        return inputs;
    }

    private void Deliver(in Input input)
    {
        World.Digest.Add(Node, 0x100 + (int)input.Kind, input.Subject, input.Now.Instant.Ticks, input.Bytes);
        var work = new StepWork(_driver!.Server, input.Bytes.Length);
        Processor.CountInput();
        World.Inputs[(int)input.Kind]++;
        World.MemberCheckers.Reads(this, input);
        _driver.Deliver(in input);
        AfterStep(work, input.Kind);
        if (input.Kind == InputKind.ClientsWait)
            ClientsWaitSince = input.Subject == 0 ? TrueTime.Never : World.Now;
        World.MemberCheckers.InputRead(this, input);
    }

    /// <summary>
    /// Runs after each input and at the end of each batch. Records how much work the server did in that step, checks it against the limit,
    /// and lets the checkers inspect the server's new state.
    /// </summary>
    private void AfterStep(in StepWork work, InputKind? input)
    {
        World.Load.Work += work.Done;
        World.MemberCheckers.Stepped(this);
        World.Orchestrator?.Stepped(this);
        if (work.Check() is { } finding)
            World.Checkers.Report(
                nameof(StepWork), $"{(input is null ? "The end of a batch" : $"A step ({input})")} of member {Id} {finding}");
    }

    /// <summary>Detects a server that busy-loops by repeatedly requesting an immediate step without any input.</summary>
    private void CheckIdling(Server server, in ClockReading now, int inputs)
    {
        _idleCalls = inputs == 0 && server.NextDeadline <= now.Instant ? _idleCalls + 1 : 0;
        if (_idleCalls > IdleCallsMax)
            World.Checkers.Report("Spinning", $"Member {Id} requested an immediate step {_idleCalls} times in a row.");
    }
}
