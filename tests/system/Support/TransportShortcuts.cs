using Microsoft.Extensions.DependencyInjection;

namespace Quorate.Tests.Support;

internal static class TransportShortcuts
{
    /// <summary>Gives the default connection of an application a transport. The last call wins.</summary>
    public static IServiceCollection UseTransport(this IServiceCollection services, ClientTransport transport) =>
        services.Configure<QuorateOptions>(options => options.Transport = transport);
}
