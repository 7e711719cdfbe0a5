using Quorate;

namespace Microsoft.Extensions.Configuration;

/// <summary>Adds znodes to an application's configuration.</summary>
public static class QuorateConfiguration
{
    /// <summary>
    /// Adds the znodes below <paramref name="path"/> to the configuration. The key is the path below it: <c>PATH/Orders/Limit</c> has the
    /// key <c>Orders:Limit</c>. The values are read when the configuration is built, and updated after each change. With
    /// <see cref="QuorateClientOptions.ServicesCacheDirectory"/>, an application that starts during an outage has the last known values.
    /// </summary>
    /// <param name="builder">
    /// The configuration. It must contain the servers (<c>ConnectionStrings:quorate</c>) unless <paramref name="configure"/> sets them.
    /// </param>
    /// <param name="path">The znode below which the settings are.</param>
    /// <param name="optional">
    /// Whether the application starts without these settings if no server replies within a second. They are added as a change once they are
    /// available.
    /// </param>
    /// <param name="configure">Changes the options from the section <c>QuorateClient</c>.</param>
    /// <param name="transport">The transport; null for TCP.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <exception cref="ArgumentException">An option is missing or invalid; the message says which.</exception>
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
