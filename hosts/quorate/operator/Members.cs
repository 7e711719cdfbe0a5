using Quorate.Kernel.Consensus;

namespace Quorate.Cli.Operator;

/// <summary>quorate members: lists, adds, removes and replaces the members of an ensemble.</summary>
internal static class Members
{
    private const int ChangeSeconds = 15, ReplaceSeconds = 600;
    private const string IfAlone = "If that shows a single server whose data are not needed, start it with an empty data folder and the "
        + "server lines of all members.";
    private const string TooFewVoters =
        "Nothing was changed: too few of the remaining voters work. First correct what quorate status reports.";

    private static readonly TimeSpan LookEvery = TimeSpan.FromMilliseconds(200), QuietFor = TimeSpan.FromSeconds(2);

    public static Command Command() => new(
        "members", "Lists or changes the members of an ensemble. Run it on the machine of any member; reconfigEnabled need not be set.")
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
                        json.WriteString("clientAddress", listed.ClientAddress);
                        json.WriteBoolean("isObserver", listed.IsObserver);
                        json.WriteBoolean("isConnected", listed.IsConnected);
                    });
            return 0;
        });

    private static Command Add()
    {
        var lines = new Argument<string[]>("LINE")
        {
            Description = "The server line of the new member, in quotes, as in \"server.4=host4:2888:3888;2181\"",
            Arity = ArgumentArity.OneOrMore,
        };
        var wait = RunningMember.Wait("How long to wait until the new server answers and has the data.", ChangeSeconds);
        return OperatorCommand.Create(
            "add", """
            Adds members, or changes the address or the role of a member.

            First start the new server, with an empty data folder, its myid, and the server lines of all members and its own. It copies the
            data, and serves clients when it has been added. A server that cannot be reached is not added.
            """, [lines, wait],
            (member, parsed, output, cancel) =>
            {
                ServerSpec[] joining = [.. parsed.GetValue(lines)!.Select(Parse)];
                if (joining.CountBy(static it => it.Member.Id.Value).FirstOrDefault(static it => it.Value > 1) is { Value: > 1 } repeated)
                    throw new ArgumentException($"Several lines are for server {repeated.Key}. Give each server one line, with its id.");
                return Add(member, joining, parsed.GetValue(wait), output, cancel);
            });
    }

    private static async Task<int> Add(RunningMember member, ServerSpec[] joining, int seconds, DataOutput output, CancellationToken cancel)
    {
        var (before, change) = (default(ServerStatus)!, default(Attempt));
        var code = await Repeat(
            async () =>
            {
                if (!change.IsDone)
                    change = await TryAdd(member, before = Changeable(await member.Status(cancel)), joining, cancel);
                return change.IsDone ? await Verify(member, before, joining, cancel) : change;
            },
            seconds, output, cancel);
        if (code == 0 || !change.IsDone)
            return code;
        // Only the change shows whether an address works. A wrong one that stayed would cut the member off at its next restart.
        var former = Diagnosis.LinesToRestore(before, joining);
        var restored = former is [_, ..] && await TryUndo(member, new() { Joining = [.. former.Select(LineOf)] }, cancel) ? former : [];
        return await OperatorCommand.Refuse(string.Join(' ', restored
            .Select(static it => $"The member list has {LineOf(it)} again. To move that member to another machine, first stop it, and "
                + "start it there with its data folder and its new line.")
            .Concat(joining.ExceptBy(restored.Select(static it => it.Member.Id), static it => it.Member.Id)
                .Select(it => $"The member list has {LineOf(it)} now. Check that line before you restart a member."
                    + (before.Members.Any(old => old.Id == it.Member.Id.Value) ? ""
                        : $" The command quorate members remove {it.Member.Id} undoes that.")))));
    }

    private static EnsembleServer LineOf(ServerSpec it) =>
        new(it.Member.Id.Value, $"{it.Member.PeerAddress}{(it.IsObserver ? ":observer" : "")};{it.Member.ClientAddress}");

    private static async Task<Attempt> TryAdd(RunningMember member, ServerStatus status, ServerSpec[] joining, CancellationToken cancel)
    {
        var roles = joining.ToLookup(static it => it.IsObserver, static it => (int)it.Member.Id.Value);
        if (Diagnosis.WouldStop(status, leaving: [.. roles[true]], joining: [.. roles[false]]))
            return new(TooFewVoters);
        foreach (var (server, isObserver) in joining)
        {
            var listed = status.Members.FirstOrDefault(it => it.Id == server.Id.Value);
            if (HostName.IsLoopback(HostName.Of(server.PeerAddress)) && status.Members.Count > 1
                && status.Members.All(static it => it.NotReachedBy is null or [] && !HostName.IsLoopback(HostName.Of(it.PeerAddress))))
                throw new ArgumentException($"Members on other machines cannot use {server.PeerAddress}. Name the host at which they "
                    + $"reach the server: {Diagnosis.CommandToAdd(server.Id.Value, isObserver)}");
            var found = await member.Probe(server.Id.Value, server.PeerAddress, cancel);
            if (listed is null && found is var (why, remedy, _))
                return new($"Server {server.Id} cannot be reached at {server.PeerAddress}: {why}. " + (remedy ?? "Check its line, and "
                    + "start it first. It needs the server lines of all members from its first start on. If it runs, run quorate status "
                    + $"on its machine. {IfAlone}"));
            if (await FindUnfitness(member, new(server, isObserver), listed, cancel) is { } unfitness)
                return new(unfitness);
            if (found?.Fault == PeerFault.WrongMember && status.Members.All(it => it.PeerAddress != server.PeerAddress))
                return new($"Server {server.Id} is a member, and a server with another id answers at {server.PeerAddress}. "
                    + "To add that one, use the id in its myid. To move the member there, stop that one first.");
            // The links prefer the process at the address of a member, so that server would lock the working member out.
            if (listed is { IsConnected: true, HasOtherDisk: false, HasOtherEnsemble: false } && found?.Fault == PeerFault.DuplicateId)
                return new($"Member {server.Id} runs, and another server with its id answers at {server.PeerAddress}. For a new member, "
                    + "write an unused id into its myid and its server line, and restart it. To replace the member, stop that first.");
        }
        var voters = VotersBut(status, joining.Select(static it => (int)it.Member.Id.Value)) + joining.Count(static it => !it.IsObserver);
        return await TryChange(member, new() { Joining = [.. joining.Select(LineOf)] }, voters, cancel)
            ? new("", IsDone: true)
            : status.Members.FirstOrDefault(it => it is { IsObserver: true, Mode: null }
                && joining.Any(server => !server.IsObserver && server.Member.Id.Value == it.Id)) is { } absent
            ? new($"Only an observer that runs can become a voter. {Diagnosis.ProblemOf(absent, status)}")
            : joining.Any(server => !server.IsObserver && !status.Members.Any(it => it.Id == server.Member.Id.Value && !it.IsObserver))
            ? new("A new voter is not connected or still copies the data, or too few voters work. It may have another secret, data "
                + $"of its own, or a firewall between it and the leader. Run quorate status on its machine. {IfAlone}")
            : new(TooFewVoters);
    }

    /// <summary>Says why a server must not become a member or a voter; null if it has reported no reason.</summary>
    private static async Task<string?> FindUnfitness(RunningMember member, ServerSpec next, MemberStatus? listed, CancellationToken cancel)
    {
        var id = next.Member.Id.Value;
        return listed is { IsObserver: false } ? null : await member.Examine(id, cancel) switch
        {
            { IsStuck: true } when !next.IsObserver =>
                $"Server {id} cannot become a voter: its disk is full or fails. Run quorate status on its machine.",
            { OtherAccess: { } key } when listed is null =>
                $"Server {id} differs from this member in {key}, so it would admit other clients. Give it the same setting, and "
                + "restart it.",
            _ => null,
        };
    }

    /// <summary>Removes new members that are unfit: with TLS, a server can report only once it is added. Null if there is none.</summary>
    /// <exception cref="ArgumentException">They are removed, and the command has failed.</exception>
    private static async Task<Attempt?> RemoveUnfit(RunningMember member, ServerStatus before, ServerSpec[] added, CancellationToken cancel)
    {
        Dictionary<int, string> unfit = [];
        foreach (var server in added.ExceptBy(before.Members.Select(static it => it.Id), static it => it.Member.Id.Value))
            if (await FindUnfitness(member, server, listed: null, cancel) is { } why)
                unfit[server.Member.Id.Value] = why;
        var reasons = string.Join(' ', unfit.Values);
        return unfit.Count == 0 ? null : !await TryUndo(member, new() { Leaving = [.. unfit.Keys] }, cancel) ? new(reasons)
            : throw new ArgumentException($"{reasons} That showed only after the change, so server {string.Join(", ", unfit.Keys)} was "
                + $"removed again.{(unfit.Count < added.Length ? " The other lines stay." : "")} Repeat the command after the correction.");
    }

    private static async Task<bool> TryUndo(RunningMember member, EnsembleChange change, CancellationToken cancel)
    {
        try
        {
            return await TryChange(member, change, int.MaxValue, cancel);
        }
        catch (ArgumentException)
        {
            return false;   // as for a way back to a single voter
        }
    }

    /// <summary>Checks the members after the change, because only then does a running member open a new address.</summary>
    private static async Task<Attempt> Verify(RunningMember member, ServerStatus before, ServerSpec[] joining, CancellationToken cancel)
    {
        var status = await member.Status(cancel);
        if (await RemoveUnfit(member, before, joining, cancel) is { } unfit)
            return unfit;
        foreach (var server in joining.Select(static it => it.Member))
            if (await member.Probe(server.Id.Value, server.PeerAddress, cancel) is var (why, remedy, _))
                return new($"Member {server.Id} cannot be reached at {server.PeerAddress}: {why}."
                    + (HostOf(server) is { } host ? ReportOf(host) : $" {remedy ?? "If it is down, start it."}"));
        foreach (var listed in status.Members.Where(it => Array.Exists(joining, server => server.Member.Id.Value == it.Id)))
            if (listed is { IsConnected: false } or { HasOtherDisk: true } or { HasOtherEnsemble: true } or { NotConnectedTo: [_, ..] }
                or { NotReachedBy: [_, ..] } or { SharesBirthWith: not null })
                return new(Diagnosis.ProblemOf(listed, status) ?? $"Member {listed.Id} is not connected to all others.");
            else if (listed.Host?.IsStuck() == true)
                return new($"Server {listed.Id} is a member now, but its disk is full or fails. See: quorate status");
        // The member itself tells where it listens: a firewall may close its client port to this machine.
        foreach (var server in joining.Select(static it => it.Member))
            if (HostOf(server) is var host && host is null && status.Upgrade is { IsMixed: false })
                return new($"Member {server.Id} has not reported on its disks and ports. Run quorate status on its machine.");
            else if (host?.ListensAt(server.ClientAddress) == false)
                return new($"Member {server.Id} does not listen for clients at {server.ClientAddress}.{ReportOf(host)}");
            else if (host is { Clients: null, SecureClients: { } secure } && secure.Split(':')[^1] != server.ClientAddress.Split(':')[^1])
                return new($"Member {server.Id} listens for clients only at {secure}, with TLS. Name that port.{ReportOf(host)}");
        // Where keys set the ports for clients, one in a server line contradicts them, or opens a port without TLS.
        var hasPortKeys = before.Self is { ClientAddress: "" } or { Host.Clients: null };
        return new(string.Join('\n', joining.Select(it => Added(it, hasPortKeys, isOnlySecure: HostOf(it.Member) is { Clients: null }))
            .Concat(status.Problems.Where(SharedSettings.IsDifference))), IsDone: true);

        HostStatus? HostOf(Member server) => status.Members.FirstOrDefault(it => it.Id == server.Id.Value)?.Host;

        static string ReportOf(HostStatus host) => host.Problems is [_, ..] known ? $" It reports: {string.Join(' ', known)}" : "";
    }

    /// <summary>Says what is left to do for a new member.</summary>
    private static string Added(ServerSpec server, bool hasPortKeys, bool isOnlySecure)
    {
        var (line, clients) = ($"{LineOf(server)}", server.Member.ClientAddress);
        return $"Server {server.Member.Id} is a member. Put {(hasPortKeys || isOnlySecure ? line.Split(';')[0] : line)} into the "
            + "configuration of all members." + (isOnlySecure ? ""
                : hasPortKeys ? $" That server needs clientPort={clients.Split(':')[^1]}."
                : " If that server sets clientPort or clientPortAddress, make them match the line. Run quorate status there before you "
                    + "restart it.")
            + (HostName.IsLoopback(HostName.Of(clients)) && !HostName.IsLoopback(HostName.Of(server.Member.PeerAddress))
                ? $" Clients on other machines cannot use {clients}: for them, add it again with only the port." : "");
    }

    private static Command Remove()
    {
        var ids = new Argument<int[]>("ID") { Description = "The ids of the members.", Arity = ArgumentArity.OneOrMore };
        var wait = RunningMember.Wait("How long to wait until enough of the remaining voters work.", ChangeSeconds);
        return OperatorCommand.Create(
            "remove", "Removes members. Stop their servers afterwards.", [ids, wait],
            (member, parsed, output, cancel) =>
                Repeat(() => TryRemove(member, parsed.GetValue(ids)!, cancel), parsed.GetValue(wait), output, cancel));
    }

    private static async Task<Attempt> TryRemove(RunningMember member, int[] leaving, CancellationToken cancel)
    {
        var status = Changeable(await member.Status(cancel));
        if (Array.FindAll(leaving, id => status.Members.All(listed => listed.Id != id)) is [var unknown, ..])
            throw new ArgumentException($"Server {unknown} is not a member.");
        var done = leaving.Select(static id =>
            $"Server {id} is no longer a member. Stop it, and remove its line from the configuration of all members.");
        return !Diagnosis.WouldStop(status, leaving, joining: [])
            && await TryChange(member, new() { Leaving = leaving }, VotersBut(status, leaving), cancel)
            ? new(string.Join('\n', done), true) : new(TooFewVoters);
    }

    private static int VotersBut(ServerStatus status, IEnumerable<int> ids) =>
        status.Members.Count(it => !it.IsObserver && !ids.Contains(it.Id));

    private static Command Replace()
    {
        var id = new Argument<int>("ID") { Description = "The id of the member." };
        var wait = RunningMember.Wait("How long to wait for the new server, and until it has the data.", ReplaceSeconds);
        return OperatorCommand.Create(
            "replace", """
            Accepts a new server for a member whose disk is lost. Clients can write all the time.

            Start the new server with the configuration and the myid of the member, and an empty data folder. Then run this command on the
            machine of another member.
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
            var replaced = status.Members.FirstOrDefault(listed => listed.Id == id) ?? throw new ArgumentException(
                $"Server {id} is not a member. To add it as a voter: {Diagnosis.CommandToAdd(id, isObserver: false)}");
            if (replaced.HasOtherEnsemble || (!isAccepted && replaced is { Mode: not null, HasOtherDisk: false }))
                throw new ArgumentException(
                    $"Member {id} runs with {(replaced.HasOtherEnsemble ? "the data of another ensemble" : "its own, accepted data")}. "
                    + "To replace its disk, stop it, and start it with an empty data folder and the server lines of all members.");
            if (replaced.Obstacle is { } obstacle)
                return new(obstacle);
            if (!isAccepted && replaced is { IsConnected: true, HasOtherDisk: false })
                return new($"Waiting, because no server with a new disk has connected. {Diagnosis.ProblemOf(replaced, status)}");
            // A line without addresses accepts the server that runs with this id.
            if (replaced.HasOtherDisk && !await TryChange(member, new() { Joining = [new(id, "")] }, VotersBut(status, []), cancel))
                return new("Too few of the other voters work. See: quorate status");
            isAccepted |= replaced.HasOtherDisk;
            return !isAccepted || !replaced.IsConnected
                ? new($"Waiting for the new server {id}. If the disk of the member is lost, start it with an empty data folder, and with "
                    + $"the server lines of all members. If it runs, check that its myid is {id}, and read its log.")
                : replaced is { Mode.Length: > 0, HasOtherDisk: false, IsBehind: false }
                ? Diagnosis.ProblemOf(replaced, status) is { } rest ? new($"The new server is accepted. {rest}")
                    : new($"Member {id} takes part again.", true)
                : new($"Waiting for server {id} to copy the data. It must have begun with an empty data folder, not a restored one. "
                    + "If that lasts, run quorate status on its machine.");
        };
    }

    /// <summary>Makes attempts until one is done or the time is over, and prints each new result. Returns the exit code.</summary>
    private static async Task<int> Repeat(Func<Task<Attempt>> attempt, int seconds, DataOutput output, CancellationToken cancel)
    {
        var waited = Stopwatch.StartNew();
        for (var last = ""; ; await Task.Delay(LookEvery, cancel))
        {
            var (text, isDone) = await attempt();
            if (!isDone && waited.Elapsed.TotalSeconds >= seconds)
                return await OperatorCommand.Refuse($"Not done after {seconds} s (--wait). You can repeat or correct the command. {text}");
            // Most changes are done within seconds, and advice would only alarm.
            if (!isDone && !text.StartsWith("Waiting", StringComparison.Ordinal))
                text = "Waiting: " + (waited.Elapsed.TotalSeconds < ChangeSeconds ? $"{text.Split(". ")[0].TrimEnd('.')}." : text);
            if (text != last && (isDone || waited.Elapsed >= QuietFor))
                Array.ForEach((last = text).Split('\n'), output.Line);
            if (isDone)
                return 0;
        }
    }

    /// <summary>Returns the state of a server through which the members can be changed.</summary>
    private static ServerStatus Changeable(ServerStatus status, int? replaced = null) => status switch
    {
        { Self.PeerAddress: "" } => throw new ArgumentException(Diagnosis.RunsAlone),
        _ when status.Id == replaced => throw new ArgumentException(
            $"This is server {replaced} itself. Run the command on the machine of a member that has the data."),
        { Members: [] } => throw new ArgumentException(
            "This server belongs to no ensemble yet. If another server has data, use its machine, and run quorate status there. "
            + $"{Diagnosis.HowToBegin} If no server has data, you can begin without one: delete its line on all others, and restart them."),
        { Self: null or { HasOtherDisk: true } } => throw new ArgumentException(
            "This server is not a member of an ensemble. Run the command on the machine of another member."),
        { Missing: { } missing } => throw new ArgumentException(
            $"{missing} Only a majority can change the members. Bring enough members back with their data folders. "
            + $"If these are lost for good: {Diagnosis.LostMajority}."),
        _ => status,
    };

    /// <summary>Changes the members. Returns false if too few voters of the new ensemble work, or another change is under way.</summary>
    private static async Task<bool> TryChange(RunningMember member, EnsembleChange change, int voters, CancellationToken cancel)
    {
        try
        {
            await using var client = await member.OpenSession(cancel);
            await client.ReconfigAsync(change, cancel);
            return true;
        }
        catch (ZooException e) when (e.Code is ErrorCode.NewConfigNoQuorum or ErrorCode.ReconfigInProgress)
        {
            return false;
        }
        catch (ZooException e) when (e.Code == ErrorCode.BadArguments)
        {
            const string Ports = "a port of a host can have only one use: see quorate members list. If a member has a wrong line there, "
                + "first add it again with the right one. The leader's log may say more.";
            throw new ArgumentException("The members were not changed, because " + (voters == 0 ? "no voter would remain. Add one first."
                : voters > 1 ? Ports
                : "the ensemble would have one voter. Add another voter first, or set standaloneEnabled=false on all members and restart "
                    + "them one at a time." + (change.Joining is { Count: > 0 } ? $" If they have that setting, {Ports}" : "")), e);
        }
        catch (ConnectionLossException)
        {
            throw new StartRefusedException("The ensemble answers no writes, so its members cannot be changed. See: quorate status");
        }
    }

    private static ServerSpec Parse(string line)
    {
        if (ServerSpec.Parse(line, out var server) != ErrorCode.Ok)
            throw new ArgumentException(ServerSpec.Parse($"{line};1", out _) == ErrorCode.Ok
                ? $"{line} has no client port. If the server has only a secureClientPort, name that. "
                    + $"Add it, in quotes because of the semicolon: quorate members add \"{line};CLIENTPORT\""
                : $"{line} is not a server line. Expected: quorate members add \"server.ID=HOST:PEERPORT:ELECTIONPORT;CLIENTPORT\"");
        return !HostName.IsUnspecified(HostName.Of(server.Member.PeerAddress)) ? server : throw new ArgumentException(
            $"{line} has an address for listening. Name the host at which the others reach the server: "
            + Diagnosis.CommandToAdd(server.Member.Id.Value, server.IsObserver));
    }

    /// <summary>The result of an attempt to change the members.</summary>
    /// <param name="Text">What was done, or what the command waits for.</param>
    /// <param name="IsDone">Whether the command has succeeded.</param>
    private readonly record struct Attempt(string Text, bool IsDone = false);
}
