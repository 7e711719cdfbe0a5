using System.Net;

namespace Quorate.Simulation;

/// <summary>
/// Represents a web service whose endpoints require a fencing token. It returns 409 for a stale token, 428 for a missing token, and 400 for
/// a malformed token. Requests usually arrive within milliseconds but can take up to 30 seconds, and arrive even if the sender has crashed
/// or cancelled.
/// </summary>
public sealed class ChaosWebService : ChaosResource
{
    private readonly Func<HttpRequestMessage, string, HttpResponseMessage>? _respond;

    internal ChaosWebService(ChaosRun run, string name, Func<HttpRequestMessage, string, HttpResponseMessage>? respond, bool comparesTokens)
        : base(run, name, comparesTokens) => _respond = respond;

    internal bool HasHandler => _respond is not null;

    /// <summary>
    /// Creates a client that sends all requests to this service through a <see cref="FencingTokenHandler"/>. It has no timeout, because
    /// <see cref="HttpClient.Timeout"/> uses real time.
    /// </summary>
    public HttpClient CreateClient() => new(new FencingTokenHandler { InnerHandler = new Handler(this) })
    {
        BaseAddress = new("http://simulated"),
        Timeout = Timeout.InfiniteTimeSpan,
    };

    private Task<HttpResponseMessage> Serve(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        if (!request.Headers.NonValidated.TryGetValues(FencingHeaders.Token, out var header))
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.PreconditionRequired));
        if (!FencingHeaders.TryParse(header.ToString(), out var token))
            return Task.FromResult(new HttpResponseMessage(HttpStatusCode.BadRequest));
        // Copy the body now, because the sender may have disposed the content by the time that the delayed request arrives.
        using var content = new MemoryStream();
        request.Content?.CopyTo(content, null, CancellationToken.None);
        var body = System.Text.Encoding.UTF8.GetString(content.ToArray());
        return Call(
            token, $"{request.Method} {request.RequestUri?.PathAndQuery}",
            accepted => accepted ? _respond?.Invoke(request, body) ?? new(HttpStatusCode.OK) : Refusal(), cancellationToken);
    }

    private HttpResponseMessage Refusal() => new(HttpStatusCode.Conflict)
    {
        Headers =
        {
            { FencingHeaders.HighestToken, FencingHeaders.Format(Fenced.Highest.Value) },
            { FencingHeaders.Resource, Uri.EscapeDataString(Name) },
        },
    };

    private sealed class Handler(ChaosWebService service) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
            service.Serve(request, cancellationToken);
    }
}
