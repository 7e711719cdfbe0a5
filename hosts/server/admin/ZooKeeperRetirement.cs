namespace Quorate.Hosts.Embedded;

/// <summary>
/// Retires the files of the ZooKeeper that this server has replaced, as soon as a write has made them outdated. Until then, an operator can
/// go back by starting ZooKeeper again.
/// </summary>
internal sealed class ZooKeeperRetirement(TakeoverFiles files, ILogger log)
{
    private static readonly TimeSpan WriteInterval = TimeSpan.FromMilliseconds(50), RetryInterval = TimeSpan.FromSeconds(1);

    private volatile Problem? _problem;

    /// <summary>Why ZooKeeper's files are still in place although they are outdated; otherwise null.</summary>
    public Problem? Problem => _problem;

    /// <summary>Waits for the first write, and retires the files. Completes early if the kernel ends.</summary>
    public async Task Run(Server server, KernelQueries queries, Task<string?> kernelEnded)
    {
        if (files.Imported is not { } imported || files.IsZooKeeperRetired)
            return;
        try
        {
            while (!await queries.Ask(it => HasWritten(it, imported)))
                await Task.WhenAny(kernelEnded, Task.Delay(WriteInterval));
        }
        catch (ServerEndedException)
        {
            // The first write may have come just before the stop. The kernel thread has ended, so its state can be read from here.
            if (await kernelEnded is not null || !HasWritten(server, imported))
                return;
        }
        while (!TryRetire() && !kernelEnded.IsCompleted)
            await Task.WhenAny(kernelEnded, Task.Delay(RetryInterval));
    }

    // A new term starts at counter 0, which is no write. Once writes are stopped for an export, the directories are ZooKeeper's again.
    private static bool HasWritten(Server server, Zxid imported) =>
        server.Machine.Zxid is { Counter: > 0 } last && last.Epoch > imported.Epoch && !server.WritesAreStopped;

    private bool TryRetire()
    {
        try
        {
            files.RetireZooKeeper();
            _problem = null;
            HostLog.Message(log, LogLevel.Information,
                "ZooKeeper's data is outdated. Renamed version-2, and left a file of that name so that ZooKeeper cannot start.");
            return true;
        }
        catch (Exception e) when (e is StartRefusedException || DiskErrors.IsFileError(e))
        {
            _problem = DiskRules.ZooKeeperNotRetired(e.Message);
            return false;
        }
    }
}
