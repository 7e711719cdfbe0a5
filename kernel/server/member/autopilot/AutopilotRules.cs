using Quorate.Kernel.Consensus;

namespace Quorate.Kernel.Members;

/// <summary>A membership change that the autopilot intends to make.</summary>
/// <param name="Next">The membership after the change.</param>
/// <param name="Replaced">The member whose new disk is accepted; default if the change is not a disk replacement.</param>
internal sealed record PlannedChange(Membership Next, ServerId Replaced = default);

/// <summary>The rules that decide when the autopilot may replace a disk, or change members and roles. They have no side effects.</summary>
internal sealed class AutopilotRules(Settings settings, Raft raft, MemberSurvey survey, Newcomers newcomers)
{
    private Membership Current => raft.Membership;

    /// <summary>
    /// Returns the next membership change that the survey responses show to be needed and safe, or null. Call it only while no membership
    /// change is in progress.
    /// </summary>
    /// <param name="works">Returns whether a server is healthy enough to count toward a quorum.</param>
    public PlannedChange? Plan(Predicate<Member> works)
    {
        if (survey.FindAgreed() is not { } wanted)
            return PlanReplacement(Current, works);
        return PlanReduction(wanted, works) ?? PlanReplacement(wanted, works)
            ?? PlanAddition(wanted, works) ?? PlanPromotion(wanted, works);
    }

    /// <summary>Returns whether any member reports a link to the given member that may still be using its registered disk.</summary>
    public bool IsHeardByAny(Member member) => Current.Members.Exists(other => survey.ResponseOf(other)?.IsLinkedWith(member.Id) == true);

    private PlannedChange? PlanReplacement(Membership wanted, Predicate<Member> works)
    {
        // Replace no disk while a member is still waiting for its disk id to be recorded. Members that the members file omits are exempt:
        // an empty server cannot start unless the file lists it, so they may never get a disk id.
        var awaitsDiskId = Current.Members.Exists(member => member.DiskId == 0 && wanted.Find(member.Id) is not null);
        if (awaitsDiskId || Current.Members.Find(IsReplaceable) is not { } lost)
            return null;
        var renewed = lost with { DiskId = 0, Replacements = lost.Replacements with { Count = lost.Replacements.Count + 1 } };
        var next = Reconfiguration.Apply(Current, joining: [new(renewed, Current.IsObserver(lost.Id))], leaving: []);
        return next is not null && HasBothMajorities(next, works) ? new(next, lost.Id) : null;
    }

    private bool IsReplaceable(Member member)
    {
        if (member.DiskId == 0)
            return false;   // no disk is registered for this member, so the leader accepts its next disk anyway
        return settings.AcceptsNewDisks && newcomers.HasStableNewDisk(member) && !IsHeardByAny(member);
    }

    /// <summary>
    /// Plans to add new servers, initially as observers. Before a server becomes a voter, the membership stored on its own disk must list
    /// it, because it may be removed from the members file at any time.
    /// </summary>
    private PlannedChange? PlanAddition(Membership wanted, Predicate<Member> works)
    {
        var joining = new List<ServerSpec>();
        foreach (var line in wanted.Members)
        {
            if (raft.FindNonMember(line.Id) is not { } server || !newcomers.IsAtAddress(line.Id))
                continue;
            if (works(server) && survey.Wants(server, wanted))
                joining.Add(new(line with { DiskId = server.DiskId }, IsObserver: true));
        }
        return PlanGrowth(joining, works);
    }

    private PlannedChange? PlanPromotion(Membership wanted, Predicate<Member> works)
    {
        var ready = new MembershipDifference(Current, wanted).Promoted.FindAll(member => works(member) && survey.Wants(member, wanted));
        return PlanGrowth(ready.ConvertAll(static member => new ServerSpec(member, IsObserver: false)), works);
    }

    private PlannedChange? PlanGrowth(List<ServerSpec> joining, Predicate<Member> works)
    {
        if (joining.Count == 0 || Reconfiguration.Apply(Current, joining, leaving: []) is not { } next)
            return null;
        return HasBothMajorities(next, works) ? new(next) : null;
    }

    /// <summary>Plans all demotions and removals as one membership change, after which exactly the desired voters remain.</summary>
    private PlannedChange? PlanReduction(Membership wanted, Predicate<Member> works)
    {
        // Add and promote replacements first, so that the voter count never drops below both the old and the desired count.
        var difference = new MembershipDifference(Current, wanted);
        var awaitsSuccessors = difference.Joining.Count > 0 || difference.Promoted.Count > 0;
        var demoted = difference.Demoted.ConvertAll(static member => new ServerSpec(member, IsObserver: true));
        var leaving = difference.Leaving;
        if (awaitsSuccessors || demoted.Count + leaving.Count == 0 || Reconfiguration.Apply(Current, demoted, leaving) is not { } next)
            return null;

        // A majority of the remaining voters must have the new members file, or they would add the removed members back.
        var isLasting = next.SpareVoters(voter => survey.Wants(voter, wanted)) >= 0;
        var keepsLeader = next.IsVoter(settings.Id) || next.Voters.Exists(voter => CanBeElected(voter, next, works));
        return isLasting && keepsLeader && HasBothMajorities(next, works) ? new(next) : null;
    }

    private bool CanBeElected(Member candidate, Membership next, Predicate<Member> works)
    {
        if (!works(candidate) || survey.ResponseOf(candidate) is not { } response)
            return false;
        return next.SpareVoters(voter => works(voter) && (voter.Id == candidate.Id || response.IsLinkedWith(voter.Id))) >= 0;
    }

    private bool HasBothMajorities(Membership next, Predicate<Member> works) => Current.EnterJoint(next).SpareVoters(works) >= 0;
}
