using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Quorate.Hosts.Tcp;

/// <summary>The values of a line in the audit log. Their names are those of ZooKeeper's audit log.</summary>
internal static class AuditLine
{
    private const string Anonymous = "anonymous";

    /// <summary>Returns the identities of the client.</summary>
    public static string UserOf(in AuditedRequest request) => request.User is { Length: > 0 } user ? Quote(user) : Anonymous;

    /// <summary>Returns the session as servers log it.</summary>
    public static string SessionOf(in AuditedRequest request) => "0x" + request.Session.Value.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>Returns the name of the operation, such as setData.</summary>
    public static string OperationOf(in AuditedRequest request) => JsonNamingPolicy.CamelCase.ConvertName(request.Operation.ToString());

    /// <summary>Returns the path.</summary>
    public static string PathOf(in AuditedRequest request) => Quote(Encoding.UTF8.GetString(request.Path));

    /// <summary>Returns success, or failure with the error.</summary>
    public static string ResultOf(in AuditedRequest request) =>
        request.Error == ErrorCode.Ok ? "success" : $"failure error={request.Error}";

    /// <summary>
    /// Puts a text in quotation marks if it could be taken for several values. Clients choose it, and must not be able to forge a line.
    /// </summary>
    public static string Quote(string text)
    {
        var isPlain = true;
        foreach (var character in text)
            isPlain &= character is > ' ' and not ('"' or '\\' or '=') && !char.IsControl(character) && !char.IsWhiteSpace(character);
        return isPlain ? text : $"\"{JsonEncodedText.Encode(text)}\"";
    }
}
