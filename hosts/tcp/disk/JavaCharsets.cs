namespace Quorate.Hosts.Tcp;

/// <summary>The charsets other than UTF-8 that a JVM before Java 18 takes from its locale.</summary>
internal static class JavaCharsets
{
    private static readonly string[] Names =
    [
        "us-ascii", "iso-8859-1", "windows-1252", "gbk", "gb18030", "big5", "shift_jis", "euc-jp", "ks_c_5601-1987", "euc-kr",
        "windows-874", "windows-1250", "windows-1251", "windows-1253", "windows-1254", "windows-1255", "windows-1256", "windows-1257",
        "windows-1258", "iso-8859-2", "iso-8859-5", "iso-8859-7", "iso-8859-9", "iso-8859-13", "iso-8859-15", "koi8-r", "koi8-u",
    ];

    /// <summary>The charsets, loaded on demand. Like Java's, they encode a character that they lack as a question mark.</summary>
    public static IEnumerable<Encoding> All => Names.Select(static name =>
        CodePagesEncodingProvider.Instance.GetEncoding(name, EncoderFallback.ReplacementFallback, DecoderFallback.ReplacementFallback)
        ?? Encoding.GetEncoding(name, EncoderFallback.ReplacementFallback, DecoderFallback.ReplacementFallback));
}
