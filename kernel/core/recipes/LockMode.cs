namespace Quorate.Kernel.Recipes;

/// <summary>
/// The kind of lock that a contender wants: election, exclusive, read, write or semaphore. It determines how the contender's znode is
/// named, and which other contenders can hold the lock at the same time.
/// </summary>
/// <remarks>
/// A znode name consists of a unique prefix, a marker for the lock mode (such as "lock-"), and the sequence number. Readers share a lock,
/// and so do the holders of a semaphore with the same number of permits. All other combinations are mutually exclusive, whether they use
/// Curator's or kazoo's naming scheme.
/// </remarks>
internal sealed class LockMode
{
    private static readonly byte[] CuratorLatch = "latch-"u8.ToArray();
    private static readonly byte[] CuratorLock = "lock-"u8.ToArray();
    private static readonly byte[] CuratorRead = "__READ__"u8.ToArray();
    private static readonly byte[] CuratorWrite = "__WRIT__"u8.ToArray();
    private static readonly byte[] KazooLock = "__lock__"u8.ToArray();
    private static readonly byte[] KazooRead = "__rlock__"u8.ToArray();
    private static readonly byte[] CuratorLease = "lease-"u8.ToArray();
    private static readonly byte[][] Markers = [CuratorLatch, CuratorLock, CuratorRead, CuratorWrite, KazooLock, KazooRead, CuratorLease];

    private readonly byte[] _marker;

    private LockMode(LeaseLayout layout, byte[] marker, int permits = 1)
    {
        Layout = layout;
        _marker = marker;
        Permits = permits;
    }

    /// <summary>The naming scheme of the znodes.</summary>
    public LeaseLayout Layout { get; }

    /// <summary>The number of permits of a semaphore; 1 for all other modes.</summary>
    public int Permits { get; }

    /// <summary>Whether a holder in this mode shares the lock with nobody.</summary>
    public bool IsExclusive => Permits == 1 && _marker != CuratorRead && _marker != KazooRead;

    /// <summary>Whether a contender in this mode creates a <see cref="LockTwin"/>.</summary>
    public bool HasTwin => Layout == LeaseLayout.Automatic && _marker == CuratorLock;

    /// <summary>Creates the mode of a leader election: a single leader, with the others waiting in order.</summary>
    public static LockMode Election(LeaseLayout layout = LeaseLayout.Curator) => Of(layout, CuratorLatch, KazooLock);

    /// <summary>Creates the mode of an exclusive lock: a single owner, with the others waiting in order.</summary>
    public static LockMode Lock(LeaseLayout layout = LeaseLayout.Curator) => Of(layout, CuratorLock, KazooLock);

    /// <summary>Creates the mode of a read lock, which waits for all earlier contenders except readers.</summary>
    public static LockMode Read(LeaseLayout layout = LeaseLayout.Curator) => Of(layout, CuratorRead, KazooRead);

    /// <summary>Creates the mode of a write lock, which waits for all earlier contenders.</summary>
    public static LockMode Write(LeaseLayout layout = LeaseLayout.Curator) => Of(layout, CuratorWrite, KazooLock);

    /// <summary>
    /// Creates the mode of a semaphore with a fixed number of permits, granted in order. The permit count is part of the znode name.
    /// </summary>
    public static LockMode Semaphore(int permits)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(permits, 1);
        var count = Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"of{permits}-"));
        return new(LeaseLayout.Curator, [.. count, .. CuratorLease], permits);
    }

    internal ReadOnlySpan<byte> Marker => _marker;

    /// <summary>
    /// Parses the sequence number from a contender's znode name, in any lock mode. Returns false for any other name, including that of a
    /// <see cref="LockTwin"/>.
    /// </summary>
    internal static bool TryParseNumber(ReadOnlySpan<byte> name, out int number)
    {
        number = 0;
        if (LockTwin.IsTwin(name))
            return false;
        foreach (var marker in Markers)
            if (TryParseNumber(name, marker, out number))
                return true;
        return false;
    }

    /// <summary>Whether a znode name belongs to an election or a plain lock.</summary>
    internal static bool IsLockOrElection(ReadOnlySpan<byte> name) =>
        Has(name, CuratorLatch) || Has(name, CuratorLock) || Has(name, KazooLock);

    /// <summary>Whether this mode is a read lock and the named znode also belongs to a reader, so that the two do not conflict.</summary>
    internal bool ReadsWith(ReadOnlySpan<byte> name) =>
        (_marker == CuratorRead || _marker == KazooRead) && (Has(name, CuratorRead) || Has(name, KazooRead));

    /// <summary>
    /// Whether the named znode belongs to a semaphore with the same permit count, so that it takes one permit rather than the whole lock.
    /// </summary>
    internal bool SharesPermitsWith(ReadOnlySpan<byte> name) => Permits > 1 && Has(name, _marker);

    private static LockMode Of(LeaseLayout layout, byte[] curator, byte[] kazoo) =>
        new(layout, layout == LeaseLayout.Kazoo ? kazoo : curator);

    private static bool Has(ReadOnlySpan<byte> name, ReadOnlySpan<byte> marker) => TryParseNumber(name, marker, out _);

    private static bool TryParseNumber(ReadOnlySpan<byte> name, ReadOnlySpan<byte> marker, out int number)
    {
        number = 0;
        var at = name.LastIndexOf(marker);
        if (at < 0)
            return false;
        var digits = name[(at + marker.Length)..];
        // ZooKeeper formats the sequence number as %010d, which gives ten characters, or eleven for −1,000,000,000 and below.
        return digits.Length is 10 or 11 && System.Buffers.Text.Utf8Parser.TryParse(digits, out number, out var used)
            && used == digits.Length;
    }
}
