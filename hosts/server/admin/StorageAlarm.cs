namespace Quorate.Hosts.Embedded;

/// <summary>
/// Reports storage problems that put this server's data at risk, in the log and as a metric, so that they are noticed even if nobody runs
/// quorate status.
/// </summary>
internal sealed class StorageAlarm(ServerId id, ILogger log)
{
    private volatile string[] _codes = [];

    /// <summary>The number of storage problems that the last disk check found.</summary>
    public int Count => _codes.Length;

    /// <summary>
    /// Logs the storage problems that have appeared or been resolved since the last call. Problems are compared by code, because their text
    /// can change with the amount of free space.
    /// </summary>
    public void Update(HostStatus status)
    {
        var threats = DiskRules.FindThreats(id.Value, status);
        var former = _codes;
        _codes = [.. threats.Select(static threat => threat.Code)];
        foreach (var begun in threats.Where(threat => !former.Contains(threat.Code)))
            Log(LogLevel.Warning, $"{begun.Detail} {begun.Advice}");
        foreach (var ended in former.Except(_codes))
            Log(LogLevel.Information, $"The problem {ended} is resolved.");
    }

    private void Log(LogLevel level, string text) => HostLog.Message(log, level, text);
}
