namespace Quorate.Simulation.Incidents;

/// <summary>The observer of a replayed server. It turns inputs, effects and the trace into events.</summary>
/// <param name="story">Receives the events with their descriptions.</param>
/// <param name="copy">Receives their numbers only; null for no copy.</param>
internal sealed class MemberObserver(MemberTimeline story, RedactedWriter? copy = null) : ITrace, IPorts
{
    private Server _server = null!;
    private Instant _deadline = Instant.Never;
    private long _inputs;
    private bool _begins, _hasGap, _isInBatch;

    private ClientObserver Clients => field ??= new(this, story);

    /// <summary>Passes on an event. <see cref="MemberEvent"/> says what its numbers may be.</summary>
    public void Add(MemberEvent kind, ReadOnlySpan<long> numbers, EventWords words = default)
    {
        copy?.Write(kind, numbers);
        story.Add(kind, numbers, words);
    }

    /// <summary>Begins with a file of the recording.</summary>
    /// <param name="server">The server with which the file begins.</param>
    /// <param name="continues">Whether it continues the file before.</param>
    public void BeginFile(Server server, bool continues)
    {
        (_server, _begins, _hasGap, _isInBatch) = (server, true, !continues, false);
        if (continues)
            return;
        Clients.End();
        _deadline = Instant.Never;
    }

    public void Receiving(in Input input)
    {
        _inputs++;
        if (!_isInBatch)
            BeginBatch(input.Now);
        switch (input.Kind)
        {
            case InputKind.PeerFrame:
                AddFrame(MemberEvent.Received, new((byte)input.Subject), input.Bytes);
                break;
            case InputKind.PeerConnected or InputKind.PeerDisconnected:
                Add(MemberEvent.Link, [(long)input.Subject, input.Kind == InputKind.PeerConnected ? 1 : 0]);
                break;
            case InputKind.DiskDone:
                Add(MemberEvent.DiskDone, [(long)input.Subject, (long)input.Outcome]);
                break;
            case InputKind.ClientOpened:
                Clients.Opened(input.Subject);
                break;
            case InputKind.ClientFrame or InputKind.ClientAuth:
                Clients.Received(input.Subject, input.Bytes);
                break;
            case InputKind.ClientClosed:
                Clients.Closed(input.Subject);
                break;
        }
    }

    public void EndBatch() => (_deadline, _isInBatch) = (_server.NextDeadline, false);

    /// <summary>Ends the story. Requests without a reply waited until now.</summary>
    /// <param name="isSame">Whether the replay had the same effects as recorded.</param>
    public void End(bool isSame)
    {
        Clients.End();
        Add(MemberEvent.End, [_inputs, isSame ? 1 : 0]);
    }

    private void BeginBatch(ClockReading now)
    {
        if (_begins)
        {
            Add(MemberEvent.File, [now.Instant.Ticks, now.Wall.Milliseconds, _hasGap ? 0 : 1, _server.Term.Value]);
            ((ITrace)this).RoleChanged(_server.Leadership.Role, _server.Term, _server.Leadership.Leader);
            Clients.Begin(_server);
        }
        (_begins, _isInBatch) = (false, true);
        var late = now.Instant <= _deadline ? 0 : (now.Instant - _deadline).Ticks / TimeSpan.TicksPerMicrosecond;
        Add(MemberEvent.Batch, [now.Instant.Ticks, now.Wall.Milliseconds, late]);
    }

    private void AddFrame(MemberEvent kind, ServerId other, ReadOnlySpan<byte> frame)
    {
        if (copy is not null || story.IsInView)
            Add(kind, [other.Value, .. PeerNumbers.Of(frame)], new(story.IsInView ? PeerText.Of(frame).Text : null));
    }

    void IPorts.Send(ServerId to, ReadOnlySpan<byte> frame) => AddFrame(MemberEvent.Sent, to, frame);

    void IPorts.Reply(ConnectionId to, ReadOnlySpan<byte> frames) => Clients.Replied(to.Value, frames);

    void IPorts.HangUp(ConnectionId connection) { }

    void IPorts.Throttle(ConnectionId connection, bool hold) { }

    void IPorts.Disk(in Effect request, ReadOnlySpan<byte> bytes)
    {
        if (request.Kind is not (EffectKind.DiskWrite or EffectKind.DiskFlush))
            return;
        var (file, offset, length) = request.Place;
        Add(MemberEvent.DiskRequest, [(long)request.Ticket.Value, (long)request.Kind, (long)file.Kind, (long)file.Number, offset, length]);
    }

    bool ITrace.SeesEntries => true;

    bool ITrace.SeesCommits => true;

    void ITrace.Note(NoteLevel level, ulong subject, string text)
    {
        if (subject == 0 || level >= NoteLevel.Warning)
            Add(MemberEvent.Note, [(long)level], new(text));
    }

    void ITrace.RoleChanged(Role role, Term term, ServerId leader) => Add(MemberEvent.Role, [(long)role, term.Value, leader.Value]);

    void ITrace.Committed(LogIndex index, Term term, ulong chain) => Add(MemberEvent.Committed, [(long)index.Value]);

    void ITrace.Installed(LogIndex index, Zxid zxid, Digest digest) => Add(MemberEvent.Installed, []);

    void ITrace.Applied(in AppliedEntry entry)
    {
        var (kind, answer) = (entry.Command.Kind, entry.Answer);
        if (answer == ErrorCode.Ok && kind is CommandKind.ExpireSession or CommandKind.CloseSession)
            Clients.Ended(entry.Command.Session, kind == CommandKind.ExpireSession);
        Add(
            MemberEvent.Applied,
            [(long)entry.Index.Value, (long)kind, (long)entry.Command.Op, answer is null ? 0 : 1, (long)(answer ?? 0), entry.Zxid.Value],
            new(story.IsDrawn(entry.Index) ? PeerText.Of(entry.Command) : null));
    }
}
