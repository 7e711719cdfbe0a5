using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Hosting;

namespace Quorate.Hosts.Embedded;

/// <summary>Runs a TCP server as a hosted service that starts and stops with the application.</summary>
/// <remarks>
/// Startup throws <see cref="StartRefusedException"/> for errors that the operator can fix. For a standalone server, startup completes once
/// it accepts clients. A cluster member only recovers its data and does not wait for a quorum, because its peers may start later. A
/// replacement opens its client ports when it serves. If the server fails after startup, it stops the application and reports the reason
/// in <see cref="Failure"/>.
/// </remarks>
public sealed class QuorateServer(ServerOptions options, IHostApplicationLifetime application, ILogger<QuorateServer> log)
    : IHostedService, IDisposable
{
    private const int MailboxInputs = 16 << 10;
    private const long CongestionBytes = 128 << 10, SharedFromBytes = 4 << 20;

    private const int ClientLines = 20;

    private static readonly TimeSpan ClientLinesEvery = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RepliesTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(6);
    private static readonly TimeSpan FramesTimeout = TimeSpan.FromSeconds(1);

    private readonly RateLimitedLogger _clientLog = new(log, ClientLines, ClientLinesEvery);
    private readonly OutputBudget _budget =
        new(CongestionBytes, HostBuffers.RepliesOfOneMax(options.Limits), options.Limits.ClientBytes) { SharesFrom = SharedFromBytes };
    private readonly KernelMeters _meters = new();
    private ConnectionLimiter? _connectionLimiter;
    private ServerListeners? _listeners;
    private DataFolder? _folder;
    private DiskThreads? _disk;
    private KernelThread? _kernel;
    private Mailbox<QueuedInput>? _mailbox;
    private PeerLinks? _links;
    private BackupRequests? _backups;
    private ControlSocket? _control;
    private Task _retiring = Task.CompletedTask;

    /// <summary>Gets the client endpoints, plaintext first and then TLS. Available after startup.</summary>
    public IReadOnlyList<IPEndPoint> Endpoints => _listeners?.Clients ?? [];

    /// <summary>Gets the peer endpoint, or <see langword="null"/> in a single-member cluster. Available after startup.</summary>
    public IPEndPoint? PeerEndpoint => _listeners?.Peers;

    /// <summary>Gets the reason the server failed, or <see langword="null"/> if it has not failed.</summary>
    public string? Failure { get; private set; }

    /// <summary>The listen address of the plaintext client port; null while it is not open.</summary>
    internal IPAddress? PlainClients => _listeners?.PlainClients;

    /// <summary>Whether a client port is not open, for example while a member waits for its host name to resolve.</summary>
    internal bool LacksClientPort => _listeners is null or { BoundClients: "" } or { BoundSecureClients: "" };

    /// <summary>The HTTP listeners whose problems the server includes in its status. They must be added before the server starts.</summary>
    internal List<RebindableListener> HttpListeners { get; } = [];

    /// <summary>Runs admin queries on the kernel thread; null before startup.</summary>
    internal KernelQueries? Queries { get; private set; }

    /// <summary>Answers admin commands; null before startup.</summary>
    internal OperatorQueries? Operators { get; private set; }

    /// <summary>Reloads certificates, secrets and user lists; null before startup.</summary>
    internal FileReloader? Files { get; private set; }

    /// <summary>Tracks storage problems that put this server's data at risk.</summary>
    internal StorageAlarm StorageAlarm { get; } = new(options.Settings.Id, log);

    /// <summary>Tracks the connected servers whose access settings differ from this server's; null before startup.</summary>
    internal AccessAlarm? AccessAlarm { get; private set; }

    /// <summary>Tracks how far the audit log has been written.</summary>
    internal AuditCursor Audit { get; } = new();

    /// <summary>The history of recent leaders. The kernel thread updates it, so read it only through <see cref="Queries"/>.</summary>
    internal LeaderHistory Leaders { get; } = new();

    /// <summary>
    /// Reloads certificates and secrets whose files have changed. The server also does this automatically within a few seconds.
    /// </summary>
    /// <remarks>This method reads the files synchronously, so it blocks if the file system hangs.</remarks>
    public void ReloadFiles() => Files?.Reload();

    /// <inheritdoc cref="FileReloader.RequestReload"/>
    internal void RequestReload() => Files?.RequestReload();

    /// <inheritdoc/>
    /// <remarks>Runs on the thread pool, so that the server does not depend on the caller's synchronization context.</remarks>
    public Task StartAsync(CancellationToken cancellationToken) => Task.Run(() => Start(cancellationToken), cancellationToken);

    /// <inheritdoc/>
    public Task StopAsync(CancellationToken cancellationToken) => Task.Run(() => Stop(cancellationToken), CancellationToken.None);

    private async Task Start(CancellationToken cancellationToken)
    {
        foreach (var note in options.Notes)
            HostLog.Message(log, note.Level, note.Text);

        FileDescriptors.RaiseLimit();
        var peersUseTls = options.Peers is { Tls: not null } or { Secret: not null } or { SecretFile: not null };
        if (options.ScreensCertificates && (options.Tls is not null || peersUseTls))
            ChainScreen.Install();
        var settings = options.Settings with { TracksReadiness = options.Http is not null };
        string[] hosts = [.. settings.Ensemble.Select(static it => PeerAddress.TryParse(it.PeerAddress, out var peer) ? peer.Host : "")];
        var tls = options.Tls is null ? null : new TlsAcceptor(
            options.Tls with { OwnHosts = () => MemberListPorts.OwnHosts(options, _links?.OwnHost), MemberHosts = hosts },
            settings.HandshakeTimeout, _clientLog);
        OpenFolder();
        // This wait can be long. Lock the data directory first, so that quorate commands can see that a server is starting.
        await WaitForOwnMachine(cancellationToken);
        var poller = OperatingSystem.IsLinux() ? new SocketPoller() : null;
        _mailbox = new(MailboxInputs, Math.Min(options.Limits.QueuedRequestBytes, ProcessMemory.Available / 32), poller);
        _connectionLimiter = new(options.Limits.ConnectionsPerAddress, options.Limits.Connections);
        _links = options.Peers is null ? null : new(options.Peers, settings, options.Limits, Limits.PeerFrameBytesMax, _mailbox, log);
        _links?.Configure(settings.Ensemble);
        var sasl = options.Sasl is null ? null : new SaslExchanges(options.Sasl, options.Limits.SaslExchanges, _mailbox, _clientLog);
        var digests = options.DigestFile is null ? null : DigestFile.Read(options.DigestFile, settings.DigestAlgorithm);
        Files = new([.. ((Reloadable?[])[tls?.Certificates, sasl?.Accounts, digests]).OfType<Reloadable>(), .. _links?.Files ?? []], log,
            value => RestartCheck.IsSuperseded(value, options));
        var services = new ClientServices(_mailbox, _budget, options.Limits.FrameBytes, _clientLog)
        {
            Gate = ClientServices.CreateGate(settings, options.Limits, _mailbox),
            IsListedDigest = digests is null ? null : id => digests.Current.Contains(id),
            Requests = new(options.Limits.ClientBytes),
            Logins = ClientServices.CreateLogins(settings, options.Limits),
            LargeReceiveBuffers = ClientServices.CreateLargeReceiveBuffers(options.Limits),
            ReservedDescriptors = options.Limits.ReservedDescriptors,
        };
        _listeners = new(options, _links is null ? null : _links.Listen, Listener(services, tls), log);
        if (_links is null && options.BeforeServing is null)
            _listeners.Bind();

        var files = new DiskFiles(_folder.Path, _folder.LogPath, settings.SegmentBytes, options.SlowFlush, log) { Folders = _folder };
        files.CheckCacheControl();
        _disk = new(files, _mailbox);
        _backups = new(_mailbox);
        if (options.AuditsRequests)
        {
            Audit.Open(_folder.Path);
            Audit.Queue?.Hold = tenths => _mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.PauseWrites, [tenths]));
        }
        if (Audit is { Queue: null, Notice: { } notice })
        {
            HostLog.Message(log, LogLevel.Error, notice);
            Audit.Reported();
        }
        var trace = new LoggerTrace(log, _clientLog, Leaders, options.AuditsRequests ? Audit : null);
        var connectionBytes = tls is null ? ClientMemory.PlainConnectionBytes : ClientMemory.TlsConnectionBytes;
        var limits = options.Limits with { ConnectionBytes = connectionBytes };
        var server = new Server(settings, limits, SecureRandom.Next(), trace);
        Queries = new(_mailbox);
        var runner = new BatchRunner(
            server, settings, limits, _disk, _meters, _backups, Queries, _links, _listeners.Follow, services, sasl, _connectionLimiter)
        {
            Sweeper = options.OwnsHeap ? new() : null,
            HoldClientPorts = _links is null ? null : _listeners.HoldClients,
        };
        _kernel = new(runner, _mailbox, log, lastRead: () => files.PathOrFolder(_disk.LastRead));
        _disk.Start();
        _kernel.Start();

        await _kernel.Started.WaitAsync(cancellationToken);
        if (_kernel.Ended.IsCompleted)
        {
            _disk.Stop();
            throw new StartRefusedException(await _kernel.Ended ?? "The server stopped during startup.");
        }
        await StopIfFails(() => TakePorts(runner, cancellationToken));
        AccessAlarm = new(options, Queries, _mailbox, log);
        var host = new HostReporter(_folder, files, Files, [.. _listeners.All, .. HttpListeners], _links, _mailbox, options, _listeners,
            _connectionLimiter, services.Gate, Audit, Queries, StorageAlarm, AccessAlarm);
        if (settings.MembersFile is { } membersFile && _links is not null)
        {
            host.Autopilot = new(membersFile, _mailbox, log);
            _ = host.Autopilot.Run(_kernel.Ended);
        }
        host.Retirement = new(new(_folder.Path, _folder.LogPath), log);
        _retiring = host.Retirement.Run(server, Queries, _kernel.Ended);
        host.Start(_kernel.Ended);
        var collector = new StatusCollector(Queries, _mailbox, _folder, host, options, _listeners, _links, Files, AccessAlarm);
        Operators = new(Queries, _mailbox, _folder, collector);
        host.Control = _control = ControlSocket.In(_folder.Path, _backups, Operators, services, log);
        if (_links is not null)
            await StopIfFails(() => StartLinks(_links));
        _listeners.AcceptClients();
        Files.Start();
        _ = Watch(_kernel.Ended);
        // Callers expect open ports after a first start, so wait a while until an empty server knows whether it replaces a member.
        if (_links is not null)
            await Task.WhenAny(new AbsentPeers(_links, Queries, _mailbox).Report(), Task.Delay(SearchTimeout, cancellationToken));
    }

    /// <summary>Locks the directories, and checks that the server would not start empty by mistake.</summary>
    /// <exception cref="StartRefusedException">The server must not start. The message says why and what to do.</exception>
    [MemberNotNull(nameof(_folder))]
    internal void OpenFolder()
    {
        var dataLogDir = options.DataLogDir ?? options.DataDir;
        EmptyStart.RefuseUnmounted(options.DataDir, dataLogDir);
        FolderAccess.RefuseNewOfRoot(options.DataLogDir, options.DataDir);
        if (options.Settings.MayFoundEnsemble)
            EmptyStart.RefuseDataNearby(options.DataDir, dataLogDir, isMember: options.Peers is not null, options.ImageDataDir);
        _folder = new(options.DataDir, dataLogDir, options.ConfigFile, options.Peers is not null);
        foreach (var note in _folder.Notes)
            HostLog.Message(log, note.Level, note.Text);
        SessionTimeoutFile.Update(_folder.Path, options.Settings.MaxSessionTimeout);
        ZooKeeperPort.Refuse(options, _folder);
    }

    /// <summary>
    /// Delays startup while DNS suggests that this machine belongs to a different member id. The mismatch can be temporary, because pods
    /// often reuse each other's IP addresses. A permanent mismatch fails startup.
    /// </summary>
    private async Task WaitForOwnMachine(CancellationToken cancellationToken)
    {
        for (var waits = false; ; waits = true)
        {
            var wrongId = await HostConnector.OnOwnThread(() => WrongId.Find(options)).WaitAsync(cancellationToken);
            if (wrongId is not var (mistake, mayBeTransient))
                return;
            if (!mayBeTransient)
                throw new StartRefusedException(mistake);
            if (!waits)
                HostLog.Message(log, LogLevel.Error, mistake);
            await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        }
    }

    private async Task Stop(CancellationToken cancellationToken)
    {
        _listeners?.CloseClients();
        if (_kernel is null || _disk is null || _mailbox is null)
            return;
        HostLog.Stopping(log);
        _mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.Stop));
        try
        {
            await _kernel.Ended.WaitAsync(options.StopTimeout, cancellationToken);
            await _retiring.WaitAsync(options.StopTimeout, cancellationToken);
            _listeners!.Dispose();
            if (_links is not null)
                await _links.Disconnect(FramesTimeout);
            await WaitForReplies();
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            ReportForcedStop();
            return;
        }
        _disk.Stop();
        HostLog.Stopped(log, HostMeters.LongestStep.TotalMilliseconds, HostMeters.LongestPause.TotalMilliseconds);
    }

    private void ReportForcedStop()
    {
        var seconds = options.StopTimeout.TotalSeconds;
        if (options.Settings.FlushBeforeReply)
        {
            HostLog.CutOff(log, seconds);
            return;
        }
        Failure = $"The shutdown timed out after {seconds:0} s. With forceSync=no, acknowledged writes may be lost, as after a crash.";
        HostLog.Failed(log, Failure);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _listeners?.Dispose();
        _links?.Dispose();
        _control?.Dispose();
        Files?.Dispose();
        _backups?.Dispose();
        _meters.Dispose();
        Audit.Dispose();
        _folder?.Dispose();
    }

    private Func<ListenAddress, bool, IListener> Listener(ClientServices services, TlsAcceptor? tls) =>
        (address, isSecure) => new ClientListener(
            address with { IsOnlyReserved = _links is not null && options.BeforeServing is null },
            options.ListenBacklog, _connectionLimiter!, services, isSecure || options.Tls is { UnifiesPort: true } ? tls : null)
        { AcceptsPlain = !isSecure };

    /// <summary>Passes an operator's request to the kernel.</summary>
    private void Request(OperatorRequest request, ReadOnlySpan<byte> bytes) => _mailbox!.PutUrgent(QueuedInput.Of(request, bytes));

    /// <summary>
    /// Binds the server's ports. Call it only after the log has been recovered, because a reconfig in the log may have changed the ports.
    /// </summary>
    private async Task TakePorts(BatchRunner runner, CancellationToken cancellationToken)
    {
        if (runner.LacksLinks)
            throw new StartRefusedException(
                $"{Wording.LacksLines(_folder!.Path)} If they are permanently lost, see {Wording.LostMajority}.");
        await (options.BeforeServing?.Invoke(new(Queries!, Request, _listeners!.TryBind), cancellationToken) ?? Task.CompletedTask);
        _listeners!.Bind();
        new TakeoverFiles(_folder!.Path, _folder.LogPath).RefuseOutdated();
    }

    /// <summary>Accepts peers, and dials them unless this server is a clone. It must accept first, because it may probe itself.</summary>
    private async Task StartLinks(PeerLinks links)
    {
        var diskId = await Queries!.Ask(static server => server.DiskId);
        links.UseDisk(diskId);
        _listeners!.AcceptPeers();
        var clones = new CloneCheck(options.Settings, _folder!.Path, diskId, links, PeerEndpoint?.Port);
        await clones.Start(Queries, _kernel!.Ended);
        links.Start();
        _ = Watch(clones.Finding);
    }

    /// <summary>Runs a step of the start that follows recovery, and stops the kernel if it fails.</summary>
    private async Task StopIfFails(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception e)
        {
            _mailbox!.PutUrgent(QueuedInput.Of(OperatorRequest.Stop));
            var failure = await _kernel!.Ended.WaitAsync(options.StopTimeout, CancellationToken.None);
            _disk!.Stop();
            if (e is ServerEndedException or IOException or UnauthorizedAccessException)
                throw new StartRefusedException(failure ?? e.Message, e);
            throw;
        }
    }

    /// <summary>Gives the last replies time to be sent, by waiting until all client connections have closed or a timeout expires.</summary>
    private async Task WaitForReplies()
    {
        using var deadline = new CancellationTokenSource(RepliesTimeout);
        while (_connectionLimiter!.Count > 0 && !deadline.IsCancellationRequested)
            await Task.Delay(5, CancellationToken.None);
    }

    private async Task Watch(Task<string?> reasonToStop)
    {
        if (await reasonToStop is not { } failure)
            return;
        Failure = failure;
        HostLog.Failed(log, failure);
        application.StopApplication();
    }
}
