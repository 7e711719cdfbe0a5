namespace Quorate.Hosts.Embedded;

/// <summary>
/// Reloads certificates and secrets when their files change, and makes connections revalidate their credentials. Warns before a certificate
/// expires.
/// </summary>
internal sealed class FileReloader(IReadOnlyList<Reloadable> values, ILogger log, Predicate<Reloadable>? isSuperseded = null) : IDisposable
{
    private const string Superseded = "The configuration for these files has changed, which requires a restart. Restart the affected "
        + "members one at a time. Before each restart, check that this reports no problems on that member: "
        + "quorate status --changing zoo.cfg";
    private const string Expiring = " To check everything else in the meantime: quorate status --changing certificates";

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5), WarningInterval = TimeSpan.FromDays(1);

    // For each reloadable value, the latest file read that timed out. It may still be running.
    private readonly ConcurrentDictionary<Reloadable, Task> _late = [];
    private readonly BlockingCollection<bool> _requests = new(boundedCapacity: 1);
    private volatile bool _isDisposed;

    public IReadOnlyList<Reloadable> Values => values;

    /// <summary>Begins to watch the files.</summary>
    public void Start()
    {
        if (values.Count > 0)
            new Thread(Run) { IsBackground = true, Name = "quorate files" }.Start();
    }

    /// <summary>
    /// Asks the background thread to reload changed files, and returns immediately. Requests that arrive during a reload are coalesced into
    /// one.
    /// </summary>
    public void RequestReload() => _requests.TryAdd(true);

    /// <summary>The earliest expiry time among the loaded certificates; null if none are loaded.</summary>
    public DateTimeOffset? FirstExpiry =>
        values.OfType<Reloadable<TlsCertificates>>().Select(static value => (DateTimeOffset?)value.Current.Expires).Min();

    /// <summary>
    /// Returns warnings, with remedies, about problems such as expired or expiring certificates and changed files that the server has not
    /// loaded.
    /// </summary>
    public IEnumerable<FileWarning> Warnings() => values.Select(WarningOf).Concat(values.Select(RefusalOf)).OfType<FileWarning>();

    public void Dispose()
    {
        _isDisposed = true;
        RequestReload();
    }

    private void Run()
    {
        var nextWarning = DateTimeOffset.MinValue;
        for (var isRequested = false; !_isDisposed; isRequested = _requests.TryTake(out _, Interval))
        {
            ReadChanged(isRequested);
            RecheckConnections();
            if (DateTimeOffset.UtcNow < nextWarning)
                continue;
            nextWarning = DateTimeOffset.UtcNow + WarningInterval;
            foreach (var warning in Warnings())
                HostLog.FileWarning(log, warning.ToString());
        }
    }

    /// <summary>
    /// Reloads changed files synchronously, with no timeout, and then makes existing connections revalidate their credentials.
    /// </summary>
    public void Reload()
    {
        Task.WaitAll([.. _late.Values]);
        foreach (var value in values)
            Read(value);
        RecheckConnections();
    }

    private void RecheckConnections()
    {
        foreach (var value in values)
            value.BeginRound();
    }

    /// <summary>
    /// Reloads changed files, without revalidating existing connections. Files for which automatic reloading is off are read only if
    /// <paramref name="isRequested"/> is set.
    /// </summary>
    /// <remarks>Each value is read on its own thread, so that one hung file system does not delay reloading the other values.</remarks>
    public void ReadChanged(bool isRequested)
    {
        var reads = values.Where(value => (value.IsWatched || isRequested) && !Hangs(value))
            .ToDictionary(static value => value, value => HostConnector.OnOwnThread(() => Read(value)));
        Task.WaitAll([.. reads.Values], Interval);
        foreach (var (value, read) in reads.Where(static it => !it.Value.IsCompleted))
        {
            _late[value] = read;
            HostLog.FileWarning(log, WarningOf(value)?.ToString() ?? $"{value.Source}: reading the files was slow.");
        }
    }

    private bool Hangs(Reloadable value) => _late.GetValueOrDefault(value)?.IsCompleted == false;

    private bool Read(Reloadable value)
    {
        try
        {
            lock (value)
                if (!value.Reload())
                    return false;
            HostLog.FilesRead(log, value.Changed);
            if (WarningOf(value) is { } warning)
                HostLog.FileWarning(log, warning.ToString());
            return true;
        }
        catch (StartRefusedException e)
        {
            HostLog.FilesNotRead(log, value.Changed, e.Message);
            return false;
        }
        finally
        {
            var hasFault = value.Refusal is not null || CertificateWarning(value) is not null;
            value.IsSuperseded = hasFault && isSuperseded?.Invoke(value) == true;
        }
    }

    private static FileWarning? RefusalOf(Reloadable value)
    {
        if (value.Refusal is not { } refusal)
            return null;
        var what = $"{value.Changed}: the files have changed, but the server is still using their previous contents.";
        if (value.IsSuperseded)
            return new(FileFault.Superseded, what, Superseded);
        return new(refusal.MayBePlanned ? FileFault.AwaitsRestart : FileFault.NotInUse, what, $"{value.Reminder} {refusal.Why}".Trim());
    }

    private static FileWarning? CertificateWarning(Reloadable value)
    {
        var now = DateTimeOffset.UtcNow;
        if (value is not Reloadable<TlsCertificates> { Current: { } used } || used.FindWarning(now) is not { } text)
            return null;
        if (value.IsSuperseded)
            return new(FileFault.Superseded, text, Superseded);
        if (used.StillWork(now))
            return new(FileFault.ExpiresSoon, text, (value.Reminder + Expiring).Trim());
        return new(used.HasFault(now) ? FileFault.Unfit : FileFault.ExpiresNow, text, value.Reminder.Trim());
    }

    private FileWarning? WarningOf(Reloadable value)
    {
        if (!Hangs(value))
            return CertificateWarning(value);
        return new(
            FileFault.ReadHangs,
            $"{value.Source}: reading the files is slow or has hung. Changes take effect only when the read completes.",
            "If this persists, check their file system before restarting. A key store with a high iteration count is also slow to read.");
    }
}
