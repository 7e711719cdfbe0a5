namespace Quorate.Cli;

/// <summary>Replays history from the data directory of a member, which may be running.</summary>
internal static class FolderHistory
{
    /// <summary>
    /// How many times to try reading the data directory. A read can fail because a running member deletes old files concurrently.
    /// </summary>
    private const int Attempts = 3;

    /// <summary>Replays the snapshots and journal in the given data directory. Stops early if a log entry cannot be applied.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="logs">The folder of the journal.</param>
    /// <param name="create">Creates the inspection for an attempt.</param>
    /// <exception cref="StartRefusedException">The folder has no data, or is corrupt or incomplete.</exception>
    public static FolderInspection Read(string folder, string logs, Func<FolderInspection> create)
    {
        for (var attempt = 1; ; attempt++)
        {
            using var files = new ReadOnlyFiles(folder, logs);
            if (!Directory.Exists(folder) || files.Found.Count == 0)
                throw new StartRefusedException(
                    $"{folder} contains no Quorate data. Specify a member's data directory: --dir DIR.");
            var inspection = create();
            new DirectDisk(files).Run(inspection.Begin, inspection.Completed);
            if (StoppedMember.LacksJournal(inspection, files.Found))
                throw new StartRefusedException($"{folder} is incomplete: {StoppedMember.NoJournal}");
            if (inspection.Refusal is null || inspection.FailedEntry is not null)
                return inspection;
            if (attempt == Attempts || FolderHolder.Of(folder, acceptsCopy: true) is null)
                throw new StartRefusedException($"{folder}: {inspection.Refusal}");
        }
    }
}
