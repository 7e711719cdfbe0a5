using System.Formats.Asn1;
using System.Text.Unicode;

namespace Quorate.Hosts.Tcp;

/// <summary>
/// Formats a certificate's subject like ZooKeeper's x509 identities: RFC 2253, most specific part first, as Java's X500Principal.getName()
/// returns it. The text must be identical, so that an ACL created on ZooKeeper matches on Quorate, and vice versa.
/// </summary>
internal static class SubjectName
{
    private const string Escaped = ",=+<>#;\"\\";

    /// <summary>The attributes with names in RFC 2253. All others are written as their OID, with the bytes of the value.</summary>
    private static readonly Dictionary<string, string> Words = new()
    {
        ["2.5.4.3"] = "CN",
        ["2.5.4.6"] = "C",
        ["2.5.4.7"] = "L",
        ["2.5.4.8"] = "ST",
        ["2.5.4.9"] = "STREET",
        ["2.5.4.10"] = "O",
        ["2.5.4.11"] = "OU",
        ["0.9.2342.19200300.100.1.1"] = "UID",
        ["0.9.2342.19200300.100.1.25"] = "DC",
    };

    /// <summary>Formats the given distinguished name as an RFC 2253 string.</summary>
    /// <exception cref="AsnContentException">The name is malformed.</exception>
    public static string Text(X500DistinguishedName name)
    {
        var parts = new List<string>();
        var sequence = new AsnReader(name.RawData, AsnEncodingRules.BER).ReadSequence();
        while (sequence.HasData)
            parts.Add(Part(sequence.ReadSetOf(skipSortOrderValidation: true)));
        parts.Reverse();
        return string.Join(',', parts);
    }

    private static string Part(AsnReader set)
    {
        var attributes = new List<string>();
        while (set.HasData)
        {
            var attribute = set.ReadSequence();
            var type = attribute.ReadObjectIdentifier();
            var encoded = attribute.ReadEncodedValue();
            attributes.Add(Words.TryGetValue(type, out var word) && Value(encoded.Span) is { } value
                ? $"{word}={Escape(value)}"
                : $"{word ?? type}=#{Convert.ToHexStringLower(encoded.Span)}");
        }
        return string.Join('+', attributes);
    }

    /// <summary>
    /// Returns the characters of a value; null if it is not of a string type. Like Java, this reads all string types as UTF-8 and accepts
    /// any character, since some authorities use a * or an @ where the type does not allow it.
    /// </summary>
    private static string? Value(ReadOnlySpan<byte> encoded)
    {
        var tag = AsnDecoder.ReadEncodedValue(encoded, AsnEncodingRules.BER, out var start, out var length, out _);
        var isString = tag.TagClass == TagClass.Universal && (UniversalTagNumber)tag.TagValue is
            UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.T61String or
            UniversalTagNumber.IA5String or UniversalTagNumber.GeneralString or UniversalTagNumber.BMPString;
        var bytes = encoded.Slice(start, length);
        // Unlike Java, fall back to hex if decoding as UTF-8 could give two different names the same identity: Müller and Möller in
        // Latin-1, or the BMPString 牯潴 and root.
        var isAmbiguous = !Utf8.IsValid(bytes)
            || (tag.TagValue == (int)UniversalTagNumber.BMPString && !Ascii.IsValid(Encoding.BigEndianUnicode.GetString(bytes)));
        return isString && !isAmbiguous ? Encoding.UTF8.GetString(bytes) : null;
    }

    private static string Escape(string value)
    {
        var text = new StringBuilder();
        var lead = value.Length - value.TrimStart(' ', '\r').Length;
        var trail = value.TrimEnd(' ', '\r').Length;
        for (var i = 0; i < value.Length; i++)
        {
            var isEscaped = i < lead || i >= trail || Escaped.Contains(value[i], StringComparison.Ordinal);
            text.Append(value[i] == '\0' ? @"\00" : isEscaped ? $@"\{value[i]}" : $"{value[i]}");
        }
        return text.ToString();
    }
}
