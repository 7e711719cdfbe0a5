namespace Quorate.Cli.Operating;

/// <summary>quorate members remove: removes members.</summary>
internal static class MembersRemove
{
    public static Command Command()
    {
        var ids = new Argument<int[]>("ID") { Description = "The member IDs.", Arity = ArgumentArity.OneOrMore };
        var wait = RunningMember.Wait("How long to wait for enough of the remaining voters to be healthy.", MemberChange.UsualSeconds);
        return OperatorCommand.Create(
            "remove", "Removes members. Stop their servers afterwards.", [ids, wait],
            (member, parsed, output, cancel) =>
                MemberChange.Repeat(() => TryRemove(member, parsed.GetValue(ids)!, cancel), parsed.GetValue(wait), output, cancel));
    }

    private static async Task<Attempt> TryRemove(RunningMember member, int[] leaving, CancellationToken cancel)
    {
        var status = MemberChange.Changeable(await member.Status(cancel));
        MemberChange.RefuseIfFileDecides(status);
        foreach (var id in leaving)
            if (status.Members.All(listed => listed.Id != id))
                throw new ArgumentException($"Server {id} is not a member.");
        if (ChangeRules.WouldLoseMajority(status, leaving, joining: []))
            return Attempt.Blocked(ChangeRules.TooFewVoters);
        if (!await MemberChange.TryChange(member, new() { Leaving = leaving }, MemberChange.VotersBut(status, leaving), cancel))
            return Attempt.Blocked(ChangeRules.TooFewVoters);
        return Attempt.Done(leaving.Select(static id =>
            $"Server {id} is no longer a member. Stop it, and remove its line from every member's configuration."));
    }
}
