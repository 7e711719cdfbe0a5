namespace Quorate.Kernel.Wire;

/// <summary>The textual form of a sasl identity: a user name such as bob, or a Kerberos principal such as bob/admin@EXAMPLE.COM.</summary>
internal static class KerberosName
{
    /// <summary>
    /// Whether ZooKeeper accepts the text as a sasl id in an ACL. A name that contains @ must have the form user@REALM or
    /// user/instance@REALM.
    /// </summary>
    public static bool IsValid(ReadOnlySpan<byte> text)
    {
        var at = text.IndexOf((byte)'@');
        return at < 0 || (text[..at].Count((byte)'/') <= 1 && text[(at + 1)..].IndexOfAny((byte)'/', (byte)'@') < 0);
    }
}
