namespace Quorate.Kernel.Storage;

/// <summary>The versions of all files and of all frames between members (docs/design/storage.md#format-versions).</summary>
internal static class FormatVersion
{
    /// <summary>The oldest version of folders and members that this program accepts. It can restore older backups.</summary>
    public const uint First = 8;

    /// <summary>The newest version that this program reads and writes.</summary>
    public const uint Newest = First;

    /// <summary>
    /// A version with the layouts of <see cref="Newest"/> that no release has. Tests and seeds upgrade to it, by giving their servers
    /// this <see cref="Settings.NewestFormat"/>.
    /// </summary>
    public const uint ForTests = Newest + 1;
}
