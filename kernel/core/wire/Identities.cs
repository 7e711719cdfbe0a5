namespace Quorate.Kernel.Wire;

/// <summary>The authenticated identities of a connection: a list of (scheme, id) pairs in the order in which they were added.</summary>
/// <remarks>
/// The list is encoded as consecutive pairs of length-prefixed UTF-8 strings, with no leading count. It has no duplicates.
/// </remarks>
internal readonly ref struct Identities(ReadOnlySpan<byte> bytes)
{
    private readonly ReadOnlySpan<byte> _bytes = bytes;

    /// <summary>Enumerates the pairs in order.</summary>
    public Enumerator GetEnumerator() => new(_bytes);

    /// <summary>Whether the connection has the identity with the given scheme and id.</summary>
    public bool Contains(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id)
    {
        foreach (var identity in this)
            if (identity.Scheme.SequenceEqual(scheme) && identity.Id.SequenceEqual(id))
                return true;
        return false;
    }

    /// <summary>Whether the connection has any identity with the given scheme.</summary>
    public bool HasScheme(ReadOnlySpan<byte> scheme)
    {
        foreach (var identity in this)
            if (identity.Scheme.SequenceEqual(scheme))
                return true;
        return false;
    }

    /// <summary>
    /// Whether the identities include the server's local operator, who may change the membership even if reconfig is disabled.
    /// </summary>
    public bool IsLocalOperator => Contains(Schemes.Super, Schemes.LocalOperator);

    public static void Write(JuteWriter writer, ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id)
    {
        writer.Buffer(scheme);
        writer.Buffer(id);
    }

    public ref struct Enumerator(ReadOnlySpan<byte> bytes)
    {
        private JuteReader _reader = new(bytes);

        public Identity Current { get; private set; }

        public bool MoveNext()
        {
            if (_reader.Rest.IsEmpty)
                return false;
            var scheme = _reader.Buffer(out _);
            Current = new(scheme, _reader.Buffer(out _));
            return !_reader.Failed;
        }
    }
}

/// <summary>An authenticated identity.</summary>
internal readonly ref struct Identity(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id)
{
    /// <summary>The scheme, in UTF-8.</summary>
    public ReadOnlySpan<byte> Scheme { get; } = scheme;
    /// <summary>The identity within the scheme, in UTF-8.</summary>
    public ReadOnlySpan<byte> Id { get; } = id;
}
