using System.Net;
using System.Net.Http.Headers;

namespace Quorate;

/// <summary>
/// Represents an <see cref="HttpClient"/> message handler that sends the token from the current <see cref="FencingScope"/>.
/// </summary>
/// <remarks>
/// The token is sent in the <c>Fencing-Token</c> header. An existing header is left unchanged, and none is added outside a scope. If the
/// receiver rejects the token, the call throws <see cref="StaleFencingTokenException"/>. All other responses are passed through.
/// </remarks>
public sealed class FencingTokenHandler : DelegatingHandler
{
    /// <inheritdoc/>
    protected override HttpResponseMessage Send(HttpRequestMessage request, CancellationToken cancellationToken) =>
        ThrowIfRefused(request, base.Send(WithToken(request), cancellationToken));

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken) =>
        ThrowIfRefused(request, await base.SendAsync(WithToken(request), cancellationToken).ConfigureAwait(false));

    private static HttpRequestMessage WithToken(HttpRequestMessage request)
    {
        ArgumentNullException.ThrowIfNull(request);
        // The header may already be set, because a retry policy sends the same request object through this handler again.
        if (FencingScope.Token is { } token && !request.Headers.Contains(FencingHeaders.Token))
            request.Headers.Add(FencingHeaders.Token, FencingHeaders.Format(token));
        return request;
    }

    private static HttpResponseMessage ThrowIfRefused(HttpRequestMessage request, HttpResponseMessage response)
    {
        // Require the fencing headers, because applications also return 409 for other reasons, such as a duplicate order.
        if (response.StatusCode != HttpStatusCode.Conflict
            || !FencingHeaders.TryParse(ValueOf(request.Headers, FencingHeaders.Token), out var token)
            || !FencingHeaders.TryParse(ValueOf(response.Headers, FencingHeaders.HighestToken), out var highest))
            return response;
        var resource = Uri.UnescapeDataString(ValueOf(response.Headers, FencingHeaders.Resource));
        response.Dispose();
        throw new StaleFencingTokenException(resource, token, highest);
    }

    private static string ValueOf(HttpHeaders headers, string name) =>
        headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : "";
}
