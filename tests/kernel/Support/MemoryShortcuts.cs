using Quorate.Hosts.Memory;
using Quorate.Kernel;

namespace Quorate.Tests.Support;

/// <summary>Test helpers for the in-memory host.</summary>
internal static class MemoryShortcuts
{
    /// <summary>Opens a client connection to the first member, as if from <paramref name="address"/>.</summary>
    public static MemoryConnection Connect(this MemoryEnsemble ensemble, string address = "127.0.0.1") =>
        ensemble.Members[0].Connect(address);

    /// <summary>Asks the first member to stop or to write a snapshot.</summary>
    public static void Ask(this MemoryEnsemble ensemble, OperatorRequest request) => ensemble.Members[0].Ask(request);

    /// <summary>Copies a member's disk. The member's clock must not advance during the copy.</summary>
    public static MemoryDisk CopyDisk(this MemoryMember member)
    {
        var copy = new MemoryDisk();
        copy.CopyFrom(member.Disk);
        return copy;
    }

    /// <summary>Kills the member, overwrites its disk with the given copy, and restarts it.</summary>
    public static void RestartOn(this MemoryMember member, MemoryDisk copy)
    {
        if (!member.IsDown)
            member.Kill();
        member.Disk.CopyFrom(copy);
        member.Restart();
    }
}
