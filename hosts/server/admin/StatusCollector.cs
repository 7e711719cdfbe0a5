namespace Quorate.Hosts.Embedded;

/// <summary>Gathers status facts from the kernel, the members and the machine, and runs the status rules on them.</summary>
internal sealed class StatusCollector(
    KernelQueries queries, Mailbox<QueuedInput> mailbox, DataFolder folder, HostReporter host, ServerOptions options,
    ServerListeners listeners, PeerLinks? links, FileReloader files)
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2), LookupTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(500), LookInterval = TimeSpan.FromMilliseconds(5);

    private readonly Lock _gate = new(), _examining = new(), _rereading = new();
    private Task<ServerStatus>? _status;

    /// <summary>Returns the state of the server and of its ensemble.</summary>
    /// <remarks>Concurrent callers share one inquiry, because a second one would discard the answers to the first.</remarks>
    public Task<ServerStatus> Status()
    {
        lock (_gate)
        {
            if (_status is null || _status.IsCompleted)
                _status = Task.Run(Inquire);
            return _status;
        }
    }

    /// <summary>Returns why no server with an id can be reached at a peer address; null if one can.</summary>
    public async Task<ProbeFailure?> Probe(ServerId id, string address)
    {
        if (links is null)
            return new(Wording.RunsAlone) { RunsAlone = true };
        if (!PeerAddress.TryParse(address, out var parsed))
            return new("that is not a valid peer address");
        var probe = links.Probe(id, parsed);
        if (!await EndsIn(LookupTimeout, probe))
            return new("it or its name server is not responding");
        return await probe is { } failure ? new(failure.Why, failure.Remedy, failure.Fault) : null;
    }

    /// <summary>Asks a connected server for its disks and settings. It need not be a member.</summary>
    public async Task<NewcomerStatus> Examine(ServerId id)
    {
        await Ask(id, server => links?.IsLinked(id) != true || server.HostReportOf(id) is not null);
        var report = HostReporter.Parse(await queries.Ask(server => server.HostReportOf(id)));
        var isStuck = report?.IsStuck() == true || report?.FreeBytes < DiskRules.FreeBytesMin;
        return new(isStuck, SettingRules.FindOtherAccess(SharedSettings.Of(options, [], []), report?.Settings));
    }

    /// <summary>Waits with a timeout for work that may hang, so that a command does not conclude that this server is frozen.</summary>
    private static async Task<bool> EndsIn(TimeSpan timeout, Task work) => await Task.WhenAny(work, Task.Delay(timeout)) == work;

    /// <summary>Runs work that can hang. While it hangs, later calls return immediately, so that they need no more threads.</summary>
    private static async Task<T> InTime<T>(Lock running, TimeSpan timeout, T ifLate, Func<T> work)
    {
        var result = HostConnector.OnOwnThread(() =>
        {
            if (!running.TryEnter())
                return ifLate;
            try
            {
                return work();
            }
            finally
            {
                running.Exit();
            }
        });
        return await EndsIn(timeout, result) ? await result : ifLate;
    }

    private Task AskMembers() => Ask(default, static server => server.ReportEnsemble().IsComplete);

    /// <summary>Asks a server for its state, or all members for 0. Waits for the answers, up to a timeout.</summary>
    private async Task Ask(ServerId id, Func<Server, bool> hasAnswers)
    {
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.AskMembers, [id.Value]));
        // The first query may run at the end of a batch that began before the request, and would see the former answers.
        await queries.Ask(static _ => true);
        var begun = SystemClock.Instant();
        while (!await queries.Ask(hasAnswers) && SystemClock.Instant() - begun < AnswerTimeout)
            await Task.Delay(LookInterval);
    }

    /// <summary>Asks all members, and again if their first answers were premature.</summary>
    private async Task CollectAnswers()
    {
        await AskMembers();
        var first = await queries.Ask(static server => server.ReportEnsemble());
        var isEarly = first.IsComplete && first.Members.Any(it => NotReaching(it.Member, first) is [_, ..]);
        // The other members reach a member only a moment after it has connected.
        if (isEarly)
            await Task.Delay(ProbeTimeout);

        // An election can finish while we wait for a frozen leader. The new leader's answer then dates from before it was elected.
        var leaderAnsweredAsFollower = first.Members.Any(member => member.Member.Id == first.Leader && member.State?.Mode is "follower");
        if (isEarly || leaderAnsweredAsFollower)
            await AskMembers();
    }

    private async Task<ServerStatus> Inquire()
    {
        await CollectAnswers();
        var (report, list, sessions, guessable, znodes, isStopped) = await queries.Ask(static server => (server.ReportEnsemble(),
            server.MemberList, server.SessionCount, server.GuessableSessionCount, server.ZnodeCount, server.WritesAreStopped));
        await Refresh(report);
        var (own, used) = await ExamineMachine();
        own = own with { ClientLoad = await queries.Ask(HostReporter.ClientLoadOf) };
        own = own with { DegradedLinks = await queries.Ask(static server => server.DegradedLinks) };
        var status = Read(report, own) with { Sessions = sessions, GuessableSessions = guessable, Znodes = znodes, UsedBytes = used };
        var explained = status.Members.Select(member => member with { LastAttempt = MemberRules.LastAttempt(member, status) });
        status = status with { Members = await Task.WhenAll(explained.Select(member => WithLink(member, list))) };
        var awaited = await FindAwaited(report);

        // Skip the peer checks on a disconnected member: its configuration change may be the fix.
        var others = status.Members.Where(member => member.Id != status.Id).ToList();
        var linked = others.Exists(static member => member.IsConnected) ? links : null;
        var (next, ofMachine) = await CheckRestart(own.Problems!, list, linked, others);
        var nextLimits = HostReporter.LimitsOf(next);
        if (nextLimits == own.Limits)
            nextLimits = default;

        var hasOnlyLocalPeers = linked is { HasRemote: false };
        var listening = hasOnlyLocalPeers ? null : listeners.Peers;
        UnlistedCall[] calls = [.. links?.UnlistedCalls() ?? []];
        Problem?[] problems =
        [
            .. EnsembleRules.CheckSetup(status, options, list, listening, report.OfOtherEnsemble),
            .. EnsembleRules.Check(status, report.JoinObstacle, awaited),
            status.Self is null && own.CannotWrite ? DiskRules.CannotWrite(status.Id, "This server") : null,
            .. EnsembleRules.CheckUnlisted(calls, list, hasMajority: report.Missing is null),
            .. EnsembleRules.CheckStrangers(status, list, [.. report.OfOtherEnsemble, .. calls.Select(static call => call.Id)]),
            .. ofMachine.Select(AtThisServer),
            SettingRules.RefusedSecret(status.Members),
            .. SettingRules.Differences(status.Members),
            .. EnsembleRules.CheckLimits(report.Used, report.Limits, status.Members, nextLimits),
            .. CapacityRules.CheckState(report.Used, report.Limits),
            .. CapacityRules.CheckClients(status.Members),
            CapacityRules.CheckLossOfMember(status.Members),
            isStopped ? EnsembleRules.WritesStopped() : null,
            // With a problem on this machine, the configuration may not have been read again.
            ofMachine.Count == 0 ? AtThisServer(FindOutdatedLines(next, list)) : null,
            AtThisServer(EnsembleRules.CheckWantedMembers(status, host.Autopilot?.LastRead)),
            AtThisServer(host.DroppedAuditLines),
        ];
        var found = problems.OfType<Problem>().DistinctBy(static problem => (problem.Code, problem.Member, problem.Text)).ToList();
        return status with
        {
            Members = [.. status.Members.Select(WithoutInternals)],
            Problems = found.FindAll(static problem => problem.Severity is not Severity.Note),
            Notes = found.FindAll(static problem => problem.Severity is Severity.Note),
        };
    }

    private static Problem? FindOutdatedLines(ServerOptions next, MemberList? list)
    {
        if (next.Peers is null || list is null)
            return null;
        var disagreement = MemberListPorts.Disagreement(next, list) ?? MemberListPorts.UnwantedClientAddresses(next, list);
        return disagreement is null ? null : SettingRules.LinesDiffer(disagreement);
    }

    /// <summary>Removes what only members may know of each other, such as the hashes of secrets.</summary>
    private static MemberStatus WithoutInternals(MemberStatus member) =>
        member.Host is null ? member : member with { Host = member.Host with { Settings = null, Contacts = null, Attempts = null } };

    private Problem? AtThisServer(Problem? problem) => problem is null ? null : problem with { Member = options.Settings.Id.Value };

    /// <summary>Reads the files, looks up the names and tries the links again.</summary>
    private async Task Refresh(EnsembleReport report)
    {
        // A restart may follow immediately, and would use the files as they are now.
        await Task.Factory.StartNew(
            () => files.ReadChanged(isRequested: false), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await EndsIn(ProbeTimeout, host.CheckNames());
        if (links is null)
            return;

        // A link outlives a change of the firewall or of a certificate, and either side may have opened it.
        var confirmations = report.Members.Where(static it => it.State is not null).Select(it => links.Confirm(it.Member.Id));
        await EndsIn(ProbeTimeout + PeerOptions.HandshakeTimeout, Task.WhenAll(confirmations));
    }

    private Task<(HostStatus Own, long UsedBytes)> ExamineMachine()
    {
        Problem[] ifHanging = [DiskRules.FolderHangs(), .. files.Warnings().Select(HostRules.Describe)];
        var hanging = new HostStatus(null, files.FirstExpiry, ifHanging, CannotWrite: true);
        return InTime(
            _examining, HostReporter.DiskTimeout, (hanging, 0L), () => (host.Examine(), DiskSpace.OfFolders(folder.Path, folder.LogPath)));
    }

    /// <summary>For a server that has not joined a cluster, returns the configured servers that it is not connected to.</summary>
    private Task<MemberStatus[]> FindAwaited(EnsembleReport report) => Task.WhenAll(
        from line in options.Settings.Ensemble
        where report.Members.Count == 0 && line.Id != report.Id && links?.IsLinked(line.Id) == false
        select WithLink(new() { Id = line.Id.Value, PeerAddress = line.PeerAddress, ClientAddress = line.ClientAddress }, list: null));

    /// <summary>
    /// Rereads the configuration. Returns it along with this machine's problems, including any that a restart would cause.
    /// </summary>
    private async Task<(ServerOptions Next, List<Problem> Problems)> CheckRestart(
        IReadOnlyList<Problem> present, MemberList? list, PeerLinks? linked, IEnumerable<MemberStatus> others)
    {
        var next = options;
        Problem? forPeers = null, forClients = null;

        // Skip the check if a file was already rejected: it would report the same file with less useful advice.
        var hasRefusedFile = files.Values.Any(static value => value is { Refusal.MayBePlanned: false, IsSuperseded: false });
        if (!hasRefusedFile && !present.Any(RestartRules.PreventsCheck))
        {
            var refusal = await InTime<Problem?>(
                _rereading, LookupTimeout, RestartRules.CheckTimedOut(), () => RestartCheck.FindRefusal(options, Verify));
            if (refusal is not null)
                return (next, [refusal, .. present]);
        }

        List<Problem?> problems = [.. present];
        if (links is null)
            problems.Add(forClients);
        else
        {
            var check = new RestartCheck(options, next, list);
            var wrongLines = await Task.WhenAll(check.LinesToProbe(links.IsLinked).Select(ProbeLine));
            problems.AddRange([.. wrongLines, forPeers, forClients, .. check.LostClientPorts(links.HasRemote)]);
        }
        return (next, [.. problems.OfType<Problem>()]);

        void Verify(ServerOptions read)
        {
            next = read;
            forPeers = new RestartCheck(options, read, list).Verify(linked, others);
            forClients = FindChangedCertificate(read);
        }
    }

    private async Task<Problem?> ProbeLine(EnsembleMember line)
    {
        var failure = await Probe(line.Id, line.PeerAddress);
        return failure is null ? null : RestartRules.WrongLine(line, failure.Why, isOwn: line.Id == options.Settings.Id);
    }

    /// <summary>Compares the certificate for clients that a restart would read with the one in use.</summary>
    private Problem? FindChangedCertificate(ServerOptions next)
    {
        var inUse = files.Values.OfType<Reloadable<TlsCertificates>>()
            .FirstOrDefault(static value => value.Current.TrustKey != PeerOptions.TrustStoreKey);
        var isReported = inUse is { Refusal: not null, IsSuperseded: false };
        if (next.Tls is null || inUse is null || isReported)
            return null;
        var refusal = inUse.FaultOf(TlsCertificates.Read(next.Tls, "ssl.").Current);
        return refusal is null ? null : RestartRules.ChangesCertificate(refusal);
    }

    /// <summary>Adds connection diagnostics for a member that is not participating or is unreachable.</summary>
    private async Task<MemberStatus> WithLink(MemberStatus member, MemberList? list)
    {
        var id = new ServerId((byte)member.Id);
        var takesPart = member is { IsConnected: true, HasOtherDisk: false, HasOtherEnsemble: false };
        var isNotReachedFromHere = member.NotReachedBy?.Contains(options.Settings.Id.Value) == true;
        if (links is null || (takesPart && !isNotReachedFromHere))
            return member;
        if (member.IsConnected && !takesPart)
            return await links.FindMisplaced(id) is { } from ? member with { Obstacle = MemberRules.Misplaced(member, from) } : member;
        var contact = list is { IsForeign: true }
            ? options.Settings.Ensemble.FirstOrDefault(line => line.Id == id)?.PeerAddress
            : member.PeerAddress;
        if (!PeerAddress.TryParse(contact ?? "", out var address))
            return member;

        // Probe again, because that server may have started or stopped since the last connection attempt. Fall back to the link's failure,
        // because probes do not check the secret.
        var probe = links.Probe(id, address);
        var isProbed = await EndsIn(ProbeTimeout, probe);
        var found = isProbed ? await probe : null;
        var failure = found ?? links.FailureOf(id);
        if (failure is { Remedy: not null })
            return member with { Obstacle = MemberRules.HandshakeFailed(member, failure) };
        if (takesPart)
            return member;

        // A refused connection fails fast, so it cannot explain a pending probe. An unresponsive machine or DNS server can.
        var explainsSilence = !isProbed && failure is { Error: not SocketError.ConnectionRefused };
        var isFailureCurrent = found is not null || explainsSilence;
        if (failure is not null && isFailureCurrent)
            return MemberRules.Unreached(member, failure);
        return member with { Obstacle = MemberRules.Connecting(member, runs: isProbed) };
    }

    private ServerStatus Read(EnsembleReport report, HostStatus own)
    {
        var hosts = report.Members.ToDictionary(
            static it => it.Member.Id, it => it.Member.Id == report.Id ? host.WithContacts(own) : HostReporter.Parse(it.HostReport.Span));
        // The kernel still counts a voter that no client can reach, or whose disk has hung without a write revealing it yet.
        var unusable = report.Members.Count(it => IsServingVoter(it) && IsUnusable(hosts[it.Member.Id]));
        var newest = report.Members.FirstOrDefault(member => member.Member.Id == report.Leader)?.State?.Applied.Value;
        var twin = report.Members.LastOrDefault(static it => it.SharesDiskIdWith is not null);
        var rollbackWindowEnd = DateTimeOffset.FromUnixTimeMilliseconds(options.Settings.RollbackWindowEnd.Milliseconds);
        return new()
        {
            Id = report.Id.Value,
            Leader = report.Leader == default ? null : report.Leader.Value,
            Term = report.Term.Value,
            RollbackWindowEnd = rollbackWindowEnd > DateTimeOffset.UtcNow ? rollbackWindowEnd : null,
            Missing = report.Missing,
            IsConfiguredAsObserver = options.Settings.Ensemble.Any(line => line.Id == report.Id && line.IsObserver),
            FailuresSurvived = report.FailuresSurvived is { } survived ? Math.Max(0, survived - unusable) : null,
            MembersFile = options.Settings.MembersFile,
            DataDir = folder.Path,
            DataLogDir = folder.LogPath == folder.Path ? null : folder.LogPath,
            FreeBytes = own.FreeBytes,
            Upgrade = report.Members.Count == 0 ? null : UpgradeOf(report),
            Members = [.. report.Members.Select(member => new MemberStatus
            {
                Id = member.Member.Id.Value,
                PeerAddress = member.Member.PeerAddress,
                ClientAddress = member.Member.ClientAddress,
                IsObserver = member.Member.IsObserver,
                IsConnected = member.IsConnected,
                HasOtherDisk = member.HasOtherDisk,
                SharesDiskIdWith = member.Member.Id == twin?.Member.Id ? member.SharesDiskIdWith?.Value : null,
                HasOtherEnsemble = member.HasOtherEnsemble,
                IsBehind = member.IsBehind,
                NotConnectedTo = member.State is null ? null : [.. member.NotConnectedTo.Select(static id => (int)id.Value)],
                NotReachedBy = NotReaching(member.Member, report),
                Host = hosts[member.Member.Id],
                SendsOlderFormat = member.SendsOlderFormat,
                Mode = member.State?.Mode,
                // The answers are not from the same moment, so a member can seem to be ahead of the leader.
                Lag = member.State is { } state && newest is { } last ? Math.Max(0, (long)(last - state.Applied.Value)) : null,
                Connections = member.State?.Connections,
                DiskBytes = member.State?.DiskBytes,
            })],
        };
    }

    private static bool IsServingVoter(MemberReport member) =>
        member is { Member.IsObserver: false, IsBehind: false, State.Mode.Length: > 0 };

    private static bool IsUnusable(HostStatus? machine)
    {
        if (machine is null)
            return false;
        var lacksClientPort = machine.Clients is "" || machine.SecureClients is "";
        return machine.IsStuck() || lacksClientPort;
    }

    /// <summary>Returns the ids of the other members that have not reached a member; null if its contact address is unknown.</summary>
    private int[]? NotReaching(EnsembleMember member, EnsembleReport report)
    {
        if (links?.ContactOf(member) is not { } contact)
            return null;
        var ids = new List<int>();
        foreach (var other in report.Members)
        {
            var contacts = other.Member.Id == report.Id ? links.Contacts() : HostReporter.Parse(other.HostReport.Span)?.Contacts;
            if (other.Member.Id == member.Id || contacts is null)
                continue;
            if (!contacts.Contains(contact))
                ids.Add(other.Member.Id.Value);
        }
        return [.. ids];
    }

    private static UpgradeStatus UpgradeOf(EnsembleReport report) => new(
        report.Format, report.NewestFormat, report.Format < report.NewestFormat ? report.UpgradeObstacles : [],
        [.. report.Members.Select(static it => new MemberFormats(it.Member.Id.Value, it.State?.Format, it.State?.NewestFormat))]);
}
