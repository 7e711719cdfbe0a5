using System.Buffers;
using System.Text.Json.Serialization.Metadata;

namespace Quorate.Hosts.Http;

/// <summary>An HTTP response.</summary>
/// <param name="Status">The status code.</param>
/// <param name="Type">The content type.</param>
/// <param name="Body">The content.</param>
internal sealed record Page(int Status, string Type, ReadOnlyMemory<byte> Body)
{
    /// <summary>The Content-Security-Policy header for this response, or null to use the default of <c>HttpPort</c>.</summary>
    public string? ContentPolicy { get; init; }

    /// <summary>Creates a page of plain text with the status 200.</summary>
    public static Page Text(string text) => Text(StatusCodes.Status200OK, text);

    public static Page Text(int status, string text) =>
        new(status, "text/plain; charset=utf-8", Encoding.UTF8.GetBytes(PrintableText.Escape(text, keepsLines: true) + "\n"));

    /// <summary>
    /// Creates a page from a file's content, and closes the stream. The extension of <paramref name="name"/> determines the content type.
    /// </summary>
    public static Page OfFile(string name, Stream content)
    {
        using var bytes = new MemoryStream();
        using (content)
            content.CopyTo(bytes);
        var type = Path.GetExtension(name) switch
        {
            ".html" => "text/html; charset=utf-8",
            ".css" => "text/css; charset=utf-8",
            ".js" => "text/javascript; charset=utf-8",
            ".txt" => "text/plain; charset=utf-8",
            ".svg" => "image/svg+xml",
            ".wasm" => "application/wasm",
            _ => "application/octet-stream",
        };
        return new(StatusCodes.Status200OK, type, bytes.ToArray());
    }

    /// <summary>Creates a page with a value as JSON.</summary>
    public static Page Json<T>(T value, JsonTypeInfo<T> type) =>
        new(StatusCodes.Status200OK, "application/json", JsonSerializer.SerializeToUtf8Bytes(value, type));

    /// <summary>Creates a page with a JSON object.</summary>
    public static Page Json(Action<Utf8JsonWriter> members, bool isIndented = false, int status = StatusCodes.Status200OK)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, new() { Indented = isIndented }))
        {
            json.WriteStartObject();
            members(json);
            json.WriteEndObject();
        }
        // Copy the JSON, so that the page does not retain the writer's buffer, which can be several times as large.
        return new(status, "application/json", body.WrittenSpan.ToArray());
    }
}
