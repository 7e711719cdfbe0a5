using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Quorate.Hosts.Embedded;

/// <summary>
/// Provides extension methods for adding a Quorate server to a generic host application. The server starts before the application's other
/// services and stops after them, regardless of registration order.
/// </summary>
public static class ServerHosting
{
    /// <summary>Adds a server configured from the Quorate configuration section and QUORATE_ environment variables.</summary>
    /// <exception cref="StartRefusedException">The configuration is invalid.</exception>
    public static IHostApplicationBuilder AddQuorateServer(this IHostApplicationBuilder builder)
    {
        // Ignore JVM options in the environment. An embedded server is not a drop-in replacement for a ZooKeeper process, so they are meant
        // for other programs.
        var variables = Environment.GetEnvironmentVariables();
        foreach (var name in JvmOptions.Variables)
            variables.Remove(name);
        var options = new ZooConfig()
            .AddSection(builder.Configuration.GetSection(ZooConfig.Section))
            .AddEnvironment(variables)
            .Build();
        if (options.Http is { } http && (http.Admin ?? http.Metrics) is { } port)
        {
            var note = new ConfigNote(LogLevel.Warning, $"{port.Key} has no effect here: only quorate serve opens HTTP ports.");
            options = options with { Notes = [.. options.Notes, note] };
        }
        builder.Services.AddQuorateServer(options);
        return builder;
    }

    /// <summary>Adds a server configured only from <paramref name="options"/>.</summary>
    public static IServiceCollection AddQuorateServer(this IServiceCollection services, ServerOptions options)
    {
        // Insert the server at the front, so that it starts first and stops last. Hosted services start in registration order, and stop in
        // reverse.
        if (!services.Any(static service => service.ServiceType == typeof(QuorateServer)))
            services.Insert(0, ServiceDescriptor.Singleton<IHostedService>(
                static provider => new HostedServer(provider.GetRequiredService<QuorateServer>())));
        services.AddSingleton(provider => new QuorateServer(
            options, provider.GetRequiredService<IHostApplicationLifetime>(),
            new PrintableLogger<QuorateServer>(provider.GetRequiredService<ILogger<QuorateServer>>())));
        return services;
    }
}
