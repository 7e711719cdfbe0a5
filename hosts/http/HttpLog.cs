using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Http;

/// <summary>The log messages of the HTTP ports.</summary>
internal static partial class HttpLog
{
    [LoggerMessage(100, LogLevel.Information, "Admin HTTP port: http://{Address}/")]
    public static partial void Open(ILogger log, string address);

    [LoggerMessage(101, LogLevel.Error, "Could not generate the page {Path}.")]
    public static partial void PageFailed(ILogger log, Exception exception, string? path);

    [LoggerMessage(
        102, LogLevel.Warning, "Closed the HTTP connection from {Client}: the limit of {Limit} was reached (quorate.maxHttpConnections).")]
    public static partial void Evicted(ILogger log, EndPoint? client, int limit);
}
