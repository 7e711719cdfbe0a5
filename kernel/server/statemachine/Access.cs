using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>Decides whether a connection's identities permit an operation on a znode (docs/semantics.md#access-decisions).</summary>
/// <remarks>
/// <para>
/// The result depends only on the ACL and the client's identities. Both are in the log, so every member gets the same result. One matching
/// ACL entry is enough; there are no deny entries. The superuser may do everything.
/// </para>
/// <para>
/// The result for a long ACL is cached until different identities are checked. So a request evaluates each long ACL once, however many
/// operations it has. Client reads and applied log entries use separate instances of this class.
/// </para>
/// </remarks>
internal sealed class Access
{
    private const Permissions Everything = (Permissions)(-1);

    private const int CacheCapacity = 1024;

    private readonly ProvenIdentities _identities = new();
    private Dictionary<ulong, Permissions> _cache = [];   // the current requester's permissions, by ACL serial number
    private AclTable? _lists;
    private bool _isInRequest, _knowsRequester;

    /// <summary>Measures the bytes touched by ACL checks. Read requests charge their own work to this meter too.</summary>
    public WorkMeter Work { get; } = new();

    /// <summary>The total number of ACL entries that have been compared with client identities.</summary>
    public long EntriesRead { get; private set; }

    /// <summary>Whether an ACL grants any of the requested permissions. Adds to <see cref="Work"/> and <see cref="EntriesRead"/>.</summary>
    /// <param name="lists">The tree's ACL table.</param>
    /// <param name="list">The index of the znode's ACL in that table. A null or empty ACL permits everything.</param>
    /// <param name="any">The requested permissions, of which a single one suffices: getACL requests READ or ADMIN.</param>
    /// <param name="identities">The identities of the connection, as encoded by <see cref="Identities"/>.</param>
    /// <param name="skip">Whether everything is permitted (skipACL).</param>
    public bool Allows(AclTable lists, int list, Permissions any, ReadOnlySpan<byte> identities, bool skip)
    {
        if (skip || list == AclTable.OpenToAll)
            return true;
        return IsSuper(lists, identities) || (PermissionsOf(lists, list) & any) != 0;
    }

    /// <summary>
    /// Whether the given identities include the superuser. Also caches them for the following ACL checks, and charges that to the work
    /// meter.
    /// </summary>
    public bool IsSuper(AclTable lists, ReadOnlySpan<byte> identities)
    {
        if (_knowsRequester)
            return _identities.IsSuper;
        Work.Touch(identities.Length);
        if (!_identities.Are(identities) || _lists != lists)
            Begin(lists, identities);
        _knowsRequester = _isInRequest;
        return _identities.IsSuper;
    }

    /// <summary>
    /// Opens a scope for a request that needs many ACL checks. The client's identities are read only once, so every check must pass the
    /// same identities until the scope is disposed.
    /// </summary>
    public Request BeginRequest()
    {
        _isInRequest = true;
        return new(this);
    }

    /// <summary>The scope of <see cref="BeginRequest"/>.</summary>
    public readonly ref struct Request(Access access)
    {
        public void Dispose() => access._isInRequest = access._knowsRequester = false;
    }

    private void Begin(AclTable lists, ReadOnlySpan<byte> identities)
    {
        _lists = lists;
        _identities.Set(identities, lists.HashKey);
        Work.Touch(identities.Length + _identities.Count * WorkMeter.ItemBytes);
        if (_cache.Count > CacheCapacity)
            _cache = [];   // Replace a large dictionary: clearing costs time proportional to its capacity, on every change of requester.
        else if (_cache.Count > 0)
            _cache.Clear();
    }

    private Permissions PermissionsOf(AclTable lists, int list)
    {
        if (!lists.IsLong(list))
            return PermissionsOf(lists[list]);
        var serial = lists.SerialOf(list);
        if (_cache.TryGetValue(serial, out var permissions))
            return permissions;
        var bytes = lists.BytesOf(list);
        permissions = bytes.Length < _identities.Length ? PermissionsOf(lists[list]) : PermissionsIn(lists.IndexOf(list), bytes);
        _cache.Add(serial, permissions);
        return permissions;
    }

    private Permissions PermissionsIn(AclIndex index, ReadOnlySpan<byte> list)
    {
        Count(_identities.ComparisonsWith(index), _identities.Length);
        return _identities.PermissionsIn(index, list);
    }

    private void Count(int entries, int bytes)
    {
        EntriesRead += entries;
        Work.Touch((long)entries * WorkMeter.ItemBytes + bytes);
    }

    private Permissions PermissionsOf(AclList list)
    {
        if (list.Count == 0)
            return Everything;
        Count(list.Count, list.Bytes.Length);
        var granted = Permissions.None;
        foreach (var entry in list)
            if ((entry.Permissions & ~granted) != 0 && (IsAnyone(entry) || _identities.AreNamedBy(entry)))
                granted |= entry.Permissions;
        return granted;
    }

    private static bool IsAnyone(in AclEntry entry) => entry.Scheme.SequenceEqual(Schemes.World) && entry.Id.SequenceEqual(Schemes.Anyone);
}
