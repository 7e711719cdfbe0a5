using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>A change that the autopilot wants to make.</summary>
/// <param name="Next">The membership after it.</param>
/// <param name="Replaced">The member whose new disk it accepts; default if it adds or removes members.</param>
internal sealed record PlannedChange(Membership Next, ServerId Replaced = default);

/// <summary>The conditions under which the autopilot removes members, accepts a new disk or adds servers. They change nothing.</summary>
internal sealed class AutopilotRules(ServerContext context, MemberSurvey survey, Candidates candidates)
{
    private readonly Raft _raft = context.Raft;

    private Membership Present => _raft.Membership;

    /// <summary>Returns the change that the answers to the survey allow; null if there is none. No change may be under way.</summary>
    /// <param name="works">Tells whether a member or non-member may be counted on.</param>
    public PlannedChange? Plan(Predicate<Member> works)
    {
        if (survey.FindAgreed() is not { } wanted)
            return PlanReplacement(works);
        return PlanRemoval(wanted, works) ?? PlanReplacement(works) ?? PlanAddition(wanted, works);
    }

    /// <summary>Returns whether the disk of a member was replaced too recently for another replacement.</summary>
    public bool IsRateLimited(Member member)
    {
        // A time far ahead stems from a wrong clock, and must not block replacements until then.
        var passed = Math.Abs((double)context.Now.Wall.Milliseconds - member.Replacements.Last.Milliseconds);
        return member.Replacements.Count > 0 && passed < context.Settings.ReplacementInterval.TotalMilliseconds;
    }

    /// <summary>Returns whether a member says that it has a link with the accepted disk of another.</summary>
    public bool IsHeardByAny(Member member) => Present.Members.Exists(other => survey.AnswerOf(other)?.IsLinkedWith(member.Id) == true);

    private PlannedChange? PlanReplacement(Predicate<Member> works)
    {
        if (!Present.IsComplete || Present.Members.Find(IsReplaceable) is not { } lost)
            return null;
        var renewed = lost with { Birth = 0, Replacements = lost.Replacements with { Count = lost.Replacements.Count + 1 } };
        var next = Reconfiguration.Apply(Present, joining: [new(renewed, Present.IsObserver(lost.Id))], leaving: []);
        return next is not null && HasBothMajorities(next, works) ? new(next, lost.Id) : null;
    }

    private bool IsReplaceable(Member member) => candidates.HasStableNewDisk(member) && !IsHeardByAny(member) && !IsRateLimited(member);

    private PlannedChange? PlanAddition(Membership wanted, Predicate<Member> works)
    {
        var joining = new List<ServerSpec>();
        foreach (var line in wanted.Members)
        {
            if (_raft.FindNonMember(line.Id) is not { } server || !candidates.IsAtAddress(line.Id))
                continue;
            if (works(server) && survey.Wants(server, wanted))
                joining.Add(new(line with { Birth = server.Birth }, wanted.IsObserver(line.Id)));
        }
        if (joining.Count == 0 || Reconfiguration.Apply(Present, joining, leaving: []) is not { } next)
            return null;
        return HasBothMajorities(next, works) ? new(next) : null;
    }

    private PlannedChange? PlanRemoval(Membership wanted, Predicate<Member> works)
    {
        // Successors join first, so that the ensemble is never smaller than both lists.
        var awaitsServers = wanted.Members.Exists(line => Present.Find(line.Id) is null);
        var leaving = Present.Members.FindAll(member => wanted.Find(member.Id) is null);
        if (awaitsServers || leaving.Count == 0 || Reconfiguration.Apply(Present, joining: [], leaving) is not { } next)
            return null;

        // Remaining voters that still have the former list would add the others again.
        var isLasting = next.SpareVoters(voter => survey.Wants(voter, wanted)) >= 0;
        var keepsLeader = next.IsVoter(context.Settings.Id) || next.Voters.Exists(voter => CanBeElected(voter, next, works));
        return isLasting && keepsLeader && HasBothMajorities(next, works) ? new(next) : null;
    }

    private bool CanBeElected(Member candidate, Membership next, Predicate<Member> works)
    {
        if (!works(candidate) || survey.AnswerOf(candidate) is not { } answer)
            return false;
        return next.SpareVoters(voter => works(voter) && (voter.Id == candidate.Id || answer.IsLinkedWith(voter.Id))) >= 0;
    }

    private bool HasBothMajorities(Membership next, Predicate<Member> works) => Present.EnterJoint(next).SpareVoters(works) >= 0;
}
