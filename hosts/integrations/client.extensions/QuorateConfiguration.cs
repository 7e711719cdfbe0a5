using Quorate;

namespace Microsoft.Extensions.Configuration;

/// <summary>Provides extension methods for using znodes as a configuration source.</summary>
public static class QuorateConfiguration
{
    /// <summary>
    /// Adds the znodes under <paramref name="path"/> as a configuration source. Relative paths become keys: <c>PATH/Orders/Limit</c> maps
    /// to <c>Orders:Limit</c>. Values are loaded when the configuration is built and reloaded on every change. If
    /// <see cref="QuorateOptions.CacheDirectory"/> is set, an application that starts during an outage uses the last known
    /// values.
    /// </summary>
    /// <param name="builder">
    /// The configuration builder. It must already specify the servers (<c>ConnectionStrings:quorate</c>) unless
    /// <paramref name="configure"/> sets them.
    /// </param>
    /// <param name="path">The znode under which the settings are stored. It must exist unless the source is optional.</param>
    /// <param name="optional">
    /// Whether to start without these settings if no server responds within one second, and without those that the connection may not read.
    /// The configuration is reloaded once a server responds.
    /// </param>
    /// <param name="configure">A delegate that customizes the options read from the <c>QuorateClient</c> section.</param>
    /// <param name="connectionName">The name of the connection string.</param>
    /// <remarks>
    /// Unless the source is optional, loading it throws <see cref="InvalidOperationException"/> if an ACL denies reading one of its znodes.
    /// In an optional source or a reload, that is logged, and the settings concerned keep their last known values. A required
    /// source also keeps its values, with a warning, if <paramref name="path"/> is deleted, until it is created again and has settings.
    /// To clear the settings, delete only its children.
    /// </remarks>
    /// <exception cref="ArgumentException">An option is missing or invalid.</exception>
    public static IConfigurationBuilder AddQuorate(
        this IConfigurationBuilder builder, string path, bool optional = false, Action<QuorateOptions>? configure = null,
        string connectionName = OptionsBinding.DefaultConnectionName)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(path);
        var options = new QuorateOptions();
        var settings = builder as IConfiguration ?? builder.Build();
        OptionsBinding.Bind(options, settings, connectionName);
        configure?.Invoke(options);
        SharedCredential.Confine(options, settings, unkeyed: null, SharedCredential.ClustersIn(settings));
        if (new OptionsValidation().Validate(null, options) is { Failed: true } faults)
            throw new ArgumentException(faults.FailureMessage, nameof(builder));
        return builder.Add(new QuorateConfigurationSource(path, optional, options.Validated()));
    }

    private sealed class QuorateConfigurationSource(string path, bool optional, QuorateOptions options) : IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => new QuorateConfigurationProvider(path, optional, options);
    }
}
