namespace Quorate.Kernel.Recipes;

/// <summary>The name of the second znode of an exclusive lock's contender: <c>twin_ID__lock__NUMBER</c>.</summary>
/// <remarks>
/// Curator waits only for names that end in <c>lock-NUMBER</c>, and kazoo only for <c>__lock__NUMBER</c>. So a contender creates one of
/// each, in one transaction. The twin exists only for kazoo. It never counts as a contender, even after the first znode has been deleted.
/// <para>The name begins with a letter, because Curator sorts an unknown name among the numbers of the others. It has no hyphen, because
/// go-zookeeper reads a number after the last one.</para>
/// </remarks>
internal static class LockTwin
{
    private const int IdentityBytes = 6;

    private static ReadOnlySpan<byte> Start => "twin_"u8;

    private static ReadOnlySpan<byte> Marker => "__lock__"u8;

    /// <summary>Returns the name of a contender's twin, without the sequence number.</summary>
    public static byte[] Prefix(ReadOnlySpan<byte> identity) =>
        [.. Start, .. Encoding.ASCII.GetBytes(Convert.ToHexStringLower(identity[..IdentityBytes])), .. Marker];

    /// <summary>Whether the znode with the given name or path is a twin.</summary>
    public static bool IsTwin(ReadOnlySpan<byte> path)
    {
        var name = path[(path.LastIndexOf((byte)'/') + 1)..];
        var markerAt = Start.Length + (2 * IdentityBytes);
        return name.StartsWith(Start) && name.Length > markerAt && name[markerAt..].StartsWith(Marker);
    }

    /// <inheritdoc cref="IsTwin(ReadOnlySpan{byte})"/>
    public static bool IsTwin(string path) => IsTwin(Encoding.UTF8.GetBytes(path));
}
