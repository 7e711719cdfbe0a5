using Quorate.Kernel;
using Quorate.Kernel.Storage;

namespace Quorate.Tests.Storage;

/// <summary>
/// Collects the snapshot and entries that recovery replays into a model log. Throws if an entry does not continue that log.
/// </summary>
internal sealed class ModelSink(bool isAlone) : IRecoverySink
{
    public ModelLog Log { get; private set; } = ModelLog.Empty;

    public bool IsAlone => isAlone;

    public bool NeedsHistory { get; init; }

    /// <summary>If set, every delivered entry must belong to this log, even if recovery discards the entry later.</summary>
    public ModelLog? Within { get; init; }

    public void Superblock(SuperblockState state) { }

    public void SnapshotHeader(ReadOnlySpan<byte> header) { }

    public void SnapshotRecord(ReadOnlySpan<byte> record) { }

    public bool SnapshotTrailer(in LogPosition position, ReadOnlySpan<byte> trailer)
    {
        Log = ModelLog.Of(position.Chain);
        return true;
    }

    public void SnapshotLost() => Log = ModelLog.Empty;

    public void Entry(in JournalEntry entry, ReadOnlySpan<byte> body)
    {
        var longer = ModelLog.Of(entry.Chain);
        Assert.True(longer.Take(longer.Count - 1) == Log, "An entry does not continue the log.");
        Assert.True(body.SequenceEqual(ModelLog.Body), "An entry has a corrupt body.");
        Assert.True(Within is null || Within.StartsWith(longer), "A truncated entry is delivered.");
        Log = longer;
    }
}
