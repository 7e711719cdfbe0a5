namespace Quorate.Kernel.Wire;

/// <summary>An entry of an access control list, as a view of its encoded bytes.</summary>
internal readonly ref struct AclEntry
{
    public required Permissions Permissions { get; init; }
    /// <summary>The scheme: world, auth, digest, ip, x509, … in UTF-8.</summary>
    public required ReadOnlySpan<byte> Scheme { get; init; }
    /// <summary>The identity within the scheme, in UTF-8.</summary>
    public required ReadOnlySpan<byte> Id { get; init; }
    /// <summary>Whether the scheme or the identity was null.</summary>
    public required bool HasNull { get; init; }

    public static AclEntry Read(scoped ref JuteReader reader)
    {
        var permissions = (Permissions)reader.Int();
        var scheme = reader.Buffer(out var noScheme);
        var id = reader.Buffer(out var noId);
        return new() { Permissions = permissions, Scheme = scheme, Id = id, HasNull = noScheme || noId };
    }

    public void Write(JuteWriter writer)
    {
        writer.Int((int)Permissions);
        writer.Buffer(Scheme);
        writer.Buffer(Id);
    }
}

/// <summary>An encoded <c>vector&lt;ACL&gt;</c>, including its count, as a view of the frame. It is enumerated without copying.</summary>
internal readonly ref struct AclList
{
    /// <summary>The encoded ACL that grants all permissions to world:anyone. Most znodes use it.</summary>
    public static ReadOnlySpan<byte> Open => "\0\0\0\u0001\0\0\0\u001F\0\0\0\u0005world\0\0\0\u0006anyone"u8;

    /// <summary>The encoded bytes, count first; empty if null.</summary>
    public ReadOnlySpan<byte> Bytes { get; private init; }

    /// <summary>The number of entries; 0 for a null list.</summary>
    public int Count { get; private init; }

    /// <summary>Whether the list was null.</summary>
    public bool IsNull { get; private init; }

    /// <summary>Reads an ACL. Marks the reader as failed if the ACL is truncated.</summary>
    public static AclList Read(scoped ref JuteReader reader)
    {
        var whole = reader.Rest;
        var start = reader.Position;
        var count = reader.Count(out var isNull);
        for (var i = 0; i < count && !reader.Failed; i++)
            AclEntry.Read(ref reader);
        return new()
        {
            Bytes = reader.Failed ? default : whole[..(reader.Position - start)],
            Count = reader.Failed ? 0 : count,
            IsNull = isNull,
        };
    }

    /// <summary>Enumerates the entries in order.</summary>
    public Enumerator GetEnumerator() => new(Count == 0 ? default : Bytes[sizeof(int)..], Count);

    public ref struct Enumerator(ReadOnlySpan<byte> entries, int count)
    {
        private JuteReader _reader = new(entries);
        private int _left = count;

        public AclEntry Current { get; private set; }

        public bool MoveNext()
        {
            if (_left == 0)
                return false;
            _left--;
            Current = AclEntry.Read(ref _reader);
            return true;
        }
    }
}
