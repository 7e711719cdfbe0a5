namespace Quorate.Cli;

/// <summary>Reads the data folder of a stopped member.</summary>
internal static class StoppedMember
{
    /// <summary>
    /// The error message for a missing journal. This is an error because the latest snapshot alone would silently omit all later writes.
    /// </summary>
    public const string NoJournal = $"The journal is not in this directory. {NameJournal}";

    /// <summary>The part of an error message that tells the operator how to specify the journal directory.</summary>
    public const string NameJournal = "Specify its location: --dataLogDir DIR.";

    private const string IfJournalIsLost =
        " If the journal is permanently lost, specify the directory that used to hold it. That saves the last snapshot.";

    /// <summary>Recovers the state of the member without changing its folder.</summary>
    /// <param name="folder">The data folder.</param>
    /// <param name="logs">The folder of the journal; null if the operator has not given one.</param>
    /// <param name="acceptsLoss">Whether to return the intact part of a single server's corrupt data.</param>
    /// <exception cref="StartRefusedException">
    /// There is no state, it is corrupt or incomplete, or a server has been started on the folder.
    /// </exception>
    public static FolderInspection Read(string folder, string? logs, bool acceptsLoss = false)
    {
        using var files = new ReadOnlyFiles(folder, Path.GetFullPath(logs ?? folder));
        var found = files.Found;
        if (found.Count == 0)
            throw new StartRefusedException($"{folder} contains no Quorate data.");
        var inspection = new FolderInspection { AcceptsLoss = acceptsLoss };
        new DirectDisk(files).Run(inspection.Begin, inspection.Completed);
        // This command does not lock the data directory, because that would prevent a server from starting. So check that no server started
        // while the files were being read.
        if (FolderHolder.Of(folder) is { } holder)
            throw new StartRefusedException($"{folder} is now in use by {holder}. Run the command again.");
        if (logs is null && LacksJournal(inspection, found))
            throw new StartRefusedException($"{folder} is incomplete: {NoJournal}{(acceptsLoss ? IfJournalIsLost : "")}");
        if (files.JournalElsewhere is { } problem)
            throw new StartRefusedException($"{folder} is incomplete: {problem} {NameJournal}");
        if (!acceptsLoss && LacksJournal(inspection, found))
            throw new StartRefusedException($"{logs} has neither a journal nor a tail mark, so the writes since the last snapshot are "
                + "missing. Put these files back, or restore an earlier backup.");
        if (inspection.Refusal is { } refusal)
            throw new StartRefusedException($"A server could not start on {folder}, so it cannot be backed up: {refusal}");
        if (inspection.State is not { Index.Value: > 0 } && inspection.Notes.Count > 0)
            throw new StartRefusedException($"{folder} contains no recoverable state: {inspection.Notes[0]}");
        if (inspection.State is not { Index.Value: > 0 })
            throw new StartRefusedException($"{folder} contains no state: this member has never joined a cluster.");
        return inspection;
    }

    /// <summary>
    /// Returns whether the member is known to have written a journal, but no journal segment or tail mark file was found.
    /// </summary>
    public static bool LacksJournal(FolderInspection inspection, List<(DiskFile File, long Length)> found) =>
        inspection.HasJournal && !found.Exists(static it => it.File.Kind is DiskFileKind.Journal or DiskFileKind.TailMark);
}
