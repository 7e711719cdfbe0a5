namespace Quorate.Simulation.Incidents;

/// <summary>What a member did, as the events from a replay or from a redacted copy show it.</summary>
/// <remarks>
/// The times are those of the member's wall clock when a file of the recording begins, and pass like its monotonic clock from then on. So a
/// clock that jumps does not change the order of events.
/// </remarks>
/// <param name="id">The member.</param>
/// <param name="view">What to keep for a drawing; null without a drawing.</param>
internal sealed class MemberTimeline(ServerId id, IncidentView? view = null)
{
    /// <summary>The time from which a pause, a disk request or a request of a client counts as long.</summary>
    private const long LongMicroseconds = 200_000;

    private const long ClockStepMilliseconds = 500;

    /// <summary>The maximum numbers of items for a page of a few megabytes, and for the whole recording.</summary>
    private const int FramesMax = 8000, DiskRequestsMax = 4000, CommitsMax = 4000, DrawnRequestsMax = 4000, LastingMax = 100_000;

    private readonly Dictionary<long, (IncidentDiskRequest Request, long PausedBefore)> _diskRequests = [];
    private ClockReading _anchor, _last;
    private long _paused;     // the sum of all pauses, so that disk requests do not seem to last longer because of them

    public ServerId Id => id;

    public long Now { get; private set; }

    /// <summary>The time of the first input.</summary>
    public long Begin { get; private set; } = long.MaxValue;

    /// <summary>The time from which on items for the drawing are missing, because there are too many.</summary>
    public long Until { get; private set; } = long.MaxValue;

    /// <summary>Changes of the role, in order.</summary>
    public List<IncidentRole> Roles { get; } = [];

    /// <summary>Pauses, slow disks, clock jumps and gaps.</summary>
    public List<IncidentSpan> Spans { get; } = [];

    public List<IncidentNote> Notes { get; } = [];

    public List<IncidentRequest> LongRequests { get; } = [];

    public List<IncidentRequest> DrawnRequests { get; } = [];

    /// <summary>Sessions that began, ended or changed their connection.</summary>
    public List<IncidentSession> Sessions { get; } = [];

    /// <summary>Frames to other members, for the drawing.</summary>
    public List<IncidentFrame> Sent { get; } = [];

    /// <summary>Frames from other members, for the drawing.</summary>
    public List<IncidentFrame> Received { get; } = [];

    /// <summary>Writes and flushes, for the drawing.</summary>
    public List<IncidentDiskRequest> DiskRequests { get; } = [];

    /// <summary>Commits, for the drawing.</summary>
    public List<IncidentCommit> Commits { get; } = [];

    /// <summary>The number of inputs, and whether the replay had the same effects as recorded; null until the story has ended.</summary>
    public (long Inputs, bool IsSame)? Result { get; private set; }

    /// <summary>Whether what happens now is drawn.</summary>
    public bool IsInView => view is not null && Now >= view.From && Now < Until;

    /// <summary>Whether a request that a session sent at a time is drawn.</summary>
    public bool IsDrawn(SessionId session, long at) =>
        view is not null && at >= view.From && DrawnRequests.Count < DrawnRequestsMax && view.Clients.Contains(session);

    /// <summary>Whether an entry that is applied now is described in the drawing.</summary>
    public bool IsDrawn(LogIndex index) =>
        Commits is [.., var commit] && commit.Texts.Count < RecordedCommit.TextsMax && index >= commit.First && index <= commit.Last;

    /// <summary>Adds the next event.</summary>
    /// <param name="kind">What happened.</param>
    /// <param name="numbers">The numbers of that kind.</param>
    /// <param name="words">Descriptions that may contain data of clients. Without them, the event is described by its numbers.</param>
    /// <exception cref="InvalidDataException">The kind is unknown, or has other numbers.</exception>
    public void Add(MemberEvent kind, ReadOnlySpan<long> numbers, EventWords words = default)
    {
        switch (kind)
        {
            case MemberEvent.File when numbers is [var instant, var wall, var continues, var term]:
                BeginFile(new(new(instant), new(wall)), continues != 0, new((uint)term));
                break;
            case MemberEvent.Batch when numbers is [var instant, var wall, var late]:
                BeginBatch(new(new(instant), new(wall)), late);
                break;
            case MemberEvent.Role when numbers is [var role, var term, var leader]:
                RoleChanged((Role)role, new((uint)term), new((byte)leader));
                break;
            case MemberEvent.Link when numbers is [var other, var isUp]:
                Add(NoteLevel.Information, isUp != 0 ? $"is linked with member {other}" : $"lost the link with member {other}");
                break;
            case MemberEvent.Sent or MemberEvent.Received when numbers is [var other, .. { Length: PeerNumbers.Count } frame]:
                Keep(kind == MemberEvent.Sent ? Sent : Received, new((byte)other), frame, words.Text);
                break;
            case MemberEvent.DiskRequest when numbers is [var ticket, var effect, var fileKind, var file, var offset, var length]:
                DiskRequested(ticket, new(Now, (EffectKind)effect, new(new((DiskFileKind)fileKind, (ulong)file), offset, (int)length)));
                break;
            case MemberEvent.DiskDone when numbers is [var ticket, var outcome]:
                DiskDone(ticket, (DiskOutcome)outcome);
                break;
            case MemberEvent.Note when numbers is [var level]:
                Add((NoteLevel)level, words.Text ?? $"a line of the log ({(NoteLevel)level}) is left out.");
                break;
            case MemberEvent.Committed when numbers is [var index]:
                Committed(new((ulong)index));
                break;
            case MemberEvent.Applied when numbers is [var index, var command, var op, var isApplied, var error, var zxid]:
                if (IsDrawn(new((ulong)index)))
                    Commits[^1].Texts.Add($"{index}: {words.Text ?? NameOf((CommandKind)command, (OpCode)op)}, "
                        + $"{(isApplied != 0 ? ((ErrorCode)error).ToString() : "not applied")}, zxid {new Zxid(zxid)}");
                break;
            case MemberEvent.Installed when numbers is []:
                Add(NoteLevel.Information, "has installed a snapshot of the leader");
                break;
            case MemberEvent.Session when numbers is [var session, var change, var timeout]:
                if (Sessions.Count < LastingMax)
                    Sessions.Add(new(Now, new(session), (SessionChange)change, (int)timeout));
                break;
            case MemberEvent.Request when numbers is [var session, var op, var wait, var isAnswered, var error]:
                Waited(new(session), (OpCode)op, wait, isAnswered != 0 ? (ErrorCode)error : null, words);
                break;
            case MemberEvent.End when numbers is [var inputs, var isSame]:
                Result = (inputs, isSame != 0);
                break;
            default:
                throw new InvalidDataException($"The event {kind} with {numbers.Length} numbers is unknown.");
        }
    }

    private static string NameOf(CommandKind kind, OpCode op) => kind == CommandKind.Write ? op.ToString() : kind.ToString();

    private void BeginBatch(ClockReading now, long late)
    {
        CheckClock(now);
        Now = Math.Max(TimeOf(now), Now);
        _last = now;
        if (late <= 0)
            return;
        _paused += late;
        if (late >= LongMicroseconds)
            Add(new(Now - late, Now, "pause", $"did not run for {IncidentText.Duration(late)}"));
    }

    private void CheckClock(ClockReading now)
    {
        var step = now.Wall.Milliseconds - _last.Wall.Milliseconds - (now.Instant - _last.Instant).Ticks / TimeSpan.TicksPerMillisecond;
        if (Math.Abs(step) >= ClockStepMilliseconds)
            Add(new(TimeOf(now), TimeOf(now), "clock", string.Create(
                CultureInfo.InvariantCulture, $"had a clock that jumped by {step / 1000.0:+0.0;-0.0} s")));
    }

    private void BeginFile(ClockReading now, bool continues, Term term)
    {
        var before = Now;
        _anchor = _last = now;
        Now = Math.Max(TimeOf(now), before);
        if (Begin == long.MaxValue)
            Begin = Now;
        else if (!continues)
        {
            _diskRequests.Clear();
            Add(new(before, Now, "gap", "did not run, or was not recorded"));
            Roles.Add(new(before, null, term, default));
        }
    }

    private long TimeOf(ClockReading now) =>
        (Int128)_anchor.Wall.Milliseconds * 1000 + (now.Instant - _anchor.Instant).Ticks / TimeSpan.TicksPerMicrosecond is var time
        && Int128.Abs(time) < 1L << 55 ? (long)time : throw new InvalidDataException("A time in it is over a thousand years from 1970.");

    private void Add(IncidentSpan span)
    {
        if (Spans.Count < LastingMax)
            Spans.Add(span);
    }

    private void Add(NoteLevel level, string text)
    {
        if (Notes.Count < LastingMax)
            Notes.Add(new(Now, level, text));
    }

    private void Keep(List<IncidentFrame> frames, ServerId other, ReadOnlySpan<long> frame, string? text)
    {
        if (!IsInView)
            return;
        frames.Add(new(Now, other, PeerNumbers.HashOf(frame), PeerNumbers.LayerOf(frame), text ?? PeerNumbers.Describe(frame)));
        if (frames.Count == FramesMax)
            Until = Now;
    }

    private void DiskDone(long ticket, DiskOutcome outcome)
    {
        if (!_diskRequests.Remove(ticket, out var entry))
            return;
        var (request, pausedBefore) = entry;
        (request.To, request.Outcome) = (Now, outcome);
        var took = Now - request.From - (_paused - pausedBefore);
        var verb = request.Kind == EffectKind.DiskFlush ? "flush" : "write";
        if (outcome is DiskOutcome.Failed or DiskOutcome.Full)
            Add(new(request.From, Now, "disk", $"had a disk on which a {verb} failed"));
        else if (took >= LongMicroseconds)
            Add(new(request.From, Now, "disk", $"had a slow disk: a {verb} took {IncidentText.Duration(took)}"));
    }

    private void DiskRequested(long ticket, IncidentDiskRequest request)
    {
        _diskRequests[ticket] = (request, _paused);
        if (IsInView && DiskRequests.Count < DiskRequestsMax)
            DiskRequests.Add(request);
    }

    private void RoleChanged(Role role, Term term, ServerId leader)
    {
        if (Roles.Count == 0 || Roles[^1] is var last && (last.Role, last.Term, last.Leader) != (role, term, leader))
            Roles.Add(new(Now, role, term, leader));
    }

    private void Committed(LogIndex index)
    {
        if (!IsInView)
            return;
        if (Commits.Count > 0 && Commits[^1] is var last && last.At == Now && index == last.Last.Next)
            last.Last = index;
        else if (Commits.Count < CommitsMax)
            Commits.Add(new(Now, index));
    }

    private void Waited(SessionId session, OpCode op, long wait, ErrorCode? answer, EventWords words)
    {
        var (isDrawn, isLong) = (IsDrawn(session, Now - wait), wait >= LongMicroseconds && LongRequests.Count < LastingMax);
        if (!isDrawn && !isLong)
            return;
        var request = new IncidentRequest(
            Now - wait, Now, session, answer is not null, Operations.Of(op).Kind == OperationKind.Write, words.Text ?? op.ToString(),
            words.Answer is null ? $"{answer}" : $"{answer} · {words.Answer}");
        if (isDrawn)
            DrawnRequests.Add(request);
        if (isLong)
            LongRequests.Add(request);
    }
}
