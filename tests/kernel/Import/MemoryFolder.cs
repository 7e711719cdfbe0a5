using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Import;

/// <summary>Runs the tools for data folders on a folder in memory.</summary>
internal static class MemoryFolder
{
    public delegate void DiskCompletion(DiskTicket ticket, DiskOutcome outcome, ReadOnlySpan<byte> bytes, Effects next);

    /// <summary>Performs disk requests until there are no more.</summary>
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

    /// <summary>Writes imported data into a new folder.</summary>
    public static MemoryDisk WriteImport(FolderImport import, WallTime now = default)
    {
        Assert.Null(import.Refusal);
        var (disk, effects) = (new MemoryDisk(), new Effects());
        import.Begin(seed: 7, import.CutoverAt(now), effects);
        disk.Run(effects, (ticket, outcome, _, next) => import.Completed(ticket, outcome, next));
        Assert.True(import.IsDurable);
        return disk;
    }

    /// <summary>Reads a folder like quorate inspect.</summary>
    public static FolderInspection Inspect(MemoryDisk disk)
    {
        var (inspection, effects) = (new FolderInspection(), new Effects());
        inspection.Begin(effects);
        disk.Run(effects, inspection.Completed);
        return inspection;
    }
}
