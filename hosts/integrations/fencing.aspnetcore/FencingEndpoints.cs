using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Quorate;

namespace Microsoft.AspNetCore.Builder;

/// <summary>The conventions for endpoints that refuse a stale leader.</summary>
public static class FencingEndpoints
{
    /// <summary>
    /// Refuses requests whose fencing token is lower than the highest token of the resource, with the status 409. The requests of a
    /// resource run one at a time, each in a <see cref="FencingScope"/> with its token.
    /// </summary>
    /// <param name="builder">An endpoint, a group of endpoints, or the controllers.</param>
    /// <param name="resource">The name of what the lock protects, case-sensitive. All its tokens must come from the same lock.</param>
    public static TBuilder RequireFencingToken<TBuilder>(this TBuilder builder, string resource)
        where TBuilder : IEndpointConventionBuilder
    {
        ArgumentException.ThrowIfNullOrEmpty(resource);
        return builder.RequireFencingToken(_ => resource);
    }

    /// <inheritdoc cref="RequireFencingToken{TBuilder}(TBuilder, string)"/>
    /// <param name="builder">An endpoint, a group of endpoints, or the controllers.</param>
    /// <param name="resource">Returns the name of the resource of a request, or null if the request needs no token.</param>
    public static TBuilder RequireFencingToken<TBuilder>(this TBuilder builder, Func<HttpContext, string?> resource)
        where TBuilder : IEndpointConventionBuilder
    {
        ArgumentNullException.ThrowIfNull(resource);
        builder.Add(endpoint => endpoint.Metadata.Add(new FencedResource(resource)));
        builder.Finally(AddMiddleware);
        return builder;
    }

    // As a part of the endpoint, the middleware cannot be left out of the pipeline, and cannot run before the authorization.
    private static void AddMiddleware(EndpointBuilder endpoint)
    {
        // If a group and its endpoint both name a resource, the endpoint wins. A second check could wait for the first check forever.
        if (endpoint.RequestDelegate is not { } next || endpoint.Metadata.OfType<FencedResource>().ToList() is not [.., var inner] all)
            return;
        all.ForEach(resource => endpoint.Metadata.Remove(resource));
        endpoint.RequestDelegate = context => inner.NameOf(context) is { } resource
            ? MiddlewareOf(context).InvokeAsync(context, resource, next)
            : next(context);
    }

    private static FencingMiddleware MiddlewareOf(HttpContext context) => context.RequestServices.GetService<FencingMiddleware>()
        ?? throw new InvalidOperationException(
            $"Cannot check the fencing token for {context.Request.Path}: there is no database for tokens. Call services.AddFencing.");

    private sealed record FencedResource(Func<HttpContext, string?> NameOf);
}
