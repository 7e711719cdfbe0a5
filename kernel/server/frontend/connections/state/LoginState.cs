namespace Quorate.Kernel.Frontend;

/// <summary>The per-connection state of <see cref="Authentication"/>.</summary>
internal struct LoginState()
{
    private byte[] _identities = [];

    /// <summary>The authenticated identities, encoded.</summary>
    public readonly ReadOnlySpan<byte> Identities => _identities;

    /// <summary>
    /// The connection's digest identities that the operator has listed, encoded. Unlisted digests prove nothing, because any password
    /// yields one.
    /// </summary>
    public byte[] ListedDigests { get; private set; } = [];

    /// <summary>The serial number of the last ACL that was evaluated for a watch event, with the current identities.</summary>
    public ulong CachedAcl { get; private set; }

    /// <summary>The number of auth and sasl packets after which the connection still lacked a required identity.</summary>
    public int Packets { get; private set; }

    /// <summary>Whether the <see cref="CachedAcl"/> permits the client to read.</summary>
    public bool MayReadCachedAcl { get; private set; }

    /// <summary>Whether the client has got a null token, which ends a SASL exchange.</summary>
    public bool IsSaslOver { get; private set; }

    /// <summary>Replaces the identities, and invalidates the cached ACL result.</summary>
    public void SetIdentities(ReadOnlySpan<byte> identities)
    {
        _identities = identities.ToArray();
        CacheAcl(serial: 0, mayRead: false);
    }

    public void AddListedDigest(ReadOnlySpan<byte> identity) => ListedDigests = [.. ListedDigests, .. identity];

    public void CountPacket() => Packets++;

    public void EndSasl() => IsSaslOver = true;

    public void CacheAcl(ulong serial, bool mayRead)
    {
        CachedAcl = serial;
        MayReadCachedAcl = mayRead;
    }
}
