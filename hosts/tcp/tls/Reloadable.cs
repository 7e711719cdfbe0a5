using System.Security.Cryptography;

namespace Quorate.Hosts.Tcp;

/// <summary>A value that is read from files, and can be read again while it is in use.</summary>
internal abstract class Reloadable
{
    /// <summary>The configuration key and the main file, for the log.</summary>
    public abstract string Source { get; }

    /// <summary>Whether the value is read again as soon as a file has changed, without a request of an operator.</summary>
    public abstract bool IsWatched { get; }

    /// <summary>Reads the value again if a file has changed. If that fails, the former value stays.</summary>
    /// <returns>Whether there is a new value.</returns>
    /// <exception cref="StartRefusedException">The new files cannot be used. They are not read again before their next change.</exception>
    public abstract bool Reload();
}

/// <summary>A value that is read from files.</summary>
/// <param name="source">The configuration key and the main file, for the log.</param>
/// <param name="files">The files; null for those that are not configured.</param>
/// <param name="isWatched">Whether changes are noticed without a request of an operator.</param>
/// <param name="read">Reads the value.</param>
internal sealed class Reloadable<T>(string source, string?[] files, bool isWatched, Func<T> read) : Reloadable
    where T : class
{
    private byte[] _digest = DigestOf(files);   // before the value, so that a change in between is noticed
    private volatile T _current = read();

    /// <summary>The current value.</summary>
    public T Current => _current;

    public override string Source => source;

    public override bool IsWatched => isWatched;

    public override bool Reload()
    {
        var digest = DigestOf(files);
        if (digest.AsSpan().SequenceEqual(_digest))
            return false;
        _digest = digest;
        _current = read();
        return true;
    }

    /// <summary>
    /// Returns a digest of the content of the files. Their times are not enough: secrets of Kubernetes are links to folders that are
    /// replaced. A file that cannot be read counts as empty; the code that reads the value reports the error.
    /// </summary>
    private static byte[] DigestOf(string?[] files)
    {
        using var all = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var file in files)
        {
            try
            {
                if (file is not null)
                    all.AppendData(SHA256.HashData(File.ReadAllBytes(file)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                all.AppendData([0]);
            }
        }
        return all.GetHashAndReset();
    }
}
