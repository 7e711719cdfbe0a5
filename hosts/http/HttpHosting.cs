using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Quorate.Hosts.Http;

/// <summary>Adds the HTTP ports for operators, and the export of metrics, to an application that runs a server.</summary>
internal static class HttpHosting
{
    /// <summary>Adds the ports and the exporter that the options enable. Call this after adding the server.</summary>
    public static void AddHttpPorts(this IServiceCollection services, ServerOptions options)
    {
        // Each part is added by a method of its own, so that only the libraries of that part are loaded.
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
        // Before the server in the list, so that the ports close after it.
        services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(static provider => provider.GetRequiredService<HttpPorts>()));
    }
}
