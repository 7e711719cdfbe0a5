namespace Quorate.Cli.Operating;

/// <summary>quorate members replace: accepts a member's new disk, and waits until the member has rejoined.</summary>
internal static class MembersReplace
{
    private const int ReplaceSeconds = 600;

    public static Command Command()
    {
        var id = new Argument<int>("ID") { Description = "The member ID." };
        var wait = RunningMember.Wait("How long to wait for the new server to connect and catch up.", ReplaceSeconds);
        return OperatorCommand.Create(
            "replace", """
            Replaces a member that lost its disk. Clients can keep writing throughout.

            Start the new server with the member's configuration and myid, and an empty data directory. Then run this command on
            another member's host. The leader accepts an empty directory by itself, unless quorate.autopilot=false.
            """, [id, wait],
            (member, parsed, output, cancel) =>
                MemberChange.Repeat(Replacement(member, parsed.GetValue(id), cancel), parsed.GetValue(wait), output, cancel));
    }

    private static Func<Task<Attempt>> Replacement(RunningMember member, int id, CancellationToken cancel)
    {
        var isAccepted = false;
        return async () =>
        {
            var status = MemberChange.Changeable(await member.Status(cancel), id);
            // The leader usually accepts the disk by itself, before the operator can run this command or while it waits.
            isAccepted |= status.Members.Any(it => it.Id == id && it is { IsJustAccepted: true, HasOtherDisk: false });
            var replaced = Replaceable(status, id, isAccepted);
            if (replaced.Obstacle is { } obstacle)
                return Attempt.Blocked(ChangeObstacle.Of(obstacle));
            if (!isAccepted && replaced is { IsConnected: true, HasOtherDisk: false })
                return Attempt.Waiting(
                    $"Waiting for a server with a new disk to connect. {MemberRules.Explain(replaced, status)}");
            if (replaced.HasOtherDisk)
            {
                // A reconfig entry without addresses tells the leader to accept the new disk of the server with this id.
                if (!await MemberChange.TryChange(member, new() { Joining = [new(id, "")] }, MemberChange.VotersBut(status, []), cancel))
                    return Attempt.Blocked(new("Too few of the other voters are healthy.", "See: quorate status"));
                isAccepted = true;
            }
            return ProgressOf(replaced, status, isAccepted);
        };
    }

    /// <summary>Returns the status of member <paramref name="id"/>, or throws if its disk cannot be replaced.</summary>
    private static MemberStatus Replaceable(ServerStatus status, int id, bool isAccepted)
    {
        const string Remedy =
            "To replace its disk, stop it, then start it with an empty data directory and the server lines of all members.";
        if (status.Members.FirstOrDefault(listed => listed.Id == id) is not { } replaced)
            throw new ArgumentException($"Server {id} is not a member. To add it as a voter: "
                + Wording.CommandToAdd(id, isObserver: false, ChangeRules.PublishesClientAddresses(status)));
        if (replaced.HasOtherEnsemble)
            throw new ArgumentException($"Member {id} is running with data from another cluster. {Remedy}");
        if (!isAccepted && replaced is { Mode: not null, HasOtherDisk: false })
            throw new ArgumentException($"Member {id} is running with its own data, which the cluster accepts. {Remedy}");
        return replaced;
    }

    private static Attempt ProgressOf(MemberStatus replaced, ServerStatus status, bool isAccepted)
    {
        var id = replaced.Id;
        if (!isAccepted || !replaced.IsConnected)
            return Attempt.Waiting($"Waiting for the new server {id}. If the member's disk is lost, start it with an empty data directory "
                + $"and the server lines of all members. If it is already running, check that its myid is {id}, and see its log.");
        if (ChangeRules.IsHeldBackByItsSettings(status, replaced))
            return Attempt.Done(
                [$"Member {id} has rejoined and votes, but serves no clients until it has the others' access settings.",
                    .. MemberChange.Differences(status)]);
        if (replaced is not { Mode.Length: > 0, HasOtherDisk: false, IsBehind: false })
            return Attempt.Waiting($"Waiting for server {id} to copy the data. It must have started with an empty data directory, not a "
                + "restored one. If this persists, run quorate status on its host.");
        if (MemberRules.Explain(replaced, status) is { } problem)
            return Attempt.Blocked(new("The new server was accepted.", problem));
        return Attempt.Done([$"Member {id} has rejoined the cluster.", .. MemberChange.Differences(status)]);
    }
}
