using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>
/// Automatic membership changes by the leader, to replace lost disks and follow the members file (docs/design/autopilot.md).
/// </summary>
/// <remarks>
/// The leader surveys all servers periodically, and plans a change from their responses. A joint membership cannot be undone, so the leader
/// first appends a barrier (an entry with no effect) and surveys again. It begins the change only if it arrives at the same plan when
/// counting just the servers that have responded again and flushed the barrier.
/// </remarks>
internal sealed class Autopilot(
    ServerContext context, Lifecycle lifecycle, MemberSurvey survey, Newcomers newcomers, Reconfigurer reconfigurer, Contacts contacts)
{
    /// <summary>A member that loses its disk twice within this time probably has no persistent volume.</summary>
    private static readonly TimeSpan RepeatedLossTime = TimeSpan.FromHours(1);

    private readonly Raft _raft = context.Raft;
    private readonly AutopilotRules _rules = new(context.Settings, context.Raft, survey, newcomers);
    private Term _surveyTerm;
    private Instant _surveyEnd;
    private Membership? _agreed;
    private PlannedChange? _planned;
    private LogIndex _barrier;
    private bool _hasBegunChange;

    public Instant Deadline => IsActive ? _surveyEnd : Instant.Never;

    /// <summary>Whether a membership change is planned, and waits for the servers to confirm it by flushing the barrier entry.</summary>
    public bool HasPlan => _planned is not null;

    /// <summary>
    /// The members whose current addresses differ from those in the members file that a majority agrees on. The autopilot never changes
    /// addresses, and only logs a warning.
    /// </summary>
    public IReadOnlyList<Member> Moved { get; private set; } = [];

    /// <summary>Whether the leader surveys the servers. By default, it does so only while there is a disk to accept.</summary>
    private bool IsActive => _raft.IsEstablishedLeader && lifecycle.IsServing && (context.Settings.Autopilot || HasDiskToAccept);

    /// <summary>Whether an empty server is connected under the id of a member that has another disk.</summary>
    private bool HasDiskToAccept
    {
        get
        {
            if (!context.Settings.AcceptsNewDisks)
                return false;
            var members = _raft.Membership.Members;
            for (var i = 0; i < members.Count; i++)
                if (members[i].DiskId != 0 && newcomers.HasNewDisk(members[i], context.Links.SenderOf(members[i].Id)))
                    return true;
            return false;
        }
    }

    /// <summary>
    /// Whether the autopilot's last membership change has just completed. The next one is then planned immediately, because a server that
    /// was added as an observer already serves clients and should be promoted to voter soon.
    /// </summary>
    private bool HasCompletedChange => _hasBegunChange && reconfigurer.IsIdle;

    /// <summary>Polls the servers, plans the next membership change, and starts it once it is confirmed. Call once per batch.</summary>
    public void Advance(Effects effects)
    {
        if (!IsActive)
            Forget();
        else if (_surveyTerm != _raft.Term)
        {
            Forget();
            BeginSurvey(effects);
        }
        else if (context.Now.Instant >= _surveyEnd || HasCompletedChange)
        {
            Evaluate();
            BeginSurvey(effects);
        }
        else if (_planned is not null && reconfigurer.IsIdle && _planned == _rules.Plan(HasConfirmed))
            Begin(_planned);

        // Connect to the servers in the members file that a majority agrees on, even if this leader's own copy differs.
        contacts.Want(_agreed ?? survey.Wanted);
    }

    private void Forget()
    {
        _surveyTerm = default;
        _agreed = null;
        _planned = null;
        _hasBegunChange = false;
        Moved = [];
    }

    private void BeginSurvey(Effects effects)
    {
        _surveyTerm = _raft.Term;
        // Allow one stall timeout for responses. Slower voters could not commit a membership change before this leader steps down for lack
        // of progress.
        _surveyEnd = context.Now.Instant + _raft.StallTimeout;
        survey.Begin(effects);
    }

    /// <summary>
    /// Ends a survey: discards any plan that was not confirmed in time, and plans a membership change from the responses.
    /// </summary>
    private void Evaluate()
    {
        _planned = null;
        _hasBegunChange &= !reconfigurer.IsIdle;
        _agreed = survey.FindAgreed();
        if (_agreed is not null)
            ReportMovedMembers(_agreed);
        foreach (var member in _raft.Membership.Members)
            if (_rules.IsHeardByAny(member))
                newcomers.Restart(member.Id);
        if (!reconfigurer.IsIdle || _rules.Plan(KeepsUp) is not { } change || !reconfigurer.TryAppendBarrier())
            return;
        _planned = change;
        _barrier = _raft.Log.Last;
    }

    private void ReportMovedMembers(Membership wanted)
    {
        var moved = new MembershipDifference(_raft.Membership, wanted).Moved;
        foreach (var member in moved.FindAll(member => !Moved.Exists(reported => reported.Id == member.Id)))
            context.Trace.Log(LogSeverity.Warning, 0,
                $"Ignoring {context.Settings.MembersFile}: its addresses for member {member.Id} differ from the member list, and "
                + "autopilot does not change addresses. Revert the change, or move the member and run: quorate members add");
        Moved = moved;
    }

    private void Begin(PlannedChange change)
    {
        var current = _raft.Membership;
        if (!reconfigurer.TryBegin(change.Next.WithReplacementTime(change.Replaced, context.Now.Wall)))
            return;
        _planned = null;
        _hasBegunChange = true;
        if (current.Find(change.Replaced) is not { } replaced)
            context.Trace.Log(LogSeverity.Information, 0, $"Autopilot is changing the cluster from {current} to {change.Next}.");
        else if (replaced.Replacements.IsWithin(RepeatedLossTime, context.Now.Wall))
            context.Trace.Log(LogSeverity.Warning, 0,
                $"Member {replaced.Id} lost its data again within an hour. Autopilot is accepting its new disk. "
                + "Check that its data directory is on a persistent volume.");
        else
            context.Trace.Log(LogSeverity.Warning, 0,
                $"Member {replaced.Id} lost its data. Autopilot is accepting its new disk. Find out what happened to the old one.");
    }

    private bool KeepsUp(Member server) =>
        survey.ResponseOf(server) is not null && (server.Id == context.Settings.Id || _raft.KeepsUp(server.Id, context.Now.Instant));

    private bool HasConfirmed(Member server) => KeepsUp(server) && _raft.HasFlushed(server, _barrier);
}
