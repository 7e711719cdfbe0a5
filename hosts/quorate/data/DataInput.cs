namespace Quorate.Cli.Data;

/// <summary>The data for a znode: from the command line, from a file or from the standard input.</summary>
internal sealed class DataInput
{
    /// <summary>A little less than the default of jute.maxbuffer.</summary>
    private const int UsualRequestBytes = 1_000_000;

    /// <summary>What setData has beside its path and its data, and exists has not: a length and a version, less a flag.</summary>
    private const int SetDataExtraBytes = 7;

    private readonly Argument<string?> _text = new("DATA")
    {
        Description = "The data, as text. Outside the shell, - reads standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file") { Description = "Read the data from this file.", HelpName = "FILE" };

    /// <summary>The argument and the option.</summary>
    public Symbol[] Symbols => [_text, _file];

    /// <summary>Refuses data that are too long for the server.</summary>
    /// <remarks>
    /// A server does not tell its jute.maxbuffer. It closes the connection of a longer request, and the outcome of a write would then be
    /// unknown. So a read of the same length goes first.
    /// </remarks>
    public static async Task CheckLength(QuorateSession client, string path, byte[] data, CancellationToken cancel)
    {
        var length = Encoding.UTF8.GetByteCount(path) + data.Length + SetDataExtraBytes;
        if (length <= UsualRequestBytes)
            return;
        try
        {
            await client.ExistsAsync("/".PadRight(length, 'x'), cancel);
        }
        catch (ConnectionLossException)
        {
            throw new StartRefusedException(
                $"Nothing was written to {path}: the server closed the connection, which happens when a request exceeds jute.maxbuffer. "
                + $"The data is {data.Length} bytes long. Reduce its size, or raise jute.maxbuffer on all servers.");
        }
        catch (QuorateException)
        {
            // The write meets the same refusal, and its message has the right path.
        }
    }

    /// <summary>Reads the data; null if none are given.</summary>
    public async ValueTask<byte[]?> ReadAsync(ParseResult parsed, CancellationToken cancel)
    {
        var text = parsed.GetValue(_text);
        var file = parsed.GetValue(_file);
        if (text is not null && file is not null)
            throw new StartRefusedException("DATA and --file are mutually exclusive.");
        if (file is null && (text is not "-" || SessionOptions.Shared is not null))   // the input of a shell has its commands
            return text is null ? null : Encoding.UTF8.GetBytes(text);
        try
        {
            return await Task.Run(() => BoundedInput.ReadBytes(Terminal.OpenInput(file)), cancel).WaitAsync(cancel);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartRefusedException($"Cannot read {file ?? "standard input"}: {e.Message}");
        }
    }
}
