namespace Quorate.Hosts.Embedded;

/// <summary>
/// Probes the peers from which an empty server has not heard yet, and tells the kernel which of them are absent. The client ports of a new
/// cluster's first member would otherwise never open.
/// </summary>
internal sealed class AbsentPeers(PeerLinks links, KernelQueries queries, Mailbox<QueuedInput> mailbox)
{
    private static readonly TimeSpan PauseStep = TimeSpan.FromMilliseconds(25), PauseMax = TimeSpan.FromMilliseconds(500);

    /// <summary>Runs until the kernel awaits no peer, or has stopped.</summary>
    public async Task Report()
    {
        try
        {
            for (var pause = TimeSpan.Zero; await queries.Ask(static server => server.AwaitedPeers.ToArray()) is [_, ..] awaited;)
            {
                await Task.WhenAll([.. awaited.Select(ReportIfAbsent), Task.Delay(pause)]);
                pause = pause < PauseMax ? pause + PauseStep : PauseMax;
            }
        }
        catch (ServerEndedException)
        {
            // The ports stay closed.
        }
    }

    private async Task ReportIfAbsent(EnsembleMember peer)
    {
        if (await IsAbsent(peer))
            mailbox.PutUrgent(QueuedInput.Of(OperatorRequest.ReportAbsent, [peer.Id.Value]));
    }

    /// <summary>
    /// Returns whether no server that might list this one runs at the peer's address. A server that rejects the link, for example because
    /// of a wrong secret, may be a member of the cluster that this server is meant to join.
    /// </summary>
    private async Task<bool> IsAbsent(EnsembleMember peer)
    {
        if (!PeerAddress.TryParse(peer.PeerAddress, out var address) || links.FailureOf(peer.Id) is { Fault: PeerFault.NotListed })
            return true;
        return await links.Probe(peer.Id, address) is { IsRejection: false };
    }
}
