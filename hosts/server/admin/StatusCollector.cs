namespace Quorate.Hosts.Embedded;

/// <summary>
/// Builds the result of quorate status: collects the state of the kernel, the other members and this machine, and applies the health rules
/// to find problems.
/// </summary>
internal sealed class StatusCollector(
    KernelQueries queries, Mailbox<QueuedInput> mailbox, DataFolder folder, HostReporter host, ServerOptions options,
    ServerListeners listeners, PeerLinks? links, FileReloader files, AccessAlarm access)
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2), LookupTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(500), LookInterval = TimeSpan.FromMilliseconds(5);

    private readonly Lock _gate = new(), _examining = new(), _rereading = new();
    private Task<ServerStatus>? _status;

    /// <summary>Returns the status of this server and its cluster.</summary>
    /// <remarks>
    /// Concurrent callers share one round of status requests to the members, because starting a second round would discard the responses to
    /// the first.
    /// </remarks>
    public Task<ServerStatus> Status()
    {
        lock (_gate)
        {
            if (_status is null || _status.IsCompleted)
                _status = Task.Run(Inquire);
            return _status;
        }
    }

    /// <summary>
    /// Makes a test connection to server <paramref name="id"/> at the given peer address. Returns the reason if that fails, or null on
    /// success.
    /// </summary>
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

    /// <summary>
    /// Asks the connected server <paramref name="id"/> for its disk health and access control settings, to decide whether it can be added
    /// to the cluster. It need not be a member yet.
    /// </summary>
    public async Task<NewcomerStatus> Examine(ServerId id)
    {
        await Ask(id, server => links?.IsLinked(id) != true || server.HostReportOf(id) is not null);
        var report = HostReporter.Parse(await queries.Ask(server => server.HostReportOf(id)));
        var isStuck = report?.IsStuck() == true || report?.FreeBytes < DiskRules.FreeBytesMin;
        return new(isStuck, SettingRules.FindOtherAccess(SharedSettings.Of(options, [], []), report?.Settings));
    }

    /// <summary>
    /// Returns whether <paramref name="work"/> completes within the timeout. Bounding such waits lets the server respond in time, so that
    /// the operator's command does not report the whole server as hung.
    /// </summary>
    private static async Task<bool> EndsIn(TimeSpan timeout, Task work) => await Task.WhenAny(work, Task.Delay(timeout)) == work;

    /// <summary>
    /// Runs <paramref name="work"/> on its own thread, and returns <paramref name="ifLate"/> if it times out. While an earlier call is
    /// still hung, later calls return that fallback immediately, so that blocked threads do not pile up.
    /// </summary>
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

    /// <summary>
    /// Requests the status of server <paramref name="id"/>, or of all members if the id is 0. Waits until <paramref name="hasAnswers"/>
    /// returns true or a timeout expires.
    /// </summary>
    private async Task Ask(ServerId id, Func<Server, bool> hasAnswers)
    {
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.AskMembers, [id.Value]));
        // Use an empty query as a barrier. The first query may run before the kernel has processed the request above, and would then see
        // the responses to the previous status request.
        await queries.Ask(static _ => true);
        var begun = SystemClock.Instant();
        while (!await queries.Ask(hasAnswers) && SystemClock.Instant() - begun < AnswerTimeout)
            await Task.Delay(LookInterval);
    }

    /// <summary>
    /// Requests every member's status. Asks a second time if the first responses may be stale, because connections were still being
    /// established or an election finished in the meantime.
    /// </summary>
    private async Task CollectAnswers()
    {
        await AskMembers();
        var first = await queries.Ask(static server => server.ReportEnsemble());
        var isEarly = first.IsComplete && first.Members.Any(it => NotReaching(it.Member, first) is [_, ..]);
        // Some member has not yet been reached by all the others. That is normal just after it has connected, so wait briefly and ask
        // again.
        if (isEarly)
            await Task.Delay(ProbeTimeout);

        // An election can finish while we wait for a frozen leader. The new leader's answer then dates from before it was elected.
        var leaderAnsweredAsFollower = first.Members.Any(member => member.Member.Id == first.Leader && member.State?.Mode is "follower");
        if (isEarly || leaderAnsweredAsFollower)
            await AskMembers();
    }

    private async Task<ServerStatus> Inquire()
    {
        // This also asks any non-member that has just connected, so that its settings arrive along with the members' answers.
        await access.Compare();
        await CollectAnswers();
        var (report, list, sessions, guessable, znodes, isStopped) = await queries.Ask(static server => (server.ReportEnsemble(),
            server.MemberList, server.SessionCount, server.GuessableSessionCount, server.ZnodeCount, server.WritesAreStopped));
        await Refresh(report);
        var (own, used) = await ExamineMachine();
        own = own with { ClientLoad = await queries.Ask(HostReporter.ClientLoadOf) };
        own = own with { DegradedLinks = await queries.Ask(static server => server.DegradedLinks) };
        var status = Read(report, own) with { Sessions = sessions, GuessableSessions = guessable, Znodes = znodes, UsedBytes = used };
        status = status with { Restraint = await queries.Ask(static server => server.Restraint) };
        var explained = status.Members.Select(member => member with { LastAttempt = MemberRules.LastAttempt(member, status) });
        status = status with { Members = await Task.WhenAll(explained.Select(member => WithLink(member, list))) };
        var awaited = await FindAwaited(report);

        // If this server is connected to no other member, do not check its edited configuration against its peers. The edit may be what
        // fixes the connection.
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
            SettingRules.CheckClosure(status),
            .. SettingRules.CheckNonMembers(status, await access.Compare()),
            .. EnsembleRules.CheckLimits(report.Used, report.Limits, status.Members, nextLimits),
            .. CapacityRules.CheckState(report.Used, report.Limits),
            .. CapacityRules.CheckClients(status.Members),
            CapacityRules.CheckLossOfMember(status.Members),
            isStopped ? EnsembleRules.WritesStopped() : null,
            // Compare the server lines with the member list only if this machine has no other problem. Such a problem may have prevented
            // rereading the configuration, so the lines could be stale.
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

    /// <summary>
    /// Strips the fields that members exchange internally and that must not appear in the status output, such as hashes of secrets.
    /// </summary>
    private static MemberStatus WithoutInternals(MemberStatus member) =>
        member.Host is null ? member : member with { Host = member.Host with { Settings = null, Contacts = null, Attempts = null } };

    private Problem? AtThisServer(Problem? problem) => problem is null ? null : problem with { Member = options.Settings.Id.Value };

    /// <summary>
    /// Reloads changed certificate and secret files, resolves the listeners' host names, and retests the peer connections, so that the
    /// status is current.
    /// </summary>
    private async Task Refresh(EnsembleReport report)
    {
        // Reload changed files now. The operator may restart the server right after this status check, and the restart would use their
        // current contents.
        await Task.Factory.StartNew(
            () => files.ReadChanged(isRequested: false), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await EndsIn(ProbeTimeout, host.CheckNames());
        if (links is null)
            return;

        // Test a new connection to each member. An existing connection does not prove that this server could reconnect: it survives
        // firewall and certificate changes, and the other member may have opened it.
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
        IReadOnlyList<Problem> current, MemberList? list, PeerLinks? linked, IEnumerable<MemberStatus> others)
    {
        var next = options;
        Problem? forPeers = null, forClients = null;

        // Skip the restart check if reloading has already rejected a certificate or secret file. The check would report the same file
        // again, with less useful advice.
        var hasRefusedFile = files.Values.Any(static value => value is { Refusal.MayBePlanned: false, IsSuperseded: false });
        if (!hasRefusedFile && !current.Any(RestartRules.PreventsCheck))
        {
            var refusal = await InTime<Problem?>(
                _rereading, LookupTimeout, RestartRules.CheckTimedOut(), () => RestartCheck.FindRefusal(options, Verify));
            if (refusal is not null)
                return (next, [refusal, .. current]);
        }

        List<Problem?> problems = [.. current];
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

    /// <summary>
    /// Returns a problem if the certificates that a restart would load for the TLS client port are not a safe replacement for those in use;
    /// otherwise null.
    /// </summary>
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

        // Make a new test connection, because the member may have started or stopped since the last attempt. If the probe finds nothing,
        // use the last failure of the real peer link, because a probe does not check the peer secret.
        var probe = links.Probe(id, address);
        var isProbed = await EndsIn(ProbeTimeout, probe);
        var found = isProbed ? await probe : null;
        var failure = found ?? links.FailureOf(id);
        if (failure is { Remedy: not null })
            return member with { Obstacle = MemberRules.HandshakeFailed(member, failure) };
        if (takesPart)
            return member;

        // If the probe timed out, the link's last failure may explain why, such as an unresponsive machine or DNS server. An earlier
        // "connection refused" is outdated, because it would have made the probe fail quickly.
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
        // The kernel's count of survivable failures includes voters whose client port is closed, or whose disk is stuck although no write
        // has revealed it yet. Count those voters, to subtract them below.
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
            HoldsClientPorts = report.HoldsClientPorts,
            IsReplaced = report.IsReplaced,
            IsConfiguredAsObserver = options.Settings.HasObserverLine(),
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
                IsEmpty = member.IsEmpty,
                IsJustAccepted = member.IsJustAccepted,
                HasNoDiskId = member.HasNoDiskId,
                SharesDiskIdWith = member.Member.Id == twin?.Member.Id ? member.SharesDiskIdWith?.Value : null,
                HasOtherEnsemble = member.HasOtherEnsemble,
                IsBehind = member.IsBehind,
                NotConnectedTo = member.State is null ? null : [.. member.NotConnectedTo.Select(static id => (int)id.Value)],
                NotReachedBy = NotReaching(member.Member, report),
                Host = hosts[member.Member.Id],
                SendsOlderFormat = member.SendsOlderFormat,
                Mode = member.State?.Mode,
                // Clamp the lag at 0. Members respond at different times, so a follower can appear to be ahead of the leader.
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

    /// <summary>
    /// Returns the ids of the members that have not managed to connect to <paramref name="member"/>; null if its peer address is unknown.
    /// </summary>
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
