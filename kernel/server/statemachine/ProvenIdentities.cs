using Quorate.Kernel.Trees;

namespace Quorate.Kernel.StateMachine;

/// <summary>
/// The authenticated identities of a connection. They are indexed by hash, so that an ACL entry can be matched without comparing it with
/// every identity.
/// </summary>
internal sealed class ProvenIdentities
{
    private readonly Arena _identities = new(256);
    private readonly List<IpAddress> _addresses = [];
    private ulong _hashKey;
    private bool _areForAnySasl;
    // Limits the hash table to the slots that the current identities need, so that clearing it stays cheap after the array has grown.
    private int _mask = 3;
    private int[] _places = new int[4];   // hash table: an identity's offset in _identities plus 1, or 0 if empty

    /// <summary>The SASL user name that matches every ACL entry with the sasl scheme, as in ZooKeeper.</summary>
    private static ReadOnlySpan<byte> SaslAdministrator => "super"u8;

    /// <summary>Whether the identities include the super user, who bypasses all ACLs.</summary>
    public bool IsSuper { get; private set; }

    public int Count { get; private set; }

    /// <summary>The size of the encoded identities, in bytes.</summary>
    public int Length => _identities.Length;

    /// <summary>Whether the given encoded identities equal the ones that this object holds.</summary>
    public bool Are(ReadOnlySpan<byte> identities) => _identities.Written.SequenceEqual(identities);

    /// <summary>Replaces the identities.</summary>
    /// <param name="identities">The identities of the connection, as encoded by <see cref="Identities"/>.</param>
    /// <param name="hashKey">A secret hash seed, so that clients cannot construct identities whose hashes collide.</param>
    public void Set(ReadOnlySpan<byte> identities, ulong hashKey)
    {
        _hashKey = hashKey;
        _identities.Clear();
        _identities.Append(identities);
        _addresses.Clear();
        IsSuper = false;
        _areForAnySasl = false;
        var count = 0;
        foreach (var identity in new Identities(identities))
        {
            count++;
            IsSuper |= identity.Scheme.SequenceEqual(Schemes.Super);
            _areForAnySasl |= identity.Scheme.SequenceEqual(Schemes.Sasl) && identity.Id.SequenceEqual(SaslAdministrator);
            if (identity.Scheme.SequenceEqual(Schemes.Ip) && IpAddress.TryParse(WithoutZone(identity.Id), out var address))
                _addresses.Add(address);
        }
        Count = count;
        _mask = (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)count * 2 + 1) - 1;
        if (_places.Length <= _mask)
            _places = new int[_mask + 1];
        else
            Array.Clear(_places, 0, _mask + 1);
        var reader = new JuteReader(identities);
        while (count-- > 0)
        {
            var offset = reader.Position;
            ref var place = ref PlaceOf(reader.Buffer(out _), reader.Buffer(out _));
            place = place == 0 ? offset + 1 : place;
        }
    }

    /// <summary>Whether the given ACL entry matches any of the connection's identities.</summary>
    public bool AreNamedBy(in AclEntry entry)
    {
        if (entry.Scheme.SequenceEqual(Schemes.Ip))
            return HasAddressIn(entry.Id);
        return PlaceOf(entry.Scheme, entry.Id) != 0 || (_areForAnySasl && entry.Scheme.SequenceEqual(Schemes.Sasl));
    }

    /// <summary>
    /// Returns the permissions that a long ACL grants to the connection's identities, using the ACL's index instead of scanning its
    /// entries.
    /// </summary>
    public Permissions PermissionsIn(AclIndex index, ReadOnlySpan<byte> list)
    {
        var granted = index.ForAnyone | (_areForAnySasl ? index.ForAnySasl : Permissions.None);
        foreach (var identity in new Identities(_identities.Written))
            if (!identity.Scheme.SequenceEqual(Schemes.Ip))
                granted |= index.For(list, identity);
        foreach (var address in _addresses)
            granted |= index.For(address);
        return granted;
    }

    /// <summary>The number of lookups that <see cref="PermissionsIn"/> makes in the given ACL index, as a measure of its cost.</summary>
    public int ComparisonsWith(AclIndex index) => Count + _addresses.Count * index.Prefixes;

    private bool HasAddressIn(ReadOnlySpan<byte> id)
    {
        if (_addresses.Count == 0 || !IpPrefix.TryParse(id, out var prefix))
            return false;
        foreach (var address in _addresses)
            if (prefix.Contains(address))
                return true;
        return false;
    }

    /// <summary>Returns the hash table slot that holds the given identity, or the empty slot where it would be inserted.</summary>
    private ref int PlaceOf(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id)
    {
        for (var place = (int)Hash64.Bytes(id, _hashKey); ; place++)
        {
            ref var found = ref _places[place & _mask];
            if (found == 0)
                return ref found;
            var reader = new JuteReader(_identities.Written[(found - 1)..]);
            if (reader.Buffer(out _).SequenceEqual(scheme) && reader.Buffer(out _).SequenceEqual(id))
                return ref found;
        }
    }

    /// <summary>Removes the zone from a link-local address such as fe80::1%eth0, because addresses in ACLs have no zone.</summary>
    private static ReadOnlySpan<byte> WithoutZone(ReadOnlySpan<byte> address)
    {
        var zone = address.IndexOf((byte)'%');
        return zone < 0 ? address : address[..zone];
    }
}
