namespace Quorate.Kernel;

/// <summary>A snapshot or transaction log in ZooKeeper's <c>version-2</c> directory, as parsed from its file name.</summary>
/// <param name="Name">The name.</param>
/// <param name="IsLog">Whether the file is a transaction log; otherwise it is a snapshot. Logs may be in a separate directory.</param>
/// <param name="Zxid">The last transaction that a snapshot certainly contains, or the first transaction of a log.</param>
/// <param name="Compression">The compression.</param>
internal readonly record struct ZooKeeperFile(string Name, bool IsLog, Zxid Zxid, SnapshotCompression Compression);
