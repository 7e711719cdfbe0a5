using Quorate;

namespace Microsoft.Extensions.Hosting;

/// <summary>Provides extension methods for registering Quorate connections, following Aspire client integration conventions.</summary>
public static class QuorateClientHosting
{
    /// <summary>
    /// Registers a <see cref="QuorateConnection"/> and a <see cref="ServiceRegistry"/>, along with a health check, logging, tracing and
    /// metrics. Invalid options prevent the application from starting. If the servers are unreachable, the application still starts and
    /// logs the failure.
    /// </summary>
    /// <param name="builder">The application builder.</param>
    /// <param name="connectionName">The name of the connection string in the <c>ConnectionStrings</c> section.</param>
    /// <param name="configure">
    /// A delegate that customizes the options after they are read from <c>QuorateClient</c>, <c>QuorateClient:NAME</c> and
    /// <c>ConnectionStrings:NAME</c>.
    /// </param>
    public static void AddQuorateClient(
        this IHostApplicationBuilder builder, string connectionName, Action<QuorateOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        new ConnectionRegistration(Key: null).AddTo(builder.Services, connectionName, configure);
    }

    /// <summary>Registers the same services as <see cref="AddQuorateClient"/>, keyed by connection name.</summary>
    /// <inheritdoc cref="AddQuorateClient"/>
    public static void AddKeyedQuorateClient(
        this IHostApplicationBuilder builder, string connectionName, Action<QuorateOptions>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        new ConnectionRegistration(Key: connectionName).AddTo(builder.Services, connectionName, configure);
    }
}
