namespace Quorate.Kernel.Storage;

/// <summary>
/// The format version numbers, which cover both the files on disk and the messages between members
/// (docs/design/storage.md#format-versions).
/// </summary>
internal static class FormatVersion
{
    /// <summary>The oldest format version accepted in data directories and from peers. Older backups can still be restored.</summary>
    public const uint First = 8;

    /// <summary>The newest version that this program reads and writes.</summary>
    public const uint Newest = First;

    /// <summary>
    /// A test-only version with the same layouts as <see cref="Newest"/>. Tests and simulations upgrade to it by setting
    /// <see cref="Settings.NewestFormat"/>.
    /// </summary>
    public const uint ForTests = Newest + 1;
}
