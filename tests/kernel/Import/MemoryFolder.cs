using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Import;

/// <summary>Helpers that run the offline tools, such as import and inspect, against an in-memory data directory.</summary>
internal static class MemoryFolder
{
    public delegate void DiskCompletion(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects next);

    /// <summary>Performs the given disk requests, and any further requests that their completions issue, until none remain.</summary>
    public static void Run(this MemoryDisk disk, Effects effects, DiskCompletion completed)
    {
        while (effects.Count > 0)
        {
            var next = new Effects();
            for (var i = 0; i < effects.Count; i++)
            {
                var (outcome, found) = disk.Perform(effects[i], effects.Bytes(effects[i]));
                completed(effects[i].Ticket, outcome, found, next);
            }
            effects = next;
        }
    }

    /// <summary>Writes the data of the given import to a new in-memory disk, and returns that disk.</summary>
    public static MemoryDisk WriteImport(FolderImport import, WallTime now = default)
    {
        Assert.Null(import.Refusal);
        var (disk, effects) = (new MemoryDisk(), new Effects());
        import.Begin(seed: 7, import.CutoverAt(now), effects);
        disk.Run(effects, (ticket, outcome, _, next) => import.Completed(ticket, outcome, next));
        Assert.True(import.IsDurable);
        return disk;
    }

    /// <summary>Reads the data directory on the given disk, as the <c>quorate inspect</c> command does.</summary>
    public static FolderInspection Inspect(MemoryDisk disk)
    {
        var (inspection, effects) = (new FolderInspection(), new Effects());
        inspection.Begin(effects);
        disk.Run(effects, inspection.Completed);
        return inspection;
    }
}
