namespace Quorate.Hosts.Tcp;

/// <summary>Answers the commands of an operator on this machine.</summary>
internal sealed class OperatorQueries(
    KernelQueries queries, Mailbox<QueuedInput> mailbox, DataFolder folder, HostReporter host, ServerOptions options,
    ServerListeners listeners, PeerLinks? links, FileReloader files)
{
    private const string ReadMetric = "readlatency", WriteMetric = "updatelatency";
    private const string WritesStopped = "The ensemble serves no clients, because quorate export --stop-writes has stopped it. "
        + "Stop all members, and start ZooKeeper on the export.";
    private const string Hangs = "The file system of dataDir or dataLogDir does not answer. Repair it before a restart.";
    private const string Unchecked =
        "The configuration could not be checked in time. Before a restart, check the name servers, the disks of its files, and the "
        + "load of the machine. Names in /etc/hosts make the check faster, and so does a key store with fewer iterations.";

    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(1), LookInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(2), LookupTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new(), _examining = new(), _rereading = new();
    private Task<ServerStatus>? _status;

    /// <summary>Returns the state of the server and of its ensemble.</summary>
    /// <remarks>Callers at the same time share one inquiry, because a second one would discard the answers to the first.</remarks>
    public Task<ServerStatus> Status()
    {
        lock (_gate)
            return _status is { IsCompleted: false } running ? running : _status = Task.Run(Inquire);
    }

    /// <summary>Returns why no server with an id can be reached at a peer address; null if one can.</summary>
    public async Task<ProbeFailure?> Probe(ServerId id, string address) =>
        links is null ? new(Diagnosis.RunsAlone) : !PeerAddress.TryParse(address, out var it) ? new("that is no peer address")
        : links.Probe(id, it) is var probe && !await EndsIn(LookupTimeout, probe) ? new("it or its name server is silent")
        : await probe is { } failure ? new(failure.Why, failure.Remedy, failure.Fault) : null;

    /// <summary>Asks a connected server for its disks and settings. It need not be a member.</summary>
    public async Task<CandidateStatus> Examine(ServerId id)
    {
        await Ask(id, server => links?.IsLinked(id) != true || server.HostReportOf(id) is not null);
        var report = HostReporter.Parse(await queries.Ask(server => server.HostReportOf(id)));
        return new(report?.IsStuck() == true || report?.FreeBytes < Diagnosis.FreeBytesMin,
            SharedSettings.FindOtherAccess(SharedSettings.Of(options, [], []), report?.Settings));
    }

    /// <summary>Requests the end of all writes. Returns whether this member has applied it.</summary>
    public Task<bool> StopWrites()
    {
        mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.StopWrites));
        return queries.Ask(static server => server.WritesAreStopped);
    }

    /// <summary>Reports the requests of the clients regularly, until it is cancelled.</summary>
    public async Task Watch(Func<TrafficSample, Task> report, CancellationToken cancel)
    {
        var counts = new RequestCounts();
        var last = await queries.Ask(server =>
        {
            queries.Counts.Add(counts);
            return Totals.Of(server);
        });
        try
        {
            while (true)
            {
                await Task.Delay(SampleInterval, cancel);
                var (now, sample) = await queries.Ask(server => Sample(server, last, counts));
                await report(sample);
                last = now;
            }
        }
        finally
        {
            await queries.Ask(_ => queries.Counts.Remove(counts));
        }
    }

    /// <summary>Says why no snapshot can be written. The attempt would make the disk refuse all further writes.</summary>
    public string? FindMovedFolder() => Directory.Exists(folder.Path) ? null : folder.FindLost();

    /// <summary>Waits for work that may hang, but not so long that a command takes this server for frozen.</summary>
    private static async Task<bool> EndsIn(TimeSpan patience, Task work) => await Task.WhenAny(work, Task.Delay(patience)) == work;

    /// <summary>Runs work that can hang. While it hangs, later calls return at once, so that they need no more threads.</summary>
    private static async Task<T> InTime<T>(Lock running, TimeSpan patience, T ifLate, Func<T> work)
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
        return await EndsIn(patience, result) ? await result : ifLate;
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
        // The wait for a leader that stands still outlasts the election. Its successor has then answered before it was elected.
        var first = await queries.Ask(static server => server.ReportEnsemble());
        var isEarly = first.IsComplete && first.Members.Any(it => NotReaching(it.Member, first) is [_, ..]);
        if (isEarly)
            await Task.Delay(ProbeTimeout);   // the others reach a member a moment after it has connected
        if (isEarly || first.Members.Any(member => member.Member.Id == first.Leader && member.State?.Mode is "follower"))
            await AskMembers();
    }

    private async Task<ServerStatus> Inquire()
    {
        await CollectAnswers();
        var (report, list, sessions, guessable, znodes, isStopped) = await queries.Ask(static server => (server.ReportEnsemble(),
            server.MemberList, server.SessionCount, server.GuessableSessionCount, server.ZnodeCount, server.WritesAreStopped));
        // A restart may follow at once, and would use the files as they are now.
        await Task.Factory.StartNew(
            () => files.ReadChanged(isRequested: false), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        await Task.WhenAny(host.CheckNames(), Task.Delay(ProbeTimeout));
        // A link outlives a change of the firewall or of a certificate, and either side may have opened it.
        await Task.WhenAny(Task.Delay(ProbeTimeout + PeerLinks.HandshakeTimeout), Task.WhenAll(
            report.Members.Where(static it => it.State is not null).Select(it => links?.Confirm(it.Member.Id) ?? Task.CompletedTask)));
        var hanging = new HostStatus(null, files.FirstExpiry, [Hangs, .. files.Warnings()], CannotWrite: true);
        var (own, used) = await InTime(
            _examining, HostReporter.DiskTimeout, (hanging, 0), () => (host.Examine(), DiskSpace.OfFolders(folder.Path, folder.LogPath)));
        var status = Read(report, own) with { Sessions = sessions, GuessableSessions = guessable, Znodes = znodes, UsedBytes = used };
        var explained = status.Members.Select(it => it with { LastAttempt = Diagnosis.LastAttempt(it, status) });
        status = status with { Members = await Task.WhenAll(explained.Select(WithLink)) };
        var awaited = await Task.WhenAll(options.Settings.Ensemble
            .Where(line => report.Members.Count == 0 && line.Id != report.Id && links?.IsLinked(line.Id) == false)
            .Select(line => WithLink(new() { Id = line.Id.Value, PeerAddress = line.PeerAddress, ClientAddress = line.ClientAddress })));
        // The change of a member that is cut off may be its repair.
        var linked = status.Members.Any(it => it.Id != status.Id && it.IsConnected) ? links : null;
        var (next, ofRestart) = await CheckRestart(own.Problems!, list, linked, status.Members.Where(it => it.Id != status.Id));
        // With a problem on this machine, the configuration may not have been read again.
        var outdated = next.Peers is null || list is null || ofRestart.Any(static it => it is not null) ? null
            : MemberListPorts.Disagreement(next, list);
        UnlistedCall[] calls = [.. links?.UnlistedCalls() ?? []];
        string[] problems =
        [
            .. Diagnosis.SetupProblems(status, options, list, linked?.HasRemote == false ? null : listeners.Peers, report.OfOtherEnsemble),
            .. Diagnosis.Problems(status, report.JoinObstacle, awaited),
            .. status.Self is null && own.CannotWrite ? [$"This server {Diagnosis.CannotWrite}"] : Array.Empty<string>(),
            .. Diagnosis.UnlistedProblems(calls, list, hasMajority: report.Missing is null),
            .. Diagnosis.StrangerProblems(status, list, [.. report.OfOtherEnsemble, .. calls.Select(static call => call.Id)]),
            .. ofRestart.OfType<string>(),
            .. SharedSettings.RefusedSecrets(status.Members),
            .. SharedSettings.Differences(status.Members),
            .. Diagnosis.LimitProblems(report, status.Members, HostReporter.LimitsOf(next) is var it && it != own.Limits ? it : default),
            .. isStopped ? [WritesStopped] : Array.Empty<string>(),
        ];
        return status with
        {
            Members = [.. status.Members.Select(static it =>
                it with { Host = it.Host is null ? null : it.Host with { Settings = null, Contacts = null, Attempts = null } })],
            Problems = [.. problems.Distinct()],
            Notes = [.. new[] { outdated, host.Note }.OfType<string>()],
        };
    }

    /// <summary>Reads the configuration again. Returns it, and the problems of this machine with those that a restart would add.</summary>
    private async Task<(ServerOptions Next, string?[] Problems)> CheckRestart(
        IReadOnlyList<string> present, MemberList? list, PeerLinks? linked, IEnumerable<MemberStatus> others)
    {
        var (next, forPeers, forClients) = (options, default(string), default(string));
        // A hanging disk, a changed myid and a refused file would only be found again, with worse advice.
        var mayPass = !present.Any(static it => it is Hangs || it.Contains(HostReporter.IdLost, StringComparison.Ordinal))
            && files.Values.All(static it =>
                it is not { Problem: { } known, IsSuperseded: false } || SharedSettings.IsAbout(known, [TlsCertificates.KeyStoreKey]));
        if (mayPass && await InTime(_rereading, LookupTimeout, Unchecked, () => RestartCheck.FindRefusal(options, Verify)) is { } refusal)
            return (next, [refusal, .. present]);
        if (links is null)
            return (next, [.. present, forClients]);
        var check = new RestartCheck(options, next, list);
        var misleading = await Task.WhenAll(check.LinesToProbe(links.IsLinked)
            .Select(async line => await Probe(line.Id, line.PeerAddress) is var (why, _, _) ? check.Misleading(line, why) : null));
        return (next, [.. present, .. misleading, forPeers, forClients, .. check.LostClientPorts(links.HasRemote)]);

        void Verify(ServerOptions read)
        {
            forPeers = new RestartCheck(options, next = read, list).Verify(linked, others);
            forClients = read.Tls is null ? null : files.Values.OfType<Reloadable<TlsCertificates>>()
                .FirstOrDefault(static it => (it.Problem is null || it.IsSuperseded) && it.Current.TrustKey != PeerTls.TrustStoreKey)
                ?.FaultOf(TlsCertificates.Read(read.Tls, "ssl.").Current);
        }
    }

    /// <summary>Adds what the links know about a member that does not take part, or is not reached.</summary>
    private async Task<MemberStatus> WithLink(MemberStatus member)
    {
        var id = new ServerId((byte)member.Id);
        var takesPart = member is { IsConnected: true, HasOtherDisk: false, HasOtherEnsemble: false };
        if (links is null || (takesPart && member.NotReachedBy?.Contains(options.Settings.Id.Value) != true))
            return member;
        if (member.IsConnected && !takesPart)
            return await links.FindMisplaced(id) is { } from ? member with { Obstacle = Diagnosis.Misplaced(member, from) } : member;
        if (!PeerAddress.TryParse(member.PeerAddress, out var address))
            return member;
        // The last attempt to connect may be older than the start or the end of that server. But only a link checks the secret.
        var probe = links.Probe(id, address);
        var isProbed = await EndsIn(ProbeTimeout, probe);
        var found = isProbed ? await probe : null;
        return (found ?? links.FailureOf(id)) switch
        {
            { Remedy: not null } failure => member with { Obstacle = Diagnosis.Refused(member, failure) },
            _ when takesPart => member,
            // Only a machine that is silent, or a name without an answer, explains a probe that has not ended.
            { } failure when found is not null || (!isProbed && failure.Error != SocketError.ConnectionRefused) =>
                member with { Unreached = $"{failure.Address}: {failure.Why}" },
            _ => member with { Obstacle = Diagnosis.Connecting(member, runs: isProbed) },
        };
    }

    private ServerStatus Read(EnsembleReport report, HostStatus own)
    {
        var hosts = report.Members.ToDictionary(
            static it => it.Member.Id, it => it.Member.Id == report.Id ? host.WithContacts(own) : HostReporter.Parse(it.HostReport.Span));
        // The kernel counts a voter that no client can reach, and one whose disk hangs until a write shows that.
        var stuck = report.Members.Count(it => it is { Member.IsObserver: false, IsBehind: false, State.Mode.Length: > 0 }
            && hosts[it.Member.Id] is { } its && (its.IsStuck() || its is { Clients: "" } or { SecureClients: "" }));
        var newest = report.Members.FirstOrDefault(member => member.Member.Id == report.Leader)?.State?.Applied.Value;
        var twin = report.Members.LastOrDefault(static it => it.SharesBirthWith is not null);
        return new()
        {
            Id = report.Id.Value,
            Leader = report.Leader == default ? null : report.Leader.Value,
            Term = report.Term.Value,
            ProbationUntil = DateTimeOffset.FromUnixTimeMilliseconds(options.Settings.ProbationEnd.Milliseconds) is var end
                && end > DateTimeOffset.UtcNow ? end : null,
            Missing = report.Missing,
            IsConfiguredAsObserver = options.Settings.Ensemble.Any(line => line.Id == report.Id && line.IsObserver),
            FailuresSurvived = report.FailuresSurvived - stuck is { } survived ? Math.Max(0, survived) : null,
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
                SharesBirthWith = member.Member.Id == twin?.Member.Id ? member.SharesBirthWith?.Value : null,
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

    private int[]? NotReaching(EnsembleMember member, EnsembleReport report) => links?.ContactOf(member) is not { } contact ? null :
        [.. from other in report.Members
            let contacts = other.Member.Id == report.Id ? links.Contacts() : HostReporter.Parse(other.HostReport.Span)?.Contacts
            where other.Member.Id != member.Id && contacts?.Contains(contact) == false
            select (int)other.Member.Id.Value];

    private static UpgradeStatus UpgradeOf(EnsembleReport report) => new(
        report.Format, report.NewestFormat, report.Format < report.NewestFormat ? report.UpgradeObstacles : [],
        [.. report.Members.Select(static it => new MemberFormats(it.Member.Id.Value, it.State?.Format, it.State?.NewestFormat))]);

    private static (Totals Now, TrafficSample Sample) Sample(Server server, Totals last, RequestCounts counts)
    {
        var now = Totals.Of(server);
        var (clients, paths) = counts.Take();
        var (reads, writes) = (Difference(now.Reads, last.Reads), Difference(now.Writes, last.Writes));
        return (now, new((now.At - last.At).TotalSeconds, reads, writes, server.SessionCount, server.ConnectionCount, clients, paths));
    }

    /// <summary>Returns the requests since the last sample. If the statistics were reset in between, it returns those since then.</summary>
    private static RequestTimes Difference(in LatencySummary now, in LatencySummary last)
    {
        var (count, total) = now.Count < last.Count ? (now.Count, now.Total) : (now.Count - last.Count, now.Total - last.Total);
        return new(count, count == 0 ? 0 : total.TotalMilliseconds / count, now.P99.TotalMilliseconds);
    }

    /// <summary>The statistics of all requests up to a moment.</summary>
    private readonly record struct Totals(Instant At, LatencySummary Reads, LatencySummary Writes)
    {
        public static Totals Of(Server server)
        {
            var values = Metrics.All.Zip(server.ReadMetrics());
            return new(SystemClock.Instant(), Latency(ReadMetric), Latency(WriteMetric));

            LatencySummary Latency(string name) => values.FirstOrDefault(row => row.First.Name == name).Second?.Latency ?? default;
        }
    }
}
