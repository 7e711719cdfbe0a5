namespace Quorate.Hosts.Embedded;

/// <summary>
/// Keeps a clone of a member out of the cluster. A server is a clone if another process with its id and its disk id answers at its own
/// address. The clone would take that member's place at its next restart, and the member's disk would become outdated.
/// </summary>
/// <remarks>
/// The finding is stored in the data directory, because the member may be down when the clone starts again. Each line has the disk
/// id and one of the cluster's addresses, so it holds only for this data, and while the server lines name any of those addresses.
/// </remarks>
internal sealed class CloneCheck(Settings settings, string folder, ulong diskId, PeerLinks links, int? peerPort)
{
    /// <summary>How long the check may delay a start. An address may drop packets, as it does behind some NATs.</summary>
    private static readonly TimeSpan StartDelayMax = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan FirstRetry = TimeSpan.FromMilliseconds(250), LastRetry = TimeSpan.FromSeconds(10);

    private readonly string _mark = Path.Combine(folder, FolderEntries.CloneName);

    /// <summary>Completes with the reason to stop, or with null once this server cannot be a clone.</summary>
    public Task<string?> Finding { get; private set; } = Task.FromResult<string?>(null);

    /// <summary>
    /// Starts the check on a recovered server, and waits briefly for its first result. An empty server is never a clone: it may be a
    /// replacement that has booted before the old machine is gone.
    /// </summary>
    /// <exception cref="StartRefusedException">This server is a clone.</exception>
    public async Task Start(KernelQueries queries, Task kernelEnded)
    {
        if (!await queries.Ask(static server => server.Lifecycle.IsInEnsemble))
            return;
        var contacts = await queries.Ask(static server => server.Contacts);
        // A line with 0.0.0.0 has no address, so the one in the member list counts.
        var known = settings.Ensemble.Concat(contacts).Where(static line => line.PeerAddress.Length > 0).ToList();
        if (!PeerAddress.TryParse(known.Find(line => line.Id == settings.Id)?.PeerAddress ?? "", out var own))
            return;
        string[] lines = [.. known.Select(line => $"{diskId:x16} {line.PeerAddress}").Distinct()];
        if (File.Exists(_mark) && ConfigFiles.ReadText(_mark).Split('\n').Intersect(lines).Any())
            throw new StartRefusedException(Refusal);
        var probed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Finding = Search(own, lines, probed, kernelEnded);
        if (await Task.WhenAny(Finding, probed.Task, Task.Delay(StartDelayMax)) == Finding && await Finding is { } refusal)
            throw new StartRefusedException(refusal);
    }

    private string Refusal =>
        $"This server is a clone: member {settings.Id} was found running at its address, with the same data directory. Stop this server, "
        + "or give it server lines that name none of that cluster's addresses. "
        + $"If it must replace that member, stop the other one for good, and delete {_mark}";

    /// <summary>Probes until the address leads to this server or to the original, which may be unreachable at first.</summary>
    private async Task<string?> Search(PeerAddress own, string[] lines, TaskCompletionSource probed, Task kernelEnded)
    {
        var backoff = new Backoff(FirstRetry, LastRetry);
        while (!kernelEnded.IsCompleted && !await ListensAt(own))
        {
            if (await links.FindOriginal(own) is not { } failure)
                return Mark(lines);
            if (failure.Fault is PeerFault.ProbeOnly)
                break;
            probed.TrySetResult();
            await Task.Delay(backoff.Next());
        }
        return null;
    }

    private async Task<bool> ListensAt(PeerAddress address) =>
        address.Port == peerPort && await HostConnector.OnOwnThread(() => ListenAddress.IsLocal(address.Host));

    private string Mark(string[] lines)
    {
        try
        {
            FileSync.WriteText(_mark, string.Join('\n', lines));
            return Refusal;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return $"{Refusal} (it could not be written: {e.Message})";
        }
    }
}
