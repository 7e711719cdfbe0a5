using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>The leader's own changes of the membership: for lost disks, and by a file of members (docs/design.md#autopilot).</summary>
/// <remarks>
/// The leader surveys all servers regularly, and plans a change from their answers. A joint membership cannot be undone. So it first
/// appends a barrier, an entry without effect, and begins another survey. The change begins when the same plan follows from those servers
/// alone that have answered again and have flushed the barrier.
/// </remarks>
internal sealed class Autopilot(
    ServerContext context, MemberSurvey survey, Candidates candidates, Reconfigurer reconfigurer, Contacts contacts)
{
    private readonly Raft _raft = context.Raft;
    private readonly AutopilotRules _rules = new(context, survey, candidates);
    private readonly bool[] _isRefusalLogged = new bool[byte.MaxValue + 1];
    private Term _surveyTerm;
    private Instant _surveyEnd;
    private Membership? _agreed;
    private PlannedChange? _planned;
    private LogIndex _barrier;

    public Instant Deadline => IsActive ? _surveyEnd : Instant.Never;

    /// <summary>Whether a change waits for its confirmation.</summary>
    public bool HasPlan => _planned is not null;

    private bool IsActive => context.Settings.Autopilot && _raft.IsEstablishedLeader && context.State is ServerState.Serving;

    /// <summary>Continues the survey and the change. Call it once in each batch.</summary>
    public void Advance(Effects effects)
    {
        if (!IsActive)
            Forget();
        else if (_surveyTerm != _raft.Term)
        {
            Forget();
            BeginSurvey(effects);
        }
        else if (context.Now.Instant >= _surveyEnd)
        {
            Evaluate();
            BeginSurvey(effects);
        }
        else if (_planned is not null && reconfigurer.IsIdle && _planned == _rules.Plan(HasConfirmed))
            Begin(_planned);

        // The leader must reach the servers that the majority wants, whatever its own file says.
        contacts.Wanted = _agreed ?? survey.Wanted;
    }

    private void Forget()
    {
        _agreed = null;
        _planned = null;
    }

    private void BeginSurvey(Effects effects)
    {
        _surveyTerm = _raft.Term;
        // Voters that need longer could not commit a change before this leader steps down for lack of progress.
        _surveyEnd = context.Now.Instant + _raft.StallTimeout;
        survey.Begin(effects);
    }

    /// <summary>Gives up a plan that was not confirmed in time, and makes the next one.</summary>
    private void Evaluate()
    {
        _planned = null;
        _agreed = survey.FindAgreed();
        foreach (var member in _raft.Membership.Members)
            ReviewDisk(member);
        if (!reconfigurer.IsIdle || _rules.Plan(KeepsUp) is not { } change || !reconfigurer.TryAppendBarrier())
            return;
        _planned = change;
        _barrier = _raft.Log.Last;
    }

    private void ReviewDisk(Member member)
    {
        if (_rules.IsHeardByAny(member))
            candidates.Restart(member.Id);
        var isRefused = member.Birth != 0 && candidates.HasStableNewDisk(member) && _rules.IsRateLimited(member);
        if (isRefused && !_isRefusalLogged[member.Id.Value])
            context.Trace.Note(NoteLevel.Warning, 0,
                $"Member {member.Id} has lost its data again within {(int)context.Settings.ReplacementInterval.TotalMinutes} minutes, "
                + "so the autopilot waits for the rest of that time. Check that its data folder is on a volume that lasts. "
                + $"To accept it now: quorate members replace {member.Id}");
        _isRefusalLogged[member.Id.Value] = isRefused;
    }

    private void Begin(PlannedChange change)
    {
        var present = _raft.Membership;
        if (!reconfigurer.TryBegin(change.Next.WithReplacementTime(change.Replaced, context.Now.Wall)))
            return;
        _planned = null;
        if (change.Replaced == default)
            context.Trace.Note(NoteLevel.Information, 0, $"The autopilot changes the ensemble from {present} to {change.Next}.");
        else
            context.Trace.Note(NoteLevel.Warning, 0,
                $"Member {change.Replaced} has lost its data. The autopilot accepts its new disk. Find out what became of the former one.");
    }

    private bool KeepsUp(Member server) =>
        survey.AnswerOf(server) is not null && (server.Id == context.Settings.Id || _raft.KeepsUp(server.Id, context.Now.Instant));

    private bool HasConfirmed(Member server) => KeepsUp(server) && _raft.HasFlushed(server, _barrier);
}
