namespace Quorate;

/// <summary>A value that is parsed from PEM files, and parsed again when their text has changed.</summary>
internal sealed class PemSource<T>
{
    private readonly Lock _gate = new();
    private readonly string[] _files;
    private readonly Dictionary<string, string> _fullPaths = [];   // the working directory may change
    private readonly Func<string, Stream> _open;
    private readonly Func<string[], T> _parse;
    private readonly Dictionary<string, string> _pipes = [];   // cached contents, because a pipe can be read only once
    private string[] _texts;
    private T _current;

    /// <param name="files">The paths. A parse error is reported against the first path.</param>
    /// <param name="open">Opens a file for reading.</param>
    /// <param name="parse">Parses the contents of the files.</param>
    /// <exception cref="ArgumentException">A file cannot be used. The message names the file and the reason.</exception>
    public PemSource(string[] files, Func<string, Stream> open, Func<string[], T> parse)
    {
        _files = files;
        foreach (var file in files)
            _fullPaths[file] = Use(file, () => Path.GetFullPath(file));
        _open = open;
        _parse = parse;
        _texts = Array.ConvertAll(_files, Read);
        Initial = _current = Parse(_texts);
    }

    public T Initial { get; }

    /// <summary>Why the last <see cref="Reload"/> kept the previous value; null if it succeeded.</summary>
    public string? Problem { get; private set; }

    /// <summary>Reads the files. Returns their value, or the last good one if they cannot be used.</summary>
    public T Reload()
    {
        lock (_gate)
        {
            try
            {
                var texts = Array.ConvertAll(_files, Read);
                if (!texts.SequenceEqual(_texts))
                    _current = Parse(texts);
                _texts = texts;
                Problem = null;
            }
            catch (ArgumentException problem)
            {
                Problem = problem.Message;
            }
            return _current;
        }
    }

    private T Parse(string[] texts) => Use(_files[0], () => _parse(texts));

    private string Read(string file) => _pipes.GetValueOrDefault(file) ?? Use(file, () =>
    {
        var stream = _open(_fullPaths[file]);
        var isPipe = !stream.CanSeek;
        var text = BoundedInput.ReadText(stream);
        if (isPipe)
            _pipes[file] = text;
        // The parsers skip an incomplete block, and would load a part of a bundle.
        var lastBlock = text.LastIndexOf("-----BEGIN", StringComparison.Ordinal);
        var isTruncated = lastBlock >= 0 && text.AsSpan(lastBlock).Count("-----") < 4;
        return isTruncated ? throw new IOException("It is truncated.") : text;
    });

    private static TResult Use<TResult>(string file, Func<TResult> use)
    {
        try
        {
            return use();
        }
        catch (Exception problem)
            when (problem is CryptographicException or IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new ArgumentException(
                $"'{file}' cannot be used for TLS: {problem.Message} " +
                "Expected: a PEM file with a certificate and, for a client certificate, its private key.", problem);
        }
    }
}
