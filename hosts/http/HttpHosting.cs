using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Http;

/// <summary>Registers the admin and metrics HTTP ports and the OTLP metrics exporter in an application that hosts a server.</summary>
internal static class HttpHosting
{
    /// <summary>Adds the ports and the exporter that the options enable. Call this after adding the server.</summary>
    public static void AddHttpPorts(this IServiceCollection services, ServerOptions options)
    {
        // The exporter and the ports are registered in separate methods, so that the runtime loads a feature's assemblies only if it is
        // enabled.
        if (options.Http is { Otlp: not null })
            AddExport(services, options);
        if (options.Http is { Admin: not null } or { Metrics: not null } or { HasDefaultConsole: true })
            AddPorts(services, options);
    }

    private static void AddExport(IServiceCollection services, ServerOptions options) =>
        services.AddSingleton<IHostedService>(_ => new OtlpExport(options));

    private static void AddPorts(IServiceCollection services, ServerOptions options)
    {
        services.AddSingleton(provider => new HttpPorts(
            options, provider.GetRequiredService<QuorateServer>(), provider.GetRequiredService<ILogger<HttpPorts>>()));
        // Hosted services stop in reverse order. Register the HTTP ports first, so that they stay open until the server has stopped.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static provider => provider.GetRequiredService<HttpPorts>()));
    }
}
