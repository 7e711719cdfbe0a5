namespace Quorate.Kernel.Importing;

/// <summary>The files of a <c>version-2</c> directory: its snapshots and logs, and the order in which to read them.</summary>
internal sealed class ZooKeeperFolder
{
    private readonly List<ZooKeeperFile> _snapshots = [];
    private readonly List<ZooKeeperFile> _logs = [];

    /// <summary>Sorts the given file names into snapshots and transaction logs, and ignores all other files.</summary>
    /// <param name="snapshotNames">The names in <c>dataDir/version-2</c>.</param>
    /// <param name="logNames">The names in <c>dataLogDir/version-2</c>; the same as those of the snapshots unless logs have a separate
    /// directory.</param>
    public ZooKeeperFolder(IEnumerable<string> snapshotNames, IEnumerable<string> logNames)
    {
        foreach (var name in snapshotNames)
            if (TryParse(name, out var file) && !file.IsLog)
                _snapshots.Add(file);
        foreach (var name in logNames)
            if (TryParse(name, out var file) && file.IsLog)
                _logs.Add(file);
        _snapshots.Sort(static (a, b) => a.Zxid != b.Zxid ? b.Zxid.CompareTo(a.Zxid) : a.Compression.CompareTo(b.Compression));
        _logs.Sort(static (a, b) => a.Zxid.CompareTo(b.Zxid));
    }

    /// <summary>The snapshots, newest first. If two have the same zxid, the uncompressed one is first.</summary>
    public IReadOnlyList<ZooKeeperFile> Snapshots => _snapshots;

    /// <summary>All logs, oldest first.</summary>
    public IReadOnlyList<ZooKeeperFile> Logs => _logs;

    /// <summary>Returns the logs to replay after <paramref name="zxid"/>, in order.</summary>
    /// <remarks>
    /// A log file is named after the zxid of its first transaction. So replay starts with the last file that begins at or before
    /// <paramref name="zxid"/> + 1.
    /// </remarks>
    public IReadOnlyList<ZooKeeperFile> LogsAfter(Zxid zxid)
    {
        var first = _logs.FindLastIndex(log => log.Zxid.Value <= zxid.Value + 1);
        return _logs.GetRange(Math.Max(first, 0), _logs.Count - Math.Max(first, 0));
    }

    /// <summary>Parses a file name: <c>snapshot.</c> or <c>log.</c>, a hexadecimal number, and a snapshot's compression suffix.</summary>
    public static bool TryParse(string name, out ZooKeeperFile file)
    {
        var isLog = name.StartsWith("log.", StringComparison.Ordinal);
        file = default;
        if (!isLog && !name.StartsWith("snapshot.", StringComparison.Ordinal))
            return false;
        var number = name.AsSpan(name.IndexOf('.', StringComparison.Ordinal) + 1);
        var dot = number.IndexOf('.');
        var suffix = dot < 0 ? "" : number[dot..];
        var compression = suffix switch
        {
            "" => SnapshotCompression.None,
            ".gz" when !isLog => SnapshotCompression.Gzip,
            ".snappy" when !isLog => SnapshotCompression.Snappy,
            _ => (SnapshotCompression?)null,
        };
        var hex = dot < 0 ? number : number[..dot];
        if (compression is null)
            return false;
        if (!long.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var zxid) || zxid < 0)
            return false;
        file = new(name, isLog, new(zxid), compression.Value);
        return true;
    }

    /// <summary>Parses the decimal text of <c>acceptedEpoch</c>, <c>currentEpoch</c> or <c>myid</c>.</summary>
    public static bool TryParseNumber(ReadOnlySpan<byte> text, out long number) =>
        long.TryParse(Encoding.UTF8.GetString(text).AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out number);
}
