using System.Numerics;
using System.Runtime.CompilerServices;

namespace Quorate.Kernel.Trees;

/// <summary>
/// A hash index over the entries of a long ACL. It makes the cost of a permission check depend on the number of the client's identities
/// rather than on the length of the ACL.
/// </summary>
internal sealed class AclIndex
{
    /// <summary>
    /// A hash table slot with the combined permissions of one identity. <c>Entry</c> is the offset of that identity's first entry in the
    /// encoded ACL, or 0 if the slot is empty. The hash is stored so that most mismatches need no decoding.
    /// </summary>
    private record struct Grant(uint Hash, int Entry, Permissions Permissions);

    private readonly ulong _key;
    private readonly Grant[] _grants;
    private readonly List<(IpPrefix Prefix, Permissions Permissions)> _prefixes = [];

    /// <summary>Builds the index for the given ACL.</summary>
    /// <param name="list">The ACL to index.</param>
    /// <param name="key">A secret hash seed, so that clients cannot construct entries whose hashes collide.</param>
    public AclIndex(AclList list, ulong key)
    {
        _key = key;
        _grants = new Grant[(int)BitOperations.RoundUpToPowerOf2((uint)list.Count * 2)];
        var reader = new JuteReader(list.Bytes);
        reader.Int();
        for (var i = 0; i < list.Count; i++)
        {
            var offset = reader.Position;
            Add(list.Bytes, offset, AclEntry.Read(ref reader));
        }
        _prefixes.Capacity = _prefixes.Count;
    }

    public Permissions ForAnyone { get; private set; }

    /// <summary>The union of the permissions of all ACL entries with the sasl scheme.</summary>
    public Permissions ForAnySasl { get; private set; }

    /// <summary>The number of IP address prefixes in the ACL. They are not hashed, so each check scans all of them.</summary>
    public int Prefixes => _prefixes.Count;

    /// <summary>The memory used by the index, in bytes.</summary>
    public long RetainedBytes => _grants.Length * Unsafe.SizeOf<Grant>() + _prefixes.Capacity * Unsafe.SizeOf<(IpPrefix, Permissions)>();

    /// <summary>
    /// Returns the permissions that the ACL grants to the given identity. For the ip scheme, use the overload that takes an address.
    /// </summary>
    /// <param name="list">The encoded ACL from which the index was built.</param>
    /// <param name="identity">The identity.</param>
    public Permissions For(ReadOnlySpan<byte> list, in Identity identity) => Find(list, identity.Scheme, identity.Id, out _).Permissions;

    public Permissions For(IpAddress address)
    {
        var permissions = Permissions.None;
        foreach (var (prefix, granted) in _prefixes)
            if (prefix.Contains(address))
                permissions |= granted;
        return permissions;
    }

    private void Add(ReadOnlySpan<byte> list, int offset, in AclEntry entry)
    {
        if (entry.Scheme.SequenceEqual(Schemes.World) && entry.Id.SequenceEqual(Schemes.Anyone))
            ForAnyone |= entry.Permissions;
        if (entry.Scheme.SequenceEqual(Schemes.Sasl))
            ForAnySasl |= entry.Permissions;
        if (entry.Scheme.SequenceEqual(Schemes.Ip))
        {
            if (IpPrefix.TryParse(entry.Id, out var prefix))
                _prefixes.Add((prefix, entry.Permissions));
            return;
        }
        ref var grant = ref Find(list, entry.Scheme, entry.Id, out var hash);
        grant = new(hash, grant.Entry == 0 ? offset : grant.Entry, grant.Permissions | entry.Permissions);
    }

    /// <summary>Finds an identity's slot, or the empty slot where it belongs.</summary>
    private ref Grant Find(ReadOnlySpan<byte> list, ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id, out uint hash)
    {
        hash = (uint)Hash64.Bytes(id, _key);
        for (var place = (int)hash; ; place++)
        {
            ref var grant = ref _grants[place & (_grants.Length - 1)];
            if (grant.Entry == 0)
                return ref grant;
            if (grant.Hash != hash)
                continue;
            var reader = new JuteReader(list[grant.Entry..]);
            var entry = AclEntry.Read(ref reader);
            if (entry.Scheme.SequenceEqual(scheme) && entry.Id.SequenceEqual(id))
                return ref grant;
        }
    }
}
