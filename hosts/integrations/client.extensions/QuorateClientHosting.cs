using Quorate;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds connections to Quorate to an application, by the conventions of Aspire's client integrations.</summary>
public static class QuorateClientHosting
{
    /// <summary>
    /// Adds a <see cref="QuorateConnection"/> and a <see cref="ServiceRegistry"/>, with a health check, logs, traces and metrics. The
    /// application does not start with invalid options. It does start if no server can be reached, and logs the failure.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="connectionName">The name of the connection string in the section <c>ConnectionStrings</c>.</param>
    /// <param name="configure">
    /// Changes the options after they were read from <c>QuorateClient</c>, <c>QuorateClient:NAME</c> and <c>ConnectionStrings:NAME</c>.
    /// </param>
    public static void AddQuorateClient(
        this IHostApplicationBuilder builder, string connectionName, Action<QuorateClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        new ConnectionRegistration(Key: null).AddTo(builder.Services, connectionName, configure);
    }

    /// <summary>Adds the services of <see cref="AddQuorateClient"/> as keyed services, whose key is the name of the connection.</summary>
    /// <inheritdoc cref="AddQuorateClient"/>
    public static void AddKeyedQuorateClient(
        this IHostApplicationBuilder builder, string connectionName, Action<QuorateClientOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        new ConnectionRegistration(Key: connectionName).AddTo(builder.Services, connectionName, configure);
    }
}
