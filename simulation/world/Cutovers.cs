using Quorate.Kernel.Importing;

namespace Quorate.Simulation;

/// <summary>
/// Simulates an operator who replaces the cluster with a new one that starts from a backup or an import
/// (kernel/docs/design/tools.md#cutover). All members are stopped and wiped, the state is written to one member's disk, and all members
/// restart after the required waiting period. The clients keep running.
/// </summary>
internal sealed class Cutovers(World world) : IEventTarget
{
    private readonly Dictionary<Server, ulong> _copied = [];
    private readonly Dictionary<SessionId, UInt128> _formerPasswords = [];
    private byte[]? _backup;
    private Action? _tellCheckers;   // tells the checkers about the cutover; non-null until the new cluster starts

    /// <summary>The number of cutovers that have begun.</summary>
    public int Count { get; private set; }

    /// <summary>Whether a cutover is in its waiting period: the old cluster has stopped, and the new one has not yet started.</summary>
    public bool IsWaiting => _tellCheckers is not null;

    private CommittedHistory History => world.HistoryCheckers.CommittedHistory;

    /// <summary>
    /// If the given member has finished an online backup, copies the backup from its disk. A real host does the same after each batch.
    /// </summary>
    public void Collect(MemberComputer member, Server server)
    {
        var backup = server.Backup;
        if (backup.Stage is not (BackupStage.Ready or BackupStage.Failed) || _copied.GetValueOrDefault(server) == backup.Begun)
            return;
        _copied[server] = backup.Begun;
        if (backup.Stage == BackupStage.Ready && world.Export.IsUnderWay && !member.Disk.Corruption.HasHappened)
            world.Export.Take(Read(CopyOf(member, backup)));
        else if (backup.Stage == BackupStage.Ready && !member.Disk.HasFailed)
            _backup = CopyOf(member, backup);
        // Use Post, because Ask would start a new batch inside the current one.
        member.Post(new((int)InputKind.Operator, (ulong)OperatorRequest.EndBackup, default, default));
    }

    /// <summary>
    /// Replaces the cluster by restoring the newest backup on <paramref name="target"/>. Does nothing if that backup was taken without
    /// confirmation from a leader.
    /// </summary>
    public void Restore(MemberComputer target)
    {
        if (_backup is null || IsWaiting)
            return;
        var reader = Read(_backup);
        if (reader.Summary is not { } copy || !copy.IsConfirmed)
            return;
        var restore = new FolderRestore(reader, world.Seed + (ulong)Count + 1, target.Clock.Read(world.Now).Wall);
        Replace(target, restore.Begin, restore.Completed, restore.Cutover!.Wait);
        _tellCheckers = () =>
        {
            History.Restored(copy.Zxid, reader.Machine.Zxid);
            History.BeginsAt(reader.Machine.Zxid);
            world.Checkers.CutOver(copy.Index, losesWrites: true);
        };
    }

    /// <summary>
    /// Replaces the cluster by converting the latest committed state to a ZooKeeper snapshot and importing it on <paramref name="target"/>.
    /// Does nothing if no healthy member has applied that state.
    /// </summary>
    public void Import(MemberComputer target)
    {
        var machines = world.Members.Where(static member => member.IsHealthy).Select(static member => member.Server!.Machine);
        if (machines.FirstOrDefault(it => it.AppliedIndex == History.Last) is not { } machine)
            return;
        var (writer, snapshot) = (new ZooKeeperSnapshotWriter(machine), new List<byte>());
        for (var part = writer.Next(); !part.IsEmpty; part = writer.Next())
            snapshot.AddRange(part);
        var import = new FolderImport([$"snapshot.{machine.Zxid.Value:x}"], [], new() { TrustSnapshot = true });
        import.AddEpoch("acceptedEpoch", Encoding.ASCII.GetBytes($"{world.Members.Max(static member => member.Term.Value)}"));
        import.Give(snapshot.ToArray());
        for (var row = 0; row < machine.Sessions.Rows; row++)
            if (machine.Sessions[row] is var session && session.Id != SessionId.None)
                _formerPasswords.TryAdd(session.Id, session.Password);
        var cutover = import.CutoverAt(target.Clock.Read(world.Now).Wall);
        Replace(target, effects => import.Begin(world.Seed + (ulong)Count, cutover, effects), import.Completed, cutover.Wait);
        _tellCheckers = () =>
        {
            History.Model.ForgetExpiries();
            world.Checkers.CutOver(FolderImport.Index, losesWrites: false);
        };
    }

    /// <summary>
    /// Replaces the cluster by importing its own export, taken after it stopped all writes. Sessions survive only if the scenario has a
    /// rollback window, which gives them ZooKeeper-compatible passwords.
    /// </summary>
    /// <param name="target">The member that gets the state.</param>
    /// <param name="export">The export.</param>
    /// <param name="deletions">The zxid at which the export deleted the ephemeral znodes of the sessions that do not survive.</param>
    /// <param name="earliest">The time at which the export command exits. The new cluster starts no earlier.</param>
    public void Import(MemberComputer target, FolderExport export, Zxid deletions, TrueTime earliest)
    {
        world.Counts.Fired(FaultClass.Export);
        var snapshot = new List<byte>();
        for (var part = export.Next(); !part.IsEmpty; part = export.Next())
            snapshot.AddRange(part);
        var import = new FolderImport([export.SnapshotName], [], new() { TrustSnapshot = true });
        import.Give(snapshot.ToArray());
        var endsSessions = world.Scenario.Settings.RollbackWindowEnd == default;
        var sessions = endsSessions ? 0 : History.Model.OpenSessions.Count;
        if (import.Summary!.Sessions != sessions)
            world.Checkers.Report(nameof(StoppedWrites), $"The export has {import.Summary.Sessions} sessions instead of {sessions}.");
        var cutover = import.CutoverAt(target.Clock.Read(world.Now).Wall);
        var start = TrueTime.Later(earliest, world.Now + cutover.Wait);
        Replace(target, effects => import.Begin(world.Seed + (ulong)Count, cutover, effects), import.Completed, start - world.Now);
        _tellCheckers = () =>
        {
            // The model keeps its own latest tree instead of adopting the export's, so that a wrong export is detected.
            if (endsSessions)
                History.Restored(History.Zxid, deletions);
            History.Model.ForgetExpiries();
            History.BeginsAt(export.Summary!.LastZxid);
            world.Checkers.CutOver(FolderImport.Index, losesWrites: endsSessions);
        };
    }

    /// <summary>
    /// Rewrites a ConnectRequest for an imported session: the correct password from before the import is replaced with the one that
    /// ZooKeeper would have issued, which is what the new cluster expects.
    /// </summary>
    public void TranslatePassword(Span<byte> frame)
    {
        if (Kernel.Wire.ConnectRequest.TryRead(frame, out var request) && _formerPasswords.TryGetValue(request.Session, out var former)
            && BinaryPrimitives.TryReadUInt128BigEndian(request.Password, out var given) && given == former)
            BinaryPrimitives.WriteUInt128BigEndian(frame[frame.IndexOf(request.Password)..], ZooKeeperPassword.Of(request.Session));
    }

    /// <inheritdoc/>
    public void HandleEvent(int what, ulong subject, PooledBytes bytes)
    {
        _tellCheckers!();
        _tellCheckers = null;
        Array.ForEach(world.Members, static member => member.AllowUp());
    }

    private static byte[] CopyOf(MemberComputer member, OnlineBackup backup) =>
    [
        .. backup.HeaderBytes,
        .. member.Disk.Files.First(it => it.Name == new DiskFile(DiskFileKind.Snapshot, backup.Snapshot)).Flushed(),
    ];

    private BackupReader Read(byte[] backup)
    {
        var reader = new BackupReader(FormatVersion.ForTests);
        for (int at = 0, part; reader.Wanted > 0; at += part)
            reader.Give(backup.AsSpan(at, part = Math.Min(reader.Wanted, backup.Length - at)));
        if (reader.Refusal is { } refusal)
            world.Checkers.Report(nameof(RestoreOrder), $"A backup from an intact disk is refused: {refusal}");
        return reader;
    }

    private void Replace(MemberComputer target, Action<Effects> begin, Action<DiskTicket, DiskOutcome, Effects> completed, TimeSpan wait)
    {
        Count++;
        Array.ForEach(world.Members, static member => member.Wipe());
        target.Disk.PerformAtOnce(begin, completed);
        world.Events.Add(world.Now + wait, this, 0);
    }
}
