namespace Quorate.Hosts.Embedded;

/// <summary>Reports threats to this server's data in the log and as a metric, in case nobody runs quorate status in time.</summary>
internal sealed class StorageAlarm(ServerId id, ILogger log)
{
    private volatile string[] _codes = [];

    /// <summary>The number of such problems at the last examination.</summary>
    public int Count => _codes.Length;

    /// <summary>Logs the problems that have begun or ended. It compares codes, since a text changes with the free space.</summary>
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
