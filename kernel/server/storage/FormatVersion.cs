namespace Quorate.Kernel.Storage;

/// <summary>The versions of all files and of all frames between members (docs/design.md#format-versions).</summary>
internal static class FormatVersion
{
    /// <summary>The oldest version of folders and members that this program accepts. It can restore older backups.</summary>
    public const uint First = 5;

    /// <summary>The first version whose members all reserve /zookeeper for the super user if an entry says so.</summary>
    public const uint ClosedSystemNodes = 6;

    /// <summary>The first version whose members all know a probation, and the entry that stops writes.</summary>
    public const uint WayBack = 6;

    /// <summary>The first version whose members all know the entry and the frame that postpone expiry.</summary>
    public const uint PostponedExpiry = 6;

    /// <summary>The first version in which the answer to a touch report can defer single sessions.</summary>
    public const uint DeferredTouches = 6;

    /// <summary>The first version whose members all check the czxid and the data of a container when they apply its deletion.</summary>
    public const uint DeleteUnused = 6;

    /// <summary>
    /// The newest version that this program reads and writes. Version 6 has the layouts of version 5. It guarantees that all members follow
    /// the version of their ensemble.
    /// </summary>
    public const uint Newest = 6;
}
