using Microsoft.Extensions.Http;
using Microsoft.Extensions.ServiceDiscovery;
using Microsoft.Extensions.ServiceDiscovery.Http;

namespace Quorate;

/// <summary>
/// Inserts a <see cref="BalancingHandler"/> in front of every HTTP message handler that Microsoft.Extensions.ServiceDiscovery creates.
/// </summary>
/// <param name="services">The services of the application.</param>
/// <param name="defaultFactory">Microsoft's factory, which this class wraps. YARP gets its handlers through this interface.</param>
internal sealed class BalancingSetup(IServiceProvider services, IServiceDiscoveryHttpMessageHandlerFactory defaultFactory)
    : IHttpMessageHandlerBuilderFilter, IServiceDiscoveryHttpMessageHandlerFactory
{
    /// <summary>
    /// Moves load balancing and service discovery to the end of the handler pipeline. They then run inside any retry handler, so each retry
    /// can go to a different instance.
    /// </summary>
    public Action<HttpMessageHandlerBuilder> Configure(Action<HttpMessageHandlerBuilder> next) => builder =>
    {
        next(builder);
        var handlers = builder.AdditionalHandlers;
        var resolving = handlers.Where(static handler => handler.GetType().Assembly == typeof(ServiceEndpointResolver).Assembly).ToList();
        resolving.ForEach(handler => handlers.Remove(handler));
        if (resolving.Count == 0)
            return;
        handlers.Add(Balancing(builder.PrimaryHandler));
        handlers.Add(resolving[0]);
    };

    public HttpMessageHandler CreateHandler(HttpMessageHandler handler)
    {
        var balancing = Balancing(handler);
        balancing.InnerHandler = defaultFactory.CreateHandler(handler);
        return balancing;
    }

    private BalancingHandler Balancing(HttpMessageHandler primary) => primary is DelegatingHandler { InnerHandler: { } inner }
        ? Balancing(inner)
        : new(services.GetRequiredService<ServiceEndpointResolver>(), services.GetRequiredService<IOptions<QuorateOptions>>().Value,
            primary, services.GetRequiredService<ILogger<ServiceRegistry>>());
}
