using Microsoft.Extensions.DependencyInjection;

namespace Quorate.Tests.Support;

internal static class TransportShortcuts
{
    /// <summary>
    /// Makes the application's default Quorate connection use the given transport. A later call overrides an earlier one.
    /// </summary>
    public static IServiceCollection UseTransport(this IServiceCollection services, ClientTransport transport) =>
        services.Configure<QuorateOptions>(options => options.Transport = transport);
}
