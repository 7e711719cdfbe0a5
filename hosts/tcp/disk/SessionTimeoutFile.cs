namespace Quorate.Hosts.Tcp;

/// <summary>The file that tells an offline backup or export the longest timeout of the sessions that a server opens.</summary>
internal static class SessionTimeoutFile
{
    // Every release recognizes this prefix as a server's own file.
    private const string Name = "quorate.journal-session-timeout";

    /// <summary>Returns the recorded timeout; null if there is none.</summary>
    public static TimeSpan? Read(string dataDir)
    {
        var text = DiskErrors.ReadOr("", () => ConfigFiles.ReadText(Path.Combine(dataDir, Name)));
        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds);
        return isNumber ? TimeSpan.FromMilliseconds(milliseconds) : null;
    }

    /// <summary>Records the timeout of a starting server, if it has changed.</summary>
    /// <exception cref="StartRefusedException">The file cannot be written.</exception>
    public static void Update(string dataDir, TimeSpan timeout)
    {
        if (Read(dataDir) == timeout)
            return;
        var path = Path.Combine(dataDir, Name);
        try
        {
            FileSync.WriteText(path, ((int)timeout.TotalMilliseconds).ToString(CultureInfo.InvariantCulture));
        }
        catch (Exception e) when (DiskErrors.IsFileError(e))
        {
            var advice = DiskErrors.IsFull(e) ? DiskErrors.MakeRoom : "Check the device and the file's owner.";
            throw new StartRefusedException($"{path} cannot be written: {DiskErrors.Describe(e).TrimEnd('.')}. {advice}", e);
        }
    }
}
