using System.Security.Cryptography;
using Quorate.Hosts.Tcp;
using Quorate.Kernel;

namespace Quorate.Cli;

/// <summary>Writes the first files of a data folder, for an import or a restore.</summary>
internal static class NewFolder
{
    /// <summary>Returns the seed of the folder's secrets.</summary>
    public static ulong Seed() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong)));

    /// <summary>Performs disk requests, and those that their completions add.</summary>
    public static void Write(DataFolder folder, Effects effects, Action<DiskTicket, DiskOutcome, Effects> completed)
    {
        using var log = new ConsoleLog(LogFormats.Detect());
        using var disk = new DiskFiles(folder.Path, folder.LogPath, segmentBytes: 0, TimeSpan.MaxValue, log.CreateLogger(""));
        new DirectDisk(disk).Run(effects, (ticket, outcome, _, next) => completed(ticket, outcome, next));
    }
}
