using System.Text.Json;

namespace Quorate.Hosts.Tcp;

/// <summary>The values of a line in the audit log. Their names are those of ZooKeeper's audit log.</summary>
internal static class AuditLine
{
    private const int PathBytesMax = 512;

    /// <summary>Returns the identities of the client.</summary>
    public static string UserOf(in AuditedRequest request) => request.User is { Length: > 0 } user ? Quote(user) : "anonymous";

    /// <summary>Returns the address and the port of the client, or a dash.</summary>
    public static string ClientOf(in AuditedRequest request) => request.Endpoint.IsEmpty ? "-" : Encoding.UTF8.GetString(request.Endpoint);

    /// <summary>Returns the name of the operation, such as setData.</summary>
    public static string OperationOf(in AuditedRequest request) => JsonNamingPolicy.CamelCase.ConvertName(request.Operation.ToString());

    /// <summary>Returns the path, the beginning of a long one, or a dash.</summary>
    public static string PathOf(in AuditedRequest request) => request.Path.IsEmpty ? "-" : Quote(request.Path.Length <= PathBytesMax
        ? Encoding.UTF8.GetString(request.Path)
        : Encoding.UTF8.GetString(request.Path[..PathBytesMax]).TrimEnd('\ufffd') + "…");   // the cut may divide a character

    /// <summary>Returns success, or failure with the error.</summary>
    public static string ResultOf(in AuditedRequest request) =>
        request.Error == ErrorCode.Ok ? "success" : $"failure error={request.Error}";

    /// <summary>Quotes a text that could be taken for several values. Clients choose it, and must not be able to forge a line.</summary>
    public static string Quote(string text) =>
        text.Any(static it => it is '"' or '\\' or '=' || char.IsControl(it) || char.IsWhiteSpace(it))
            ? $"\"{JsonEncodedText.Encode(text)}\"" : text;
}
