using System.Text.Json;

namespace Quorate.Hosts.Tcp;

/// <summary>Formats the fields of an audit log line. The field names match ZooKeeper's audit log.</summary>
internal static class AuditLine
{
    private const int PathBytesMax = 512;

    /// <summary>Returns the identities of the client.</summary>
    public static string UserOf(in AuditedRequest request) => request.User is { Length: > 0 } user ? Quote(user) : "anonymous";

    /// <summary>Returns the address and the port of the client, or a dash.</summary>
    public static string ClientOf(in AuditedRequest request) => request.Endpoint.IsEmpty ? "-" : Encoding.UTF8.GetString(request.Endpoint);

    /// <summary>Returns the name of the operation, such as setData.</summary>
    public static string OperationOf(in AuditedRequest request) => JsonNamingPolicy.CamelCase.ConvertName(request.Operation.ToString());

    /// <summary>Returns the request's znode path, truncated if it is long; "-" if the request has no path.</summary>
    public static string PathOf(in AuditedRequest request) => request.Path.IsEmpty ? "-" : Quote(request.Path.Length <= PathBytesMax
        ? Encoding.UTF8.GetString(request.Path)
        : Encoding.UTF8.GetString(request.Path[..PathBytesMax]).TrimEnd('\ufffd') + "…");   // truncation may split a character

    /// <summary>Returns success, or failure with the error.</summary>
    public static string ResultOf(in AuditedRequest request) =>
        request.Error == ErrorCode.Ok ? "success" : $"failure error={request.Error}";

    /// <summary>
    /// Quotes and escapes the given text if it could be misread as several fields. The text comes from clients, which must not be able to
    /// forge audit lines.
    /// </summary>
    public static string Quote(string text) =>
        text.Any(static it => it is '"' or '\\' or '=' || char.IsControl(it) || char.IsWhiteSpace(it))
            ? $"\"{JsonEncodedText.Encode(text)}\"" : text;
}
