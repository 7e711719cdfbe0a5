using Quorate.Kernel.Consensus;
using Quorate.Kernel.Members;

namespace Quorate.Cli.Operating;

/// <summary>quorate members: lists, adds, removes and replaces the members of an ensemble.</summary>
internal static class MembersCommand
{
    private const int ChangeSeconds = 15, ReplaceSeconds = 600;

    /// <summary>The notice for a server line without a client port, in a cluster whose lines all had one.</summary>
    private const string AddressesHidden = "That line has no client port, so /zookeeper/config no longer lists any client addresses.";

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(200), QuietFor = TimeSpan.FromSeconds(2);

    public static Command Command() => new(
        "members", "Lists or changes cluster members. Run it on any member's host; reconfigEnabled is not required.")
    {
        List(), Add(), Remove(), Replace(),
    };

    private static Command List() => OperatorCommand.Create(
        "list", "Lists the members.", [],
        static async (member, _, output, cancel) =>
        {
            var status = await member.Status(cancel);
            if (!output.IsJson)
                Status.PrintMembers(output, status);
            else
                foreach (var listed in status.Members)
                    output.Json(json =>
                    {
                        json.WriteNumber("id", listed.Id);
                        json.WriteString("address", listed.PeerAddress);
                        json.WriteString("clientAddress", ClientAddressOf(listed));
                        json.WriteBoolean("isObserver", listed.IsObserver);
                        json.WriteBoolean("isConnected", listed.IsConnected);
                    });
            return 0;
        });

    /// <summary>Returns the client address in the member's server line, or else the one it reports; empty if neither is known.</summary>
    private static string ClientAddressOf(MemberStatus member) =>
        member.ClientAddress is "" ? Status.AsAddress(member.Host?.Clients ?? member.Host?.SecureClients ?? "") : member.ClientAddress;

    private static Command Add()
    {
        var lines = new Argument<string[]>("LINE")
        {
            Description = "The new member's server line as in zoo.cfg, in quotes, such as \"server.4=host4:2888:3888\"",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = RunningMember.Wait("How long to wait for the new server to respond and catch up.", ChangeSeconds);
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
        var code = await Repeat(AddAndVerify, seconds, output, cancel);
        if (code == 0 || before is null)
            return code;
        return await OperatorCommand.Refuse(await RestoreLines(member, before, joining, cancel));

        async Task<Attempt> AddAndVerify()
        {
            if (before is null)
            {
                var status = Changeable(await member.Status(cancel));
                if (joining.Any(server => ChangeRules.Find(status, server.Member)?.IsObserver != server.IsObserver))
                    RefuseIfFileDecides(status);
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

        var votersAfter = VotersBut(status, joining.Select(IdOf)) + voters.Length;
        var isAdded = await TryChange(member, new() { Joining = [.. joining.Select(LineOf)] }, votersAfter, cancel);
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
            return await TryChange(member, change, int.MaxValue, cancel);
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

        return Attempt.Done(joining.Select(server => DescribeAdded(server, before, status)).Concat(Differences(status)));
    }

    private static IEnumerable<string> Differences(ServerStatus status) => status.Problems
        .Where(static problem => problem.Is(ProblemKinds.SettingsDiffer) || problem.Is(ProblemKinds.ClientAddressDiffers))
        .Select(static problem => problem.Text);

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

    private static Command Remove()
    {
        var ids = new Argument<int[]>("ID") { Description = "The member IDs.", Arity = ArgumentArity.OneOrMore };
        var wait = RunningMember.Wait("How long to wait for enough of the remaining voters to be healthy.", ChangeSeconds);
        return OperatorCommand.Create(
            "remove", "Removes members. Stop their servers afterwards.", [ids, wait],
            (member, parsed, output, cancel) =>
                Repeat(() => TryRemove(member, parsed.GetValue(ids)!, cancel), parsed.GetValue(wait), output, cancel));
    }

    private static async Task<Attempt> TryRemove(RunningMember member, int[] leaving, CancellationToken cancel)
    {
        var status = Changeable(await member.Status(cancel));
        RefuseIfFileDecides(status);
        foreach (var id in leaving)
            if (status.Members.All(listed => listed.Id != id))
                throw new ArgumentException($"Server {id} is not a member.");
        if (ChangeRules.WouldLoseMajority(status, leaving, joining: []))
            return Attempt.Blocked(ChangeRules.TooFewVoters);
        if (!await TryChange(member, new() { Leaving = leaving }, VotersBut(status, leaving), cancel))
            return Attempt.Blocked(ChangeRules.TooFewVoters);
        return Attempt.Done(leaving.Select(static id =>
            $"Server {id} is no longer a member. Stop it, and remove its line from every member's configuration."));
    }

    private static int VotersBut(ServerStatus status, IEnumerable<int> ids) =>
        status.Members.Count(it => !it.IsObserver && !ids.Contains(it.Id));

    private static Command Replace()
    {
        var id = new Argument<int>("ID") { Description = "The member ID." };
        var wait = RunningMember.Wait("How long to wait for the new server to connect and catch up.", ReplaceSeconds);
        return OperatorCommand.Create(
            "replace", """
            Replaces a member that lost its disk. Clients can keep writing throughout.

            Start the new server with the member's configuration and myid, and an empty data directory. Then run this command on
            another member's host.
            """, [id, wait],
            (member, parsed, output, cancel) =>
                Repeat(Replacement(member, parsed.GetValue(id), cancel), parsed.GetValue(wait), output, cancel));
    }

    private static Func<Task<Attempt>> Replacement(RunningMember member, int id, CancellationToken cancel)
    {
        var isAccepted = false;
        return async () =>
        {
            var status = Changeable(await member.Status(cancel), id);
            var replaced = Replaceable(status, id, isAccepted);
            if (replaced.Obstacle is { } obstacle)
                return Attempt.Blocked(ChangeObstacle.Of(obstacle));
            if (!isAccepted && replaced is { IsConnected: true, HasOtherDisk: false })
                return Attempt.Waiting(
                    $"Waiting for a server with a new disk to connect. {MemberRules.Explain(replaced, status)}");
            if (replaced.HasOtherDisk)
            {
                // A reconfig entry without addresses tells the leader to accept the new disk of the server with this id.
                if (!await TryChange(member, new() { Joining = [new(id, "")] }, VotersBut(status, []), cancel))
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
        if (replaced is not { Mode.Length: > 0, HasOtherDisk: false, IsBehind: false })
            return Attempt.Waiting($"Waiting for server {id} to copy the data. It must have started with an empty data directory, not a "
                + "restored one. If this persists, run quorate status on its host.");
        if (MemberRules.Explain(replaced, status) is { } problem)
            return Attempt.Blocked(new("The new server was accepted.", problem));
        return Attempt.Done([$"Member {id} has rejoined the cluster.", .. Differences(status)]);
    }

    /// <summary>
    /// Retries <paramref name="attempt"/> until it succeeds or the timeout expires, and prints its progress whenever that changes. Returns
    /// the exit code.
    /// </summary>
    private static async Task<int> Repeat(Func<Task<Attempt>> attempt, int seconds, DataOutput output, CancellationToken cancel)
    {
        var waited = Stopwatch.StartNew();
        var printed = "";
        while (true)
        {
            var result = await attempt();
            if (result.IsDone)
            {
                Array.ForEach(result.Text.Split('\n'), output.Line);
                return 0;
            }
            if (waited.Elapsed.TotalSeconds >= seconds)
                return await OperatorCommand.Refuse(
                    $"Timed out after {seconds} s (--wait). You can retry or correct the command. {result.Text}");

            var progress = DescribeProgress(result, waited.Elapsed);
            if (progress != printed && waited.Elapsed >= QuietFor)
            {
                output.Line(progress);
                printed = progress;
            }
            await Task.Delay(LookEvery, cancel);
        }
    }

    private static string DescribeProgress(Attempt attempt, TimeSpan waited)
    {
        if (attempt.Obstacle is not { } obstacle)
            return attempt.Text;
        // At first, print the obstacle without the advice on how to fix it. Most changes complete within seconds, so the advice would alarm
        // the operator needlessly.
        return waited.TotalSeconds < ChangeSeconds ? $"Waiting: {obstacle.Detail}" : $"Waiting: {obstacle}";
    }

    /// <summary>Returns the status unchanged, or throws if the membership cannot be changed through this server.</summary>
    private static ServerStatus Changeable(ServerStatus status, int? replaced = null)
    {
        if (ChangeRules.FindRefusal(status, replaced) is { } refusal)
            throw new ArgumentException(refusal);
        return status;
    }

    private static void RefuseIfFileDecides(ServerStatus status)
    {
        if (status.MembersFile is { } file)
            throw new ArgumentException($"Autopilot reads the member list from {file}. Edit that file on all members.");
    }

    /// <summary>
    /// Sends a reconfig. Returns false if the new configuration lacks a healthy quorum, or another change is in progress.
    /// </summary>
    private static async Task<bool> TryChange(RunningMember member, EnsembleChange change, int voters, CancellationToken cancel)
    {
        try
        {
            await using var client = await member.OpenSession(cancel);
            await client.ReconfigAsync(change, cancel);
            return true;
        }
        catch (QuorateException e) when (e.Code is ErrorCode.NewConfigNoQuorum or ErrorCode.ReconfigInProgress)
        {
            return false;
        }
        catch (QuorateException e) when (e.Code == ErrorCode.BadArguments)
        {
            throw new ArgumentException($"The membership was not changed because {ExplainBadChange(change, voters)}", e);
        }
        catch (ConnectionLossException)
        {
            throw new StartRefusedException(
                "The cluster is not responding to writes, so its membership cannot be changed. See: quorate status");
        }
    }

    /// <summary>Returns the likely reason why the leader rejected a change, given how many voters it would leave.</summary>
    private static string ExplainBadChange(EnsembleChange change, int voters)
    {
        const string Ports = "each port on a host can be used only once: see quorate members list. "
            + "If a member's line there is wrong, first add that member again with the correct line. The leader's log may have details.";
        const string OneVoter = "the cluster would have only one voter. Add another voter first, or set standaloneEnabled=false on all "
            + "members and restart them one at a time.";
        return voters switch
        {
            0 => "no voter would remain. Add one first.",
            > 1 => Ports,
            _ when change.Joining is { Count: > 0 } => $"{OneVoter} If that is already set, {Ports}",
            _ => OneVoter,
        };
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

    /// <summary>The result of one attempt at a membership change.</summary>
    /// <param name="Text">What was done, or what the command waits for.</param>
    /// <param name="IsDone">Whether the command has succeeded.</param>
    /// <param name="Obstacle">The problem that blocks the change; null if the change is complete or is progressing normally.</param>
    private sealed record Attempt(string Text, bool IsDone, ChangeObstacle? Obstacle)
    {
        public static Attempt Done(IEnumerable<string> lines) => new(string.Join('\n', lines), IsDone: true, Obstacle: null);

        public static Attempt Waiting(string text) => new(text, IsDone: false, Obstacle: null);

        public static Attempt Blocked(ChangeObstacle obstacle) => new(obstacle.ToString(), IsDone: false, obstacle);
    }
}
