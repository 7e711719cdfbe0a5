using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;

namespace Quorate.Hosts.Http;

/// <summary>An open HTTP port. It has no encryption and no authentication, and answers only GET and HEAD.</summary>
/// <remarks>
/// Kestrel runs without a web host of its own: there are only a few pages, and the port should start fast. A port on a loopback address
/// accepts only requests whose Host header names this machine. Otherwise a web page from elsewhere could read it through the browser of an
/// operator, with a host name that resolves to this machine (DNS rebinding).
/// </remarks>
internal sealed class HttpPort : IHttpApplication<HttpContext>, IListener
{
    /// <summary>Allows only the console's own scripts, styles and images, so that znode data is never executed.</summary>
    private const string ContentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
        + "img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    /// <summary>
    /// The chunk size for writing a response, which bounds how much Kestrel copies at a time. Responses up to this size do not count toward
    /// the memory limit for unread responses.
    /// </summary>
    private const int WriteBytes = 64 << 10;

    /// <summary>The console sends znode paths in URLs, where a Chinese character takes nine bytes.</summary>
    private const int RequestLineBytesMax = 64 << 10;

    private readonly Func<HttpRequest, Task<Page>> _find;
    private readonly ILogger _log;
    private readonly KestrelServer _kestrel;
    private readonly bool _isLocal;
    private readonly FairSlots<ConnectionContext> _slots;
    private readonly RepeatedMessageFilter _logLimiter = new(TimeSpan.FromSeconds(30));
    private readonly long _unreadMax;
    private long _unread;   // the total size of the responses larger than WriteBytes that are still being sent

    /// <summary>Binds a port.</summary>
    /// <param name="address">The address.</param>
    /// <param name="idleTimeout">How long a connection may be idle.</param>
    /// <param name="limits">The limits of the server.</param>
    /// <param name="find">Returns the page for a request.</param>
    /// <param name="log">The log for errors.</param>
    /// <exception cref="StartRefusedException">The port cannot be bound. The message says what to change.</exception>
    public HttpPort(ListenAddress address, TimeSpan idleTimeout, Limits limits, Func<HttpRequest, Task<Page>> find, ILogger log)
    {
        var socket = address.Bind(backlog: 512);
        socket.NoDelay = true;   // accepted sockets inherit NoDelay and SendBufferSize
        socket.SendBufferSize = 4 * WriteBytes;
        _find = find;
        _log = log;
        _unreadMax = limits.ClientBytes / 16;
        _slots = new(limits.HttpConnections);
        Endpoint = (IPEndPoint)socket.LocalEndPoint!;
        _isLocal = IPAddress.IsLoopback(Endpoint.Address);
        var options = new KestrelServerOptions { AddServerHeader = false };
        options.Limits.KeepAliveTimeout = idleTimeout;
        options.Limits.MaxRequestBodySize = 0;
        options.Limits.MaxRequestLineSize = RequestLineBytesMax;
        options.Listen(Endpoint, listen => listen.Use(next => connection => Serve(connection, next, limits)));
        _kestrel = new(Options.Create(options), new HttpAcceptor(socket, limits.ReservedDescriptors), NullLoggerFactory.Instance);
    }

    public IPEndPoint Endpoint { get; }

    /// <summary>The Host header values, in addition to localhost, that the port accepts when it is bound to a loopback address.</summary>
    public string?[] HostNames { get; init; } = [];

    IPEndPoint IListener.Local => Endpoint;

    /// <summary>Starts serving HTTP requests.</summary>
    public Task Run() => _kestrel.StartAsync(this, CancellationToken.None);

    /// <summary>Closes the port. Requests that are being answered are completed first.</summary>
    public Task Close(CancellationToken cancel) => _kestrel.StopAsync(cancel);

    public void Dispose() => _kestrel.Dispose();

    HttpContext IHttpApplication<HttpContext>.CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    void IHttpApplication<HttpContext>.DisposeContext(HttpContext context, Exception? exception)
    {
        // A DefaultHttpContext holds no resources to release.
    }

    async Task IHttpApplication<HttpContext>.ProcessRequestAsync(HttpContext context)
    {
        // Close the connection if the caller has disconnected or been evicted. Otherwise Kestrel would go on to process all the requests
        // that the caller had pipelined, possibly hundreds.
        if (context.RequestAborted.IsCancellationRequested)
        {
            context.Response.Headers.Connection = "close";
            return;
        }
        // Limit the total size of large responses in flight. Their size depends on data that clients control, and each stays in memory for
        // as long as its caller does not read it.
        var page = await Answer(context.Request);
        var size = page.Body.Length > WriteBytes ? page.Body.Length : 0;
        var unread = Interlocked.Add(ref _unread, size);
        if (size > 0 && unread > Math.Max(size, _unreadMax))
        {
            Interlocked.Add(ref _unread, -size);
            size = 0;
            page = Page.Text(
                StatusCodes.Status503ServiceUnavailable,
                "Too many responses are waiting to be read by other clients (quorate.maxClientBytes). Try again.");
        }
        try
        {
            await Send(page, context);
        }
        finally
        {
            Interlocked.Add(ref _unread, -size);
        }
    }

    private static async Task Send(Page page, HttpContext context)
    {
        var response = context.Response;
        response.StatusCode = page.Status;
        response.ContentType = page.Type;
        response.ContentLength = page.Body.Length;
        response.Headers.CacheControl = "no-store";
        response.Headers.XContentTypeOptions = "nosniff";
        response.Headers.ContentSecurityPolicy = page.ContentPolicy ?? ContentPolicy;
        for (var sent = 0; sent < page.Body.Length && !HttpMethods.IsHead(context.Request.Method); sent += WriteBytes)
            await response.Body.WriteAsync(page.Body.Slice(sent, Math.Min(WriteBytes, page.Body.Length - sent)), context.RequestAborted);
    }

    /// <summary>
    /// Serves an HTTP connection. When the connection limit is reached, evicts an old connection rather than rejecting the new one, which
    /// may be a Kubernetes probe whose failure would get the server killed.
    /// </summary>
    private async Task Serve(ConnectionContext connection, ConnectionDelegate next, Limits limits)
    {
        var evicted = _slots.Take(connection, ((IPEndPoint)connection.RemoteEndPoint!).Address);
        evicted?.Abort();
        if (evicted is not null && _logLimiter.Allows(nameof(HttpLog.Evicted)))
            HttpLog.Evicted(_log, evicted.RemoteEndPoint, limits.HttpConnections);
        try
        {
            await next(connection);
        }
        finally
        {
            _slots.Release(connection);
        }
    }

    private async Task<Page> Answer(HttpRequest request)
    {
        if (_isLocal && !IsThisMachine(request.Host.Host))
            return Page.Text(
                StatusCodes.Status403Forbidden,
                $"This port only accepts requests for localhost, not for {request.Host.Host}. "
                + "To allow remote access, configure a non-loopback address.");
        if (request.Headers.Origin is [var origin, ..] && origin != $"http://{request.Host}" && origin != $"https://{request.Host}")
            return Page.Text(StatusCodes.Status403Forbidden, $"This port does not accept cross-origin requests from {origin}.");
        if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
            return Page.Text(StatusCodes.Status405MethodNotAllowed, "This port is read-only. Use GET.");
        try
        {
            return await _find(request);
        }
        catch (Exception e)
        {
            HttpLog.PageFailed(_log, e, request.Path.Value);
            return Page.Text(StatusCodes.Status500InternalServerError, $"Could not generate the page ({e.GetType().Name}).");
        }
    }

    /// <summary>
    /// Returns whether the given Host header refers to this machine. An empty one is accepted, because non-browser clients may omit it.
    /// </summary>
    private bool IsThisMachine(string host) =>
        host.Length == 0 || HostNames.Append("localhost").Contains(host, StringComparer.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));
}
