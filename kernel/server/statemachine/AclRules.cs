namespace Quorate.Kernel.StateMachine;

/// <summary>The validation of ACLs that clients set, and their conversion for storage (docs/semantics.md#acl-validation).</summary>
/// <remarks>
/// Equal entries are stored once, at their first position. An auth entry is replaced by an entry for each identity of the client, except ip
/// and super identities. All other entries are stored unchanged, including their permission bits, if the id has the format of its scheme.
/// </remarks>
internal static class AclRules
{
    /// <summary>For ACLs with up to this many entries, the hash table that detects duplicates is allocated on the stack.</summary>
    private const int CountOnStack = 64;

    /// <summary>Validates and normalizes a client's ACL, and writes it with its entry count. Writes nothing if it is invalid.</summary>
    /// <param name="given">The ACL that the client sent.</param>
    /// <param name="identities">The identities of the client, as encoded by <see cref="Identities"/>.</param>
    /// <param name="settings">The replicated settings; they decide whether x509 and sasl entries are accepted.</param>
    /// <param name="limits">The limits on an ACL's entry count and size.</param>
    /// <param name="into">Receives the ACL to store.</param>
    /// <param name="exceeded">The limit that the ACL exceeds; default if there is none.</param>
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

    /// <summary>
    /// Writes one ACL entry, expanding an <c>auth</c> entry into the client's identities. Returns the number of entries written; 0 means
    /// that the entry is invalid.
    /// </summary>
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

    /// <summary>
    /// Whether a digest id has the form user:hash, with exactly one colon apart from trailing ones. As in ZooKeeper, the hash itself is not
    /// validated.
    /// </summary>
    private static bool IsDigest(ReadOnlySpan<byte> id)
    {
        id = id.TrimEnd((byte)':');
        return id.Count((byte)':') == 1;
    }

    /// <summary>
    /// A hash set that detects duplicate ACL entries, storing their offsets. The hash is seeded from the whole ACL, so that a client cannot
    /// craft entries that all collide.
    /// </summary>
    private readonly ref struct Seen(ReadOnlySpan<byte> list, Span<int> table)
    {
        private readonly ReadOnlySpan<byte> _list = list;
        private readonly Span<int> _table = table;
        private readonly ulong _key = Hash64.Bytes(list, 0x9E6C63D0876A9A35);

        /// <summary>
        /// Adds the ACL entry in the given byte range; returns false if it is a duplicate. A stored offset of 0 marks an empty slot,
        /// because the ACL starts with its count and no entry can be there.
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
