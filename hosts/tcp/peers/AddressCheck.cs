namespace Quorate.Hosts.Tcp;

/// <summary>
/// Checks that a connected peer also accepts new connections at its configured address. Without this check, a wrong address or a firewall
/// would go unnoticed until the existing link drops and cannot be reestablished.
/// </summary>
internal sealed class AddressCheck(PeerSlot slot, PeerAddress address, PeerServices services)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10), RetryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LinkPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// How long an address must stay unreachable before a warning is logged. A brief failure is normal: the peer may be shutting down, or
    /// may not have applied the latest reconfig yet.
    /// </summary>
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(5);

    private ulong _foundProcess;
    // Completed by Confirm when the address stops answering, which wakes Run to probe again.
    private volatile TaskCompletionSource? _lost;

    /// <summary>
    /// The process id of the peer that recently answered a probe at this address; 0 if none did. A restarted peer has a new process id, so
    /// it counts as reached only after another probe.
    /// </summary>
    public ulong Reached { get; private set; }

    /// <summary>Why the last probe of the connected peer failed; null if it succeeded, or if there has been none.</summary>
    public LinkFailure? Failure { get; private set; }

    /// <summary>
    /// Returns whether the given process answers at one of the member's addresses. Another process with the same server id does not count.
    /// </summary>
    public static async Task<bool> Listens(PeerSlot slot, ulong process, PeerServices services)
    {
        foreach (var address in slot.Addresses)
        {
            var check = new AddressCheck(slot, address, services);
            if (await check.FindProblem() is null && check._foundProcess == process)
                return true;
        }
        return false;
    }

    /// <summary>Probes periodically while the member has this address. Logs a warning if the member stays unreachable there.</summary>
    public async Task Run(Action onReached)
    {
        var begun = SystemClock.Instant();
        var isReported = false;
        while (slot.Checks.GetValueOrDefault(address) == this)
        {
            // Do not probe a disconnected member, which may simply be down. Probing resumes when it reconnects, because an inbound
            // connection does not prove that its address works.
            if (slot.LinkedAddress is null)
                (begun, Failure) = (SystemClock.Instant(), null);
            else if ((Failure = await FindProblemOrDuplicate()) is not { } problem)
            {
                var lost = _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
                Reached = _foundProcess;
                isReported = false;
                onReached();
                begun = SystemClock.Instant() + Interval;
                // Read LinkEnded before checking LinkedProcess, so that we never wait on a newer link than the one we checked.
                var linkEnded = slot.LinkEnded;
                if (Reached == slot.LinkedProcess)
                    await Task.WhenAny(linkEnded, lost.Task, Task.Delay(Interval));
            }
            else if (!isReported && SystemClock.Instant() - begun >= WarningDelay)
            {
                Reached = 0;
                isReported = true;
                HostLog.AddressUnreached(services.Log, slot.Id, address.ToString(), problem.Why);
            }
            await Task.Delay(slot.LinkedAddress is null ? LinkPollInterval : isReported ? RetryInterval * 4 : RetryInterval);
        }
    }

    /// <summary>
    /// Probes a previously reached address immediately. On failure, <see cref="Run"/> retries until the member answers again.
    /// </summary>
    public async Task Confirm()
    {
        if (Reached == 0)
            return;
        var problem = Failure = await FindProblem();
        if (problem is null || slot.LinkedAddress is null)
            return;
        Reached = 0;
        _lost?.TrySetResult();
    }

    /// <summary>
    /// Probes the address like <see cref="FindProblem"/>, but also fails if the process that answers is a second one with the connected
    /// peer's server id, or is known to have the wrong secret.
    /// </summary>
    public async Task<LinkFailure?> FindProblemOrDuplicate() => await FindProblem() ?? slot.LinkedProcess switch
    {
        { } linked when linked != _foundProcess => new(address, PeerFaults.Describe(PeerFault.DuplicateId), null, PeerFault.DuplicateId),
        null when slot.WithWrongSecret == _foundProcess =>
            new(address, PeerFaults.Describe(PeerFault.SecretMismatch), PeerFaults.ShareSecret, PeerFault.SecretMismatch),
        _ => null,
    };

    /// <summary>Tries the address. Returns why the member cannot be reached at the address; null if it can.</summary>
    public async Task<LinkFailure?> FindProblem()
    {
        var (problem, isAccepted, _) = await Try(address.Host);
        if (!isAccepted || HostConnector.FormerAddresses(address.Host) is not { Length: > 1 } all)
            return problem;
        // The host name resolves to several IP addresses, each of which may reach a different server. Probe them all, because a dialer may
        // use any of them.
        var attempts = Array.ConvertAll(all, it => Try($"{it}"));
        await Task.WhenAny(Task.WhenAll(attempts), Task.Delay(problem is null ? RetryInterval * 2 : PeerOptions.HandshakeTimeout));
        var found = attempts.Where(static it => it is { IsCompletedSuccessfully: true, Result.Problem: null })
            .DistinctBy(static it => it.Result.Process).Count();
        return found == 0 ? problem : found == 1 ? null : new(address, $"that name resolves to {found} servers with this id",
            "Keep the one with the member's current data. Stop the others, and remove their addresses from that DNS name.");
    }

    /// <inheritdoc cref="PeerHandshake.FindOriginal"/>
    public async Task<LinkFailure?> FindOriginal() => (await Try(address.Host, seeksOriginal: true)).Problem;

    private async Task<(LinkFailure? Problem, bool IsAccepted, ulong Process)> Try(string host, bool seeksOriginal = false)
    {
        var accepted = default(CancellationToken?);
        try
        {
            using var socket = await HostConnector.Connect(host, address.Port, PeerOptions.HandshakeTimeout, tried: null, default);
            var isRemote = !PeerServices.IsLocal(socket);
            using var late = new CancellationTokenSource(PeerOptions.HandshakeTimeout);
            using var cut = (accepted = late.Token).Value.Register(socket.Dispose);
            using var transport = (await services.Dial(socket, new PlainTransport(socket), address.Host)).Transport;
            var handshake = new PeerHandshake(services.Self, transport);
            var fault = await (seeksOriginal ? handshake.FindOriginal() : handshake.Probe(slot.Id));
            if (fault != PeerFault.None)
                return (handshake.FailureOf(fault, address), true, 0);
            _foundProcess = handshake.ProcessId;
            slot.IsRemote = isRemote;
            return (null, true, handshake.ProcessId);
        }
        catch (Exception e) when (e is AuthenticationException or OperationCanceledException || Transport.IsEnd(e))
        {
            return (LinkFailure.Of(address, e, wasEndedByPeer: accepted is { IsCancellationRequested: false }), accepted is not null, 0);
        }
    }
}
