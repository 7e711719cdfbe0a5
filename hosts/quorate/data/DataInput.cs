namespace Quorate.Cli.Data;

/// <summary>The data for a znode: from the command line, from a file or from the standard input.</summary>
internal sealed class DataInput
{
    public const string Name = "DATA";

    /// <summary>Requests up to this size are assumed to fit the server's limit. It is slightly below the default jute.maxbuffer.</summary>
    private const int UsualRequestBytes = 1_000_000;

    /// <summary>
    /// How many bytes longer a setData request is than an exists request, apart from the data: it adds a data length and a version (8
    /// bytes), and has no watch flag (1 byte).
    /// </summary>
    private const int SetDataExtraBytes = 7;

    private readonly Argument<string?> _text = new(Name)
    {
        Description = "The data, as text. Outside the shell, - reads standard input.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<string?> _file = new("--file") { Description = "Read the data from this file.", HelpName = "FILE" };

    /// <summary>The DATA argument and the --file option, to be added to a command.</summary>
    public Symbol[] Symbols => [_text, _file];

    /// <summary>Rejects data that is too large for the server.</summary>
    /// <remarks>
    /// A server does not advertise its jute.maxbuffer. It just closes the connection on a larger request, which would leave a write's
    /// outcome unknown. So this probes the limit with a read of the same size.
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
            // Ignore other errors from the size probe. The actual write will report them with the real path instead of the dummy one.
        }
    }

    /// <summary>Reads the data; null if none was given.</summary>
    public async ValueTask<byte[]?> ReadAsync(ParseResult parsed, CancellationToken cancel)
    {
        var text = parsed.GetValue(_text);
        var file = parsed.GetValue(_file);
        if (text is not null && file is not null)
            throw new StartRefusedException("DATA and --file are mutually exclusive.");
        // In quorate shell, "-" is literal data, because standard input carries the commands.
        if (file is null && (text is not "-" || SessionOptions.Shared is not null))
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
