namespace Quorate.Cli;

/// <summary>Writes the initial files of a new data directory, for an import or a restore.</summary>
internal static class NewFolder
{
    private const int Failed = 2;

    /// <summary>Reports that the data directory could not be written. Returns the exit code.</summary>
    public static int Fail(DataFolder folder, string? failure, string done) => CommandLines.Fail(
        // Remove the error's advice to restart the server, because no server is running during an import or restore.
        Regex.Replace(failure ?? "The data directory could not be written.", "[,.] [Tt]hen start the server again", "")
        + $" Nothing was {done}; delete what was written to {folder.Path}, and run the command again.", Failed);

    /// <summary>Runs an import's or restore's disk requests to completion, including follow-up requests.</summary>
    public static void Write(DataFolder folder, Action<Effects> begin, Action<DiskTicket, DiskOutcome, Effects> completed)
    {
        using var log = new ConsoleLog(LogFormats.Detect());
        using var disk = new DiskFiles(folder.Path, folder.LogPath, segmentBytes: 0, TimeSpan.MaxValue, log.CreateLogger(""));
        new DirectDisk(disk).Run(begin, (ticket, outcome, _, next) => completed(ticket, outcome, next));
    }
}
