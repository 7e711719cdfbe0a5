using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorate;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Provides endpoint conventions that reject requests from a stale leader.</summary>
public static class FencingEndpoints
{
    /// <summary>
    /// Rejects a request with status 409 if its fencing token is lower than the highest seen for the resource. Requests for the same
    /// resource run one at a time, each in a <see cref="FencingScope"/> that carries the resource and the request's token.
    /// </summary>
    /// <param name="builder">The builder for an endpoint, a route group, or controllers.</param>
    /// <param name="resource">
    /// The case-sensitive name of the protected resource. All tokens for a resource must come from the same lock.
    /// </param>
    public static TBuilder RequireFencingToken<TBuilder>(this TBuilder builder, string resource)
        where TBuilder : IEndpointConventionBuilder
    {
        ArgumentException.ThrowIfNullOrEmpty(resource);
        return builder.RequireFencingToken(_ => resource);
    }

    /// <inheritdoc cref="RequireFencingToken{TBuilder}(TBuilder, string)"/>
    /// <param name="builder">The builder for an endpoint, a route group, or controllers.</param>
    /// <param name="resource">
    /// A function that returns the resource name for a request, or <see langword="null"/> if the request does not require a token.
    /// </param>
    public static TBuilder RequireFencingToken<TBuilder>(this TBuilder builder, Func<HttpContext, string?> resource)
        where TBuilder : IEndpointConventionBuilder
    {
        ArgumentNullException.ThrowIfNull(resource);
        builder.Add(endpoint => endpoint.Metadata.Add(new FencedResource(resource)));
        builder.Finally(AddMiddleware);
        return builder;
    }

    // Wraps the endpoint's own delegate instead of adding pipeline middleware. An application therefore cannot forget the fencing check, or
    // place it before authorization.
    private static void AddMiddleware(EndpointBuilder endpoint)
    {
        // If a route group and one of its endpoints both require a fencing token, use only the endpoint's resource. Each check locks its
        // resource, so two nested checks could deadlock.
        if (endpoint.RequestDelegate is not { } next || endpoint.Metadata.OfType<FencedResource>().ToList() is not [.., var inner] all)
            return;
        all.ForEach(resource => endpoint.Metadata.Remove(resource));
        endpoint.RequestDelegate = context => inner.NameOf(context) is { } resource
            ? MiddlewareOf(context).InvokeAsync(context, resource, next)
            : next(context);
    }

    private static FencingMiddleware MiddlewareOf(HttpContext context) => context.RequestServices.GetService<FencingMiddleware>()
        ?? throw new InvalidOperationException(
            $"Cannot check the fencing token for {context.Request.Path}: no token database is configured. Call services.AddFencing.");

    private sealed record FencedResource(Func<HttpContext, string?> NameOf);
}
