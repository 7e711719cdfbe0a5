using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Cli.Operating;

/// <summary>quorate members add: adds members, or changes a member's address or role.</summary>
internal static class MembersAdd
{
    /// <summary>The notice for a server line without a client port, in a cluster whose lines all had one.</summary>
    private const string AddressesHidden = "That line has no client port, so /zookeeper/config no longer lists any client addresses.";

    public static Command Command()
    {
        var lines = new Argument<string[]>("LINE")
        {
            Description = "The new member's server line as in zoo.cfg, in quotes, such as \"server.4=host4:2888:3888\"",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = RunningMember.Wait("How long to wait for the new server to respond and catch up.", MemberChange.UsualSeconds);
        return OperatorCommand.Create(
            "add", """
            Adds members, or changes a member's address or role.

            First start the new server with an empty data directory, its myid, and the server lines of all members, including its
            own. It copies the data, and counts toward the quorum once it has been added. An unreachable server is not added.
            """, [lines, wait],
            (member, parsed, output, cancel) =>
            {
                ServerSpec[] joining = [.. parsed.GetValue(lines)!.Select(Parse)];
                foreach (var (id, count) in joining.CountBy(static server => server.Member.Id.Value))
                    if (count > 1)
                        throw new ArgumentException(
                            $"Server {id} appears in more than one line. Specify one line per server, each with its own ID.");
                return Add(member, joining, parsed.GetValue(wait), output, cancel);
            });
    }

    private static async Task<int> Add(RunningMember member, ServerSpec[] joining, int seconds, DataOutput output, CancellationToken cancel)
    {
        ServerStatus? before = null;   // the status before the change; null until the change has succeeded
        var code = await MemberChange.Repeat(AddAndVerify, seconds, output, cancel);
        if (code == 0 || before is null)
            return code;
        return await OperatorCommand.Refuse(await RestoreLines(member, before, joining, cancel));

        async Task<Attempt> AddAndVerify()
        {
            if (before is null)
            {
                var status = MemberChange.Changeable(await member.Status(cancel));
                if (joining.Any(server => ChangeRules.Find(status, server.Member)?.IsObserver != server.IsObserver))
                    MemberChange.RefuseIfFileDecides(status);
                if (await TryAdd(member, status, joining, cancel) is { } obstacle)
                    return Attempt.Blocked(obstacle);
                before = status;
            }
            return await Verify(member, before, joining, cancel);
        }
    }

    /// <summary>
    /// Restores members' previous server lines after a change failed verification. Returns a message that tells the operator what the
    /// member list now contains.
    /// </summary>
    /// <remarks>
    /// A member's new address can be tested only after the change. If a wrong address stayed in the member list, the next restart would
    /// isolate that member.
    /// </remarks>
    private static async Task<string> RestoreLines(
        RunningMember member, ServerStatus before, ServerSpec[] joining, CancellationToken cancel)
    {
        var restored = ChangeRules.LinesToRestore(before, joining).ToList();
        if (restored.Count > 0 && !await TryUndo(member, new() { Joining = [.. restored.Select(LineOf)] }, cancel))
            restored.Clear();

        var sentences = restored.ConvertAll(static server =>
            $"The member list was reverted to {LineOf(server)}. To move that member to another machine, stop it first, then start it there "
            + "with its data directory and its new server line.");
        foreach (var server in joining.ExceptBy(restored.Select(static it => it.Member.Id), static it => it.Member.Id))
        {
            sentences.Add($"The member list now contains {LineOf(server)}. Check that line before restarting any member.");
            if (ChangeRules.Find(before, server.Member) is null)
                sentences.Add($"Run quorate members remove {server.Member.Id} to undo this.");
        }
        return string.Join(' ', sentences);
    }

    private static EnsembleServer LineOf(ServerSpec server)
    {
        var role = server.IsObserver ? ":observer" : "";
        var clients = HasClientPort(server) ? $";{server.Member.ClientAddress}" : "";
        return new(server.Member.Id.Value, $"{server.Member.PeerAddress}{role}{clients}");
    }

    /// <summary>Adds server lines to the member list. Returns what blocks the change; null on success.</summary>
    private static async Task<ChangeObstacle?> TryAdd(
        RunningMember member, ServerStatus status, ServerSpec[] joining, CancellationToken cancel)
    {
        int[] observers = [.. joining.Where(static server => server.IsObserver).Select(IdOf)];
        int[] voters = [.. joining.Where(static server => !server.IsObserver).Select(IdOf)];
        if (ChangeRules.WouldLoseMajority(status, leaving: observers, joining: voters))
            return ChangeRules.TooFewVoters;
        foreach (var server in joining)
            if (await FindObstacle(member, status, server, cancel) is { } obstacle)
                return obstacle;

        var votersAfter = MemberChange.VotersBut(status, joining.Select(IdOf)) + voters.Length;
        var isAdded = await MemberChange.TryChange(member, new() { Joining = [.. joining.Select(LineOf)] }, votersAfter, cancel);
        return isAdded ? null : ChangeRules.ExplainRefusal(status, joining);
    }

    private static int IdOf(ServerSpec server) => server.Member.Id.Value;

    private static bool HasClientPort(ServerSpec server) => server.Member.ClientAddress is not "";

    /// <summary>
    /// Connects to the server that <paramref name="line"/> describes, and checks that it can join. Returns the reason why it must not be
    /// added, or null if there is none.
    /// </summary>
    private static async Task<ChangeObstacle?> FindObstacle(
        RunningMember member, ServerStatus status, ServerSpec line, CancellationToken cancel)
    {
        var server = line.Member;
        if (ChangeRules.IsUselessToOthers(status, server.PeerAddress))
            throw new ArgumentException($"Members on other machines cannot use {server.PeerAddress}. Specify a host they can reach: "
                + $"{Wording.CommandToAdd(server.Id.Value, line.IsObserver, HasClientPort(line))}");

        var listed = ChangeRules.Find(status, server);
        var failure = await member.Probe(server.Id.Value, server.PeerAddress, cancel);
        if (listed is null && failure is not null)
            return ChangeRules.NewServerUnreached(server, failure);

        var isVoter = listed is { IsObserver: false };
        if (!isVoter)
        {
            var newcomer = await member.Examine(server.Id.Value, cancel);
            if (ChangeRules.CheckNewcomer(line, newcomer, isMember: listed is not null) is { } unfitness)
                return unfitness;
        }
        return ChangeRules.CheckNewAddress(status, server, failure?.Fault);
    }

    /// <summary>
    /// Checks each newly added member, and removes those that should not have joined. This runs after the change because, with TLS, a
    /// server cannot be examined until it is a member.
    /// </summary>
    /// <returns>The failed checks if the removal did not succeed; null if all members passed.</returns>
    /// <exception cref="ArgumentException">Members were removed again, so the command fails.</exception>
    private static async Task<ChangeObstacle?> RemoveUnfit(
        RunningMember member, ServerStatus before, ServerSpec[] added, CancellationToken cancel)
    {
        List<int> unfit = [];
        List<ChangeObstacle> reasons = [];
        foreach (var server in added.Where(server => ChangeRules.Find(before, server.Member) is null))
        {
            var newcomer = await member.Examine(IdOf(server), cancel);
            if (ChangeRules.CheckNewcomer(server, newcomer, isMember: false) is not { } reason)
                continue;
            unfit.Add(IdOf(server));
            reasons.Add(reason);
        }
        if (unfit.Count == 0)
            return null;

        var all = new ChangeObstacle(reasons[0].Detail, $"{reasons[0].NextStep} {string.Join(' ', reasons.Skip(1))}");
        if (!await TryUndo(member, new() { Leaving = [.. unfit] }, cancel))
            return all;
        var others = unfit.Count < added.Length ? " The other lines remain in effect." : "";
        throw new ArgumentException($"{all} This was detected only after the change, so server {string.Join(", ", unfit)} was removed "
            + $"again.{others} Fix the problem and run the command again.");
    }

    private static async Task<bool> TryUndo(RunningMember member, EnsembleChange change, CancellationToken cancel)
    {
        try
        {
            return await MemberChange.TryChange(member, change, int.MaxValue, cancel);
        }
        catch (ArgumentException)
        {
            return false;   // The leader rejected the undo, for example because it would leave a single voter.
        }
    }

    /// <summary>
    /// Verifies that the added or changed members are reachable and healthy. This must follow the reconfiguration, because only then does a
    /// running member listen on its new address.
    /// </summary>
    private static async Task<Attempt> Verify(RunningMember member, ServerStatus before, ServerSpec[] joining, CancellationToken cancel)
    {
        var status = await member.Status(cancel);
        if (await RemoveUnfit(member, before, joining, cancel) is { } unfit)
            return Attempt.Blocked(unfit);

        var servers = Array.ConvertAll(joining, static line => line.Member);
        foreach (var server in servers)
            if (await member.Probe(server.Id.Value, server.PeerAddress, cancel) is { } failure)
                return Attempt.Blocked(ChangeRules.AddedMemberUnreached(status, server, failure));
        foreach (var listed in status.Members.IntersectBy(joining.Select(IdOf), static listed => listed.Id))
            if (ChangeRules.CheckAdded(status, listed) is { } obstacle)
                return Attempt.Blocked(obstacle);
        foreach (var server in servers)
            if (ChangeRules.CheckClientPort(status, server) is { } obstacle)
                return Attempt.Blocked(obstacle);

        return Attempt.Done(joining.Select(server => DescribeAdded(server, before, status)).Concat(MemberChange.Differences(status)));
    }

    /// <summary>
    /// Returns the success message for an added member, including the configuration changes that the operator still has to make.
    /// </summary>
    private static string DescribeAdded(ServerSpec server, ServerStatus before, ServerStatus after)
    {
        // If client ports are configured with clientPort or secureClientPort, omit the client port from the suggested server line. It could
        // conflict with those keys, or open a plaintext port on a TLS-only server.
        var hasPortKeys = before.Self is { ClientAddress: "" } or { Host.Clients: null };
        var isOnlySecure = ChangeRules.Find(after, server.Member)?.Host is { Clients: null };
        var line = $"{LineOf(server)}";
        if (hasPortKeys || isOnlySecure)
            line = line.Split(';')[0];

        var clients = server.Member.ClientAddress;
        var text = $"Server {server.Member.Id} is a member. Add {line} to every member's configuration.";
        if (!HasClientPort(server))
            return ChangeRules.PublishesClientAddresses(before) ? $"{text} {AddressesHidden}" : text;
        if (!isOnlySecure && hasPortKeys)
            text += $" That server needs clientPort={ChangeRules.PortOf(clients)}.";
        if (!isOnlySecure && !hasPortKeys)
            text += " If that server sets clientPort or clientPortAddress, make them match the line. "
                + "Run quorate status there before you restart it.";
        if (ChangeRules.IsLoopback(clients) && !ChangeRules.IsLoopback(server.Member.PeerAddress))
            text += $" Clients on other machines cannot use {clients}. To serve them, add the server again with only the port.";
        return text;
    }

    private static ServerSpec Parse(string line)
    {
        if (ServerSpec.Parse(line, out var server) != ErrorCode.Ok)
            throw new ArgumentException(
                $"{line} is not a server line. Expected: quorate members add \"server.ID=HOST:PEERPORT:ELECTIONPORT\"");
        if (HostName.IsUnspecified(HostName.Of(server.Member.PeerAddress)))
            throw new ArgumentException($"{line} uses a wildcard address. Specify a host that the other members can reach: "
                + Wording.CommandToAdd(IdOf(server), server.IsObserver, HasClientPort(server)));
        return server;
    }
}
