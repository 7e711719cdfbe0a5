using Quorate;

namespace Microsoft.Extensions.Configuration;

/// <summary>Provides extension methods for using znodes as a configuration source.</summary>
public static class QuorateConfiguration
{
    /// <summary>
    /// Adds the znodes under <paramref name="path"/> as a configuration source. Relative paths become keys: <c>PATH/Orders/Limit</c> maps
    /// to <c>Orders:Limit</c>. Values are loaded when the configuration is built and reloaded on every change. If
    /// <see cref="QuorateClientOptions.ServicesCacheDirectory"/> is set, an application that starts during an outage uses the last known
    /// values.
    /// </summary>
    /// <param name="builder">
    /// The configuration builder. It must already specify the servers (<c>ConnectionStrings:quorate</c>) unless
    /// <paramref name="configure"/> sets them.
    /// </param>
    /// <param name="path">The znode under which the settings are stored.</param>
    /// <param name="optional">
    /// Whether to start without these settings if no server responds within one second. The configuration is reloaded once they become
    /// available.
    /// </param>
    /// <param name="configure">A delegate that customizes the options read from the <c>QuorateClient</c> section.</param>
    /// <param name="transport">The transport, or <see langword="null"/> for TCP.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <exception cref="ArgumentException">An option is missing or invalid.</exception>
    public static IConfigurationBuilder AddQuorate(
        this IConfigurationBuilder builder, string path, bool optional = false, Action<QuorateClientOptions>? configure = null,
        ClientTransport? transport = null, string connectionName = QuorateClientOptions.DefaultConnectionName)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        var options = new QuorateClientOptions();
        options.Read(builder as IConfiguration ?? builder.Build(), connectionName);
        configure?.Invoke(options);
        if (new QuorateClientValidation().Validate(null, options) is { Failed: true } faults)
            throw new ArgumentException(faults.FailureMessage, nameof(builder));
        return builder.Add(new QuorateConfigurationSource(path, optional, options, transport));
    }

    private sealed class QuorateConfigurationSource(string path, bool optional, QuorateClientOptions options, ClientTransport? transport)
        : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) =>
            new QuorateConfigurationProvider(path, optional, options, transport);
    }
}
