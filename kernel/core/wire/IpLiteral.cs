using System.Buffers.Text;

namespace Quorate.Kernel.Wire;

/// <summary>An IP address as the 128 bits of IPv6. IPv4 addresses are in the mapped range ::ffff:0:0/96.</summary>
/// <remarks>
/// ACL entries and identities contain addresses as text, and the kernel cannot use System.Net, so it has a parser of its own. With a single
/// form for both families, a prefix is a simple bit mask. <see cref="IsIPv4"/> prevents an IPv6 prefix such as ::/0 from matching IPv4
/// clients.
/// </remarks>
internal readonly record struct IpAddress(UInt128 Bits)
{
    public const int Width = 128;

    /// <summary>The length in bits of the ::ffff:0:0/96 prefix of an IPv4-mapped address.</summary>
    public const int MappedWidth = 96;

    private const int GroupsMax = 8;

    /// <summary>Whether the address is an IPv4 address.</summary>
    public bool IsIPv4 => Bits >> 32 == 0xFFFF;

    /// <summary>Parses a dotted quad, or IPv6 in any of its textual forms, without zone, brackets or prefix length.</summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out IpAddress address)
    {
        if (text.Contains((byte)':'))
            return TryGroups(text, out address);
        var ok = TryDotted(text, out var bits);
        address = new(ok ? new UInt128(0, 0xFFFF_0000_0000UL | bits) : default);
        return ok;
    }

    private static bool TryDotted(ReadOnlySpan<byte> text, out uint bits)
    {
        bits = 0;
        for (var part = 0; part < 4; part++)
        {
            var end = part < 3 ? text.IndexOf((byte)'.') : text.Length;
            if (end < 0 || !TryParseNumber(text[..end], 255, out var value))
                return false;
            bits = (bits << 8) | (uint)value;
            text = text[Math.Min(end + 1, text.Length)..];
        }
        return true;
    }

    private static bool TryGroups(ReadOnlySpan<byte> text, out IpAddress address)
    {
        address = default;
        Span<ushort> groups = stackalloc ushort[GroupsMax];
        var startsWithGap = text.StartsWith("::"u8);
        var count = 0;
        var gap = startsWithGap ? 0 : -1;   // the number of groups before "::"; −1 if there is none
        var at = startsWithGap ? 2 : 0;
        while (at < text.Length)
        {
            if (!TryPart(text[at..], groups[count..], out var used, out var length))
                return false;
            count += used;
            at += length;
            if (at == text.Length)
                break;
            if (++at == text.Length)   // after the colon, another group must follow
                return false;
            if (text[at] != ':')
                continue;
            if (gap >= 0)
                return false;
            gap = count;
            at++;
        }
        var isCountValid = gap < 0 ? count == GroupsMax : count < GroupsMax;
        if (!isCountValid)
            return false;
        address = new(Assemble(groups[..count], gap < 0 ? count : gap));
        return true;
    }

    /// <summary>Parses a group of up to four hexadecimal digits, or the last two groups written as a dotted quad.</summary>
    private static bool TryPart(ReadOnlySpan<byte> text, Span<ushort> groups, out int used, out int length)
    {
        var end = text.IndexOf((byte)':');
        length = end < 0 ? text.Length : end;
        used = end < 0 && text.Contains((byte)'.') ? 2 : 1;
        if (groups.Length < used)
            return false;
        if (used == 1)
            return TryHexadecimal(text[..length], out groups[0]);
        if (!TryDotted(text, out var bits))
            return false;
        groups[0] = (ushort)(bits >> 16);
        groups[1] = (ushort)bits;
        return true;
    }

    private static UInt128 Assemble(ReadOnlySpan<ushort> groups, int gap)
    {
        UInt128 bits = 0;
        for (var i = 0; i < groups.Length; i++)
        {
            var place = i < gap ? i : GroupsMax - groups.Length + i;
            bits |= (UInt128)groups[i] << (16 * (GroupsMax - 1 - place));
        }
        return bits;
    }

    private static bool TryHexadecimal(ReadOnlySpan<byte> text, out ushort value) =>
        Utf8Parser.TryParse(text, out value, out var digits, 'x') && digits == text.Length && digits <= 4;

    /// <summary>Parses a decimal number. Leading zeros do not make it octal.</summary>
    internal static bool TryParseNumber(ReadOnlySpan<byte> text, int max, out int value) =>
        Utf8Parser.TryParse(text, out value, out _) && value <= max && !text.ContainsAnyExceptInRange((byte)'0', (byte)'9');
}

/// <summary>An address prefix, as in the id of an ACL entry with the scheme ip.</summary>
internal readonly record struct IpPrefix(IpAddress Address, int Length)
{
    /// <summary>
    /// Parses an address with an optional prefix length after a slash: up to 32 for a dotted quad, and up to 128 for an IPv6 literal. An
    /// IPv4-mapped literal such as ::ffff:10.0.0.0 counts as IPv4, so its prefix length must be at least 96.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<byte> text, out IpPrefix prefix)
    {
        prefix = default;
        var slash = text.IndexOf((byte)'/');
        var literal = slash < 0 ? text : text[..slash];
        if (!IpAddress.TryParse(literal, out var address))
            return false;
        var skipped = literal.Contains((byte)':') ? 0 : IpAddress.MappedWidth;
        var length = IpAddress.Width - skipped;
        if (slash >= 0 && !IpAddress.TryParseNumber(text[(slash + 1)..], length, out length))
            return false;
        prefix = new(address, skipped + length);
        return !address.IsIPv4 || prefix.Length >= IpAddress.MappedWidth;
    }

    /// <summary>Whether the given address is within this prefix and has the same address family.</summary>
    public bool Contains(IpAddress other) =>
        other.IsIPv4 == Address.IsIPv4 && (Length == 0 || (other.Bits ^ Address.Bits) >> (IpAddress.Width - Length) == 0);
}
