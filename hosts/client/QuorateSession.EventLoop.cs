namespace Quorate;

// The event loop: passes events to the kernel's ClientSession, which decides, and carries out its effects, one at a time, under one lock.
public sealed partial class QuorateSession
{
    private static readonly TimeSpan LateTimerMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ReadingTime = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ClockCheckInterval = TimeSpan.FromSeconds(1);

    private void Process(Action handleEvent) => Process(static handle => handle(), handleEvent);

    /// <summary>
    /// Processes submitted requests and an event, and carries out the effects. Callers are notified by the completion pump, never here: a
    /// connection's thread must continue to read, and the lock is held. Never throws.
    /// </summary>
    private void Process<T>(Action<T> handleEvent, T argument) where T : allows ref struct
    {
        lock (_gate)
            try
            {
                TickRecipes();
                TakeSubmitted();
                if (_failure is null)
                {
                    handleEvent(argument);
                    Perform();
                    Arm();
                }
            }
            catch (Exception problem)
            {
                Fail(problem);
            }
            finally
            {
                PostDueCallbacks();
            }
        if (!_completions.IsEmpty || !_stateChanges.IsEmpty)
            _pump.Schedule();
    }

    private void TakeSubmitted()
    {
        if (!_submitted.IsEmpty && _client.Outstanding >= _options.MaxOutstandingRequests)
            WithdrawAbandoned();
        var now = Now;
        while (_submitted.TryDequeue(out var operation))
        {
            if (_failure is not null)
                operation.Failed(ClientErrors.ClientFailed(operation.Op, operation.Path, _failure));
            if (_failure is not null || operation.CheckAbandoned())
            {
                _completions.Enqueue(operation);
                continue;
            }
            if (IsTooLate(operation, now))
            {
                operation.Failed(ClientErrors.LockLost(RequestOutcome.NotExecuted, operation));
                _completions.Enqueue(operation);
                continue;
            }
            Request(operation, operation.Record.Written, now);
        }
    }

    private void Request(ClientOperation operation, ReadOnlySpan<byte> record, Instant now) => _client.Step(
        new()
        {
            Now = now,
            Kind = ClientInputKind.Request,
            Subject = TicketOf(operation),
            Op = operation.Op,
            Bytes = record,
            CalledAt = operation.CalledAt,
        },
        _effects);

    /// <summary>
    /// Withdraws cancelled requests that are still queued for a connection. This must run before a handshake response is processed, which
    /// would send them; at other times it only frees queue capacity. Scanning on every cancellation would take quadratic time.
    /// </summary>
    private void WithdrawAbandoned()
    {
        if (_client.State == SessionState.Connected)
            return;
        List<ulong> tickets = [];
        for (var ticket = 0; ticket < _underWay.Count; ticket++)
            if (_underWay[ticket] is { } operation && operation.CheckAbandoned())
                tickets.Add((ulong)ticket);
        if (tickets.Count > 0)
            _client.Step(new() { Now = Now, Kind = ClientInputKind.WithdrawUnsent, Tickets = tickets.ToArray() }, _effects);
    }

    private ulong TicketOf(ClientOperation operation)
    {
        var ticket = _freeTickets.TryPop(out var free) ? free : _underWay.Count;
        if (ticket == _underWay.Count)
            _underWay.Add(null);
        _underWay[ticket] = operation;
        if (operation.RequiredLock is not null)
            _guarded++;
        return (ulong)ticket;
    }

    private void Tick()
    {
        WithdrawAbandoned();
        if (!ReadsFirst())
            _client.Step(new() { Now = Now, Kind = ClientInputKind.Tick }, _effects);
    }

    private void Opened(Link link)
    {
        if (link == _link)
            LocalAddress = link.Transport!.LocalAddress;
        _client.Step(new() { Now = Now, Kind = ClientInputKind.Opened, Subject = link.Number }, _effects);
    }

    private void Closed(Link link, string? reason)
    {
        if (link == _link)
            Lose(link, reason ?? "the server closed the connection");
    }

    /// <summary>Abandons the session, whatever the server replies.</summary>
    private void Abandon()
    {
        if (_link is { } link)
        {
            Close(link);
            Lose(link, "the client was disposed");
        }
        if (_client.State is not (SessionState.Connecting or SessionState.Suspended))
            return;
        _underWay[NoTicket] = _plainOperations.Rent(OpCode.CloseSession, null, static (in _, ref _) => default);
        _client.Step(new() { Now = Now, Kind = ClientInputKind.Request, Subject = NoTicket, Op = OpCode.CloseSession }, _effects);
    }

    /// <summary>
    /// Whether to read from the connection before the timer is processed. A late timer means that the process was paused, and data from the
    /// server may be waiting. Without this, the client would disconnect from a server that was not silent.
    /// </summary>
    private bool ReadsFirst()
    {
        var now = Now;
        var isLate = _armedFor != Instant.Never && _readsUntil == Instant.Origin && now - _armedFor >= LateTimerMin;
        _armedFor = Instant.Never;
        _readsUntil = isLate ? now + ReadingTime : Instant.Origin;
        return isLate;
    }

    private void TakeFrames(Link link, ReadOnlySpan<byte> bytes)
    {
        if (link != _link)
            return;
        WithdrawAbandoned();
        var now = Now;
        while (link.Inbox.TryTake(ref bytes, out var frame))
            _client.Step(new() { Now = now, Kind = ClientInputKind.Frame, Subject = link.Number, Bytes = frame }, _effects);
        if (!link.Inbox.IsTooLong)
            return;
        Close(link);
        var most = $"{_options.MaxReplyBytes} bytes (QuorateOptions.MaxReplyBytes)";
        Lose(link, $"the server sent a frame longer than {most}, or with a negative length");
    }

    /// <summary>Carries out the effects of the client session. A failed effect can cause further effects.</summary>
    private void Perform()
    {
        for (var i = 0; i < _effects.Count; i++)
        {
            ref readonly var effect = ref _effects[i];
            switch (effect.Kind)
            {
                case ClientEffectKind.Connect:
                    Connect(effect.Subject, _servers.Servers[effect.Server]);
                    break;
                case ClientEffectKind.Send when _link?.Number == effect.Subject:
                    Send(_link, _effects.Bytes(effect));
                    break;
                case ClientEffectKind.Close when _link?.Number == effect.Subject:
                    CloseAfterSending(_link);
                    break;
                case ClientEffectKind.Completed:
                    Complete(effect);
                    break;
                case ClientEffectKind.Event:
                    ReportEvent(effect);
                    ShowRecipes(effect);
                    break;
                case ClientEffectKind.State:
                    Become(effect.State);
                    ShowRecipes(effect);
                    break;
            }
        }
        _effects.Clear();
    }

    private void Connect(ulong number, ServerAddress server)
    {
        _link = new(this, number, server, _options.MaxReplyBytes);
        try
        {
            _link.Transport = _transport.Connect(server, _link);
        }
        catch (Exception problem)
        {
            Lose(_link, problem.Message);
        }
    }

    private void Send(Link link, ReadOnlySpan<byte> bytes)
    {
        try
        {
            link.Transport!.Send(bytes);
        }
        catch (Exception problem)
        {
            Close(link);
            Lose(link, problem.Message);
        }
    }

    private void CloseAfterSending(Link link)
    {
        _wasRejected |= _client.Fault == LinkFault.Refused;
        if (_client.Fault != LinkFault.None)
            RecordFault(link, ClientErrors.Of(_client.Fault));
        Close(link);
        _link = null;
    }

    private static void Close(Link link)
    {
        try
        {
            link.Transport!.Close();
        }
        catch (Exception)
        {
            // The connection is no longer used.
        }
    }

    /// <summary>Closes a connection. Its events are ignored from here on.</summary>
    private void Lose(Link link, string reason)
    {
        _link = null;
        RecordFault(link, reason);
        _client.Step(new() { Now = Now, Kind = ClientInputKind.Closed, Subject = link.Number }, _effects);
    }

    private void RecordFault(Link link, string reason)
    {
        _lastFault = $"{Folder ?? $"{link.Server}"}: {reason}";
        _options.LinkFailed?.Invoke(LastFault, _wasRejected);
    }

    private void Complete(in ClientEffect effect)
    {
        var ticket = (int)effect.Subject;
        var operation = _underWay[ticket]!;
        _underWay[ticket] = null;
        if (ticket != NoTicket)
            _freeTickets.Push(ticket);
        if (operation.RequiredLock is not null)
            _guarded--;
        if (operation is RecipeRequest request)
        {
            Answer(request, effect);
            return;
        }
        if (effect is { Outcome: not RequestOutcome.Answered, Error: ErrorCode.OperationTimeout })
            operation.Failed(TimeoutOf(operation, effect.Outcome));
        else if (effect.Outcome != RequestOutcome.Answered)
            operation.Failed(ClientErrors.Unanswered(effect.Outcome, effect.Error, operation.Op, operation.Path, _client.State, LastFault));
        else
            try
            {
                operation.Granted?.Invoke(effect.Error);
                operation.Answered(new() { Error = effect.Error, Body = _effects.Bytes(effect), ChrootBytes = _chrootBytes });
            }
            catch (Exception problem)
            {
                operation.Failed(ClientErrors.Undecodable(operation.Op, operation.Path, problem));
            }
        _completions.Enqueue(operation);
    }

    private QuorateException TimeoutOf(ClientOperation operation, RequestOutcome outcome)
    {
        if (operation.HasLostLock)
            return ClientErrors.LockLost(outcome, operation);
        var cause = _client.State == SessionState.Connected ? "" : LastFault;
        return Now < operation.CalledAt + RequestTimeout
            ? ClientErrors.BehindGap(operation.Op, operation.Path, cause)
            : ClientErrors.TimedOut(outcome, operation.Op, operation.Path, RequestTimeout, cause);
    }

    private void Become(SessionState state)
    {
        _state = state;
        _stateChanges.Enqueue(state);
        if (state == SessionState.Connected)
        {
            _completions.Enqueue(new TaskResult<SessionState>(_firstConnected, state));
            ResumeWatches();
        }
        if (!IsOver(state))
            return;
        _completions.Enqueue(new TaskFailure<SessionState>(_firstConnected, ClientErrors.SessionOver(state, OpCode.CreateSession)));
        _completions.Enqueue(new TaskResult<SessionState>(_ended, state));
        EndWatches(state);
    }

    private static bool IsOver(SessionState state) => state is SessionState.Expired or SessionState.Closed or SessionState.AuthFailed;

    /// <summary>
    /// Ends the client after an internal error. Its state can no longer be trusted, so all callers get an exception. The session ends by
    /// its timeout.
    /// </summary>
    private void Fail(Exception problem)
    {
        _failure = problem;
        _effects.Clear();
        if (_link is { Transport: not null } link)
            Close(link);
        _link = null;
        foreach (var operation in _underWay)
            if (operation is not null)
            {
                operation.Failed(ClientErrors.Interrupted(operation.Op, operation.Path, problem));
                _completions.Enqueue(operation);
            }
        _underWay.Clear();
        _guarded = 0;
        BreakRecipes(problem);
        if (!IsOver(State))
            Become(SessionState.Expired);
        TakeSubmitted();
    }

    /// <summary>Sets the timer to an earlier time if necessary. A timer that fires too early is set again.</summary>
    /// <remarks>
    /// Timers stop while the machine is suspended, but the clock does not. So while a lock is held, the client also checks the clock
    /// periodically; otherwise it would notice a fence that passed during the suspension too late.
    /// </remarks>
    private void Arm()
    {
        var next = Instant.Earlier(Instant.Later(_client.NextDeadline, _readsUntil), Instant.Earlier(RecipesDue, GuardedDue));
        if (_runs.HasHolders)
            next = Instant.Earlier(next, Now + ClockCheckInterval);
        if (next >= _armedFor)
            return;
        _armedFor = next;
        var wait = next - Now;
        _timer.Change(wait > TimeSpan.Zero ? wait : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
    }

    /// <summary>A connection to a server, and its buffer for a partially received frame.</summary>
    private sealed class Link(QuorateSession client, ulong number, ServerAddress server, int frameBytesMax) : ILinkOwner
    {
        private Action<ReadOnlySpan<byte>>? _takeFrames;   // kept, so that a reply allocates nothing

        public ulong Number => number;

        public ServerAddress Server => server;

        public IClientLink? Transport { get; set; }

        public FrameInbox Inbox { get; } = new(frameBytesMax);

        void ILinkOwner.Opened() => client.Process(() => client.Opened(this));

        void ILinkOwner.Received(ReadOnlySpan<byte> bytes) =>
            client.Process(_takeFrames ??= received => client.TakeFrames(this, received), bytes);

        void ILinkOwner.Closed(string reason) => client.Process(() => client.Closed(this, reason));
    }
}
