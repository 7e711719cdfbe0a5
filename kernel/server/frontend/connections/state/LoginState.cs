namespace Quorate.Kernel.Frontend;

/// <summary>The per-connection state of <see cref="Authentication"/>.</summary>
internal struct LoginState()
{
    private byte[] _identities = [];

    /// <summary>The authenticated identities, encoded.</summary>
    public readonly ReadOnlySpan<byte> Identities => _identities;

    /// <summary>
    /// The connection's verified digest identities, encoded: those in quorate.digestFile, and the superuser's. Other digest identities do
    /// not authenticate a client, because any password produces one.
    /// </summary>
    public byte[] ListedDigests { get; private set; } = [];

    /// <summary>
    /// The serial number of the ACL that was last checked before sending a watch event. <c>MayReadCachedAcl</c> caches the result until the
    /// identities change.
    /// </summary>
    public ulong CachedAcl { get; private set; }

    /// <summary>The number of auth and SASL packets that the client has sent without completing the required authentication.</summary>
    public int Packets { get; private set; }

    /// <summary>Whether the <see cref="CachedAcl"/> permits the client to read.</summary>
    public bool MayReadCachedAcl { get; private set; }

    /// <summary>Whether the server has ended the SASL exchange by replying with a null token. Further SASL packets are rejected.</summary>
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
