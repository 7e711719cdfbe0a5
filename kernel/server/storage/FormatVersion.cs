namespace Quorate.Kernel.Storage;

/// <summary>The versions of all files and of all frames between members (docs/design.md#format-versions).</summary>
internal static class FormatVersion
{
    /// <summary>The version of programs that have no command to commit an upgrade. No older version can be read.</summary>
    public const uint First = 3;

    /// <summary>The first version whose members all reserve /zookeeper for the super user if an entry says so.</summary>
    public const uint ClosedSystemNodes = 4;

    /// <summary>The first version whose members all know a probation, and the entry that stops writes.</summary>
    public const uint WayBack = 4;

    /// <summary>The first version whose members all know the entry and the frame that postpone expiry.</summary>
    public const uint PostponedExpiry = 4;

    /// <summary>The first version in which the answer to a touch report can defer single sessions.</summary>
    public const uint DeferredTouches = 4;

    /// <summary>The first version whose members all check the czxid and the data of a container when they apply its deletion.</summary>
    public const uint DeleteUnused = 4;

    /// <summary>
    /// The newest version that this program reads and writes. Version 4 has the layouts of version 3. It guarantees that all members follow
    /// the version of their ensemble.
    /// </summary>
    public const uint Newest = 4;
}
