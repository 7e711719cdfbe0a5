namespace Quorate.Hosts.Http;

/// <summary>A reusable buffer for decoded paths, so that a scan on the kernel thread does not allocate for each znode.</summary>
internal sealed class TextBuffer
{
    private char[] _characters = [];

    /// <summary>Decodes UTF-8. The result is valid until the next call.</summary>
    public ReadOnlySpan<char> Decode(ReadOnlySpan<byte> utf8)
    {
        if (_characters.Length < utf8.Length)
            _characters = new char[2 * utf8.Length];
        return _characters.AsSpan(0, Encoding.UTF8.GetChars(utf8, _characters));
    }
}
