namespace Quorate.Hosts.Tcp;

/// <summary>
/// Checks that a linked member can also be reached at its address. Otherwise a wrong address or a firewall would be noticed only when the
/// link is lost and cannot be restored.
/// </summary>
internal sealed class AddressCheck(PeerSlot slot, PeerAddress address, PeerServices services)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10), RetryInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan LinkPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The grace period before a warning: the member may be about to stop, or may not have applied the same reconfig yet.
    /// </summary>
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(5);

    private ulong _foundProcess;
    private volatile TaskCompletionSource? _lost;   // completes when a reached address has failed

    /// <summary>
    /// The id of the member process that recently answered at the address; 0 if none did. After a restart, it must answer again.
    /// </summary>
    public ulong Reached { get; private set; }

    /// <summary>Why the last attempt failed while the member was linked; null if it succeeded, or there was none.</summary>
    public LinkFailure? Failure { get; private set; }

    /// <summary>Returns whether a process, and no other with its id, listens at one of the addresses of a member.</summary>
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
            // A member without a link may be down. It may reconnect by dialing us, which proves nothing about its address.
            if (slot.LinkedAddress is null)
                (begun, Failure) = (SystemClock.Instant(), null);
            else if ((Failure = await FindProblemOrDuplicate()) is not { } problem)
            {
                var lost = _lost = new(TaskCreationOptions.RunContinuationsAsynchronously);
                Reached = _foundProcess;
                isReported = false;
                onReached();
                begun = SystemClock.Instant() + Interval;
                var linkEnded = slot.LinkEnded;   // read first, so that it cannot belong to a later link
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

    /// <summary>Tries once, as <see cref="FindProblem"/>. Also reports a second process with this id, or a wrong secret.</summary>
    public async Task<LinkFailure?> FindProblemOrDuplicate() => await FindProblem() ?? slot.LinkedProcess switch
    {
        { } linked when linked != _foundProcess => new(address, PeerFaults.Describe(PeerFault.DuplicateId), null, PeerFault.DuplicateId),
        null when slot.WithWrongSecret == _foundProcess =>
            new(address, PeerFaults.Describe(PeerFault.SecretMismatch), PeerFaults.ShareSecret),
        _ => null,
    };

    /// <summary>Tries the address. Returns why the member cannot be reached at the address; null if it can.</summary>
    public async Task<LinkFailure?> FindProblem()
    {
        var (problem, isAccepted, _) = await Try(address.Host);
        if (!isAccepted || HostConnector.FormerAddresses(address.Host) is not { Length: > 1 } all)
            return problem;
        // Each address of the name may lead to another program. A dialer tries them in turn.
        var attempts = Array.ConvertAll(all, it => Try($"{it}"));
        await Task.WhenAny(Task.WhenAll(attempts), Task.Delay(problem is null ? RetryInterval * 2 : PeerOptions.HandshakeTimeout));
        var found = attempts.Where(static it => it is { IsCompletedSuccessfully: true, Result.Problem: null })
            .DistinctBy(static it => it.Result.Process).Count();
        return found == 0 ? problem : found == 1 ? null : new(address, $"that name resolves to {found} servers with this id",
            "Keep the one with the member's current data. Stop the others, and remove their addresses from that DNS name.");
    }

    private async Task<(LinkFailure? Problem, bool IsAccepted, ulong Process)> Try(string host)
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
            var fault = await handshake.Probe(slot.Id);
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
