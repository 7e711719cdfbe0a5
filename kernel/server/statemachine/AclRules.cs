namespace Quorate.Kernel.StateMachine;

/// <summary>The validation of ACLs that clients set, and their conversion for storage (docs/semantics.md#acl-validation).</summary>
/// <remarks>
/// Equal entries are stored once, at their first position. An auth entry is replaced by an entry for each identity of the client, except ip
/// and super identities. All other entries are stored unchanged, including their permission bits, if the id has the format of its scheme.
/// </remarks>
internal static class AclRules
{
    /// <summary>The number of entries up to which the check for equal entries allocates nothing.</summary>
    private const int CountOnStack = 64;

    /// <summary>Appends the list to store, prefixed with its count. Appends nothing if the list is invalid.</summary>
    /// <param name="given">The list that the client sent.</param>
    /// <param name="identities">The identities of the client, as encoded by <see cref="Identities"/>.</param>
    /// <param name="settings">The replicated settings; they decide whether x509 and sasl entries are accepted.</param>
    /// <param name="limits">The limits on the entries and bytes of a list.</param>
    /// <param name="into">Receives the list.</param>
    /// <param name="exceeded">The limit that makes the list invalid; default if none does.</param>
    /// <returns><see cref="ErrorCode.Ok"/> or <see cref="ErrorCode.InvalidAcl"/>.</returns>
    public static ErrorCode Fix(AclList given, ReadOnlySpan<byte> identities, ReplicatedSettings settings, in ReplicatedLimits limits,
        JuteWriter into, out ExceededLimit exceeded)
    {
        exceeded = Exceeded(given.Count, bytes: 0, limits);
        if (given.Count <= 0 || exceeded != default)
            return ErrorCode.InvalidAcl;
        var start = into.Position;
        var gap = into.Gap();
        var stored = 0;
        var tableLength = (int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)given.Count * 2);
        Span<int> table = given.Count <= CountOnStack ? stackalloc int[2 * CountOnStack] : new int[tableLength];
        table.Clear();
        var seen = new Seen(given.Bytes, table[..tableLength]);
        var reader = new JuteReader(given.Bytes);
        reader.Int();
        for (var i = 0; i < given.Count; i++)
        {
            var offset = reader.Position;
            var entry = AclEntry.Read(ref reader);
            if (!seen.TryAdd(offset, reader.Position))
                continue;
            var added = Store(entry, identities, settings, into);
            stored += added;
            exceeded = Exceeded(stored, into.Position - gap, limits);
            if (added > 0 && exceeded == default)
                continue;
            into.Arena.CutTo(start);
            return ErrorCode.InvalidAcl;
        }
        into.Patch(gap, stored);
        return ErrorCode.Ok;
    }

    private static ExceededLimit Exceeded(int entries, int bytes, in ReplicatedLimits limits) =>
        entries > limits.AclEntries ? new("quorate.maxAclEntries", limits.AclEntries)
        : bytes > limits.BytesPerAcl ? new("quorate.maxBytesPerAcl", limits.BytesPerAcl)
        : default;

    /// <summary>Appends the entries that replace an entry. Returns their number; 0 means that the entry is invalid.</summary>
    private static int Store(in AclEntry entry, ReadOnlySpan<byte> identities, ReplicatedSettings settings, JuteWriter into)
    {
        if (entry.Scheme.SequenceEqual(Schemes.Auth))
            return Expand(entry, identities, into);
        if (entry.HasNull || !IsValid(entry.Scheme, entry.Id, settings))
            return 0;
        entry.Write(into);
        return 1;
    }

    private static int Expand(in AclEntry entry, ReadOnlySpan<byte> identities, JuteWriter into)
    {
        var count = 0;
        foreach (var identity in new Identities(identities))
        {
            if (identity.Scheme.SequenceEqual(Schemes.Ip) || identity.Scheme.SequenceEqual(Schemes.Super))
                continue;
            new AclEntry { Permissions = entry.Permissions, Scheme = identity.Scheme, Id = identity.Id, HasNull = false }.Write(into);
            count++;
        }
        return count;
    }

    private static bool IsValid(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id, ReplicatedSettings settings)
    {
        if (scheme.SequenceEqual(Schemes.World))
            return id.SequenceEqual(Schemes.Anyone);
        if (scheme.SequenceEqual(Schemes.Digest))
            return IsDigest(id);
        if (scheme.SequenceEqual(Schemes.Ip))
            return IpPrefix.TryParse(id, out _);
        if (scheme.SequenceEqual(Schemes.Sasl))
            return (settings & ReplicatedSettings.Sasl) != 0 && KerberosName.IsValid(id);
        return scheme.SequenceEqual(Schemes.X509) && (settings & ReplicatedSettings.X509) != 0 && DistinguishedName.IsValid(id);
    }

    /// <summary>Whether an id has exactly one colon, not counting colons at its end. As in ZooKeeper, the hash is not checked.</summary>
    private static bool IsDigest(ReadOnlySpan<byte> id)
    {
        id = id.TrimEnd((byte)':');
        return id.Count((byte)':') == 1;
    }

    /// <summary>
    /// The entries already found in a list: a hash table of their offsets. Its key depends on the whole list, so that a client cannot
    /// construct a list whose entries all collide.
    /// </summary>
    private readonly ref struct Seen(ReadOnlySpan<byte> list, Span<int> table)
    {
        private readonly ReadOnlySpan<byte> _list = list;
        private readonly Span<int> _table = table;
        private readonly ulong _key = Hash64.Bytes(list, 0x9E6C63D0876A9A35);

        /// <summary>
        /// Adds an entry; returns false if there is an equal one already. Offset 0 is the position of the count, so it marks an empty slot.
        /// </summary>
        public bool TryAdd(int offset, int end)
        {
            var entry = _list[offset..end];
            for (var place = (int)Hash64.Bytes(entry, _key); ; place++)
            {
                ref var stored = ref _table[place & (_table.Length - 1)];
                if (stored != 0 && !_list[stored..].StartsWith(entry))
                    continue;
                var isNew = stored == 0;
                stored = isNew ? offset : stored;
                return isNew;
            }
        }
    }
}
