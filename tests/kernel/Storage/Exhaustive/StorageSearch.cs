using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// A model checker that runs every sequence of storage operations within the given bounds. At each disk request it simulates a process kill
/// and every outcome of a power failure, and then corrupts each sector, page and file in turn. <see cref="RecoveryOracle"/> checks every
/// resulting directory, and the search continues from there.
/// </summary>
internal sealed class StorageSearch(SearchScope scope)
{
    private readonly RecoveryOracle _oracle = new(scope.IsSingleServer);
    private readonly Effects _effects = new();
    private readonly Dictionary<(ulong Disk, Obligations, ClusterModel, int Crashes), int> _depthSearched = [];

    /// <summary>
    /// Runs the search and returns the number of recoveries checked. Throws at the first violated guarantee, listing the events that led to
    /// it.
    /// </summary>
    public long Run()
    {
        Explore(FirstState(), scope.Prefix, scope.Depth, scope.Crashes);
        return _oracle.Recoveries;
    }

    // The real storage components cannot be cloned for backtracking, so each branch replays its steps from the last server startup.
    private void Explore(StorageState start, StorageStep[] steps, int depth, int crashes)
    {
        var process = new StorageProcess(start, scope, _effects);
        if (!steps.All(process.TryTake))
            return;
        foreach (var crashed in process.CrashPoints.SelectMany(Crashes))
            Visit(crashed, depth, crashes - 1);
        if (depth == 0)
            return;
        foreach (var step in scope.Steps)
            Explore(start, [.. steps, step], depth - 1, crashes);
    }

    private static IEnumerable<StorageState> Crashes(StorageState state)
    {
        if (!state.Disk.IsFlushed)
            yield return state.After("kill", state.Disk);
        foreach (var (disk, loss) in state.Disk.AfterPowerFailure())
            yield return state.After($"power failure{loss}", disk);
    }

    private void Visit(StorageState crashed, int depth, int crashes)
    {
        if (!TryMarkSearched(crashed, depth, crashes))
            return;
        Restart(crashed, corruption: null, depth, crashes);
        if (!scope.Corrupts || crashed.Owed.WasCorrupted || !crashed.Disk.IsFlushed)
            return;
        var singleFaults = crashed.Disk.Files.SelectMany(static file => file.Corruptions);
        foreach (var corruption in singleFaults.Concat(Corruption.LossesOfEnd(crashed.Disk)))
            Restart(Corrupt(crashed, corruption), corruption, depth, crashes);
    }

    private bool TryMarkSearched(StorageState state, int depth, int crashes)
    {
        // After the last crash only recovery runs, so neither the cluster nor the remaining depth matters.
        var isLast = crashes == 0;
        var cluster = isLast ? default : state.Cluster;
        var key = (state.Disk.Hash, state.Owed, cluster, crashes);
        if (_depthSearched.TryGetValue(key, out var searched) && (isLast || searched >= depth))
            return false;
        _depthSearched[key] = depth;
        return true;
    }

    private void Restart(StorageState state, Corruption? corruption, int depth, int crashes)
    {
        bool canContinue;
        try
        {
            canContinue = _oracle.Check(state, corruption);
        }
        catch (Exception e)
        {
            throw new InvalidOperationException($"{e.Message}\n{state}", e);
        }
        if (canContinue && crashes > 0)
            Explore(state, [], depth, crashes);
    }

    private static StorageState Corrupt(StorageState state, Corruption corruption)
    {
        var losesNewestSegment = corruption.LosesSegment && !state.Disk.Files.Any(HasLaterRecords);
        var hidesEnd = losesNewestSegment || corruption.LosesTailMark;
        var owed = state.Owed with { WasCorrupted = true, MayReport = true, MayNotKnowEnd = hidesEnd };
        var remains = corruption.LostSegments.Aggregate(state.Disk, static (disk, segment) => disk.With(segment, null));
        return state.After(corruption, remains.With(corruption.Name, corruption.Result)) with { Owed = owed };

        bool HasLaterRecords(FileImage file) =>
            file.Name.Kind == DiskFileKind.Journal && file.Name.Number > corruption.Name.Number
            && file.Bytes.Length > SegmentHeader.RecordsAt;
    }

    private StorageState FirstState()
    {
        var empty = new StorageState(new([]), new(1, ModelLog.Empty, ModelLog.Empty), new(ModelLog.Empty, ModelLog.Empty), []);
        return scope.Origin switch
        {
            StorageOrigin.Empty => empty,
            StorageOrigin.Imported => empty with { Disk = new([SuperblockFile(scope.FirstSuperblock with { Starts = 0 })]) },
            _ => new StorageProcess(empty, scope, _effects).CrashPoints.Last() with { Events = [] },
        };
    }

    private static FileImage SuperblockFile(SuperblockState state)
    {
        var slot = new byte[SuperblockImage.SlotBytes];
        new SuperblockImage(0, 1, state).Write(slot);
        return FileImage.Flushed(new(DiskFileKind.Superblock, 0), [.. slot, .. slot]);
    }
}
