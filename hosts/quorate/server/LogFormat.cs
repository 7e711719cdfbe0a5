namespace Quorate.Cli;

/// <summary>The formats of the log.</summary>
internal enum LogFormat
{
    /// <summary>Time, level and text.</summary>
    Text,
    /// <summary>One JSON object per line, with the message's named values as properties.</summary>
    Json,
    /// <summary>The syslog priority and the text, as journald expects them. journald adds the timestamp.</summary>
    Journald,
}

/// <summary>Chooses the format of the log.</summary>
internal static class LogFormats
{
    /// <summary>The symlink for standard error. Under journald, its target has the form socket:[INODE].</summary>
    private const string StandardError = "/proc/self/fd/2";

    /// <summary>Returns <see cref="LogFormat.Journald"/> if stderr goes to the journal, else <see cref="LogFormat.Text"/>.</summary>
    public static LogFormat Detect()
    {
        // systemd sets JOURNAL_STREAM to DEVICE:INODE. A child process inherits the variable even if its output is redirected, so compare
        // the inode with that of stderr.
        var stream = Environment.GetEnvironmentVariable("JOURNAL_STREAM")?.Split(':');
        return stream is [_, var inode] && OperatingSystem.IsLinux() && new FileInfo(StandardError).LinkTarget == $"socket:[{inode}]"
            ? LogFormat.Journald
            : LogFormat.Text;
    }
}
